// @ts-nocheck
// The logs of all peers, one row each, with equal indexes below each other.
// The entries that a peer has discarded last stand struck through in a row below its own.

import { CanvasPanel, clamp, drawArrow, formatTime, h, hasValue, label, setAttribute, setText, shorten, strokeLines, termColour } from "./drawing.js";
import { entryAt } from "./state.js";

const FLASH = 700; // milliseconds that a newly committed entry is bright
const RECENT = 30; // seconds for which discarded entries stay after their indexes have scrolled out
const HEADER = 18; // pixels above the first row

export class LogsPanel extends CanvasPanel {
  constructor(store, requestDraw) {
    super(store, requestDraw, { class: "gk-logs", role: "img", tabindex: "0", "aria-label": "Logs" });
    this.showTerms = false; // instead of commands
    this.cell = 27; // the width of one
    this.scrolledBack = 0; // indexes
    this.committed = new Map(); // peer -> its committed index when it was drawn last
    this.flashes = new Map(); // peer -> {from, to, time}
    this.toggle = h("button", { type: "button", class: "gk-small", "aria-pressed": "false", title: "Show the term of each entry instead of its command", onclick: () => this.toggleTerms() }, "terms");
    this.addTip();
    this.element = h("div", { class: "gk-logs-panel" }, h("div", { class: "gk-title" }, h("b", {}, "Logs"), this.toggle), this.box);
    this.box.addEventListener("keydown", (event) => this.key(event));
  }

  hasData(cluster) {
    return [...cluster.peers.values()].some((peer) => peer.entries);
  }

  toggleTerms() {
    this.showTerms = !this.showTerms;
    setAttribute(this.toggle, "aria-pressed", this.showTerms);
    this.requestDraw();
  }

  // Wide enough for the longest of the newest commands. It grows, and does not shrink again: cells stay where they are.
  cellWidth(context, theme, peers, row) {
    if (row < 13) return 10;
    if (this.showTerms) return 27;
    context.font = `12px ${theme.font}`;
    for (const { entries } of peers) {
      for (const [, text] of entries.slice(-20)) this.cell = clamp(context.measureText(textOf(text)).width + 12, this.cell, 92);
    }
    return this.cell;
  }

  key(event) {
    const step = { ArrowLeft: 1, ArrowRight: -1, PageUp: 10, PageDown: -10 }[event.key];
    if (!step) return;
    this.scrolledBack = Math.max(0, this.scrolledBack + step);
    this.requestDraw();
    event.preventDefault();
  }

  draw(theme) {
    const cluster = this.store.cluster();
    const peers = [...cluster.peers.values()].filter((peer) => peer.entries);
    const fullRow = peers.length <= 9 ? 24 : peers.length <= 26 ? 13 : peers.length <= 50 ? 7 : 4;
    const width = this.box.clientWidth;
    const left = Math.min(24 + Math.max(...peers.map((peer) => peer.name.length)) * 8, Math.max(60, width * 0.3));
    const cell = this.cellWidth(this.canvas.getContext("2d"), theme, peers, fullRow);
    const room = Math.max(1, Math.floor((width - left - 4) / cell));
    const last = Math.max(0, ...peers.map((peer) => peer.last));
    const end = Math.max(room, last + 1 - this.scrolledBack);
    const columns = { first: end - room + 1, end };
    const rows = peers.flatMap((peer) => (this.showsDiscard(peer, columns) ? [{ peer }, { peer, discarded: placeDiscarded(peer.discard, columns) }] : [{ peer }]));
    // The side panel of a small screen has room for one more row. Further ones make all rows lower.
    const row = clamp(Math.floor((fullRow * (peers.length + 1)) / rows.length), Math.min(fullRow, 18), fullRow);
    const grid = { left, cell, row, ...columns, last };
    setAttribute(this.box, "style", `height:${rows.length * row + 20}px`);
    const context = this.begin();
    this.drawIndexes(context, theme, grid);
    const progress = cluster.leader()?.progress;
    rows.forEach(({ peer, discarded }, place) => {
      if (discarded) return this.drawDiscarded(context, theme, peer, discarded, HEADER + place * row, grid);
      this.noteCommitted(peer);
      this.drawRow(context, theme, peer, HEADER + place * row, grid);
      if (progress?.[peer.name]?.[1] < last && row >= 20) this.drawProgress(context, theme, progress[peer.name], HEADER + place * row, grid);
    });
    if (!last) label(context, "all logs are empty", left + 14, HEADER + (peers.length * row) / 2, `12px ${theme.font}`, theme.faint, "left");
    this.showTip(rows, grid);
    const texts = peers.slice(0, 12).map(({ name, last: count, committed }) =>
      `${name}: ${count} ${count === 1 ? "entry" : "entries"}${hasValue(committed) ? `, ${committed} committed` : ""}`);
    const discards = rows.filter(({ discarded }) => discarded).map(({ peer }) => peer);
    texts.push(...discards.slice(0, 12).map((peer) => `${peer.name} ${discardText(peer.discard)}`));
    setAttribute(this.box, "data-discarded", discards.map(({ name, discard }) => `${name}:${discard.first}–${discard.entries.at(-1)[0]}`).join(" "));
    setAttribute(this.box, "aria-label", `Logs. ${texts.join("; ")}. Arrow keys scroll`);
    setAttribute(this.box, "data-last", peers.map((peer) => `${peer.name}:${peer.last}`).join(" "));
  }

