// The curve of the widget CommitPlot: the plot of chart_plot.js with an axis, and with the size of each lag.
// A lag is a period in which peers are behind the group. Its line goes from where they leave the curve to where they catch up.

import { indexAt } from "../chart/chart_layout.js";
import { Plot, ownIndexes } from "../chart/chart_plot.js";
import { firstAfter, listNames } from "../base/drawing.js";
import { BOLD, SIZE, Scale, area, dot, label, line, range, rectangle } from "../base/shapes.js";
import { stuckClause } from "./tall_lanes.js";

/** @import {Band, Commits} from "../chart/chart_layout.js" */
/** @import {Lag, Place} from "../chart/chart_plot.js" */
/** @import {Shape} from "../base/shapes.js" */
/** @import {CommitChart} from "./tall_chart.js" */
/** @typedef {{wait: Band, left: number, right: number, y: number}} Standstill */

// Pixels
const HATCHING = 5;
const LINE = 12.5;
const TICKS_APART = 30;
const TOTAL_SIZE = 17;
const SAME_HEIGHT = 3; // Two lags that are so close are one line,
const SAME_END = 16; // even if they differ in so many columns: peers do not catch up at the same moment.
const OVERHANG = 16;
const LEAST_WORDS = 80; // The words of a standstill may be so wide, even if it is narrower.
const LIFTS = [11, 17, 23]; // From a standstill to its words. They must be clear of the curve after it.
const LEAST_STANDSTILL = 10;
const LEAST_DEPTH = 8; // A smaller lag is left out once it is over.
const LEAST_LABELLED_RISE = 32; // For the words "catches up".

const FEW_LAGS = 3;

/** @param {number} index */
export const indexText = (index) => Math.abs(index).toLocaleString("en"); // The lowest tick can be -0.

/** @type {(count: number, x: number, y: number) => Shape[]} the total, in the margin */
export const totalShapes = (count, x, y) => [
  label(indexText(count), x, y, "ink", "left", count < 1e5 ? TOTAL_SIZE : SIZE, true),
  label("committed", x, y + 15, "quiet", "left"),
];

export class TallPlot extends Plot {
  lineWidth = 2.5;
  leastStep = 7;
  /** @type {Lag[]} `shapes` fills it */
  drawnLags = [];

  /**
   * @param {CommitChart} chart
   * @param {Commits} commits
   */
  constructor(chart, commits) {
    super(chart, commits);
    this.index = new Scale(this.index.low, this.index.high, chart.bottom - 4, chart.top + 16);
    this.hasMargin = chart.isWide;
    this.election = chart.election;
    this.waits = chart.waits;
    this.isCrowded = chart.isCrowded;
  }

  // The axis and the grid, which leaves a gap for each label.
  *background() {
    const { time, top } = this.chart;
    yield label("Committed", time.first - 10, top - 18, "soft", "right");
    yield label("index", time.first - 10, top - 6, "soft", "right");
    for (const tick of this.index.ticks(TICKS_APART, 1)) {
      const y = Math.round(this.index.pixel(tick)) + 0.5;
      yield label(indexText(tick), time.first - 10, y, "quiet", "right");

      const crossed = this.boxes.filter(([, , middle]) => Math.abs(middle - y) < 7).sort(([a], [b]) => a - b);
      let x = time.first;
      for (const [left, right] of crossed) {
        yield line(
          [
            [x, y],
            [left - 3, y],
          ],
          "grid",
          1,
        );
        x = right + 3;
      }
      if (x < time.last)
        yield line(
          [
            [x, y],
            [time.last, y],
          ],
          "grid",
          1,
        );
    }
  }

  /**
   * The total stands at the end of the curve. Without a margin, or for an earlier time, it stands in the free corner.
   * @type {(count: number, all: number) => Shape[]}
   */
  total(count, all) {
    const { time, top, measure } = this.chart;
    if (this.hasMargin && count === this.own.at(-1))
      return totalShapes(count, time.last + 9, this.index.clipped(count));

    const text =
      count === all ? `${indexText(count)} committed in all` : `${indexText(count)} of ${indexText(all)} committed`;
    const [x, y] = [time.first + 4, top + 6];
    this.boxes.push([x, x + measure(text, SIZE) * BOLD, y]);
    return [label(text, x, y, "ink", "left", SIZE, true)];
  }

