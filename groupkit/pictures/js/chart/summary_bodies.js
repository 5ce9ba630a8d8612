// Draws the two possible bodies of a crowded run's summary (summary.js): the curve of the commit index, and a row
// for each peer that has been a leader. Lengths are in pixels.

import { plainCurve } from "./crowded_runs.js";
import { AXIS_STYLE, indexAxis, indexText, totalInCorner, totalInMargin } from "./index_axis.js";
import { rowName } from "./row_names.js";
import { SIZE, area, boldLabel, dot, horizontal, label, line, pill } from "../base/shapes.js";
import { shareOf } from "./summary_facts.js";

/** @import {Sign} from "./legend_layout.js" */
/** @import {LeaderRow} from "./crowded_runs.js" */
/** @import {Period, Shape, Strip} from "../base/shapes.js" */
/** @import {View} from "./view.js" */

const COLOUR = "accent"; // A term's colour would suggest one particular leader.

/** @type {Sign} */
export const LEADER_SIGN = {
  text: "the peer leads",
  isUsed: true,
  draw: ({ left, right, y }) => [pill(left, y - 5, right, y + 5, COLOUR)],
};

/** @type {(view: View, strip: Strip) => Iterable<Shape>} */
export function* summaryCurve(view, { top, bottom }) {
  const { time, content } = view;
  if (!content.commits) return;
  const inner = { top: top + AXIS_STYLE.above, bottom: bottom - AXIS_STYLE.below };
  const { indexes, index, points, outline } = plainCurve(content.commits, time, inner);
  const total = indexes[indexes.length - 1];

  for (const { start, end } of view.outages) {
    const [left, right] = view.ends(start, end);
    yield pill(left, top, right, bottom, "band", 0.1, 0);
  }
  yield* indexAxis(time, index, []);
  yield area(outline, COLOUR, 0.06);
  yield line(points, COLOUR, 2.5);
  yield* dot(time.last, index.pixel(total), 2.5, COLOUR);
  if (view.isWide) yield* totalInMargin(time, total, index.pixel(total));
  else yield totalInCorner(time, `${indexText(total)} committed in all`, top);
}

/** @type {(view: View, strip: Strip, rows: LeaderRow[]) => Iterable<Shape>} */
export function* summaryRows(view, { top, bottom }, rows) {
  const { time } = view;
  const height = (bottom - top) / rows.length;
  const half = Math.min(8, Math.floor(height / 2) - 2);

  yield label("Leader", time.first - 10, top - 6, "soft", "right");
  for (const [place, { names, bars }] of rows.entries()) {
    const y = top + height * (place + 0.5);
    yield boldLabel(rowName(view, names), time.first - 10, y, "ink", "right", SIZE + 1);
    yield rule(view, y);
    yield* bars.map((bar) => plainBar(view, bar, { y, half }, COLOUR));
    yield* inMargin(view, `led ${shareOf(bars, time)}`, y);
  }
}

/** @type {(view: View, y: number) => Shape} Returns the line behind a row of bars. */
export const rule = ({ time }, y) => horizontal(time.first, time.last, y + 0.5, "grid");

/** @type {(view: View, period: Period, row: {y: number, half: number}, colour: string) => Shape} */
export function plainBar(view, { start, end }, { y, half }, colour) {
  const [left, right] = view.ends(start, end);
  return pill(left, y - half, right, y + half, colour, 1, 0);
}

/**
 * Returns a label for the right margin, or an empty array if the chart is narrow.
 * @type {(view: View, text: string, y: number) => Shape[]}
 */
export const inMargin = ({ time, isWide }, text, y) => (isWide ? [label(text, time.last + 9, y, "soft", "left")] : []);
