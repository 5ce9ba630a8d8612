// Draws the *standstills* of the commit index curve: periods in which the group is available but nothing is committed,
// because the client that would write is stuck.
//
// The kernel finds them (band_facts.py). If a standstill is wide enough, the area below it is hatched and its reason is
// written above it. Lengths are in pixels.

import { ownIndexes } from "../chart/chart_plot.js";
import { SIZE, area, range, rectangle } from "../base/shapes.js";

/** @import {Sign} from "./chart_key.js" */
/** @import {Band} from "../chart/chart_layout.js" */
/** @import {Plot} from "../chart/chart_plot.js" */
/** @import {Shape} from "../base/shapes.js" */
/** @import {TallView} from "./tall_view.js" */
/** @typedef {{wait: Band, start: number, end: number, index: number}} Standstill */

const HATCHING = 5;
const LEAST_LINGERING = 12; // The minimum width of a wait that lingers after an outage.
const LEAST_STANDSTILL = 10;
const LEAST_WORDS = 80; // In a wide chart, a label may be this wide even if its standstill is narrower.
// The distances to try between a standstill and its label, which must clear the rising curve.
const LIFTS = [11, 17, 23];

/**
 * Returns the clients' waits. This includes waits that end soon after an outage, if the delay that they cause is wide
 * enough to see on the curve.
 * @type {(view: TallView) => Band[]}
 */
export function waitsOnCurve(view) {
  const wide = (view.content.commits?.lingering ?? []).filter(
    ([start, end]) => view.time.apart(start, end) >= LEAST_LINGERING,
  );
  const byStart = new Map(wide.map(([, , wait]) => [wait.start, wait])); // A wait is listed once for each of its parts.
  return [...view.waits, ...view.visible([...byStart.values()])];
}

/**
 * Returns the standstills of these waits, clipped to the window. Those that are too narrow are omitted.
 * @type {(view: TallView, waits: Band[]) => Standstill[]}
 */
export function visibleStandstills(view, waits) {
  const { time } = view;
  const { commits } = view.content;
  if (!commits) return [];

  return waits.flatMap((wait) =>
    (wait.standstill ?? []).flatMap(([since, until]) => {
      const [start, end] = [Math.max(since, time.low), Math.min(until ?? Infinity, view.end)];
      if (time.apart(start, end) < LEAST_STANDSTILL) return [];
      const [index] = ownIndexes(commits, [(start + end) / 2]);
      return [{ wait, start, end, index }];
    }),
  );
}

/** @type {(standstills: Standstill[]) => Standstill[]} Returns the longest standstill of each wait. */
export function longestOfEachWait(standstills) {
  const shortestFirst = [...standstills].sort((one, other) => one.end - one.start - (other.end - other.start));
  const longest = new Map(shortestFirst.map((standstill) => [standstill.wait, standstill]));
  return standstills.filter((standstill) => longest.get(standstill.wait) === standstill);
}

/**
 * Labels a standstill to explain that the client is the cause, using the first wording that fits above the flat line.
 * @type {(view: TallView, plot: Plot, standstill: Standstill) => Shape[]}
 */
export function standstillLabel(view, plot, { wait, start, end, index }) {
  const { time, measure } = view;
  const [left, right, y] = [time.pixel(start), time.pixel(end), plot.index.clipped(index)];
  const room = view.isWide ? Math.max(right - left, LEAST_WORDS) : right - left;

  for (const lines of standstillTexts(view, wait)) {
    const width = Math.max(...lines.map((text) => measure(text, SIZE)));
    if (width >= room) continue;
    // The label may say that the leader is ready, so it must not extend left into the preceding outage.
    const x = Math.max((left + right) / 2, left + 2 + width / 2);
    for (const lift of LIFTS) {
      const shapes = plot.labels.placeLines(lines, x, y - lift, "soft");
      if (shapes.length) return shapes;
    }
  }
  return []; // Nothing fits, so the reader has to rely on the legend and the lane.
}

/**
 * Returns alternative wordings, the most detailed first. Each is a list of lines.
 * @type {(view: TallView, wait: Band) => string[][]}
 */
function standstillTexts({ content: { leaders } }, wait) {
  const clause = `the ${wait.noun} is ${wait.word}`;
  const sentence = leaders ? `the leader is ready, but ${clause}` : clause;
  const words = [`${wait.noun}`, `${wait.word}`];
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

/**
 * Returns vertical hatching. A solid band would be mistaken for an outage.
 * @type {(left: number, top: number, right: number, bottom: number) => Shape[]}
 */
function hatching(left, top, right, bottom) {
  const places = range(0, Math.ceil((right - left) / HATCHING)).map((step) => Math.round(left) + step * HATCHING);
  return places.map((x) => area(rectangle(x, top, x + 1, bottom), "slate", 0.35));
}
