// Marks the period that a live chart's heading describes, when the chart also shows the time around that period.
// Lengths are in pixels.

import { pill } from "../base/shapes.js";

/** @import {View} from "./view.js" */
/** @import {Shape} from "../base/shapes.js" */

export const HEADING_MARK_TEXT = "The blue band marks the period that the heading describes";

/**
 * Returns a tint that ends in a bar at `axis`. Draw it first, so that it does not change the colours of the chart.
 * @type {(left: number, top: number, right: number, axis: number) => Shape[]}
 */
export const headingMark = (left, top, right, axis) => [
  pill(left, top, right, axis, "accent", 0.07, 0),
  pill(left, axis - 2, right, axis + 1, "accent", 1, 0),
];

/** @type {(view: View, top: number, axis: number) => Shape[]} */
export function headingMarkIn(view, top, axis) {
  if (!view.focus) return [];
  const [left, right] = view.ends(view.focus.low, view.focus.high).map(Math.round);
  return headingMark(left, top, right, axis);
}
