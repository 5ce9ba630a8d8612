// @ts-nocheck
// The space-time diagram: a line for each peer, and messages as arrows between them.

import {
  CanvasPanel, clamp, drawArrow, drawCircle, drawCross, firstAfter, formatTime, h, label, plural, pointIn, setAttribute, setText, shorten,
  strokeLines, deepColour,
} from "../base/drawing.js";
import { progressOf } from "../run/messages.js";
import { Scale, timeText } from "../base/shapes.js";
import { TimeAxis } from "../parts/time_axis.js";
import { latestBurst } from "./burst.js";

const FAULT_ROW = 16; // pixels for the bar of a faulty peer and its text
const SPANS = [0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 20]; // virtual seconds that are shown unless the user zooms
const MOST_ARROWS = 150; // more messages are pale lines
export const MOST_NAMED = 40; // of more messages the kinds are not written

// A click or a drag shows the cluster as it was at that time.
export class SpaceTimePanel extends CanvasPanel {
  constructor(store, requestDraw, axis = new TimeAxis(store)) {
    super(store, requestDraw, { class: "gk-spacetime", role: "img", tabindex: "0", "aria-label": "Messages over time" });
    this.axis = axis;
    this.note = h("span", {});
    const zoom = (text, name, key, factor) => {
      this.box.addEventListener("keydown", (event) => event.key === key && !event.ctrlKey && !event.metaKey && axis.zoom(factor));
      return h("button", { type: "button", title: `${name} (${text})`, "aria-label": name, onclick: () => axis.zoom(factor) }, text);
    };
    this.element = h("div", { class: "gk-spacetime-panel" }, h("div", { class: "gk-title" }, h("b", {}, "Messages"), this.note),
      h("div", { class: "gk-zoom" }, zoom("+", "Show less time", "+", 0.5), zoom("−", "Show more time", "-", 2)), this.box);
    const look = (event) => {
      const time = axis.time(pointIn(this.canvas, event)[0]);
      store.shown.rewind(time >= axis.now ? null : time);
    };
    this.canvas.addEventListener("pointerdown", (event) => {
      if (event.button !== 0) return;
      this.canvas.setPointerCapture(event.pointerId);
      axis.dragged = true;
      look(event);
    });
    this.canvas.addEventListener("lostpointercapture", () => {
      axis.dragged = false;
      requestDraw();
    });
    this.canvas.addEventListener("pointermove", (event) => axis.dragged && look(event));
  }

  draw(theme) {
    const { axis, store } = this;
    const context = this.begin();
    // After a long silence, the diagram stays at the last messages.
    const last = store.messages.at(-1);
    const isSilent = store.isLive && last?.arrival < store.now() - (axis.chosen ? axis.span : this.fittingSpan());
    const end = isSilent && store.viewTime === null ? last.arrival + axis.span / 20 : Infinity;
    const names = [...store.cluster().peers.keys()];
    const tall = (this.height - 24) / names.length;
    context.font = `600 12px ${theme.font}`;
    const namesWidth = tall < 12 ? Infinity : Math.max(...names.map((name) => context.measureText(name).width)) + 18;
    const burst = this.shownBurst();
    if (burst) axis.fit(this.width, burst.end - burst.start, (burst.start + burst.end + axis.span) / 2, namesWidth);
    else axis.fit(this.width, this.fittingSpan(isSilent ? last.arrival : null), end, namesWidth);
    this.lanes = new Map(names.map((name, place) => [name, 4 + tall * (place + 0.55)]));
    this.texts = []; // where texts stand
    this.drawTimes(context, theme);
    this.drawNames(context, theme, names, tall);
    context.save();
    context.beginPath();
    context.rect(axis.left, 0, axis.right - axis.left + 5, this.height);
    context.clip();
    this.drawLanes(context, theme);
    const known = store.isLive && store.viewTime !== null ? store.older.messagesAt(store.viewTime) : store.messages;
    // An empty stretch would claim that nothing was sent, so those are shaded of which the page lacks messages.
    const { low, high } = known === store.messages ? { low: store.older.messagesSince } : (store.older.messages ?? { low: Infinity });
    const leftOut = [{ start: 0, end: low }, { start: high ?? Infinity, end: Infinity }].filter(({ start, end }) => start < axis.end && end > axis.start);
    this.drawPeriods(context, leftOut, 0, `${theme.faint}28`, this.height - 20);
    const from = firstAfter(known, axis.start - store.longestFlight, (message) => message.sent);
    const messages = known.slice(from).filter(({ sent, arrival }) => arrival >= axis.start && sent <= Math.min(axis.end, axis.now));
    for (const message of messages) this.drawArrow(context, theme, message, messages.length);
    this.drawPeriods(context, store.history.cuts, this.height - 23, theme.faint);
    this.drawFaulty(context, theme, tall);
    if (tall >= 20) this.drawChanges(context, theme);
    if (messages.length <= MOST_NAMED) for (const message of messages) this.drawKind(context, theme, message);
    if (store.viewTime !== null) strokeLines(context, theme.accent, 2, [0, this.height - 20].map((y) => [axis.x(store.viewTime), y]));
    context.restore();
    const crowded = messages.length > MOST_ARROWS && store.rate > 0.1 ? "slow down to see each one" : "";
    const isPast = burst ? axis.end < axis.now : isSilent;
    const afterwards = isPast && (burst && last.sent > axis.end ? "the latest burst of messages" : `none was sent after ${formatTime(last.sent)}`);
    setText(this.note, afterwards || (leftOut.length ? "not shown in the shaded area" : crowded));
    setAttribute(this.box, "aria-label", `Messages over time: ${plural(messages.length, "message")}. Plus and minus zoom`);
  }

