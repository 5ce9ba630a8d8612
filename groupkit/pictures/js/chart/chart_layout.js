// Lays out the chart: a plot (chart_plot.js) above named lanes (chart_lanes.js), on one time axis. Lengths are pixels.
// A band is a period in the chart: an outage of the group, or a stuck client.
// A mark is a bar for a moment, such as a join. A fall is a moment at which the committed index went back.
//
// The `look` of a bar is its style, such as "leads" or "minority" (it leads without a majority). Its `labels` are
// alternatives, the longest first; "{duration}" in them stands for its length. A fault `lasts` if nothing has ended it
// yet.

import { OLD_LEADER, faultLanes, harmLanes, laneShapes, leaderLane } from "./chart_lanes.js";
import { clamp, firstAfter } from "../base/drawing.js";
import { SIZE, area, label, line, range, rectangle, timeText, timeTicks } from "../base/shapes.js";

/** @import {Lane} from "./chart_lanes.js" */
/** @import {Measure, Scale, Shape} from "../base/shapes.js" */
/**
 * A step with `since` is a sample, and the one before it was taken then. The steps between the two are not known. They are
 * spread evenly: a level line would say that nothing was committed.
 * @typedef {[time: number, index: number, since?: number][]} Steps
 */
/** @typedef {{subject: string, start: number, end: number, look: string, term: number | null, labels: string[], members: string[], colour?: number | null, lasts?: boolean, leader: string, isPartlyHealed?: boolean, sides?: string[][]}} Bar `colour`: the term whose colour a rival takes */
/** @typedef {{start: number, end: number, open: boolean, look: string, why: string, labels: string[], note: string, reason: string, peers?: string[], next_peer?: string, noun?: string, word?: string, is_on_smaller_side?: boolean, began_earlier: boolean}} Band */
/** @typedef {{group: Steps, peers: Map<string, Steps>, absences: {peer: string, start: number, end: number}[], original: Steps | null, falls: Fall[], branches: Branch[], lingering: [start: number, end: number, wait: Band][]}} Commits */
/**
 * Another history than the group's: see groupkit/timeline/analysis/branches.py. A time is null while it has not come.
 * @typedef {{shared: number, line: Steps, end: number | null, peers: [name: string, until: number | null, since: number][], moved: Span | null, instead: Steps | null}} Branch
 */
/** @typedef {[time: number, before: number, after: number, labels: string[]]} Fall of the committed index, where writes were lost */
/** @typedef {{leaders: Bar[] | null, commits: Commits | null, faults: Bar[], marks: Bar[], original: Bar[], first: number, now: number}} Content from the time `first` to `now` */
/** @typedef {[left: number, right: number]} Span */

export const GUTTER = 74; // for the names of the lanes
export const MARGIN = 3; // on the right, for the dot at the end of the line
const [ROW, LEAST_ROW] = [20, 14]; // from one lane to the next
const [USUAL_LANES, OTHER_LANES] = [3.5, 2]; // in all, and those for which the faults leave room
const LEAST_PLOT = 84; // with the usual lanes. Further ones take half of that, and then all get thinner
export const SPACE = 6; // above and below the plot
export const AXIS = 19; // the height of the time axis
const THINNEST = 2; // of a bar
const NAMED_BAR = 12; // a leader without a majority has a bar only if that has room for its name
const MOST_LEADER_ROWS = 3;

/** @type {(steps: Steps, time: number) => number} */
export function indexAt(steps, time) {
  const after = firstAfter(steps, time);
  const [index, next] = [steps[Math.max(0, after - 1)]?.[1] ?? 0, steps[after]];
  if (next?.[2] === undefined || time <= next[2] || next[1] < index) return index;
  return index + Math.floor(((next[1] - index) * (time - next[2])) / (next[0] - next[2]));
}

// What all charts have. A subclass chooses the lanes, and sets the heights.
export class Chart {
  ceiling = 0; // Above it, x is not a time of this chart.
  top = 0; // of the plot
  bottom = 0;
  row = 0; // from one lane to the next
  axis = 0;
  /** @type {Lane[]} */
  lanes = [];

