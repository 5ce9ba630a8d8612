// @ts-nocheck
// The plot of the committed index of each peer over time.

import {
  clamp, drawArrow, drawCrown, firstAfter, formatTime, h, hasValue, label, listNames, plural, setAttribute, setText,
  strokeLines, termColour,
} from "./drawing.js";
import { entryAt, leadsText } from "./state.js";
import { FAULT_ROW, TimePanel, drawCursor, niceStep, zoomButtons } from "./time_axis.js";

const MANY = 12; // peers; the lines of more are drawn pale
const DOWN_LANES = 5; // bars above each other for peers that are down

// Committed index over time: a step line for each peer, above a band for each term.
export class CommitPlotPanel extends TimePanel {
  constructor(store, requestDraw, axis) {
    super(store, requestDraw, axis, { class: "gk-commits", role: "img", tabindex: "0", "aria-label": "Committed index over time" });
    this.addTip();
    this.element = h("div", { class: "gk-panel gk-commits-panel" },
      h("div", { class: "gk-title" }, "Committed index"),
      zoomButtons(this.box, axis),
      this.box);
  }

  hasData(cluster) {
    return [...cluster.peers.values()].some((peer) => hasValue(peer.committed));
  }

  draw(theme) {
    const { axis, store } = this;
    const context = this.begin();
    axis.fit(this.width);
    this.top = 18;
    this.bottom = this.height - 20;
    this.fitFaultRows();
    this.fitIndexes();
    this.clipToAxis(context, 1);
    this.drawBackground(context, theme);
    context.restore();
    this.drawGrid(context, theme);
    this.clipToAxis(context, 2);
    const many = store.history.steps.size > MANY;
    if (!many) this.drawLeaderLines(context, theme, 7);
    this.drawLines(context, theme);
    if (many) this.drawLeaderLines(context, theme, 3); // above the others: below many lines it would be hidden
    this.drawFaulty(context, theme, (peer) => this.top + this.faultRow * this.faulty.indexOf(peer), this.faultRow);
    this.drawReverts(context, theme);
    this.drawDownLabels(context, theme);
    drawCursor(context, axis, theme, this.bottom);
    context.restore();
    this.drawEndLabels(context, theme);
    this.drawPointer(context, theme);
    this.describe(store.cluster());
  }

  // Chooses the visible indexes. The range changes smoothly.
  fitIndexes() {
    const { axis, store } = this;
    let [low, high] = [Infinity, 0];
    for (const steps of store.history.steps.values()) {
      const first = Math.max(0, firstAfter(steps, axis.start) - 1);
      for (let place = first; place < steps.length && steps[place][0] <= axis.end; place++) {
        low = Math.min(low, steps[place][1]);
        high = Math.max(high, steps[place][1]);
      }
    }
    low = Math.min(low, high);
    if (high - low < 4) [low, high] = [Math.max(0, low - 1), Math.max(high + 1, low + 4)];
    const margin = (high - low) * 0.08;
    const aim = [low === 0 ? -margin * 0.6 : low - margin, high + margin];
    const speed = this.range && !this.reducedMotion && store.running ? 0.25 : 1;
    this.range = (this.range ?? aim).map((now, i) => now + (aim[i] - now) * speed);
  }

  y(index) {
    return this.bottom - ((index - this.range[0]) / (this.range[1] - this.range[0])) * this.linesHeight;
  }

  // A pale band for each term. What lasts a while is a thin bar along the axis: peers that are down, links that are cut,
  // elections that nobody won.
  drawBackground(context, theme) {
    const { history } = this.store;
    const { top, bottom, axis } = this;
    for (const { term, start, end } of [...history.leaderships].sort((a, b) => a.term - b.term)) {
      const place = axis.clip(start, end);
      if (!place) continue;
      const band = [place[0], top, Math.max(1.5, place[1] - place[0]), bottom - top];
      context.clearRect(...band); // of leaders at the same time only the later term shows: mixed colours mean nothing
      context.globalAlpha = 0.12;
      context.fillStyle = termColour(theme, term);
      context.fillRect(...band);
      context.globalAlpha = 1;
    }
    for (const { start } of history.leaderships) this.drawWin(context, theme, start);
    this.drawPeriods(context, history.cuts, bottom - 3, theme.faint);
    this.drawPeriods(context, history.failedElections, bottom - 7, theme.amber);
    history.downtimes.forEach((down, number) => this.drawPeriods(context, [down], bottom - 11 - (number % DOWN_LANES) * 4, theme.red));
  }

  // Above the lines, a row for each peer that was faulty in the visible time.
  fitFaultRows() {
    const visible = this.store.history.faulty.filter(({ start, end }) => this.axis.clip(start, end));
    this.faulty = [...new Set(visible.map(({ peer }) => peer))].sort();
    const room = ((this.bottom - this.top) * 0.55) / this.faulty.length;
    this.faultRow = room >= FAULT_ROW ? FAULT_ROW : Math.min(4, room);
    this.linesHeight = this.bottom - this.top - this.faultRow * this.faulty.length;
  }

