// @ts-nocheck
// The time axis of the space-time diagram, and what plots over time share.

import { CanvasPanel, clamp, h, label, pointIn, prefersReducedMotion, shorten, strokeLines } from "./drawing.js";

const LEFT = 38;
const RIGHT = 78;
export const FAULT_ROW = 16; // pixels for the bar of a faulty peer and its text

// The time that one plot shows. Each plot has its own, with its own ticks.
export class TimeAxis {
  // Its plot sets `usualSpan()` and `usualEnd()`: what it shows unless the user chooses.
  constructor(store) {
    this.store = store;
    this.span = 20; // virtual seconds shown
    this.chosen = false; // the user chose the span
    this.movedAt = performance.now();
    this.dragged = false; // the axis stands still under the pointer
  }

  // The span follows the pace, within about a second.
  followPace(wanted) {
    const now = performance.now();
    const part = prefersReducedMotion() ? 1 : 1 - Math.exp((this.movedAt - now) / 250);
    this.movedAt = now;
    if (Math.abs(Math.log(wanted / this.span)) < 0.01) this.span = wanted;
    else {
      this.span *= (wanted / this.span) ** part;
      this.store.version += 1; // draw again, also while the clock is paused
    }
  }

  // Fits the axis into a plot of this width.
  fit(width) {
    this.left = LEFT;
    this.right = Math.max(LEFT + 40, width - RIGHT);
    this.chooseTimes();
    this.scale = (this.right - this.left) / this.span;
  }

  chooseTimes() {
    const { store } = this;
    this.now = store.now();
    if (!this.chosen) this.followPace(this.usualSpan());
    const isFarBack = store.clock() < this.now - this.span;
    this.show(isFarBack ? store.clock() + this.span * 0.4 : store.viewTime === null ? this.usualEnd() : this.now, store.oldest);
  }

  // Shows the span that ends at the time `end`, as far as the run from the time `first` on allows.
  show(end, first) {
    const [{ span }, shown] = [this, this.store.clock()];
    if (this.dragged && this.end < this.now) end = clamp(this.end, shown, shown + span);
    this.end = Math.max(first + span, Math.min(end, this.now));
    this.start = this.end - span;
  }

  x(time) {
    return this.left + (time - this.start) * this.scale;
  }

  time(x) {
    return this.start + (x - this.left) / this.scale;
  }

  // The visible part of a period in pixels, or null.
  clip(start, end) {
    const from = Math.max(start, this.start);
    const to = Math.min(end, this.now, this.end);
    return to < from ? null : [this.x(from), this.x(to)];
  }

  zoom(factor) {
    this.span = clamp(this.span * factor, 0.01, 3600);
    this.chosen = true;
    this.store.version += 1;
  }

  // Round times that have room for their text: [x, text].
  ticks() {
    const step = niceStep(this.span / Math.max(2, (this.right - this.left) / 90));
    const digits = step >= 1 ? 0 : Math.min(4, Math.ceil(-Math.log10(step)));
    const found = [];
    for (let at = Math.ceil(this.start / step) * step; at <= this.end; at += step) {
      if (at >= 0 && this.x(at) <= this.right - 12) found.push([this.x(at), `${at.toFixed(digits)} s`]);
    }
    return found;
  }
}

export function niceStep(rough) {
  const ten = 10 ** Math.floor(Math.log10(rough));
  return ten * ([1, 2, 5, 10].find((one) => one * ten >= rough) ?? 10);
}

// A plot over time. A click or a drag shows the cluster as it was at that time.
export class TimePanel extends CanvasPanel {
  constructor(store, requestDraw, axis, attributes) {
    super(store, requestDraw, attributes);
    this.axis = axis;
    const look = (event) => {
      const time = axis.time(pointIn(this.canvas, event)[0]);
      store.lookAt(time >= axis.now ? null : time);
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
    this.canvas.addEventListener("pointermove", (event) => event.buttons & 1 && look(event));
  }

  // Until `context.restore()`, nothing is drawn left of the axis, or more than `beyond` pixels right of it.
  clipToAxis(context, beyond) {
    context.save();
    context.beginPath();
    context.rect(this.axis.left, 0, this.axis.right - this.axis.left + beyond, this.height);
    context.clip();
  }

  // A thin bar for each of `periods`, {start, end}.
  drawPeriods(context, periods, y, colour) {
    context.fillStyle = colour;
    for (const { start, end } of periods) {
      const place = this.axis.clip(start, end);
      if (place) context.fillRect(place[0], y, Math.max(2, place[1] - place[0]), 3);
    }
  }

  // A bar while a peer was faulty, in its row of height `tall`. Below it stand the faults where there is room, the newest first.
  drawFaulty(context, theme, topOf, tall) {
    const { axis } = this;
    const free = new Map(); // peer -> where its leftmost text begins
    context.font = `11px ${theme.font}`;
    for (const period of [...this.store.history.faulty].reverse()) {
      const { peer, start, end, labels } = period;
      const place = axis.clip(start, end);
      if (!place) continue;
      this.drawPeriods(context, [period], topOf(peer), theme.amber);
      if (tall < FAULT_ROW) continue;
      const text = shorten(context, `${peer}: ${Object.values(labels).join(", ")}`, axis.right - axis.left);
      const { width } = context.measureText(text);
      const left = Math.min(place[0], axis.right - width);
      if (left + width + 6 > (free.get(peer) ?? Infinity)) continue;
      free.set(peer, left);
      label(context, text, left, topOf(peer) + 10, context.font, theme.ink, "left", theme.paper);
    }
  }
}

// Buttons and keys that show more or less time.
export function zoomButtons(element, axis) {
  const button = (text, label, key, factor) =>
    h("button", { type: "button", title: `${label} (${key})`, "aria-label": label, onclick: () => axis.zoom(factor) }, text);
  element.addEventListener("keydown", ({ key }) => {
    if (key === "+") axis.zoom(0.5);
    else if (key === "-") axis.zoom(2);
  });
  return h("div", { class: "gk-zoom" }, button("+", "Show less time", "+", 0.5), button("−", "Show more time", "−", 2));
}

// A thin line at the past time that is shown.
export function drawCursor(context, axis, theme, height) {
  if (axis.store.viewTime === null) return;
  const x = axis.x(axis.store.viewTime);
  strokeLines(context, theme.accent, 2, [[x, 0], [x, height]]);
}