  /**
   * @param {Content} content
   * @param {Band[]} bands
   * @param {Scale} time
   * @param {Measure} measure
   * @param {boolean} detailed as in a close-up
   * @param {boolean} hadOldLeader an earlier drawing had the lane of old leaders
   */
  constructor(content, bands, time, measure, detailed, hadOldLeader) {
    this.content = content;
    this.time = time;
    this.measure = measure;
    this.detailed = detailed;
    this.bands = this.visible(bands);
    this.losses = (content.commits?.falls ?? []).filter(([moment]) => time.low <= moment && moment <= time.high);
    this.leaderRows = this.findLeaderRows(hadOldLeader);
    const marks = this.visible(content.marks);
    this.faults = [...this.visible(content.faults), ...marks];
  }

  /** @returns {Iterable<Shape>} all but the commits */
  *shapes() {
    for (const { start, end, open, look } of this.content.commits ? this.bands : []) {
      const [left, right] = this.ends(start, end).map(Math.round);
      if (look === "outage") yield area(rectangle(left, this.top, right, this.bottom), open ? "red" : "band", 0.08);
    }
    yield* this.allLanes();
    yield* this.timeAxis();
    yield* this.lateStart();
  }

  *allLanes() {
    for (const [place, lane] of this.lanes.entries()) {
      const top = this.bottom + SPACE + place * this.row;
      yield* laneShapes(this, lane, top, top + this.row - Math.floor(this.row / 5));
    }
  }

  /** @type {(name: string, y: number) => Shape} */
  laneName(name, y) {
    return label(name, 0, y, "quiet", "left");
  }

  // The headline counts the whole run, so a chart that lacks the start says so.
  *lateStart() {
    const { first } = this.content;
    if (first > 0 && this.time.low <= first) yield label("Start left out", 0, this.axis + 11, "soft", "left", SIZE - 1);
  }

  /** @param {number} y */
  laneAt(y) {
    return /** @type {Lane | undefined} */ (this.lanes[Math.floor((y - this.bottom - SPACE + 1) / this.row)]);
  }

  /**
   * @template {{start: number, end: number}} T
   * @param {T[]} bars
   */
  visible(bars) {
    return bars.filter(({ start, end }) => start <= this.time.high && end >= this.time.low);
  }

  /** @type {(start: number, end: number) => Span} */
  ends(start, end) {
    const left = Math.min(this.time.clipped(start), this.time.last - THINNEST);
    return [left, Math.max(left + THINNEST, this.time.clipped(end))];
  }

  // -- leaders

  /** @type {(hasPale: boolean) => Bar[][]} `hasPale`: the lane of old leaders is there, and stays when its bars get narrow */
  findLeaderRows(hasPale) {
    const { leaders, original } = this.content;
    if (!leaders) return [];
    const leading = (/** @type {Bar[]} */ bars) => this.visible(bars).filter(({ look }) => look === "leads");
    const outages = this.bands.filter(({ look }) => look === "outage");
    const bars = this.visible(withoutShortBreaks(withOutages(leaders, outages), this.time)).sort(
      (one, other) => one.start - other.start,
    );
    const overlap = (/** @type {Bar} */ one, /** @type {Bar} */ other) =>
      this.time.apart(Math.max(one.start, other.start), Math.min(one.end, other.end)) > THINNEST;
    const pale = bars.filter(
      (bar) => bar.look === "minority" && this.time.apart(bar.start, bar.end) > (hasPale ? 0 : NAMED_BAR),
    );
    /** @type {Bar[][]} */
    const rows = range(0, MOST_LEADER_ROWS).map(() => []);
    for (const bar of leading(bars))
      (rows.find((row) => !row.some((other) => overlap(bar, other))) ?? rows[rows.length - 1]).push(bar);
    const stale = pale.filter((bar, place) => !pale.slice(0, place).some((other) => overlap(bar, other)));
    const before = leading(original).map((bar) => ({ ...bar, look: "original" }));
    return [...rows, stale, before].filter((row) => row.length);
  }

  // -- commits, and time

  // A time for each pixel, up to now.
  columns() {
    const { time } = this;
    const count = Math.max(1, Math.ceil(time.last - time.first));
    return range(0, count + 1).map(
      (step) => time.low + ((Math.min(time.high, this.content.now) - time.low) * step) / count,
    );
  }

