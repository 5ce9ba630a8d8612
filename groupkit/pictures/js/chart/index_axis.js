// Draws the axis of the commit index, its grid lines, and the total number of commits. These are used by both the curve
// (curve.js) and the summary of a crowded run (summary_bodies.js). Lengths are in pixels.

import { SIZE, boldLabel, horizontal, label } from "../base/shapes.js";

/** @import {View} from "./view.js" */
/** @import {LabelBox} from "./label_placement.js" */
/** @import {Label, Scale, Shape} from "../base/shapes.js" */

export const AXIS_STYLE = { above: 16, below: 4 }; // The padding above the highest index and below the lowest.
// The minimum distance between ticks. It is reduced in a short chart, which would otherwise get only one tick.
const TICKS_APART = 30;
const TOTAL_SIZE = 17;

/** @param {number} index */
export const indexText = (index) => Math.abs(index).toLocaleString("en"); // The lowest tick can be -0.

/** @type {(view: View, top: number, text?: string) => Shape} Returns the title of the axis, placed below `top`. */
export const indexTitle = ({ time, measure }, top, text = "Commits") =>
  label(text, Math.max(time.first - 10, measure(text, SIZE)), top + 4, "soft", "right");

/**
 * Yields the tick labels and the grid lines. The lines leave a gap for each of `labels`.
 * @type {(time: Scale, index: Scale, labels: LabelBox[]) => Iterable<Shape>}
 */
export function* indexAxis(time, index, labels) {
  for (const tick of index.ticks(Math.min(TICKS_APART, (index.first - index.last) / 3), 1)) {
    const y = Math.round(index.pixel(tick)) + 0.5;
    yield label(indexText(tick), time.first - 10, y, "quiet", "right");
    yield* gridLine(time, y, labels);
  }
}

/** @type {(time: Scale, y: number, labels: LabelBox[]) => Iterable<Shape>} */
function* gridLine(time, y, labels) {
  const crossed = labels.filter((box) => Math.abs(box.y - y) < 7).sort((one, other) => one.left - other.left);
  let x = time.first;
  for (const { left, right } of crossed) {
    yield horizontal(x, left - 3, y, "grid");
    x = right + 3;
  }
  if (x < time.last) yield horizontal(x, time.last, y, "grid");
}

/**
 * Returns the total for the right margin, with `lines` below the number.
 * @type {(time: Scale, count: number, y: number, lines?: string[], isSmall?: boolean) => Shape[]}
 */
export const totalInMargin = (time, count, y, lines = [], isSmall = false) => [
  boldLabel(indexText(count), time.last + 9, y, "ink", "left", count < 1e5 && !isSmall ? TOTAL_SIZE : SIZE),
  ...lines.map((text, place) => label(text, time.last + 9, y + 15 + 12 * place, "quiet", "left")),
];

/**
 * Returns the total for the upper left corner, which is free because the curve rises.
 * @type {(time: Scale, text: string, top: number) => Label}
 */
export const totalInCorner = (time, text, top) => boldLabel(text, time.first + 4, top + 6, "ink", "left");