  drawWin(context, theme, time) {
    if (time < this.axis.start) return;
    const x = this.axis.x(time);
    context.globalAlpha = 0.5;
    context.fillStyle = theme.gold;
    context.fillRect(x - 0.5, this.top, 1, this.bottom - this.top);
    context.globalAlpha = 1;
    drawCrown(context, theme, x, this.top - 3, 5);
  }

  drawGrid(context, theme) {
    const { axis, bottom } = this;
    const font = `11px ${theme.font}`;
    const step = Math.max(1, niceStep((this.range[1] - this.range[0]) / Math.max(2.5, this.linesHeight / 34)));
    for (let index = Math.max(0, Math.ceil(this.range[0] / step) * step); index <= this.range[1]; index += step) {
      const y = Math.round(this.y(index)) + 0.5;
      strokeLines(context, theme.line, 1, [[axis.left, y], [axis.right, y]]);
      label(context, String(index), axis.left - 6, y, font, theme.faint, "right");
    }
    for (const [x, text] of axis.ticks()) label(context, text, x, bottom + 11, font, theme.faint);
  }

  // Equal lines are drawn side by side. Returns how far the line at `place` is moved.
  offset(place, count) {
    return (place - (count - 1) / 2) * Math.min(2.4, 12 / count);
  }

  drawLeaderLines(context, theme, width) {
    const names = [...this.store.history.steps.keys()];
    for (const { peer, term, start, end } of this.store.history.leaderships) {
      if (!this.axis.clip(start, end)) continue;
      context.strokeStyle = termColour(theme, term);
      context.lineWidth = width;
      context.lineJoin = "round";
      const offset = this.offset(names.indexOf(peer), names.length);
      this.drawSteps(context, peer, Math.max(start, this.axis.start), Math.min(end, this.axis.now), offset);
    }
  }

  // Dotted while the peer is down.
  drawLines(context, theme) {
    const { store, axis } = this;
    const names = [...store.history.steps.keys()];
    context.lineJoin = "miter";
    names.forEach((name, place) => {
      context.strokeStyle = theme.ink;
      context.lineWidth = names.length > MANY ? 0.8 : 1.1;
      const alpha = names.length > MANY ? clamp(5 / names.length, 0.05, 0.8) : 0.8;
      const offset = this.offset(place, names.length);
      let from = axis.start;
      for (const down of store.history.downtimes) {
        if (down.peer !== name || down.end < axis.start) continue;
        context.globalAlpha = alpha;
        this.drawSteps(context, name, from, down.start, offset);
        context.globalAlpha = Math.min(alpha, 0.45);
        context.setLineDash([2, 3]);
        this.drawSteps(context, name, Math.max(from, down.start), Math.min(axis.now, down.end - 1e-9), offset);
        context.setLineDash([]);
        from = Math.max(from, down.end);
      }
      context.globalAlpha = alpha;
      if (from < axis.now) this.drawSteps(context, name, from, axis.now, offset);
      context.globalAlpha = 1;
    });
  }

  drawSteps(context, name, start, end, offset) {
    if (end < start) return;
    const steps = this.store.history.steps.get(name) ?? [];
    const { axis } = this;
    let place = Math.max(0, firstAfter(steps, start) - 1);
    if (!steps.length || steps[place][0] > end) return;
    context.beginPath();
    let last = steps[place][1];
    let pixel = axis.x(Math.max(start, steps[place][0]));
    context.moveTo(pixel, this.y(last) + offset);
    for (place += 1; place < steps.length && steps[place][0] <= end; place++) {
      const x = axis.x(steps[place][0]);
      const [, index] = steps[place];
      if (x - pixel > 0.7) context.lineTo(x, this.y(last) + offset);
      if (index < last) context.moveTo(x, this.y(index) + offset);
      else context.lineTo(x, this.y(index) + offset);
      [pixel, last] = [x, index];
    }
    context.lineTo(axis.x(end), this.y(last) + offset);
    context.stroke();
  }

  // A committed index that goes back: only a bonded quorum allows it.
  drawReverts(context, theme) {
    const { axis } = this;
    for (const { names, time, from, to } of groupReverts(this.store.history.reverted, 6 / axis.scale)) {
      if (time < axis.start) continue;
      const x = axis.x(time);
      strokeLines(context, theme.red, 3, [[x, this.y(from)], [x, this.y(to)]]);
      drawArrow(context, [x, this.y(to) - 4], Math.PI / 2, 6, theme.red);
      const text = `${listNames(names, 5)}: ${from} → ${to}`;
      context.font = `600 11px ${theme.font}`;
      const width = context.measureText(text).width;
      const left = x + 7 + width < axis.right ? x + 7 : Math.max(axis.left, x - 7 - width);
      drawOutlinedText(context, theme, text, left, (this.y(from) + this.y(to)) / 2, theme.red);
    }
  }