  *timeAxis() {
    const { time, axis } = this;
    for (const tick of timeTicks(time, this.measure)) {
      const [x, text] = [time.pixel(tick), timeText(tick)];
      const half = this.measure(text, SIZE - 1) / 2;
      yield line(
        [
          [Math.round(x) + 0.5, axis],
          [Math.round(x) + 0.5, axis + 3],
        ],
        "idle",
        1,
      );
      yield label(text, clamp(x, time.first + half, time.last - half), axis + 11, "quiet", "center", SIZE - 1);
    }
  }
}

// The chart of the dashboard and of a replay, which has to fit a given height.
export class CompactChart extends Chart {
  /**
   * @param {Content} content
   * @param {Band[]} bands
   * @param {Scale} time
   * @param {number} height
   * @param {Measure} measure
   * @param {boolean} detailed as in a close-up
   * @param {string[]} seen the lanes of the drawings before, from the lowest up. A new lane is added, and so moves no other
   */
  constructor(content, bands, time, height, measure, detailed, seen = []) {
    super(content, bands, time, measure, detailed, seen.includes(OLD_LEADER));
    // A discarded entry has harmed nobody, so only a close-up has it. A violation stands in the plot, if there is one.
    const hasLane = (/** @type {Bar} */ { look, subject }) =>
      look === "violation" ? !content.commits : subject !== "discard" || detailed;
    this.top = SPACE;
    this.axis = height - AXIS;
    const room = this.axis - 2 * SPACE - (content.commits ? LEAST_PLOT : 0);
    const lanes = [...this.leaderRows.map(leaderLane), ...harmLanes(this.bands, time)];
    const row = Math.floor(clamp(room / USUAL_LANES, LEAST_ROW, ROW));
    lanes.push(
      ...faultLanes(this.faults.filter(hasLane), time, Math.floor(room / row) - (content.leaders ? OTHER_LANES : 1)),
    );
    const keyOf = (/** @type {Lane} */ { look, name }) => look ?? name;
    seen.push(
      ...lanes
        .map(keyOf)
        .filter((key) => !seen.includes(key))
        .reverse(),
    );
    this.lanes = lanes.toSorted((one, other) => seen.indexOf(keyOf(other)) - seen.indexOf(keyOf(one)));
    this.row = Math.floor(clamp((room + (content.commits ? LEAST_PLOT / 2 : 0)) / lanes.length, LEAST_ROW, row));
    this.bottom = this.axis - this.row * this.lanes.length - SPACE;
  }
}

/**
 * See `without_short_breaks` in groupkit/pictures/figure/rows.py.
 * @type {(leaders: Bar[], time: Scale) => Bar[]}
 */
function withoutShortBreaks(leaders, time) {
  const [bars, hidden] = [/** @type {Bar[]} */ ([]), new Set()];
  /** @type {Map<string, number[]>} */
  const places = new Map();
  for (const bar of leaders) {
    const own = places.get(bar.subject) ?? [];
    places.set(bar.subject, own);
    const [before, pale] = own.slice(-2).map((index) => bars[index]);
    const resumes = bar.look === "leads" && pale?.look === "minority" && before.look === "leads";
    if (resumes && time.apart(before.end, bar.start) < THINNEST) {
      hidden.add(own.pop());
      bars[own[own.length - 1]] = { ...bar, start: before.start };
    } else {
      own.push(bars.length);
      bars.push(bar);
    }
  }
  return bars.filter((_, index) => !hidden.has(index));
}

/**
 * See `with_outages` in groupkit/timeline/content/bars/leader_bars.py.
 * @type {(leaders: Bar[], outages: Band[]) => Bar[]}
 */
function withOutages(leaders, outages) {
  /** @type {Bar[]} */
  const bars = [];
  /** @type {Map<string, number>} */
  const pale = new Map();
  for (const bar of leaders) {
    const [outage, place] = [outages.find(({ end }) => end >= bar.end), pale.get(`${bar.subject} ${bar.start}`)];
    if (bar.look === "leads" && outage && bar.start <= outage.start && outage.start < bar.end) {
      bars.push(
        { ...bar, end: outage.start },
        { ...bar, start: outage.start, look: "minority", labels: [`${bar.labels[0]} without a majority`] },
      );
      pale.set(`${bar.subject} ${bar.end}`, bars.length - 1);
    } else if (bar.look === "minority" && place !== undefined) bars[place] = { ...bar, start: bars[place].start };
    else bars.push(bar);
  }
  return bars;
}