  // While the clock waits, the diagram shows the latest burst of messages, unless the user rewinds to another time.
  shownBurst() {
    const { store } = this;
    if (!store.autopause?.waiting) return null;
    const burst = latestBurst(store);
    return burst && (store.viewTime === null || (burst.start <= store.viewTime && store.viewTime <= burst.end)) ? burst : null;
  }

  // Where the lines are closer than a name is high, the names stand in several columns.
  drawNames(context, theme, names, tall) {
    const size = clamp(tall, 10, 12);
    const room = this.width - this.axis.right - 10;
    context.font = `600 ${size}px ${theme.font}`;
    const widest = Math.max(...names.map((name) => context.measureText(name).width)) + 4;
    const every = Math.ceil(size / tall); // lines from one name to the next in its column
    const columns = clamp(Math.floor(room / widest), 1, every);
    names.forEach((name, place) => {
      const [x, y] = [this.axis.right + 8 + (place % every) * widest, this.lanes.get(name)];
      if (place % every >= columns) return;
      if (place % every) strokeLines(context, theme.line, 1, [[this.axis.right, y], [x - 2, y]]);
      label(context, shorten(context, name, room), x, y, context.font, theme.ink, "left", theme.paper);
    });
  }

  // Single messages can be seen in slow motion, and while the clock is paused. With an `end`, the newest before it fill the span.
  fittingSpan(end = null) {
    const { store } = this;
    const first = store.messages.at(-MOST_NAMED / 2) ?? store.messages[0];
    const wanted = store.running && !end ? 8 * store.pace : first ? ((end ?? store.now()) - first.sent) * 1.1 : 1;
    return SPANS.find((span) => span >= wanted) ?? SPANS.at(-1);
  }

  // A bar for each of `periods`, {start, end}.
  drawPeriods(context, periods, y, colour, height = 3) {
    context.fillStyle = colour;
    for (const { start, end } of periods) {
      const place = this.axis.clip(start, end);
      if (place) context.fillRect(place[0], y, Math.max(2, place[1] - place[0]), height);
    }
  }

  // A bar while a peer was faulty, in its row of height `tall`. Below it stand the faults where there is room, the newest first.
  drawFaulty(context, theme, tall) {
    const { axis } = this;
    const free = new Map(); // peer -> where its leftmost text begins
    context.font = `11px ${theme.font}`;
    for (const period of [...this.store.history.faulty].reverse()) {
      const { peer, start, end, labels } = period;
      const [place, y] = [axis.clip(start, end), this.lanes.get(peer) + 1];
      if (!place) continue;
      this.drawPeriods(context, [period], y, theme.amber);
      if (tall < FAULT_ROW) continue;
      const text = shorten(context, `${peer}: ${Object.values(labels).join(", ")}`, axis.right - axis.left);
      const { width } = context.measureText(text);
      const left = Math.min(place[0], axis.right - width);
      if (left + width + 6 > (free.get(peer) ?? Infinity)) continue;
      free.set(peer, left);
      label(context, text, left, y + 10, context.font, theme.ink, "left", theme.paper);
    }
  }

  drawTimes(context, theme) {
    const { start, end, left, right } = this.axis;
    for (const tick of new Scale(start, end, left, right).ticks(Math.min(90, (right - left) / 2))) {
      const x = Math.round(this.axis.x(tick));
      context.fillStyle = theme.line;
      context.fillRect(x, 0, 1, this.height - 20);
      label(context, timeText(tick), x, this.height - 9, `11px ${theme.font}`, theme.faint);
    }
  }

