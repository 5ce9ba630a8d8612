// @ts-nocheck
// The time axis of the space-time diagram.

import { clamp, prefersReducedMotion } from "../base/drawing.js";

const LEFT = 38;
const RIGHT = 78; // at most, for the names of the peers

export class TimeAxis {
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

  // Fits the axis into a plot of this width. Unless the user chooses, it shows `span` seconds up to the time `end`.
  fit(width, span, end, namesWidth) {
    this.left = LEFT;
    this.right = Math.max(LEFT + 40, width - Math.min(RIGHT, namesWidth));
    this.chooseTimes(span, end);
    this.scale = (this.right - this.left) / this.span;
  }

  chooseTimes(span, end) {
    const { store } = this;
    this.now = store.now();
    if (!this.chosen) this.followPace(span);
    const isInView = store.clock() >= Math.min(end, this.now) - this.span && (store.viewTime === null || store.viewTime <= end);
    this.show(isInView ? end : store.clock() + this.span * 0.4, store.oldest);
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
}