  /** @returns {Shape[]} */
  lagShapes() {
    /** @type {Lag[][]} */
    const groups = [];
    for (const lag of this.lags().filter((one) => !this.isRoutine(one))) {
      const group = groups.find(([other]) => this.looksAlike(lag, other));
      if (group) group.push(lag);
      else groups.push([lag]);
    }

    // The lags that last get their room first, and then the largest.
    groups.sort(
      ([one], [other]) => Number(this.lasts(other)) - Number(this.lasts(one)) || this.sizeOf(other) - this.sizeOf(one),
    );
    const shapes = [];
    for (const group of groups) {
      const [lag] = group;
      if (!this.lasts(lag) && this.isClutter(lag, groups.length)) continue;
      const named = this.namedLag(group);
      if (named.length) this.drawnLags.push(lag);
      shapes.push(...named);
    }
    return [
      ...shapes,
      ...groups.flatMap((group) => this.catchUpLabel(group)),
      ...[...this.standstills()].flatMap((one) => this.standstillLabel(one)),
    ];
  }

  /** @returns {Iterable<Standstill>} where the curve is level under a working leader, since the client that would write is stuck */
  *standstills() {
    const { times, own, chart } = this;
    const outages = chart.bands.filter(({ look }) => look === "outage");
    const isOutage = (/** @type {number} */ time) => outages.some(({ start, end }) => start <= time && time < end);
    for (const wait of this.waits) {
      const columns = range(0, times.length).filter(
        (column) => wait.start <= times[column] && times[column] < wait.end && !isOutage(times[column]),
      );
      const index = own[columns[columns.length >> 1]];
      const level = longestRun(columns.filter((column) => own[column] === index)); // A wait may begin just before an outage.
      if (level.length < Math.max(LEAST_STANDSTILL, 0.4 * columns.length)) continue;
      const [[left, y], [right]] = [this.point(level[0], index), this.point(level[level.length - 1], index)];
      yield { wait, left, right, y };
    }
  }

  /**
   * Says that it is the client's turn, and why, in the first wording that has room above the level line.
   * @type {(standstill: Standstill) => Shape[]}
   */
  standstillLabel({ wait, left, right, y }) {
    const { content, measure } = this.chart;
    const middle = (left + right) / 2;
    const room = this.hasMargin ? Math.max(right - left, LEAST_WORDS) : right - left;
    const fits = (/** @type {string} */ text) => measure(text, SIZE) < room;
    for (const lines of standstillTexts(wait, Boolean(content.leaders)).filter((some) => some.every(fits))) {
      const half = Math.max(...lines.map((text) => measure(text, SIZE))) / 2;
      const x = Math.max(middle, left + 2 + half); // No word of a leader stands in the outage before it.
      for (const lift of LIFTS) {
        const shapes = this.placeLines(lines, x, y - lift);
        if (shapes.length) return shapes;
      }
    }
    return []; // The key and the lane have to do.
  }

  /** @type {(lines: string[], x: number, y: number) => Shape[]} all the lines, with the last one at `y`, or none */
  placeLines(lines, x, y) {
    const count = this.boxes.length;
    const placed = lines.map((text, place) =>
      this.place([text], [[x, y - LINE * (lines.length - 1 - place), "center"]], "soft"),
    );
    if (placed.every((shapes) => shapes.length)) return placed.flat();
    this.boxes.length = count;
    return [];
  }

  /** @type {(lag: Lag) => boolean} A healthy follower is one entry behind, too, until the next message of its leader. */
  isRoutine(lag) {
    const { indexes } = lag;
    const standstill = (indexes.length - indexes.indexOf(indexes[indexes.length - 1])) * this.chart.time.unit;
    const canBeSeen = this.index.apart(0, 1) >= LEAST_DEPTH;
    return this.sizeOf(lag) === 1 && (standstill < this.election || !canBeSeen);
  }

