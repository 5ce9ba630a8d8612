// Lays out the chart: a plot (chart_plot.js) above named lanes (chart_lanes.js), on one time axis. Lengths are pixels.
// A band is a period in the chart: an outage of the group, or a stuck client.
// A mark is a bar for a moment, such as a join. A fall is a moment at which the committed index went back.
//
// The `look` of a bar is its style, such as "leads" or "minority" (it leads without a majority). Its `labels` are
// alternatives, the longest first; "{duration}" in them stands for its length. A fault `lasts` if nothing has ended it
// yet.

import { OLD_LEADER, faultLanes, harmLanes, laneShapes, leaderLane } from "./chart_lanes.js";
import { View } from "./chart_view.js";
import { clamp, firstAfter } from "../base/drawing.js";
import { SIZE, area, label, rectangle, timeText, timeTicks, vertical } from "../base/shapes.js";

/** @import {Lane} from "./chart_lanes.js" */
/** @import {ViewSetting} from "./chart_view.js" */
/** @import {Shape} from "../base/shapes.js" */
/**
 * A step with `since` is a sample, and the one before it was taken then. The steps between the two are not known. They are
 * spread evenly: a level line would say that nothing was committed.
 * @typedef {[time: number, index: number, since?: number][]} Steps
 */
/**
 * See groupkit/timeline/content/bars/bar.py.
 * @typedef {object} Bar
 * @property {string} subject
 * @property {number} start
 * @property {number} end
 * @property {string} look
 * @property {number | null} term
 * @property {string[]} labels
 * @property {string[]} members
 * @property {string} leader
 * @property {number | null} [colour] the term whose colour a rival takes
 * @property {string} [name] of a fault: what happened to whom, without a duration
 * @property {boolean} [lasts]
 * @property {boolean} [isPartlyHealed]
 * @property {string[][]} [sides] of a split
 * @property {string} [valueLabel] of a setting or a split: only its value
 * @property {string | null} [nameLabel] only the name of the leader, shortened
 */
/**
 * See groupkit/timeline/content/band.py, which explains each field.
 * @typedef {object} Band
 * @property {number} start
 * @property {number} end
 * @property {boolean} open
 * @property {string} look
 * @property {string} why
 * @property {string[]} labels
 * @property {string} note
 * @property {string} reason
 * @property {boolean} began_earlier
 * @property {"elected" | "regained" | ""} [ending] An outage has this and the next three fields.
 * @property {string} [next_leader]
 * @property {[first: number, last: number] | null} [terms_without_winner]
 * @property {OpenPeriod | null} [stall]
 * @property {string} [noun] A wait has this and the rest.
 * @property {string} [word]
 * @property {boolean} [is_failing]
 * @property {OpenPeriod | null} [standstill]
 * @property {string[]} [peers]
 * @property {boolean} [is_on_smaller_side]
 * @property {string} [next_peer]
 * @property {boolean} [finds_leader]
 */
/** @typedef {[start: number, end: number | null]} OpenPeriod its end is null while it lasts */
/** @typedef {{group: Steps, peers: Map<string, Steps>, absences: {peer: string, start: number, end: number}[], original: Steps | null, falls: Fall[], branches: Branch[], lingering: [start: number, end: number, wait: Band][]}} Commits */
/**
 * Another history than the group's: see groupkit/timeline/analysis/branches.py. A time is null while it has not come.
 * @typedef {{shared: number, line: Steps, end: number | null, peers: [name: string, until: number | null, since: number][], moved: Span | null, instead: Steps | null}} Branch
 */
/** @typedef {[time: number, before: number, after: number, labels: string[]]} Fall of the committed index, where writes were lost */
/** @typedef {{leaders: Bar[] | null, commits: Commits | null, faults: Bar[], marks: Bar[], original: Bar[], first: number, now: number}} Content from the time `first` to `now` */
/** @typedef {[left: number, right: number]} Span */
/**
 * Where the parts of a chart stand.
 * @typedef {object} Places
 * @property {number} ceiling above it, x is not a time of this chart
 * @property {number} top of the body: the plot, or the rows of the peers
 * @property {number} bottom of the body
 * @property {Lane[]} lanes below the body
 * @property {number} row from one lane to the next
 * @property {number} axis the top of the time axis
 */

export const GUTTER = 74; // for the names of the lanes
export const MARGIN = 3; // on the right, for the dot at the end of the line
const [ROW, LEAST_ROW] = [20, 14]; // from one lane to the next
const [USUAL_LANES, OTHER_LANES] = [3.5, 2]; // in all, and those for which the faults leave room
const LEAST_PLOT = 84; // with the usual lanes. Further ones take half of that, and then all get thinner
export const SPACE = 6; // above and below the plot
export const AXIS = 19; // the height of the time axis

/** @type {(steps: Steps, time: number) => number} */
export function indexAt(steps, time) {
  const after = firstAfter(steps, time);
  const [index, next] = [steps[Math.max(0, after - 1)]?.[1] ?? 0, steps[after]];
  if (next?.[2] === undefined || time <= next[2] || next[1] < index) return index;
  return index + Math.floor(((next[1] - index) * (time - next[2])) / (next[0] - next[2]));
}

