// Decides whether a run is *crowded*, and provides the helpers for its summary.
//
// A run is crowded if it has too many leaderships and faults to read in one chart. The whole of such a run is shown as
// a summary (summary.js).

import { ownIndexes } from "./commit_line.js";
import { MAX_OUTAGES } from "../base/constants.js";
import { Scale, lengthOf, range } from "../base/shapes.js";

/** @import {Band, Bar, Commits, Content} from "./geometry.js" */
/** @import {Point, Strip} from "../base/shapes.js" */
/** @typedef {{names: string[], bars: Bar[]}} LeaderRow */

const CROWDED_BARS = 60; // A run with more bars (leaderships, faults and marks) than this is crowded.
const DETAILED_BARS = 20; // A part of a crowded run with more bars than this is drawn with fewer details.
const MAX_LEADER_ROWS = 9; // If more peers than this have led, they all share one row.

/** @param {Bar[]} bars all bars of a run */
export const isCrowded = (bars) => bars.length > CROWDED_BARS;

/** @type {(bars: Bar[], low: number, high: number) => boolean} */
export const isCrowdedBetween = (bars, low, high) =>
  isCrowded(bars) && bars.filter(({ start, end }) => start <= high && end >= low).length > DETAILED_BARS;

/**
 * Returns the time at which a summary starts.
 *
 * The page receives only the most recent outages and waits. Before this time some may be missing, so the run would
 * wrongly look healthy.
 * @type {(bands: Band[], first: number) => number}
 */
export function summaryStart(bands, first) {
  const kinds = ["outage", "stuck"].map((look) => bands.filter((band) => band.look === look));
  return Math.max(first, ...kinds.filter((some) => some.length >= MAX_OUTAGES).map(([{ start }]) => start));
}

/**
 * Returns the group's commit index as a simple line, scaled to fill a strip. `outline` is the polygon under the line.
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

/**
 * Returns a row for each peer that led in this time range, or a single shared row if there are too many.
 * @type {(content: Content, time: Scale) => LeaderRow[]}
 */
export function leadersIn({ leaders }, { low, high }) {
  const bars = (leaders ?? []).filter(({ look, start, end }) => look === "leads" && end >= low && start <= high);
  const names = [...new Set(bars.map(({ leader }) => leader))].sort();
  if (names.length > MAX_LEADER_ROWS) return [{ names, bars }];
  return names.map((name) => ({ names: [name], bars: bars.filter(({ leader }) => leader === name) }));
}

/** @type {(content: Content, time: Scale) => number[]} Returns the times of safety violations and lost writes. */
export function brokenSafety({ marks, commits }, { low, high }) {
  const violations = marks.filter(({ look }) => look === "violation").map(({ start }) => start);
  const losses = (commits?.falls ?? []).map(([moment]) => moment);
  return [...violations, ...losses].filter((moment) => low <= moment && moment <= high);
}

/** @type {(outages: Band[]) => Band | undefined} */
export const longestOf = (outages) => outages.toSorted((one, other) => lengthOf(other) - lengthOf(one))[0];