  // "a down" above the bar of each downtime, if there is room.
  drawDownLabels(context, theme) {
    const taken = [];
    this.store.history.downtimes.forEach(({ peer, start, end }, number) => {
      const place = this.axis.clip(start, end);
      if (!place) return;
      context.font = `600 11px ${theme.font}`;
      const text = [`${peer} down`, peer].find((one) => context.measureText(one).width + 8 < place[1] - place[0]);
      const y = this.bottom - 18 - (number % DOWN_LANES) * 4;
      const right = text ? place[0] + context.measureText(text).width + 6 : 0;
      if (!text || taken.some((box) => place[0] < box.right && box.left < right && Math.abs(box.y - y) < 13)) return;
      taken.push({ left: place[0], right, y });
      drawOutlinedText(context, theme, text, place[0] + 4, y, theme.red);
    });
  }

  // At the end of the lines: the index, and which peers have committed it.
  drawEndLabels(context, theme) {
    const { store, axis } = this;
    const groups = new Map();
    for (const { name, role } of store.latest.peers.values()) {
      if (!store.history.steps.has(name)) continue;
      const [index, down] = [store.history.committedAt(name, axis.now), role === "down"];
      const key = `${index}/${down}`;
      if (!groups.has(key)) groups.set(key, { index, down, names: [] });
      groups.get(key).names.push(name);
    }
    const x = Math.min(axis.x(axis.now) + 7, axis.right + 7);
    const room = this.width - x - 2;
    let y = this.top - 20;
    for (const { index, down, names } of [...groups.values()].sort((a, b) => b.index - a.index || a.down - b.down)) {
      y = Math.max(y + 13, this.y(index));
      if (y > this.bottom + 6) break;
      context.font = `600 11px ${theme.font}`;
      const end = down ? " ×" : "";
      const texts = [`${index} ${listNames(names, 5).replaceAll(", ", " ")}${end}`, `${index}: ${plural(names.length, "peer")}${end}`, `${index}${end}`];
      const text = texts.find((one) => context.measureText(one).width <= room) ?? texts.at(-1);
      drawOutlinedText(context, theme, text, x, y, down ? theme.red : theme.ink);
    }
  }

  // A line at the pointer, and the facts of that time.
  drawPointer(context, theme) {
    const { axis } = this;
    const [pointer] = this.pointer ?? [-1];
    const inside = pointer >= axis.left && pointer <= Math.min(axis.right, axis.x(axis.now));
    setAttribute(this.tip, "data-open", inside ? "yes" : "no");
    if (!inside) return;
    strokeLines(context, theme.accent, 1, [[pointer, this.top], [pointer, this.bottom]]);
    setText(this.tip, describeTime(this.store, axis.time(pointer)));
    const left = pointer > axis.right * 0.6 ? `right:${this.width - pointer + 8}px` : `left:${pointer + 8}px`;
    setAttribute(this.tip, "style", left);
  }

  // The text alternative.
  describe(cluster) {
    const peers = [...cluster.peers.values()].filter((peer) => hasValue(peer.committed));
    setAttribute(this.box, "data-span", Number(this.axis.span.toPrecision(3)));
    setAttribute(this.box, "data-committed", peers.slice(0, 100).map((peer) => `${peer.name}:${peer.committed}`).join(" "));
    const highest = Math.max(0, ...peers.map((peer) => peer.committed));
    const names = peers.filter((peer) => peer.committed === highest).map((peer) => peer.name);
    setAttribute(this.box, "aria-label", `Committed index over time: ${highest} on ${listNames(names)}. Plus and minus zoom`);
  }
}

function drawOutlinedText(context, theme, text, x, y, colour) {
  label(context, text, x, y, `600 11px ${theme.font}`, colour, "left", theme.paper);
}

// Peers whose index goes back alike, within `near` seconds, share one label.
function groupReverts(reverted, near) {
  const found = [];
  for (const { peer, time, from, to } of reverted) {
    const same = found.find((one) => one.from === from && one.to === to && time - one.time < near);
    if (same) same.names.push(peer);
    else found.push({ names: [peer], time, from, to });
  }
  return found;
}

// Who led at `time`, the newest committed entry, and which peers had it when it was committed.
function describeTime(store, time) {
  const { history } = store;
  const names = [...history.steps.keys()];
  const index = Math.max(0, ...names.map((name) => history.committedAt(name, time)));
  const leadership = history.leaderships.findLast((one) => one.start <= time && one.end > time);
  const who = leadership ? leadsText(leadership.peer, leadership.term) : "no leader";
  if (!index) return `${formatTime(time)}: ${who}, nothing is committed`;
  const times = names.map((name) => history.steps.get(name).find((step) => step[1] >= index)?.[0] ?? Infinity);
  const first = Math.min(...times);
  const { peers } = store.clusterAt(first);
  const holders = [...peers.values()].filter((peer) => peer.role !== "down" && peer.last >= index).map((peer) => peer.name);
  const committer = peers.get(names[times.indexOf(first)]);
  const entry = committer.entries ? entryAt(committer, index) : null;
  const what = entry ? `: ${entry[1]} of term ${entry[0]}` : "";
  const where = holders.length ? ` when ${listNames(holders)} had it` : "";
  return `${formatTime(time)}: ${who}. Index ${index}${what}, committed at ${formatTime(first)}${where}`;
}
