// The curve of the widget CommitPlot: the plot of chart_plot.js with an axis, and with the size of each lag.
// A lag is a period in which peers are behind the group. Its line goes from where they leave the curve to where they catch up.

import { indexAt } from "./chart_layout.js";
import { Plot, ownIndexes } from "./chart_plot.js";
import { firstAfter, listNames } from "./drawing.js";
import { BOLD, SIZE, Scale, area, dot, label, line, range, rectangle } from "./shapes.js";

/** @import {Band, Commits} from "./chart_layout.js" */
/** @import {Lag, Place} from "./chart_plot.js" */
/** @import {Shape} from "./shapes.js" */
/** @import {TallChart} from "./tall_chart.js" */
/** @typedef {{wait: Band, left: number, right: number, y: number}} Standstill */

// Pixels
const HATCHING = 5;
const LINE = 12.5;
const TICKS_APART = 30;
const TOTAL_SIZE = 17;
const SAME_HEIGHT = 3; // Two lags that are so close are one line,
const SAME_END = 16; // even if they differ in so many columns: peers do not catch up at the same moment.
const OVERHANG = 16;
const LEAST_STANDSTILL = 20;
const OUTAGE_OVERLAP = 6;
const LEAST_DEPTH = 8; // A smaller lag is left out once it is over.
const LEAST_LABELLED_RISE = 32; // For the words "catches up".

const FEW_LAGS = 3;

/** @param {number} index */
const indexText = (index) => Math.abs(index).toLocaleString("en"); // The lowest tick can be -0.

export class TallPlot extends Plot {
  lineWidth = 2.5;
  leastStep = 7;
  /** @type {Lag[]} `shapes` fills it */
  drawnLags = [];

  /**
   * @param {TallChart} chart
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
        yield line([[x, y], [left - 3, y]], "grid", 1);
        x = right + 3;
      }
      if (x < time.last) yield line([[x, y], [time.last, y]], "grid", 1);
    }
  }

  /**
   * The total stands at the end of the curve. Without a margin, or for an earlier time, it stands in the free corner.
   * @type {(count: number, all: number) => Shape[]}
   */
  total(count, all) {
    const { time, top, measure } = this.chart;
    if (this.hasMargin && count === this.own.at(-1)) {
      const [x, y] = [time.last + 9, this.index.clipped(count)];
      return [label(indexText(count), x, y, "ink", "left", count < 1e5 ? TOTAL_SIZE : SIZE, true), label("committed", x, y + 15, "quiet", "left")];
    }

    const text = count === all ? `${indexText(count)} committed in all` : `${indexText(count)} of ${indexText(all)} committed`;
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
    groups.sort(([one], [other]) => Number(this.lasts(other)) - Number(this.lasts(one)) || this.sizeOf(other) - this.sizeOf(one));
    const shapes = [];
    for (const group of groups) {
      const [lag] = group;
      if (!this.lasts(lag) && this.isClutter(lag, groups.length)) continue;
      const named = this.namedLag(group);
      if (named.length) this.drawnLags.push(lag);
      shapes.push(...named);
    }
    return [...shapes, ...groups.flatMap((group) => this.catchUpLabel(group)), ...[...this.standstills()].flatMap((one) => this.standstillLabel(one))];
  }

  /** @returns {Iterable<Standstill>} where the curve is level under a working leader, since the client that would write is stuck */
  *standstills() {
    const { times, own, chart } = this;
    const outages = chart.bands.filter(({ look }) => look === "outage");
    const isOutage = (/** @type {number} */ time) => outages.some(({ start, end }) => start <= time && time < end);
    for (const wait of this.waits) {
      const columns = range(0, times.length).filter((column) => wait.start <= times[column] && times[column] < wait.end && !isOutage(times[column]));
      const index = own[columns[columns.length >> 1]];
      const level = longestRun(columns.filter((column) => own[column] === index)); // A wait may begin just before an outage.
      if (level.length < Math.max(LEAST_STANDSTILL, 0.4 * columns.length)) continue;
      const [[left, y], [right]] = [this.point(level[0], index), this.point(level[level.length - 1], index)];
      yield { wait, left, right, y };
    }
  }

