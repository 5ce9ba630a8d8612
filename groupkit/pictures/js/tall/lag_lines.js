// Draws the lags found by lags.js. Each lag is a line from where its peers fall behind the curve to where they catch
// up. A lag is omitted if there is no space for its label. Lengths are in pixels.

import { listNames } from "../base/drawing.js";
import { exactTimeText } from "../chart/chart_plot.js";
import { indexText } from "./index_axis.js";
import { LEAST_DEPTH } from "./lags.js";
import { SIZE, area, dot } from "../base/shapes.js";

/** @import {Plot} from "../chart/chart_plot.js" */
/** @import {Place} from "../chart/label_room.js" */
/** @import {View} from "../chart/chart_view.js" */
/** @import {SizedLag} from "./lags.js" */
/** @import {Point, Shape} from "../base/shapes.js" */
/** @import {TallView} from "./tall_view.js" */

const COLOUR = "amber_text";
// How much wider than its line a long label may be. A wider one would seem to belong to the next line.
const OVERHANG = 16;
const FEW_LAGS = 3;

/** @type {(view: TallView, plot: Plot, lags: SizedLag[]) => {drawn: SizedLag[], shapes: Shape[]}} */
export function drawLags(view, plot, lags) {
  /** @type {SizedLag[]} */
  const drawn = [];
  const shapes = [];
  const areMany = lags.length > FEW_LAGS || view.isCrowded;
  for (const lag of lags) {
    const isTooSmall = plot.index.apart(0, lag.size) < LEAST_DEPTH;
    const isOneTooMany = view.isCrowded && drawn.length >= FEW_LAGS;
    if (!lag.lasts && (isTooSmall || isOneTooMany || (areMany && crosses(plot, lag, drawn)))) continue;

    const points = plot.path(lag.indexes, lag.first);
    const name = placeName(plot, lag, points);
    if (!name.length) continue;
    drawn.push(lag);
    shapes.push(...lineShapes(plot, lag), ...name);
  }
  return { drawn, shapes };
}

/** @type {(plot: Plot, lag: SizedLag) => Shape[]} Returns the tinted area between a lag and the curve. */
export function lagTint(plot, { first, end, indexes }) {
  const outline = [...plot.path(indexes, first), ...plot.path(plot.own.slice(first, end), first).reverse()];
  return [area(outline, "paper"), area(outline, "amber", 0.09)];
}

/**
 * Whether a lag that has ended would cross a label or another lag.
 * @type {(plot: Plot, lag: SizedLag, others: SizedLag[]) => boolean}
 */
function crosses(plot, { first, end, indexes }, others) {
  const [left, bottom] = plot.point(first, indexes[0]);
  const [right, top] = plot.point(end, plot.own[end]);
  const crossesLabel = plot.labels.boxes.some(
    (box) => box.left < right && left < box.right && top - SIZE / 2 < box.y && box.y < bottom + SIZE / 2,
  );
  return crossesLabel || others.some((other) => other.first < end && first < other.end);
}

/**
 * Returns the line of a lag. Where the peers are below the axis, only the tint and the label show the lag.
 * @type {(plot: Plot, lag: SizedLag) => Shape[]}
 */
function lineShapes(plot, { first, end, indexes, lasts, catchesUp }) {
  const [x, y] = plot.point(end - 1, indexes[indexes.length - 1]);
  const onAxis = plot.pathOnAxis(indexes, first);
  /** @type {Point[]} */
  const points = onAxis.length ? onAxis : [[x, y]];
  if (catchesUp) points.push([x, plot.index.clipped(plot.own[end])]);

  const line = points.length > 1 ? [plot.line(points, COLOUR, 1.3)] : [];
  return [...line, ...(lasts && onAxis.length ? dot(x, y, 2.5, COLOUR) : [])];
}

/** @type {(plot: Plot, lag: SizedLag, points: Point[]) => Shape[]} */
function placeName(plot, lag, points) {
  const { measure } = plot.view;
  const { first, indexes } = lag;
  const [[left], [right, y]] = [points[0], points[points.length - 1]];

  const middle = plot.index.clipped(indexes[indexes.length >> 1]);
  /** @type {Place[]} */
  const places = [
    [(left + right) / 2, middle + 11, "center"],
    ...plot.placesAlong(first, indexes, true),
    [right - 6, y - 9, "right"],
    [right + 6, y, "left"],
  ];
  if (lag.lasts) places.unshift([right, y + 12, "right"], [right, y + 22, "right"]);

  const { long, short } = lagTexts(lag, plot.view);
  const texts = [...long.filter((text) => measure(text, SIZE) < right - left + OVERHANG), ...short];
  return plot.labels.place(texts, places, COLOUR);
}

/**
 * Returns alternative labels for a lag, the most detailed first. A held chart describes its own end, not the present.
 * @type {(lag: SizedLag, view: View) => {long: string[], short: string[]}}
 */
function lagTexts({ names, sizes, lasts }, { isHeld, time }) {
  const who = listNames(names, 3);
  const most = Math.max(...sizes);
  const size = sizes.every((one) => one === most) ? indexText(most) : `up to ${indexText(most)}`;
  const [singular, plural] = isHeld ? ["was", "were"] : ["is", "are"];
  const clause = `${who} ${!lasts ? "fell" : names.length > 1 ? plural : singular} ${size}`;
  const dated = lasts && isHeld ? [`${clause} behind at ${exactTimeText(time.high)}`] : [];
  const noun = names.length > 1 ? "" : "peer ";
  return {
    long: [
      ...dated.map((text) => noun + text),
      ...dated,
      `${noun}${clause} ${most === 1 ? "entry" : "entries"} behind`,
      `${noun}${clause} behind`,
    ],
    short: [`${clause} behind`, `${who}: ${size} behind`, `${who} behind`],
  };
}
