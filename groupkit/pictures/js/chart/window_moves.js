// Computes the new window of a TimelinePlot when the user selects, zooms or pans. Times are in virtual seconds.
//
// The ends are rounded because the user reads them in Python, where a value like 17.499999573 would be confusing.

import { clamp } from "../base/drawing.js";
import { WHOLE_RUN } from "../run/shared_view.js";

/** @import {TimeWindow} from "../run/shared_view.js" */
/** @typedef {{low: number, high: number}} Stretch */

const SHORTEST = 0.01; // The minimum length of a window, in seconds.
const STEPS = 100; // Times are rounded to a precision of 1/STEPS of the time range, or finer.

/** @type {(time: number, span: number) => number} Rounds a time to a precision that suits a range of `span` seconds. */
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

/**
 * Returns a window of `span` seconds around `middle`, shifted to fit inside the run if the run is long enough.
 * @type {(middle: number, span: number, now: number) => TimeWindow}
 */
export function windowAround(middle, span, now) {
  const low = clamp(middle - span / 2, 0, Math.max(0, now - span));
  return windowFrom(low, low + span);
}

/**
 * Zooms in if `factor` is less than 1, and out if it is greater. The new window is centred on `middle`, or follows the
 * present if `middle` is null.
 * @type {(shown: Stretch, factor: number, middle: number | null, now: number) => TimeWindow}
 */
export function zoomed({ low, high }, factor, middle, now) {
  const span = Math.max(SHORTEST, (high - low) * factor);
  if (span >= now) return WHOLE_RUN;
  return middle === null ? [-roundedIn(span, span), null] : windowAround(middle, span, now);
}

/**
 * Shifts the window later by the fraction `share` of its length, or earlier if `share` is negative.
 * @type {(shown: Stretch, share: number, now: number) => TimeWindow}
 */
export function moved({ low, high }, share, now) {
  const span = high - low;
  return windowAround((low + high) / 2 + share * span, span, now);
}