  // Discarded entries stay as long as their indexes are in view. A busy log moves them out before a reader looks up.
  showsDiscard({ discard }, { first }) {
    if (!discard) return false;
    const { pace } = this.store;
    const seconds = RECENT * (Number.isFinite(pace) ? Math.max(1, pace) : 1);
    return discard.entries.at(-1)[0] >= first || this.store.clock() - discard.time <= seconds;
  }

  // `places`: see `placeDiscarded`.
  drawDiscarded(context, theme, { discard }, places, y, { left, cell, row }) {
    const tall = row - (row >= 20 ? 5 : 1);
    for (const [column, [, term, text, wasCommitted]] of places) {
      const x = left + column * cell;
      context.globalAlpha = 0.35;
      context.fillStyle = termColour(theme, term);
      context.fillRect(x + 1.5, y + 0.5, cell - 3, tall - 1);
      context.globalAlpha = 1;
      this.writeEntry(context, theme, [term, text], x, y, cell, tall, theme.ink);
      strokeLines(context, wasCommitted ? theme.red : theme.ink, 1, [[x + 1.5, y + tall - 0.5], [x + cell - 1.5, y + 0.5]]);
    }
    if (row < 13) return;
    context.font = `11px ${theme.font}`;
    const columns = [...places.keys()];
    const [before, after] = columns.length ? [left + columns[0] * cell - 4, left + (columns.at(-1) + 1) * cell + 4] : [0, left];
    const fits = (text, room) => context.measureText(text).width <= room;
    for (const text of [discardText(discard), "discarded"]) {
      if (fits(text, this.width - after)) return label(context, text, after, y + tall / 2, context.font, theme.faint, "left");
      if (fits(text, before)) return label(context, text, before, y + tall / 2, context.font, theme.faint, "right");
    }
  }

  drawIndexes(context, theme, { left, cell, first, end }) {
    const every = cell >= 27 && end < 1000 ? 1 : 5; // longer numbers would touch each other
    for (let index = first; index <= end; index++) {
      if (index % every === 0) label(context, String(index), left + (index - first + 0.5) * cell, 8, `10px ${theme.font}`, theme.faint);
    }
  }

  drawRow(context, theme, peer, y, { left, cell, row, first, end, last }) {
    if (row >= 8) {
      context.font = `600 ${Math.min(13, row - 2)}px ${theme.font}`;
      const crown = peer.role === "leader" ? "♛ " : "";
      const name = shorten(context, peer.name, left - 12 - context.measureText(crown).width);
      const colour = peer.role === "down" ? theme.faint : theme.ink;
      label(context, `${crown}${name}`, left - 8, y + row / 2, context.font, colour, "right");
    }
    const tall = row - (row >= 20 ? 5 : 1);
    for (let index = first; index <= end; index++) {
      const x = left + (index - first) * cell;
      const entry = entryAt(peer, index);
      if (entry) this.drawEntry(context, theme, peer, index, entry, x, y, cell, tall);
      else if (index <= last) this.drawMissing(context, theme, x, y, cell, tall, index <= peer.last);
    }
  }

  // A solid border: committed; a dashed one: not committed.
  drawEntry(context, theme, peer, index, [term, text], x, y, cell, tall) {
    const committed = index <= peer.committed;
    const down = peer.role === "down";
    const inset = tall > 6 ? 1.5 : 0.5;
    context.globalAlpha = down ? 0.4 : 1;
    context.fillStyle = termColour(theme, term);
    context.fillRect(x + 1.5, y + inset, cell - 3, tall - 2 * inset);
    const brightness = this.brightness(peer, index);
    if (brightness > 0) {
      context.globalAlpha = brightness * 0.8;
      context.fillStyle = "#fff";
      context.fillRect(x + 1.5, y + 1.5, cell - 3, tall - 3);
      context.globalAlpha = 1;
    }
    context.strokeStyle = theme.ink;
    context.lineWidth = committed ? 1.3 : 1;
    context.setLineDash(committed ? [] : [3, 2.5]);
    if (cell > 12) context.strokeRect(x + 1.5, y + 1.5, cell - 3, tall - 3);
    else if (!committed) context.clearRect(x + 3.5, y, cell - 7, tall); // too small for a border: hollow means not committed
    context.setLineDash([]);
    context.globalAlpha = down ? 0.75 : 1;
    this.writeEntry(context, theme, [term, text], x, y, cell, tall, down ? theme.ink : theme.onTerm);
    context.globalAlpha = 1;
  }