  // The line of a peer is dotted while it is down; a cross is a crash, a circle a restart.
  drawLanes(context, theme) {
    const { axis, store, lanes } = this;
    const line = (y, from, to, colour, width) => {
      const place = axis.clip(from, to);
      if (place) strokeLines(context, colour, width, [[place[0], y], [place[1], y]]);
    };
    for (const [name, y] of lanes) {
      const downtimes = store.history.downtimes.filter(({ peer }) => peer === name);
      let from = store.history.start;
      for (const { start, end } of [...downtimes, { start: Infinity }]) {
        line(y, from, start, theme.faint, lanes.size > 9 ? 0.75 : 2);
        from = end;
      }
      context.setLineDash([2, 4]);
      for (const { start, end } of downtimes) line(y, start, end, theme.idle, 1);
      context.setLineDash([]);
      for (const { start, end } of downtimes) {
        if (start >= axis.start) drawCross(context, axis.x(start), y, 5, theme.faint);
        const hasLeft = store.history.timesOutside.some((absence) => absence.peer === name && absence.start === end);
        if (!hasLeft && end >= axis.start && end <= axis.now) drawCircle(context, axis.x(end), y, 4, theme.paper, theme.ink, 1.5);
      }
    }
  }

  // Where the arrow of a message begins and ends so far: [x, y, x, y, whether it was lost]
  wayOf(message) {
    const { axis, lanes, store } = this;
    const lost = store.lossOf(message);
    const [from, to] = [lanes.get(message.src), lanes.get(message.dst)];
    // A lost one ends between the last two lines of its way. Half-way there may be the line of another peer.
    const crossed = Math.max(1, [...lanes.values()].filter((y) => (y - from) * (y - to) <= 0).length - 1);
    const part = Math.min(progressOf(message, axis.now), lost && lost.fate !== "down" ? 1 - 0.5 / crossed : 1);
    return [axis.x(message.sent), from, axis.x(message.sent + (message.arrival - message.sent) * part), from + (to - from) * part, lost];
  }

  drawArrow(context, theme, message, count) {
    const [x, y, endX, endY, lost] = this.wayOf(message);
    const colour = lost ? theme.amber : deepColour(theme, message.term);
    context.globalAlpha = count > MOST_ARROWS ? clamp(40 / count, 0.03, 0.35) : 0.9;
    strokeLines(context, colour, count > MOST_ARROWS ? 0.8 : 1.4, [[x, y], [endX, endY]]);
    const angle = Math.atan2(endY - y, endX - x);
    const tip = [endX - 5 * Math.cos(angle), endY - 5 * Math.sin(angle)];
    if (lost) drawCross(context, endX, endY, 3, theme.amber);
    else if (count <= MOST_ARROWS) drawArrow(context, tip, angle, 5, colour);
    context.globalAlpha = 1;
  }

  // The kind of a message beside its arrow, unless the arrow is so steep that many of them stand close together,
  // or the edge of the plot would cut the text.
  drawKind(context, theme, message) {
    const [x, y, endX, endY, lost] = this.wayOf(message);
    const left = x + (endX - x) * 0.55 + 5;
    context.font = `11px ${theme.font}`;
    if (endX - x < 8 || left < this.axis.left || left + context.measureText(message.kind).width > this.axis.right + 5) return;
    this.write(context, theme, message.kind, left, y + (endY - y) * 0.55, lost ? theme.harmInk : theme.faint);
  }

  // New values of attributes, above the line of their peer. Where their texts would overlap, the newest is written.
  drawChanges(context, theme) {
    for (const { peer, time, text } of [...this.store.history.changes].reverse()) {
      if (time < this.axis.start || time > this.axis.end) continue;
      const [x, y] = [this.axis.x(time), this.lanes.get(peer)];
      drawCircle(context, x, y, 2.5, theme.ink);
      this.write(context, theme, text, x + 3, y - 9, theme.ink);
    }
  }

  // Moves the text left if the edge of the plot would cut it, and leaves it out where another one stands.
  write(context, theme, text, left, y, colour) {
    context.font = `11px ${theme.font}`;
    const shown = shorten(context, text, 110);
    const { width } = context.measureText(shown);
    const x = Math.min(left, this.axis.right + 5 - width);
    const right = x + width;
    if (this.texts.some((box) => x < box.right + 3 && box.x < right + 3 && Math.abs(box.y - y) < 12)) return;
    this.texts.push({ x, right, y });
    label(context, shown, x, y, context.font, colour, "left", theme.paper);
  }
}
