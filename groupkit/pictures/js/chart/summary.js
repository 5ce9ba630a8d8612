// Draws the summary that a chart shows for a crowded run (see crowded_runs.js) while it shows the whole
// run. Lengths are in pixels.
//
// Hundreds of labelled faults would be unreadable. The summary therefore uses only a few symbols, each in a single
// colour, and singles out only the longest outage, safety violations and lost writes. From top to bottom, it has a few
// sentences, the label of the longest outage, the body (summary_bodies.js), the outages grouped by cause, and the time
// axis.

import { SPACE, timeAxis } from "./geometry.js";
import { brokenSafety, leadersIn, longestOf } from "./crowded_runs.js";
import { indexTitle } from "./index_axis.js";
import { BOLD, SIZE, boldLabel, fitting, label, pill, vertical } from "../base/shapes.js";
import { LEADER_SIGN, inMargin, plainBar, rule, summaryCurve, summaryRows } from "./summary_bodies.js";
import { lanesByCause, summarySentences } from "./summary_facts.js";
import { Chart, keyBelow, laneName, stack } from "./layout.js";
import { labelAbove, labelShapes, lengthText } from "./outage_bands.js";
import { View } from "./view.js";

/** @import {Sign} from "./legend_layout.js" */
/** @import {Places} from "./geometry.js" */
/** @import {Shape, Strip} from "../base/shapes.js" */
/** @import {Setting} from "./view.js" */
/** @import {Show} from "./timeline_chart.js" */
/** @typedef {{leastHeight: number, signs: Sign[], draw: (strip: Strip) => Iterable<Shape>}} Body */

const LINE = 16;
const [ROW, LEAST_ROW] = [28, 14];
const LEAST_CURVE = 64;
const [LANES_TITLE, LANE] = [26, 16];
const TWO_LINE_LABEL = 32; // The label of the longest outage has a second line for its cause.
const NOTE_GAP = 16;

/**
 * Returns the summary for a TimelinePlot. It exceeds `height` only if it cannot fit.
 * @type {(setting: Setting, options: {show: Show, height: number}) => Chart}
 */
export function timelineSummary(setting, { show, height }) {
  const view = new View(setting);
  if (show === "commits") return summaryOf(view, setting, curveBody(view), height);
  if (show === "leadership" || !view.content.commits) return summaryOf(view, setting, rowsBody(view), height);
  return summaryOf(view, setting, view.content.leaders ? rowsAboveCurve(view) : curveBody(view), height);
}

/** @type {(view: View) => Body} */
const curveBody = (view) => ({
  leastHeight: LEAST_CURVE,
  signs: [],
  draw: (strip) => [indexTitle(view, strip.top), ...summaryCurve(view, strip)],
});

/** @type {(view: View) => Body & {usualHeight: number}} */
function rowsBody(view) {
  const rows = leadersIn(view.content, view.time);
  return {
    usualHeight: ROW * rows.length,
    leastHeight: LEAST_ROW * rows.length,
    signs: [LEADER_SIGN],
    draw: (strip) => summaryRows(view, strip, rows),
  };
}

/** @type {(view: View) => Body} */
function rowsAboveCurve(view) {
  const rows = rowsBody(view);
  const leastHeight = rows.leastHeight + LEAST_CURVE;
  /** @param {Strip} strip */
  function draw({ top, bottom }) {
    const border = top + Math.min(rows.usualHeight, (rows.leastHeight * (bottom - top)) / leastHeight);
    const curve = { top: border + SPACE, bottom };
    return [...rows.draw({ top, bottom: border }), indexTitle(view, curve.top), ...summaryCurve(view, curve)];
  }
  return { leastHeight, signs: rows.signs, draw };
}

/**
 * Lays out and draws a summary.
 * @type {(view: View, setting: Setting, body: Body, height: number) => Chart}
 */
