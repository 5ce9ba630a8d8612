// Describes a part of a run, such as the window of a TimelinePlot: its times, and what has happened since. A `Stretch`
// is its time range. Times are in virtual seconds.

import { plural } from "../base/drawing.js";

/** @import {Band, Content} from "./geometry.js" */
/** @typedef {{low: number, high: number}} Stretch */

/** @type {(period: {start: number, end: number}, stretch: Stretch) => number} */
const secondsInside = ({ start, end }, { low, high }) => Math.min(end, high) - Math.max(start, low);

/**
 * Returns the bands that overlap a time range. If the clock was paused at a fault, its outage has no length yet.
 * @type {(bands: Band[], stretch: Stretch) => Band[]}
 */
export const bandsIn = (bands, stretch) =>
  bands.filter((band) => secondsInside(band, stretch) > 0 || (band.open && band.end === stretch.high));

/**
 * Formats a time range, such as "17.5 to 31.0 s", with enough digits to tell its two ends apart.
 * @type {(stretch: Stretch) => string}
 */
export function stretchText({ low, high }) {
  const digits = high > low ? Math.min(6, Math.max(1, Math.ceil(1 - Math.log10(high - low)))) : 1;
  return `${low.toFixed(digits)} to ${high.toFixed(digits)} s`;
}

/**
 * Counts the faults and the won elections after the time `end`. Returns a text such as "Later: 2 faults, 1 election",
 * or "" if there are none.
 * @type {(content: Content, end: number) => string}
 */
export function laterText({ faults, leaders, first }, end) {
  // Count terms rather than bars, because a leader gets a new bar each time it regains its majority.
  const termOf = (/** @type {{leader: string, term: number | null}} */ bar) => `${bar.leader} ${bar.term}`;
  const terms = new Set((leaders ?? []).filter(({ start }) => start > end).map(termOf));
  for (const bar of leaders ?? []) if (bar.start <= end && bar.term !== null) terms.delete(termOf(bar));

  const faultCount = faults.filter(({ start }) => start > end).length;
  const counts = [faultCount && plural(faultCount, "fault"), terms.size && plural(terms.size, "election")];
  const text = counts.filter(Boolean).join(", ");
  return text && `Later: ${end < first ? "at least " : ""}${text}`;
}