// A chart that is laid out: its shapes, and what a panel needs to find the thing under the pointer.
export class Chart {
  #shapes;

  /**
   * @param {View} view
   * @param {Places} places
   * @param {Shape[]} shapes
   */
  constructor(view, { ceiling, top, bottom, lanes, row, axis }, shapes) {
    this.view = view;
    this.content = view.content;
    this.time = view.time;
    this.measure = view.measure;
    this.bands = view.bands;
    this.losses = view.losses;
    this.faults = view.faults;

    this.ceiling = ceiling;
    this.top = top;
    this.bottom = bottom;
    this.lanes = lanes;
    this.row = row;
    this.axis = axis;
    this.#shapes = shapes;
  }

  shapes() {
    return this.#shapes;
  }

  /** @type {(y: number) => Lane | undefined} */
  laneAt(y) {
    return this.lanes[Math.floor((y - this.bottom - SPACE + 1) / this.row)];
  }

  /** @type {View["ends"]} */
  ends(start, end) {
    return this.view.ends(start, end);
  }
}

/**
 * The chart of the dashboard and of a replay, which has to fit a given height. It has all shapes but those of the commits.
 * `seen` has the lanes of the drawings before, from the lowest up. A new lane is added, and so moves no other.
 * @type {(setting: Omit<ViewSetting, "hadOldLeader">, height: number, seen: string[]) => Chart}
 */
export function compactChart(setting, height, seen) {
  const view = new View({ ...setting, hadOldLeader: seen.includes(OLD_LEADER) });
  const places = compactPlaces(view, height, seen);
  return new Chart(view, places, [...compactShapes(view, places)]);
}

/** @type {(view: View, height: number, seen: string[]) => Places} */
function compactPlaces(view, height, seen) {
  const { content, time, detailed } = view;
  const axis = height - AXIS;
  const leastPlot = content.commits ? LEAST_PLOT : 0;
  const room = axis - 2 * SPACE - leastPlot;
  const usualRow = Math.floor(clamp(room / USUAL_LANES, LEAST_ROW, ROW));

  // A discarded entry has harmed nobody, so only a close-up has it. A violation stands in the plot, if there is one.
  /** @type {(bar: Bar) => boolean} */
  const hasLane = ({ look, subject }) => (look === "violation" ? !content.commits : subject !== "discard" || detailed);
  const lanesForFaults = Math.floor(room / usualRow) - (content.leaders ? OTHER_LANES : 1);
  const lanes = [
    ...view.leaderRows.map(leaderLane),
    ...harmLanes(view.bands, time),
    ...faultLanes(view.faults.filter(hasLane), time, lanesForFaults),
  ];

  const keyOf = (/** @type {Lane} */ { look, name }) => look ?? name;
  const added = lanes.map(keyOf).filter((key) => !seen.includes(key));
  seen.push(...added.reverse());
  lanes.sort((one, other) => seen.indexOf(keyOf(other)) - seen.indexOf(keyOf(one)));

  const row = Math.floor(clamp((room + leastPlot / 2) / lanes.length, LEAST_ROW, usualRow));
  return { ceiling: 0, top: SPACE, bottom: axis - row * lanes.length - SPACE, lanes, row, axis };
}

/** @type {(view: View, places: Places) => Iterable<Shape>} */
function* compactShapes(view, { top, bottom, lanes, row, axis }) {
  for (const { start, end, open } of view.content.commits ? view.outages : []) {
    const [left, right] = view.ends(start, end).map(Math.round);
    yield area(rectangle(left, top, right, bottom), open ? "red" : "band", 0.08);
  }

  const height = row - Math.floor(row / 5);
  for (const [place, lane] of lanes.entries()) {
    const y = bottom + SPACE + place * row;
    if (lane.name) yield label(lane.name, 0, y + height / 2, "quiet", "left");
    yield* laneShapes(view, lane, { top: y, bottom: y + height });
  }

  yield* timeAxis(view, axis);
  yield* lateStart(view, axis);
}

/** @type {(view: View, axis: number) => Iterable<Shape>} */
export function* timeAxis({ time, measure }, axis) {
  for (const tick of timeTicks(time, measure)) {
    const [x, text] = [time.pixel(tick), timeText(tick)];
    const half = measure(text, SIZE - 1) / 2;
    yield vertical(Math.round(x) + 0.5, axis, axis + 3, "idle");
    yield label(text, clamp(x, time.first + half, time.last - half), axis + 11, "quiet", "center", SIZE - 1);
  }
}

/** @type {(view: View, axis: number) => Shape[]} The headline counts the whole run, so a chart that lacks the start says so. */
export function lateStart({ content: { first }, time }, axis) {
  return first > 0 && time.low <= first ? [label("Start left out", 0, axis + 11, "soft", "left", SIZE - 1)] : [];
}
