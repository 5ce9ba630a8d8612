// Draws the overview of a crowded run (see crowded_runs.js): a small chart of the whole run, with a frame around the
// time window that is enlarged below it. Lengths are in pixels.
//
// From top to bottom, it consists of a title, a body, the outages, the time axis, and a funnel that leads to the main
// chart and contains the window's title.

import { brokenSafety, leadersIn, longestOf, plainCurve } from "./crowded_runs.js";
import { clamp, formatTime } from "../base/drawing.js";
import { indexText } from "./index_axis.js";
import { rowName } from "./row_names.js";
import {
  BOLD,
  SIZE,
  Scale,
  area,
  boldLabel,
  durationText,
  fitting,
  horizontal,
  label,
  lengthOf,
  line,
  pill,
  rectangle,
  timeText,
  timeTicks,
  vertical,
} from "../base/shapes.js";

/** @import {Band} from "../chart/chart_layout.js" */
/** @import {Period, Point, Shape} from "../base/shapes.js" */
/** @import {Setting, TallView} from "./tall_view.js" */
/** @typedef {{time: Scale, height: number, shapes: Shape[]}} Overview */
/** @typedef {{subject: string, height: number, shapes: Shape[]}} Body */
/** @typedef {(view: TallView, time: Scale) => Body} BodyOf */

const TICK_GAP = 18;
const [TITLE, ROW, CURVE, AXIS] = [30, 15, 60, 20];
const [FUNNEL, TITLED_FUNNEL] = [10, 28];

/** @type {BodyOf} An empty body, which minimizes the height of the overview. */
export const outagesOnly = () => ({ subject: "Outages", height: 0, shapes: [] });

/** @type {BodyOf} A body that shows the commit index. */
export function smallCurve(view, time) {
  const { commits } = view.content;
  if (!commits) return outagesOnly(view, time);

  const { indexes, index, points, outline } = plainCurve(commits, time, { top: TITLE + 2, bottom: TITLE + CURVE - 3 });
  const extremes = [...new Set([Math.min(...indexes), Math.max(...indexes)])];
  const labels = extremes.map((value) =>
    label(indexText(value), time.first - 10, index.pixel(value) - 1, "quiet", "right"),
  );
  return {
    subject: "Commits",
    height: CURVE,
    shapes: [area(outline, "slate", 0.08), line(points, "soft", 1.5), ...labels],
  };
}

/** @type {BodyOf} A body with a thin row for each peer that has been a leader. */
export function smallRows(view, time) {
  const rows = leadersIn(view.content, time);
  const shapes = rows.flatMap(({ names, bars }, place) => {
    const y = TITLE + ROW * (place + 0.5);
    return [
      label(rowName(view, names), time.first - 10, y, "soft", "right"),
      horizontal(time.first, time.last, y, "grid"),
      ...bars.map((bar) => thinBar(time, bar, y, "accent")),
    ];
  });
  return { subject: "Leaders", height: ROW * rows.length, shapes };
}

/**
 * Returns the overview, or null if `overviewFrom` is null. Set `namesWindow` to false if a heading already describes
 * the window.
 * @type {(view: TallView, setting: Setting, bodyOf: BodyOf, options?: {namesWindow: boolean}) => Overview | null}
 */
export function overviewOf(view, { overviewFrom, bands }, bodyOf, { namesWindow } = { namesWindow: true }) {
  if (overviewFrom === null) return null;
  const time = new Scale(overviewFrom, view.content.now, view.time.first, view.time.last);
  const outages = bands.filter(({ look, end }) => look === "outage" && end >= overviewFrom);

  const body = bodyOf(view, time);
  const axis = TITLE + body.height + ROW + 4;
  const height = axis + AXIS + (namesWindow ? TITLED_FUNNEL : FUNNEL);
  const outagesY = axis - ROW / 2 - 1;

  const period = time.low > 0 ? `since ${timeText(Math.round(time.low))} (the start is left out)` : "in the whole run";
  const shapes = [
    boldLabel(`${body.subject} ${period}`, 0, TITLE - 15, "ink", "left"),
    ...windowFrame(time, view.time, axis, height),
    ...(namesWindow ? windowTitle(view, time, height - 13) : []),
    label("Outages", time.first - 10, outagesY, "quiet", "right"),
    ...outages.map((outage) => thinBar(time, outage, outagesY, outage.open ? "red" : "band")),
    ...brokenSafety(view.content, time).map((moment) => vertical(time.pixel(moment), TITLE, axis, "red", 1.5)),
    ...timeAxis(view, time, outages, axis),
    ...body.shapes,
  ];
  return { time, height, shapes };
}

