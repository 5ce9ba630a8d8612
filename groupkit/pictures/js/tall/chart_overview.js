// The overview above a tall chart. Hundreds of faults in one chart are a blur. So such a *crowded* run has a summary
// (tall_summary.js). If the user enlarges a window of time, the overview shows the run in small, with a frame around that
// window. Lengths are pixels.

import { ownIndexes } from "../chart/chart_plot.js";
import { MAX_OUTAGES } from "../base/constants.js";
import { clamp, formatTime } from "../base/drawing.js";
import { rowName } from "./peer_rows.js";
import {
  BOLD,
  SIZE,
  Scale,
  area,
  durationText,
  fitting,
  label,
  line,
  pill,
  range,
  rectangle,
  timeText,
  timeTicks,
} from "../base/shapes.js";

/** @import {Band, Bar, Commits} from "../chart/chart_layout.js" */
/** @import {Point, Shape} from "../base/shapes.js" */
/** @import {TallChart} from "./tall_chart.js" */

const CROWDED_BARS = 60; // A run with more leaderships and faults is crowded.
const BARS_IN_WINDOW = 7; // A window has at least so many on average.
const WINDOW_SECONDS = [5, 10, 15, 30, 60, 120, 300, 600, 1800, 3600];
const TICK_GAP = 18;
const MAX_LEADER_ROWS = 9; // More leaders share one row.
const [TITLE, ROW, CURVE, AXIS, WINDOW_TITLE] = [30, 15, 60, 20, 28];

/**
 * The seconds that the chart shows of a run with so many bars, or null if it can show all.
 * @type {(bars: number, seconds: number) => number | null}
 */
export function windowSpan(bars, seconds) {
  if (bars <= CROWDED_BARS) return null;
  return WINDOW_SECONDS.find((span) => span >= (seconds * BARS_IN_WINDOW) / bars && span < seconds) ?? null;
}

/**
 * The first time of an overview or a summary. Before it, bands may be missing, so the run would look healthy.
 * @type {(bands: Band[], first: number) => number}
 */
export function overviewStart(bands, first) {
  const kinds = ["outage", "stuck"].map((look) => bands.filter((band) => band.look === look));
  return Math.max(first, ...kinds.filter((some) => some.length >= MAX_OUTAGES).map(([{ start }]) => start));
}

/** @type {(commits: Commits, time: Scale) => number[]} the committed index of the group, for each pixel */
export const curveOf = (commits, time) =>
  ownIndexes(
    commits,
    range(0, time.last - time.first + 1).map((column) => time.low + column * time.unit),
  );

/** @type {(leaderships: Bar[]) => string[][]} the names in each row of the peers that have led */
export function leadersOf(leaderships) {
  const leaders = [...new Set(leaderships.map(({ leader }) => leader))].sort();
  return leaders.length > MAX_LEADER_ROWS ? [leaders] : leaders.map((name) => [name]);
}

export class Overview {
  subject = "";
  bodyHeight = 0; // A subclass draws the body, between the title and the row of the outages.

  /**
   * @param {TallChart} chart
   * @param {Band[]} bands of the whole run
   * @param {number} start
   */
  constructor(chart, bands, start) {
    this.chart = chart;
    this.time = new Scale(start, chart.content.now, chart.time.first, chart.time.last);
    this.outages = bands.filter(({ look, end }) => look === "outage" && end >= start);
  }

  get axis() {
    return TITLE + this.bodyHeight + ROW + 4;
  }

  get height() {
    return this.axis + AXIS + WINDOW_TITLE;
  }

  /** @returns {Iterable<Shape>} */
  *shapes() {
    const { time, axis, chart } = this;
    const title =
      time.low > 0
        ? `${this.subject} since ${timeText(Math.round(time.low))} (the start is left out)`
        : `${this.subject} in the whole run`;
    yield label(title, 0, TITLE - 15, "ink", "left", SIZE, true);
    yield* this.window();

    const y = axis - ROW / 2 - 1;
    yield label("Outages", time.first - 10, y, "quiet", "right");
    for (const outage of this.outages) yield this.bar(outage, y, outage.open ? "red" : "band");

    const violations = chart.content.marks.filter(({ look }) => look === "violation").map(({ start }) => start);
    const losses = (chart.content.commits?.falls ?? []).map(([moment]) => moment);
    for (const moment of [...violations, ...losses].filter((one) => one >= time.low)) {
      yield line(
        [
          [time.pixel(moment), TITLE],
          [time.pixel(moment), axis],
        ],
        "red",
        1.5,
      );
    }

    yield* this.timeAxis();
  }