  /**
   * Whether a lag that is over is too small to draw, or is one of many and would cross a larger one.
   * @type {(lag: Lag, count: number) => boolean}
   */
  isClutter(lag, count) {
    if (this.index.apart(0, this.sizeOf(lag)) < LEAST_DEPTH) return true;
    if (count <= FEW_LAGS && !this.isCrowded) return false;
    if (this.isCrowded && this.drawnLags.length >= FEW_LAGS) return true;

    const [left, bottom] = this.point(lag.first, lag.indexes[0]);
    const [right, top] = this.point(endOf(lag), this.own[endOf(lag)]);
    const crossesLabel = this.boxes.some(
      ([from, to, y]) => from < right && left < to && top - SIZE / 2 < y && y < bottom + SIZE / 2,
    );
    return crossesLabel || this.drawnLags.some((other) => other.first < endOf(lag) && lag.first < endOf(other));
  }

  /** @returns {Shape[]} the areas below the standstills, and between the curve and the lags that `shapes` has drawn */
  tints() {
    const ofWaits = [...this.standstills()].flatMap(({ left, right, y }) =>
      hatching(left, y, right, this.chart.bottom),
    );
    const ofLags = this.drawnLags.flatMap((lag) => {
      const { first, indexes } = lag;
      const outline = [...this.path(indexes, first), ...this.path(this.own.slice(first, endOf(lag)), first).reverse()];
      return [area(outline, "paper"), area(outline, "amber", 0.09)];
    });
    return [...ofWaits, ...ofLags];
  }

  /** @type {(one: Lag, other: Lag) => boolean} */
  looksAlike(one, other) {
    const shared = Math.min(endOf(one), endOf(other)) - Math.max(one.first, other.first);
    if (shared <= 0 || this.lasts(one) !== this.lasts(other)) return false;

    /** @type {(lag: Lag, column: number) => number} */
    const valueOf = ({ first, indexes }, column) => indexes[column - first] ?? this.own[column];
    const tolerance = Math.max(1, SAME_HEIGHT * this.index.unit);
    const columns = range(Math.min(one.first, other.first), Math.max(endOf(one), endOf(other)));
    const different = columns.filter((column) => Math.abs(valueOf(one, column) - valueOf(other, column)) > tolerance);
    return different.length <= Math.min(SAME_END, shared / 4);
  }

  /** @param {Lag} lag */
  lasts(lag) {
    return endOf(lag) === this.own.length;
  }

  /**
   * By how many entries the peers are behind now, or were at most if the lag is over.
   * @param {Lag} lag
   */
  sizeOf(lag) {
    const gaps = lag.indexes.map((index, column) => this.own[lag.first + column] - index);
    if (this.lasts(lag)) return gaps[gaps.length - 1];

    // The gap is widest just before the peer's index rises, between two columns. Without that exact moment, the size
    // would change with the scale.
    const steps = this.commits.peers.get(lag.names[0]) ?? [];
    const widest = gaps.lastIndexOf(Math.max(...gaps));
    const [column, index] = [lag.first + widest, lag.indexes[widest]];
    const between = steps.slice(firstAfter(steps, this.times[column]), firstAfter(steps, this.times[column + 1]));
    const rise = between.find(([, later]) => later > index);
    if (rise) gaps.push(ownIndexes(this.commits, [rise[0]])[0] - index);
    return Math.max(...gaps);
  }

  /**
   * One line for lags that look alike. It is left out if its name has no room.
   * @type {(group: Lag[]) => Shape[]}
   */
  namedLag(group) {
    const [lag] = group;
    const { first, indexes } = lag;
    const lasts = this.lasts(lag);
    const sizes = group.map((one) => this.sizeOf(one));
    const points = this.path(indexes, first);
    const [[left], [x, y]] = [points[0], points[points.length - 1]];
    const middle = this.index.clipped(indexes[indexes.length >> 1]);
    // While the curve stands still, the peers are hardly behind. The text stands below the part after that.
    const deepFrom = Math.max(left, ...[...this.standstills()].map(({ right }) => right).filter((right) => right < x));
    /** @type {Place[]} */
    const places = [
      [(deepFrom + x) / 2, middle + 11, "center"],
      ...this.placesAlong(first, indexes, true),
      [x - 6, y - 9, "right"],
      [x + 6, y, "left"],
    ];
    if (lasts) places.unshift([x, y + 12, "right"], [x, y + 22, "right"]);
    // A text that is much longer than its line would seem to belong to the next one.
    const [long, short] = lagTexts(namesIn(group), sizes, lasts);
    const texts = [...long.filter((text) => this.chart.measure(text, SIZE) < x - left + OVERHANG), ...short];
    const words = this.place(texts, places, "amber_text");
    if (!words.length) return [];

    const isBelowAxis = Math.min(...indexes) < this.index.low;
    if (lasts) return [this.line(points, "amber_text", 1.3, isBelowAxis), ...dot(x, y, 2.5, "amber_text"), ...words];
    if (this.catchesUp(lag)) points.push([x, this.index.clipped(this.own[endOf(lag)])]);
    return [this.line(points, "amber_text", 1.3, isBelowAxis), ...words];
  }

