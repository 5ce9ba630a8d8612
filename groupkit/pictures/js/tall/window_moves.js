// The window of a TimelinePlot after a gesture: a selection, a zoom or a move. Times are virtual seconds.
//
// The ends are rounded, since Python reads them, and nobody has meant 17.499999573.

import { clamp } from "../base/drawing.js";
import { WHOLE_RUN } from "../run/shared_view.js";

/** @import {TimeWindow} from "../run/shared_view.js" */
/** @typedef {{low: number, high: number}} Stretch */

const SHORTEST = 0.01; // seconds in a window
const STEPS = 100; // A rounded time is exact to this part of its stretch.

/** @type {(time: number, span: number) => number} as exact as matters in a stretch of `span` seconds */
export const roundedIn = (time, span) => Number(time.toFixed(clamp(Math.ceil(Math.log10(STEPS / span)), 0, 6)));

/**
 * Returns the rounded time inside a period that is nearest to `time`. A click may miss a narrow outage by a few pixels.
 * @type {(period: {start: number, end: number}, time: number) => number}
 */
export function timeInside({ start, end }, time) {
  const margin = (end - start) / STEPS;
  return roundedIn(clamp(time, start + margin, end - margin), end - start);
}

/** @type {(low: number, high: number) => TimeWindow} */
export function windowFrom(low, high) {
  const span = Math.max(SHORTEST, high - low);
  const start = Math.max(0, low);
  return [roundedIn(start, span), roundedIn(Math.max(high, start + SHORTEST), span)];
}

/** @type {(middle: number, span: number, now: number) => TimeWindow} inside the run, as far as that is long enough */
export function windowAround(middle, span, now) {
  const low = clamp(middle - span / 2, 0, Math.max(0, now - span));
  return windowFrom(low, low + span);
}

/**
 * Zooms in with a `factor` below 1, and out with one above. The time `middle` comes into the middle. With null, the
 * window follows the present.
 * @type {(shown: Stretch, factor: number, middle: number | null, now: number) => TimeWindow}
 */
export function zoomed({ low, high }, factor, middle, now) {
  const span = Math.max(SHORTEST, (high - low) * factor);
  if (span >= now) return WHOLE_RUN;
  return middle === null ? [-roundedIn(span, span), null] : windowAround(middle, span, now);
}

/** @type {(shown: Stretch, share: number, now: number) => TimeWindow} later by this share of its length */
export function moved({ low, high }, share, now) {
  const span = high - low;
  return windowAround((low + high) / 2 + share * span, span, now);
}
