// Draws the lags found by lags.js. Each lag is a line from where its peers fall behind the curve to where they catch
// up. A lag is omitted if there is no space for its label. Lengths are in pixels.

import { listNames } from "../base/drawing.js";
import { exactTimeText } from "./commit_line.js";
import { indexText } from "./index_axis.js";
import { LEAST_DEPTH } from "./lags.js";
import { SIZE, area, dot } from "../base/shapes.js";

/** @import {Plot} from "./commit_line.js" */
/** @import {Place} from "./label_placement.js" */
/** @import {SizedLag} from "./lags.js" */
/** @import {Point, Shape} from "../base/shapes.js" */
/** @import {View} from "./view.js" */

const COLOUR = "amber_text";
// How much wider than its line a long label may be. A wider one would seem to belong to the next line.
const OVERHANG = 16;
const FEW_LAGS = 3;

/** @type {(view: View, plot: Plot, lags: SizedLag[]) => {drawn: SizedLag[], shapes: Shape[]}} */
export function drawLags(view, plot, lags) {
  const visible = lags.filter((lag) => lag.lasts || plot.index.apart(0, lag.size) >= LEAST_DEPTH);
  const areMany = lags.length > FEW_LAGS || view.isCrowded;
  // Reserve the space of the lines first, so that no label lies on the line of another peer.
  for (const lag of visible.filter(({ lasts }) => lasts || !areMany))
    for (const points of pathsOf(plot, lag)) plot.labels.avoid(points);

  /** @type {SizedLag[]} */
  const drawn = [];
  const shapes = [];
  for (const lag of visible) {
    const isOneTooMany = view.isCrowded && drawn.length >= FEW_LAGS;
    if (!lag.lasts && (isOneTooMany || (areMany && crosses(plot, lag, drawn)))) continue;

    const name = placeName(plot, lag);
    if (!name.length) continue;
    drawn.push(lag);
    shapes.push(...pathsOf(plot, lag).map((points) => plot.line(points, COLOUR, 1.3)), ...endDot(plot, lag), ...name);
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
 * Returns the parts of a lag's line. Where the peers are below the axis, only the tint and the label show the lag.
 * @type {(plot: Plot, lag: SizedLag) => Point[][]}
 */
function pathsOf(plot, { first, end, indexes, catchesUp }) {
  const [x, y] = plot.point(end - 1, indexes[indexes.length - 1]);
  const paths = plot.pathsOnAxis(indexes, first);
  if (catchesUp) paths.push([[x, y], [x, plot.index.clipped(plot.own[end])]]); // prettier-ignore
  return paths;
}

/** @type {(plot: Plot, lag: SizedLag) => Shape[]} */
function endDot(plot, { end, indexes, lasts }) {
  const last = indexes[indexes.length - 1];
  return lasts && last >= plot.index.low ? dot(...plot.point(end - 1, last), 2.5, COLOUR) : [];
}

/**
 * Labels a lag. If its line is below the axis, an arrow says so, or the label would seem to name another line.
 * @type {(plot: Plot, lag: SizedLag) => Shape[]}
 */
function placeName(plot, lag) {
  const { first, end, indexes, lasts } = lag;
  const labelledIndex = indexes[lasts ? indexes.length - 1 : indexes.length >> 1];
  const isBelowAxis = labelledIndex < plot.index.low;
  const [[left], [right, y]] = [plot.point(first, 0), plot.point(end - 1, labelledIndex)];

  /** @type {Place[]} */
  const below = [[(left + right) / 2, y + 11, "center"], ...plot.placesAlong(first, indexes, true)];
  if (lasts) below.unshift([right, y + 12, "right"]);
  /** @type {Place[]} */
  const places = isBelowAxis ? [[right - 6, y - 1, "right"], [left + 6, y - 1, "left"]] : below; // prettier-ignore
  places.push([right - 6, y - 9, "right"], [right + 6, y - 1, "left"], [left + 6, y - 9, "left"]);

  const { long, short } = lagTexts(lag, plot.view);
  const texts = [...long.filter((text) => plot.view.measure(text, SIZE) < right - left + OVERHANG), ...short];
  return plot.labels.place(isBelowAxis ? texts.map((text) => `↓ ${text}`) : texts, places, COLOUR);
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