  /** @type {(lag: Lag) => boolean} A lag also ends when its peer leaves the group, or when the group loses writes. */
  catchesUp(lag) {
    if (this.lasts(lag)) return false;
    const reached = indexAt(this.commits.peers.get(lag.names[0]) ?? [], this.times[endOf(lag)]);
    return reached >= this.own[endOf(lag)] && reached > lag.indexes[lag.indexes.length - 1];
  }

  /** @type {(group: Lag[]) => Shape[]} */
  catchUpLabel(group) {
    const [lag] = group;
    if (!this.drawnLags.includes(lag) || !this.catchesUp(lag) || this.drawnLags.length > FEW_LAGS || this.isCrowded)
      return [];
    const [x, top] = this.point(endOf(lag), this.own[endOf(lag)]);
    const rise = this.index.apart(0, this.sizeOf(lag));
    if (rise < LEAST_LABELLED_RISE) return [];
    const names = namesIn(group);
    const texts =
      names.length > 1
        ? [`${listNames(names, 3)} catch up`, "they catch up"]
        : [`peer ${names[0]} catches up`, `${names[0]} catches up`];
    // Across an outage, the words would seem to say that it happened then.
    const outage = this.chart.bands.find(({ look, start }) => look === "outage" && this.chart.time.pixel(start) > x);
    const room = outage ? this.chart.time.pixel(outage.start) - x - 5 : Infinity;
    const clear = texts.filter((text) => this.chart.measure(text, SIZE) < room);
    return this.place(clear, [[x + 5, top + LEAST_LABELLED_RISE / 2, "left"]], "amber_text");
  }
}

/** @type {(left: number, top: number, right: number, bottom: number) => Shape[]} the sign of a client's wait; a solid band would read as an outage */
export function hatching(left, top, right, bottom) {
  const places = range(0, Math.ceil((right - left) / HATCHING)).map((step) => Math.round(left) + step * HATCHING);
  return places.map((x) => area(rectangle(x, top, x + 1, bottom), "slate", 0.35));
}

/** @type {(wait: Band, hasLeaders: boolean) => string[][]} the lines of each wording, the fullest first */
function standstillTexts(wait, hasLeaders) {
  const { noun, word, is_on_smaller_side: isOnSmallerSide } = wait;
  const [clause, short] = [stuckClause(wait), word === "failing" ? ["calls", "fail"] : [`${noun}`, `${word}`]];
  const sentence = hasLeaders ? `the leader is ready, but ${clause}` : clause;
  const withReason = [
    [sentence, "on the smaller side of the split"],
    [clause, "on the smaller side", "of the split"],
  ];
  const inTwoLines = hasLeaders ? [["leader ready,", short.join(" ")]] : [];
  return [...(isOnSmallerSide ? withReason : []), [sentence], ...inTwoLines, [short.join(" ")], short];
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

/** @param {Lag[]} lags */
const namesIn = (lags) => [...new Set(lags.flatMap(({ names }) => names))].sort();

/** @type {(lag: Lag) => number} the column after its last one */
const endOf = ({ first, indexes }) => first + indexes.length;

/** @type {(names: string[], sizes: number[], lasts: boolean) => [long: string[], short: string[]]} */
function lagTexts(names, sizes, lasts) {
  const who = listNames(names, 3);
  const most = Math.max(...sizes);
  const size = sizes.every((one) => one === most) ? indexText(most) : `up to ${indexText(most)}`;
  const present = names.length > 1 ? "are" : "is";
  const clause = `${who} ${lasts ? present : "fell"} ${size}`;
  const noun = names.length > 1 ? "" : "peer ";
  const fullest = `${noun}${clause} ${most === 1 ? "entry" : "entries"} behind`;
  return [
    [fullest, `${noun}${clause} behind`],
    [`${clause} behind`, `${who}: ${size} behind`, `${who} behind`],
  ];
}
