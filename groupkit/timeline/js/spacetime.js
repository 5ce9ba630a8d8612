// @ts-nocheck
// The space-time diagram: a line for each peer, and messages as arrows between them.

import {
  clamp, drawArrow, drawCircle, drawCross, firstAfter, formatTime, h, label, plural, setAttribute, setText, shorten, strokeLines,
  termColour,
} from "./drawing.js";
import { progressOf } from "./messages.js";
import { TimePanel, drawCursor, niceStep, zoomButtons } from "./time_axis.js";

const MOST_ARROWS = 150; // more messages are pale lines
export const MOST_NAMED = 40; // of more messages the kinds are not written

export class SpaceTimePanel extends TimePanel {
  constructor(store, requestDraw, axis) {
    super(store, requestDraw, axis, { class: "gk-spacetime", role: "img", tabindex: "0", "aria-label": "Messages over time" });
    this.note = h("span", {});
    this.element = h("div", { class: "gk-panel gk-spacetime-panel" },
      h("div", { class: "gk-title" }, h("b", {}, "Messages"), this.note), zoomButtons(this.box, axis), this.box);
    axis.usualSpan = () => this.fittingSpan(this.lastBeforeSilence()?.arrival);
    axis.usualEnd = () => (this.lastBeforeSilence()?.arrival ?? Infinity) + axis.span / 20;
  }

  draw(theme) {
    const { axis, store } = this;
    const context = this.begin();
    axis.fit(this.width);
    const names = [...store.latest.peers.keys()];
    const tall = (this.height - 24) / names.length;
    this.lanes = new Map(names.map((name, place) => [name, 4 + tall * (place + 0.55)]));
    this.texts = []; // where texts stand
    this.drawTimes(context, theme);
    this.drawNames(context, theme, names, tall);
    this.clipToAxis(context, 5);
    this.drawLanes(context, theme);
    const known = store.isLive && store.viewTime !== null ? store.older.messagesAt(store.viewTime) : store.messages;
    const isPart = this.shadeLeftOut(context, theme, known === store.messages ? { low: store.older.messagesSince } : store.older.messages);
    const from = firstAfter(known, axis.start - store.longestFlight, (message) => message.sent);
    const messages = known.slice(from).filter(({ sent }) => sent <= Math.min(axis.end, axis.now));
    for (const message of messages) this.drawArrow(context, theme, message, messages.length);
    this.drawPeriods(context, store.history.cuts, this.height - 23, theme.faint);
    this.drawFaulty(context, theme, (peer) => this.lanes.get(peer) + 1, tall);
    if (tall >= 20) this.drawChanges(context, theme);
    if (messages.length <= MOST_NAMED) for (const message of messages) this.drawKind(context, theme, message);
    drawCursor(context, axis, theme, this.height - 20);
    context.restore();
    const last = store.isLive && this.lastBeforeSilence();
    const crowded = messages.length > MOST_ARROWS && store.rate > 0.1 ? "slow down to see single ones" : "";
    setText(this.note, last ? `none was sent after ${formatTime(last.sent)}` : isPart ? "those in the shade are left out" : crowded);
    setAttribute(this.box, "aria-label", `Messages over time: ${plural(messages.length, "message")}. Plus and minus zoom`);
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
  fittingSpan(end = undefined) {
    const { store } = this;
    const first = store.messages.at(-MOST_NAMED / 2) ?? store.messages[0];
    const wanted = store.running && !end ? 8 * store.pace : first ? ((end ?? store.now()) - first.sent) * 1.1 : 1;
    return clamp(niceStep(wanted), 0.02, 20);
  }

  // The last message, if the diagram of the present would have none.
  lastBeforeSilence() {
    const { store, axis } = this;
    const last = store.messages.at(-1);
    return last?.arrival < store.now() - (axis.chosen ? axis.span : this.fittingSpan()) ? last : undefined;
  }

  // The page has all messages only from `low` to `high`. Returns whether the diagram reaches beyond that.
  shadeLeftOut(context, theme, complete) {
    const { low = Infinity, high = Infinity } = complete ?? {};
    const parts = [this.axis.clip(0, low), this.axis.clip(high, Infinity)].filter((part) => part && part[0] < part[1]);
    context.fillStyle = theme.ink;
    context.globalAlpha = 0.08;
    for (const [left, right] of parts) context.fillRect(left, 0, right - left, this.height - 20);
    context.globalAlpha = 1;
    return parts.length > 0;
  }

  drawTimes(context, theme) {
    for (const [exact, text] of this.axis.ticks()) {
      const x = Math.round(exact);
      context.fillStyle = theme.line;
      context.fillRect(x, 0, 1, this.height - 20);
      label(context, text, x, this.height - 9, `11px ${theme.font}`, theme.faint);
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
      for (const { start, end } of downtimes) line(y, start, end, theme.red, 1);
      context.setLineDash([]);
      for (const { start, end } of downtimes) {
        if (start >= axis.start) drawCross(context, axis.x(start), y, 5, theme.red);
        if (end >= axis.start && end <= axis.now) drawCircle(context, axis.x(end), y, 4, theme.paper, theme.ink, 1.5);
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
    const colour = lost ? theme.red : termColour(theme, message.term);
    context.globalAlpha = count > MOST_ARROWS ? clamp(40 / count, 0.03, 0.35) : 0.9;
    strokeLines(context, colour, count > MOST_ARROWS ? 0.8 : 1.4, [[x, y], [endX, endY]]);
    const angle = Math.atan2(endY - y, endX - x);
    const tip = [endX - 5 * Math.cos(angle), endY - 5 * Math.sin(angle)];
    if (lost) drawCross(context, endX, endY, 3, theme.red);
    else if (count <= MOST_ARROWS) drawArrow(context, tip, angle, 5, colour);
    context.globalAlpha = 1;
  }

  // The kind of a message beside its arrow, unless the arrow is so steep that many of them stand close together.
  drawKind(context, theme, message) {
    const [x, y, endX, endY, lost] = this.wayOf(message);
    if (endX - x < 8) return;
    this.write(context, theme, message.kind, x + (endX - x) * 0.55 + 5, y + (endY - y) * 0.55, lost ? theme.red : theme.faint);
  }

  // New values of attributes, above the line of their peer.
  drawChanges(context, theme) {
    for (const { peer, time, text } of this.store.history.changes) {
      if (time < this.axis.start) continue;
      const [x, y] = [this.axis.x(time), this.lanes.get(peer)];
      drawCircle(context, x, y, 2.5, theme.ink);
      this.write(context, theme, text, x + 3, y - 9, theme.ink);
    }
  }

  // Leaves the text out where another one stands.
  write(context, theme, text, x, y, colour) {
    context.font = `11px ${theme.font}`;
    const shown = shorten(context, text, 110);
    const right = x + context.measureText(shown).width;
    if (this.texts.some((box) => x < box.right + 3 && box.x < right + 3 && Math.abs(box.y - y) < 12)) return;
    this.texts.push({ x, right, y });
    label(context, shown, x, y, context.font, colour, "left", theme.paper);
  }
}