/** @type {(time: Scale, period: Period, y: number, colour: string) => Shape} */
function thinBar(time, { start, end }, y, colour) {
  const left = time.clipped(start);
  return pill(left, y - 4.5, Math.max(left + 1, time.clipped(end)), y + 4.5, colour, 1, 0);
}

/**
 * Yields the tick labels, and a pointer to the longest outage if there are several.
 * @type {(view: TallView, time: Scale, outages: Band[], axis: number) => Iterable<Shape>}
 */
function* timeAxis({ measure }, time, outages, axis) {
  /** @type {(text: string, moment: number, widening?: number) => {text: string, x: number, half: number}} */
  const centred = (text, moment, widening = 1) => {
    const half = (widening * measure(text, SIZE - 1)) / 2;
    return { text, half, x: clamp(time.pixel(moment), time.first + half, time.last - half) };
  };
  let ticks = timeTicks(time, measure).map((tick) => centred(timeText(tick), tick));

  const longest = longestOf(outages);
  if (longest && outages.length > 1) {
    const middle = (Math.max(time.low, longest.start) + longest.end) / 2;
    const { text, x, half } = centred(`longest outage, ${durationText(lengthOf(longest))}`, middle, BOLD);
    const tip = time.pixel(middle);
    yield area(
      [
        [tip, axis - 3],
        [tip + 4, axis + 3],
        [tip - 4, axis + 3],
      ],
      "ink",
    );
    yield boldLabel(text, x, axis + 10, "ink", "center", SIZE - 1);
    ticks = ticks.filter((tick) => Math.abs(tick.x - x) > tick.half + half + TICK_GAP);
  }
  for (const { text, x } of ticks) yield label(text, x, axis + 10, "quiet", "center", SIZE - 1);
}

/**
 * Returns the frame around the window, and the funnel from that frame to the main chart.
 * @type {(time: Scale, window: Scale, axis: number, height: number) => Shape[]}
 */
function windowFrame(time, { low, high }, axis, height) {
  const [left, right] = [time.clipped(low), time.clipped(high)];
  const frame = rectangle(left, TITLE - 3, right, axis);
  const [neck, mouth] = [axis + AXIS - 2, height - 2];
  /** @type {Point[]} */
  const funnel = [[left, neck], frame[0], frame[1], [right, neck], [time.last, mouth], [time.first, mouth]];
  return [area(funnel, "accent", 0.14), line([...frame, frame[0]], "accent", 1.5)];
}

/** @type {(view: TallView, time: Scale, y: number) => Iterable<Shape>} */
function* windowTitle(view, time, y) {
  const { low, high } = view.time;
  const isNewest = Math.abs(view.time.apart(high, time.high)) < 1;
  const title = isNewest
    ? `The last ${Number((high - low).toPrecision(3))} s`
    : `${formatTime(low)} to ${formatTime(high)}`;
  const summaries = low < time.low || view.isInFuture ? [] : windowSummaries(view);
  const texts = [...summaries.map((summary) => `${title}, enlarged: ${summary}`), `${title}, enlarged`];

  const hint = view.isWide ? "Click above to enlarge another time" : "";
  const room = (time.last - view.measure(hint, SIZE) - TICK_GAP) / BOLD;
  yield boldLabel(fitting(texts, room, view.measure), 0, y, "ink", "left");
  if (hint) yield label(hint, time.last, y, "quiet", "right");
}

/**
 * Returns alternative summaries of what happened in the window, the most detailed first. The headline, in contrast,
 * describes the whole run.
 * @type {(view: TallView) => string[]}
 */
function windowSummaries({ content, outages, time }) {
  if (!content.leaders) return [];
  const count = `${outages.length || "no"} ${outages.length > 1 ? "outages" : "outage"}`;
  const leaders = leadersIn(content, time).flatMap(({ names }) => names);
  if (!leaders.length) return [count];
  return [`${count}, ${leaders.length > 1 ? `${leaders.length} peers led` : `only ${leaders[0]} led`}`, count];
}
