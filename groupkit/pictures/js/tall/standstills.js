// The standstills of the curve: it is level under a working leader, since the client that would write is stuck.
// One has a hatching below it, and its reason above. Lengths are pixels.

import { ownIndexes } from "../chart/chart_plot.js";
import { SIZE, area, range, rectangle } from "../base/shapes.js";
import { stuckClause } from "./tall_lanes.js";

/** @import {Sign} from "./chart_key.js" */
/** @import {Band} from "../chart/chart_layout.js" */
/** @import {Plot} from "../chart/chart_plot.js" */
/** @import {Shape} from "../base/shapes.js" */
/** @import {TallView} from "./tall_view.js" */
/** @typedef {{wait: Band, start: number, end: number, index: number}} Standstill */

const HATCHING = 5;
const LEAST_LINGERING = 12; // Of a wait after an outage.
const LEAST_STANDSTILL = 10;
const LEAST_WORDS = 80; // The words of a standstill may be so wide, even if it is narrower.
const LIFTS = [11, 17, 23]; // From a standstill to its words. They must be clear of the curve after it.

/**
 * The waits of clients. They include those that end soon after an outage, if the curve can be seen to wait for them.
 * @type {(view: TallView) => Band[]}
 */
export function waitsOnCurve(view) {
  const waits = [...view.waits];
  for (const [start, end, wait] of view.content.commits?.lingering ?? []) {
    const isCovered = waits.some((other) => other.start < end && start < other.end);
    if (!isCovered && view.time.apart(start, end) >= LEAST_LINGERING) waits.push(wait);
  }
  return view.visible(waits);
}

/** @type {(view: TallView, waits: Band[]) => Standstill[]} */
export function findStandstills(view, waits) {
  const { commits } = view.content;
  if (!commits || view.isInFuture) return [];
  const times = view.columns();
  const own = ownIndexes(commits, times);
  const isOutage = (/** @type {number} */ time) => view.outages.some(({ start, end }) => start <= time && time < end);

  return waits.flatMap((wait) => {
    const isInWait = (/** @type {number} */ time) => wait.start <= time && time < wait.end && !isOutage(time);
    const columns = range(0, times.length).filter((column) => isInWait(times[column]));
    const index = own[columns[columns.length >> 1]];
    const level = longestRun(columns.filter((column) => own[column] === index)); // A wait may begin just before an outage.
    if (level.length < Math.max(LEAST_STANDSTILL, 0.4 * columns.length)) return [];
    return [{ wait, start: times[level[0]], end: times[level[level.length - 1]], index }];
  });
}

/** @type {(numbers: number[]) => number[]} the longest part of ascending whole numbers that has no gap */
function longestRun(numbers) {
  /** @type {number[][]} */
  const runs = [];
  for (const [place, number] of numbers.entries()) {
    if (number !== numbers[place - 1] + 1) runs.push([]);
    runs[runs.length - 1].push(number);
  }
  return runs.reduce((longest, run) => (run.length > longest.length ? run : longest), []);
}

/**
 * Says that it is the client's turn, and why, in the first wording that has room above the level line.
 * @type {(view: TallView, plot: Plot, standstill: Standstill) => Shape[]}
 */
export function standstillLabel(view, plot, { wait, start, end, index }) {
  const { time, measure } = view;
  const [left, right, y] = [time.pixel(start), time.pixel(end), plot.index.clipped(index)];
  const room = view.isWide ? Math.max(right - left, LEAST_WORDS) : right - left;

  for (const lines of standstillTexts(view, wait)) {
    const width = Math.max(...lines.map((text) => measure(text, SIZE)));
    if (width >= room) continue;
    const x = Math.max((left + right) / 2, left + 2 + width / 2); // No word of a leader stands in the outage before it.
    for (const lift of LIFTS) {
      const shapes = plot.labels.placeLines(lines, x, y - lift, "soft");
      if (shapes.length) return shapes;
    }
  }
  return []; // The key and the lane have to do.
}

/** @type {(view: TallView, wait: Band) => string[][]} the lines of each wording, the fullest first */
function standstillTexts({ content: { leaders } }, wait) {
  const clause = stuckClause(wait);
  const sentence = leaders ? `the leader is ready, but ${clause}` : clause;
  const words = wait.word === "failing" ? ["calls", "fail"] : [`${wait.noun}`, `${wait.word}`];
  const short = words.join(" ");
  const withReason = [
    [sentence, "on the smaller side of the split"],
    [clause, "on the smaller side", "of the split"],
  ];
  const inTwoLines = leaders ? [["leader ready,", short]] : [];
  return [...(wait.is_on_smaller_side ? withReason : []), [sentence], ...inTwoLines, [short], words];
}

/** @type {(plot: Plot, standstill: Standstill) => Shape[]} */
export function standstillTint({ view: { time }, index, strip }, standstill) {
  return hatching(
    time.pixel(standstill.start),
    index.clipped(standstill.index),
    time.pixel(standstill.end),
    strip.bottom,
  );
}

/** @type {(standstills: Standstill[]) => Sign} */
export const standstillSign = (standstills) => ({
  text: "client stuck",
  isUsed: standstills.length > 0,
  draw: ({ left, right, y }) => hatching(left, y - 6, right, y + 6),
});

/** @type {(left: number, top: number, right: number, bottom: number) => Shape[]} A solid band would read as an outage. */
function hatching(left, top, right, bottom) {
  const places = range(0, Math.ceil((right - left) / HATCHING)).map((step) => Math.round(left) + step * HATCHING);
  return places.map((x) => area(rectangle(x, top, x + 1, bottom), "slate", 0.35));
}