  /**
   * Says that it is the client's turn, and why, as far as there is room. No word of a leader stands in an outage.
   * @type {(standstill: Standstill) => Shape[]}
   */
  standstillLabel({ wait: { noun, word, is_on_smaller_side: isOnSmallerSide }, left, right, y }) {
    const { content, measure } = this.chart;
    const [x, width] = [(left + right) / 2, right - left];
    const [clause, short] = [`${noun} is ${word}`, `${noun} ${word}`];
    const sentence = content.leaders ? `the leader is ready, but the ${clause}` : `the ${clause}`;
    const withReason = [[sentence, "on the smaller side of the split"], [`the ${clause}`, "on the smaller side", "of the split"]];
    const lines = withReason.find((some) => isOnSmallerSide && some.every((text) => measure(text, SIZE) < width));
    const stacked = (lines ?? []).map((text, place, all) => this.place([text], [[x, y - 11 - LINE * (all.length - 1 - place), "center"]], "soft"));
    if (stacked.length && stacked.every((shapes) => shapes.length)) return stacked.flat();
    if (measure(sentence, SIZE) < width) return this.place([sentence, short], [[x, y - 11, "center"], [x, y + 12, "center"]], "soft");

    if (!this.hasMargin) return this.place([short], [[left + 3, y - 11, "left"]], "soft"); // Without room, the lane has to do.

    const lower = this.place([short], [[left + 3, y - 11, "left"], [x, y - 11, "center"], [x - 12, y - 11, "center"], [x - 24, y - 11, "center"]], "soft");
    if (!lower.length) return this.place([short], [[left + 3, y + 12, "left"]], "soft");
    const [[start]] = this.boxes.slice(-1);
    const isAfterOutage = start >= left - OUTAGE_OVERLAP;
    return [...lower, ...(content.leaders && isAfterOutage ? this.place(["leader ready,"], [[start, y - 11 - LINE, "left"]], "soft") : [])];
  }

  /** @type {(lag: Lag) => boolean} A healthy follower is one entry behind, too, until the next message of its leader. */
  isRoutine(lag) {
    const { indexes } = lag;
    const standstill = (indexes.length - indexes.indexOf(indexes[indexes.length - 1])) * this.chart.time.unit;
    return this.sizeOf(lag) === 1 && standstill < this.election;
  }

  /**
   * Whether a lag that is over is too small to draw, or is one of many and would cross a larger one.
   * @type {(lag: Lag, count: number) => boolean}
   */
  isClutter(lag, count) {
    if (this.index.apart(0, this.sizeOf(lag)) < LEAST_DEPTH) return true;
    if (count <= FEW_LAGS && !this.isCrowded) return false;
    if (this.isCrowded && (this.drawnLags.length >= FEW_LAGS || lag.first === 0)) return true; // The cause of the latter is out of view.

    const [left, bottom] = this.point(lag.first, lag.indexes[0]);
    const [right, top] = this.point(endOf(lag), this.own[endOf(lag)]);
    const crossesLabel = this.boxes.some(([from, to, y]) => from < right && left < to && top - SIZE / 2 < y && y < bottom + SIZE / 2);
    return crossesLabel || this.drawnLags.some((other) => other.first < endOf(lag) && lag.first < endOf(other));
  }

  /** @returns {Shape[]} the areas below the standstills, and between the curve and the lags that `shapes` has drawn */
  tints() {
    const ofWaits = [...this.standstills()].flatMap(({ left, right, y }) => hatching(left, y, right, this.chart.bottom));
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
    /** @type {Place[]} */
    const places = [[(left + x) / 2, middle + 11, "center"], ...this.placesAlong(first, indexes, true), [x - 6, y - 9, "right"], [x + 6, y, "left"]];
    if (lasts) places.unshift([x, y + 12, "right"], [x, y + 22, "right"]);
    // A text that is much longer than its line would seem to belong to the next one.
    const [fullest, ...shorter] = lagTexts(namesIn(group), sizes, lasts);
    const texts = this.chart.measure(fullest, SIZE) < x - left + OVERHANG ? [fullest, ...shorter] : shorter;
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
    if (!this.drawnLags.includes(lag) || !this.catchesUp(lag) || this.drawnLags.length > FEW_LAGS || this.isCrowded) return [];
    const [x, top] = this.point(endOf(lag), this.own[endOf(lag)]);
    const rise = this.index.apart(0, this.sizeOf(lag));
    if (rise < LEAST_LABELLED_RISE) return [];
    const names = namesIn(group);
    const texts = names.length > 1 ? [`${listNames(names, 3)} catch up`, "they catch up"] : [`peer ${names[0]} catches up`, `${names[0]} catches up`];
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
  return places.map((x) => area(rectangle(x, top, x + 1, bottom), "slate", 0.2));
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

/** @type {(names: string[], sizes: number[], lasts: boolean) => string[]} */
function lagTexts(names, sizes, lasts) {
  const who = listNames(names, 3);
  const most = Math.max(...sizes);
  const size = sizes.every((one) => one === most) ? indexText(most) : `up to ${indexText(most)}`;
  const present = names.length > 1 ? "are" : "is";
  const clause = `${who} ${lasts ? present : "fell"} ${size}`;
  const fullest = `${names.length > 1 ? "" : "peer "}${clause} ${most === 1 ? "entry" : "entries"} behind`;
  return [fullest, `${clause} behind`, `${who}: ${size} behind`, `${who} behind`];
}