  writeEntry(context, theme, [term, text], x, y, cell, tall, colour) {
    if (tall < 12 || cell <= 12) return;
    context.font = `${Math.min(12, tall - 3)}px ${theme.font}`;
    const shown = shorten(context, this.showTerms ? String(term) : textOf(text), cell - 6);
    label(context, shown, x + cell / 2, y + tall / 2 + 0.5, context.font, colour);
  }

  // Dotted: the peer does not have this entry. Solid (`held`): it has, but it is too old for this page to know it.
  drawMissing(context, theme, x, y, cell, tall, held) {
    context.strokeStyle = theme.faint;
    context.globalAlpha = 0.5;
    context.lineWidth = 1;
    context.setLineDash(held ? [] : [1.5, 3]);
    if (cell > 12 || (held && tall > 6)) context.strokeRect(x + 2, y + 2, cell - 4, tall - 4);
    context.setLineDash([]);
    context.globalAlpha = 1;
  }

  // What the leader knows of a follower that is behind: a square at the last matching index, an arrow at the next one it will send.
  drawProgress(context, theme, [next, match], y, { left, cell, row, first, end }) {
    context.fillStyle = theme.accent;
    if (match >= first && match <= end) context.fillRect(left + (match - first + 1) * cell - 3, y + row - 4, 3, 3);
    if (next >= first && next <= end) drawArrow(context, [left + (next - first) * cell + 4, y + row - 3], -Math.PI / 2, 3.5, theme.accent);
  }

  // Newly committed entries flash.
  noteCommitted({ name, committed }) {
    const before = this.committed.get(name) ?? committed;
    if (committed > before && this.store.viewTime === null && !this.reducedMotion) {
      this.flashes.set(name, { from: before, to: committed, time: performance.now() });
    }
    this.committed.set(name, committed);
  }

  brightness(peer, index) {
    const flash = this.flashes.get(peer.name);
    if (!flash || index <= flash.from || index > flash.to) return 0;
    const left = 1 - (performance.now() - flash.time) / FLASH;
    if (left > 0) this.requestDraw();
    return Math.max(0, left);
  }

  showTip(rows, { left, cell, row, first }) {
    const [x, y] = this.pointer ?? [-1, -1];
    const { peer, discarded } = rows[Math.floor((y - HEADER) / row)] ?? {};
    const column = Math.floor((x - left) / cell);
    const [index, ...gone] = discarded?.get(column) ?? [first + column];
    const entry = discarded ? gone : peer && x >= left && index > 0 ? entryAt(peer, index) : null;
    setAttribute(this.tip, "data-open", entry?.length ? "yes" : "no");
    if (!entry?.length) return;
    let state = hasValue(peer.committed) ? ` (${index <= peer.committed ? "committed" : `${peer.name} does not know it as committed`})` : "";
    if (discarded) state = ` (${gone[2] ? "committed, then " : ""}discarded at ${formatTime(peer.discard.time)})`;
    setText(this.tip, `${peer.name}, index ${index}, term ${entry[0]}: ${entry[1]}${state}`);
    const side = x > this.width / 2 ? `right:${this.width - x + 8}px` : `left:${x + 8}px`;
    setAttribute(this.tip, "style", `${side};top:${y + 14}px`);
  }
}

// The discarded entries to draw, by their column. They stand below their indexes. If these have scrolled out, the last few
// stand at the left edge, and the text beside them has their indexes.
function placeDiscarded({ entries }, { first, end }) {
  if (entries.at(-1)[0] >= first) return new Map(entries.filter(([index]) => index >= first && index <= end).map((entry) => [entry[0] - first, entry]));
  return new Map(entries.slice(-Math.ceil((end - first + 1) / 3)).entries());
}

function discardText({ time, first, entries }) {
  const last = entries.at(-1)[0];
  return `discarded ${first === last ? `index ${last}` : `${first}–${last}`} at ${formatTime(time)}`;
}

// The empty entry with which a leader begins its term is a dash.
const textOf = (text) => (text === "no-op" ? "–" : text);
