// The standstills of the curve: it is level under a working leader, since the client that would write is stuck.
// The kernel finds them (band_facts.py). One that is wide enough has a hatching below it, and its reason above. Lengths are pixels.

import { ownIndexes } from "../chart/chart_plot.js";
import { SIZE, area, range, rectangle } from "../base/shapes.js";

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
  const wide = (view.content.commits?.lingering ?? []).filter(
    ([start, end]) => view.time.apart(start, end) >= LEAST_LINGERING,
  );
  const byStart = new Map(wide.map(([, , wait]) => [wait.start, wait])); // A wait is listed once for each of its parts.
  return [...view.waits, ...view.visible([...byStart.values()])];
}

/** @type {(view: TallView, waits: Band[]) => Standstill[]} their parts in the window */
export function visibleStandstills(view, waits) {
  const { time, content } = view;
  return waits.flatMap((wait) => {
    if (!wait.standstill || !content.commits) return [];
    const [since, until] = wait.standstill;
    const [start, end] = [Math.max(since, time.low), Math.min(until ?? Infinity, view.end)];
    if (time.apart(start, end) < LEAST_STANDSTILL) return [];
    const [index] = ownIndexes(content.commits, [(start + end) / 2]);
    return [{ wait, start, end, index }];
  });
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
  const clause = wait.is_failing ? "calls still fail" : `the ${wait.noun} is stuck`;
  const sentence = leaders ? `the leader is ready, but ${clause}` : clause;
  const words = wait.is_failing ? ["calls", "fail"] : [`${wait.noun}`, `${wait.word}`];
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