function summaryOf(view, { seen }, body, height) {
  const lines = wrapped(view, summarySentences(view));
  const lanes = lanesByCause(view);
  const harms = brokenSafety(view.content, view.time);
  const signs = [...body.signs, ...harmSigns(view, harms)];

  /** @type {(bodyHeight: number) => Places} */
  function placesFor(bodyHeight) {
    const above = stack(LINE * lines.length + SPACE, bodyHeight, [], TWO_LINE_LABEL);
    const lanesHeight = lanes.length ? LANES_TITLE + LANE * lanes.length : 0;
    return { ...above, lanes, row: LANE, axis: above.axis + lanesHeight };
  }
  const withoutBody = keyBelow(view, placesFor(0), signs, seen).bottom;
  const places = placesFor(Math.max(body.leastHeight, height - withoutBody));

  const key = keyBelow(view, places, signs, seen);
  const shapes = [
    ...lines.map((text, place) => label(text, 0, LINE * (place + 0.5), "ink", "left", SIZE + 1)),
    ...longestOutage(view, places),
    ...body.draw(places),
    ...harms.map((moment) => vertical(view.time.pixel(moment), places.top, places.bottom, "red", 1.5)),
    ...causeLanes(view, places),
    ...timeAxis(view, places.axis),
    ...key.shapes,
  ];
  return new Chart({ view, places, shapes, height: key.bottom, seen: key.seen });
}

/**
 * Joins the sentences into one line if that fits. Otherwise, each sentence gets its own line.
 * @type {(view: View, sentences: string[]) => string[]}
 */
function wrapped({ measure, width }, sentences) {
  const joined = sentences.join(" ");
  return joined && measure(joined, SIZE + 1) <= width ? [joined] : sentences;
}

/** @type {(view: View, strip: Strip) => Shape[]} */
function longestOutage(view, { top, bottom }) {
  const { time, width, measure } = view;
  const longest = longestOf(view.outages);
  if (!longest) return [];

  const title = `longest outage${time.low > 0 ? " here" : ""}, ${lengthText(longest)}${longest.open ? " so far" : ""}`;
  const cause = fitting([longest.why], width - time.first, measure);
  const [left, right] = view.ends(longest.start, longest.end).map(Math.round);
  return [
    pill(left, top - 4, right, bottom, longest.open ? "red" : "band", 0.5, 0),
    ...labelShapes(labelAbove(view, longest, [title, cause].filter(Boolean)), top),
  ];
}

/** @type {(view: View, places: Places) => Iterable<Shape>} */
function* causeLanes(view, { bottom, lanes }) {
  const top = bottom + SPACE + LANES_TITLE;
  if (lanes.length) yield* lanesTitle(view, top - 9);
  for (const [place, { name, pieces }] of lanes.entries()) {
    const y = top + LANE * (place + 0.5);
    yield laneName(view, name, y);
    yield rule(view, y);
    yield* pieces.map((piece) => plainBar(view, piece, { y, half: 5 }, piece.tone[0]));

    const count = pieces.filter(({ lasts }) => !lasts).length;
    if (count) yield* inMargin(view, count > 1 ? `${count} times` : "once", y);
  }
}

/** @type {(view: View, y: number) => Iterable<Shape>} */
function* lanesTitle(view, y) {
  const { time, measure } = view;
  const ended = view.outages.filter(({ open }) => !open); // Like the headline, count only outages that have ended.
  const title = `${ended.length > 1 ? `${ended.length} outages` : "Outages"}, by the fault that began them`;
  yield boldLabel(title, time.first, y, "ink", "left");

  const kept = ended.filter(({ ending }) => ending === "regained").length;
  const room = time.last - time.first - BOLD * measure(title, SIZE) - NOTE_GAP;
  const note = fitting([`In ${kept} of them, the same leader got its majority back`], room, measure);
  if (kept && note) yield label(note, time.last, y, "soft", "right");
}

/** @type {(view: View, harms: number[]) => Sign[]} */
const harmSigns = ({ outages }, harms) => [
  {
    text: "the current outage",
    isUsed: outages.some(({ open }) => open),
    draw: ({ right, y }) => [pill(right - 6, y - 5, right, y + 5, "red", 1, 0)],
  },
  {
    text: "violation or lost writes",
    isUsed: harms.length > 0,
    draw: ({ right, y }) => [vertical(right - 3, y - 7, y + 7, "red", 1.5)],
  },
];
