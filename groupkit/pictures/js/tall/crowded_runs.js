// When a run is *crowded*, and what its summary and its overview share.
//
// Hundreds of faults in one chart are a blur. So such a run has a summary (tall_summary.js). If the user enlarges a window
// of time, an overview above it shows the run in small (chart_overview.js).

import { ownIndexes } from "../chart/chart_plot.js";
import { MAX_OUTAGES } from "../base/constants.js";
import { Scale, lengthOf, range } from "../base/shapes.js";

/** @import {Band, Bar, Commits, Content} from "../chart/chart_layout.js" */
/** @import {Point, Strip} from "../base/shapes.js" */
/** @typedef {{names: string[], bars: Bar[]}} LeaderRow */

const CROWDED_BARS = 60; // A run with more leaderships and faults is crowded.
const BARS_IN_WINDOW = 7; // A window has at least so many on average.
const WINDOW_SECONDS = [5, 10, 15, 30, 60, 120, 300, 600, 1800, 3600];
const MAX_LEADER_ROWS = 9; // More leaders share one row.

/**
 * The seconds that the chart shows of a run with so many bars, or null if it can show all.
 * @type {(bars: number, seconds: number) => number | null}
 */
export function windowSpan(bars, seconds) {
  if (bars <= CROWDED_BARS) return null;
  return WINDOW_SECONDS.find((span) => span >= (seconds * BARS_IN_WINDOW) / bars && span < seconds) ?? null;
}

/**
 * The first time of an overview or a summary. A page gets only the newest bands of each look. Before this time,
 * the run would look healthy.
 * @type {(bands: Band[], first: number) => number}
 */
export function overviewStart(bands, first) {
  const kinds = ["outage", "stuck"].map((look) => bands.filter((band) => band.look === look));
  return Math.max(first, ...kinds.filter((some) => some.length >= MAX_OUTAGES).map(([{ start }]) => start));
}

/**
 * The committed index of the group as a plain line that fills a strip. `outline` is that of the area below it.
 * @type {(commits: Commits, time: Scale, strip: Strip) => {indexes: number[], index: Scale, points: Point[], outline: Point[]}}
 */
export function plainCurve(commits, time, { top, bottom }) {
  const times = range(0, time.last - time.first + 1).map((column) => time.low + column * time.unit);
  const indexes = ownIndexes(commits, times);
  const least = Math.min(...indexes);
  const index = new Scale(least, Math.max(least + 1, ...indexes), bottom, top);
  /** @type {Point[]} */
  const points = indexes.map((value, column) => [time.first + column, index.pixel(value)]);
  return { indexes, index, points, outline: [[time.first, bottom], ...points, [time.last, bottom]] };
}

/** @type {(content: Content, time: Scale) => LeaderRow[]} a row for each peer that has led in that time */
export function leadersIn({ leaders }, { low, high }) {
  const bars = (leaders ?? []).filter(({ look, start, end }) => look === "leads" && end >= low && start <= high);
  const names = [...new Set(bars.map(({ leader }) => leader))].sort();
  if (names.length > MAX_LEADER_ROWS) return [{ names, bars }];
  return names.map((name) => ({ names: [name], bars: bars.filter(({ leader }) => leader === name) }));
}

/** @type {(content: Content, time: Scale) => number[]} the moments of violations and of lost writes */
export function brokenSafety({ marks, commits }, { low, high }) {
  const violations = marks.filter(({ look }) => look === "violation").map(({ start }) => start);
  const losses = (commits?.falls ?? []).map(([moment]) => moment);
  return [...violations, ...losses].filter((moment) => low <= moment && moment <= high);
}

/** @type {(outages: Band[]) => Band | undefined} */
export const longestOf = (outages) => outages.toSorted((one, other) => lengthOf(other) - lengthOf(one))[0];