  // The times, and among them a pointer to the longest outage.
  *timeAxis() {
    const { time, axis, chart } = this;
    /** @type {(text: string, moment: number) => {text: string, x: number, half: number}} */
    const centred = (text, moment) => {
      const half = chart.measure(text, SIZE - 1) / 2;
      return { text, half, x: clamp(time.pixel(moment), time.first + half, time.last - half) };
    };
    let ticks = timeTicks(time, chart.measure).map((tick) => centred(timeText(tick), tick));

    const [longest] = this.outages.toSorted((one, other) => other.end - other.start - (one.end - one.start));
    if (this.outages.length > 1) {
      const middle = (Math.max(time.low, longest.start) + longest.end) / 2;
      const { text, x, half } = centred(`longest outage, ${durationText(longest.end - longest.start)}`, middle);
      const tip = time.pixel(middle);
      yield area(
        [
          [tip, axis - 3],
          [tip + 4, axis + 3],
          [tip - 4, axis + 3],
        ],
        "ink",
      );
      yield label(text, x, axis + 10, "ink", "center", SIZE - 1, true);
      ticks = ticks.filter((tick) => Math.abs(tick.x - x) > tick.half + BOLD * half + TICK_GAP);
    }
    for (const { text, x } of ticks) yield label(text, x, axis + 10, "quiet", "center", SIZE - 1);
  }

  // The frame around the window, and a funnel from there to the chart.
  *window() {
    const { time, axis, height, chart } = this;
    const { low, high } = chart.time;
    const [left, right] = [time.clipped(low), time.clipped(high)];
    const frame = rectangle(left, TITLE - 3, right, axis);
    yield area(
      [
        [left, axis + AXIS - 2],
        frame[0],
        frame[1],
        [right, axis + AXIS - 2],
        [time.last, height - 2],
        [time.first, height - 2],
      ],
      "accent",
      0.14,
    );
    yield line([...frame, frame[0]], "accent", 1.5);

    const title =
      high >= time.high
        ? `The last ${Number((high - low).toPrecision(3))} s`
        : `${formatTime(low)} to ${formatTime(high)}`;
    const hint = chart.isWide ? "Click above to enlarge another time" : "";
    const room = (time.last - chart.measure(hint, SIZE) - TICK_GAP) / BOLD;
    const texts = [...this.windowSummaries().map((summary) => `${title}, enlarged: ${summary}`), `${title}, enlarged`];
    yield label(fitting(texts, room, chart.measure), 0, height - 13, "ink", "left", SIZE, true);
    if (hint) yield label(hint, time.last, height - 13, "quiet", "right");
  }

  // What happened in the window, the fullest first. The headline is about the whole run.
  windowSummaries() {
    const { content, outages, time } = this.chart;
    if (!content.leaders || time.low < this.time.low) return [];

    const count = `${outages.length || "no"} ${outages.length > 1 ? "outages" : "outage"}`;
    const bars = this.chart.visible(content.leaders).filter(({ look }) => look === "leads");
    const leaders = [...new Set(bars.map(({ leader }) => leader))];
    if (!leaders.length) return [count];
    return [`${count}, ${leaders.length > 1 ? `${leaders.length} peers led` : `only ${leaders[0]} led`}`, count];
  }

  /** @type {(period: {start: number, end: number}, y: number, colour: string) => Shape} */
  bar({ start, end }, y, colour) {
    const left = this.time.clipped(start);
    return pill(left, y - 4.5, Math.max(left + 1, this.time.clipped(end)), y + 4.5, colour, 1, 0);
  }
}

// Its body is the committed index.
export class CommitOverview extends Overview {
  subject = this.chart.content.commits ? "Commits" : "Outages";
  bodyHeight = this.chart.content.commits ? CURVE : 0;

  *shapes() {
    yield* super.shapes();
    const { time } = this;
    const { commits } = this.chart.content;
    if (!commits) return;

    const indexes = curveOf(commits, time);
    const [least, most] = [Math.min(...indexes), Math.max(...indexes)];
    const index = new Scale(least, Math.max(most, least + 1), TITLE + CURVE - 3, TITLE + 2);
    /** @type {Point[]} */
    const points = indexes.map((value, column) => [time.first + column, index.pixel(value)]);
    yield area([[time.first, index.first], ...points, [time.last, index.first]], "slate", 0.08);
    yield line(points, "soft", 1.5);
    for (const value of new Set([least, most]))
      yield label(value.toLocaleString("en"), time.first - 10, index.pixel(value) - 1, "quiet", "right");
  }
}

// Its body has a thin row for each peer that has led.
export class LeaderOverview extends Overview {
  subject = "Leaders";
  leaderships = (this.chart.content.leaders ?? []).filter(({ look, end }) => look === "leads" && end >= this.time.low);
  rows = leadersOf(this.leaderships);
  bodyHeight = ROW * this.rows.length;

  *shapes() {
    yield* super.shapes();
    const { time, chart } = this;
    for (const [place, names] of this.rows.entries()) {
      const y = TITLE + ROW * (place + 0.5);
      const bars = this.leaderships.filter(({ leader }) => names.includes(leader));
      yield label(rowName(names, time.first - 12, chart.measure), time.first - 10, y, "soft", "right");
      yield line(
        [
          [time.first, y],
          [time.last, y],
        ],
        "grid",
        1,
      );
      for (const bar of bars) yield this.bar(bar, y, "accent");
    }
  }
}
