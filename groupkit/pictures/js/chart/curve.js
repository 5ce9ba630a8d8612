// Draws the *curve*, which is the commit index over time, as part of a chart. Lengths are in pixels.
//
// It extends the plot from commit_line.js with an axis, the total number of commits and the size of each lag
// (lag_lines.js).

import { Plot, exactTimeText, ownIndexes } from "./commit_line.js";
import { AXIS_STYLE, indexAxis, indexText, totalInCorner, totalInMargin } from "./index_axis.js";
import { drawLags, lagTint } from "./lag_lines.js";
import { findLags } from "./lags.js";
import { BOLD, SIZE, label, pill } from "../base/shapes.js";

/** @import {Shape, Strip} from "../base/shapes.js" */
/** @import {View} from "./view.js" */
/**
 * `tints` are drawn behind the outages, so that each outage appears as one unbroken band.
 * @typedef {{tints: Shape[], shapes: Shape[]}} Curve
 */

const STYLE = { ...AXIS_STYLE, lineWidth: 2.5, leastStep: 7 };

/**
 * Draws the curve in a strip. The total number of commits is given as of `shownTime`.
 * @type {(view: View, strip: Strip, shownTime: number) => Curve}
 */
export function curveShapes(view, strip, shownTime) {
  const { commits } = view.content;
  if (!commits) return missingCurve(view, strip);
  if (view.isInFuture) return { tints: [], shapes: [] };

  const plot = new Plot(view, commits, strip, STYLE);
  const lags = findLags(plot, view.election);

  // Labels are allocated space in the order of these calls.
  const { areas, lines } = plot.histories();
  const total = totalShapes(view, plot, shownTime);
  const signs = [...plot.signs(), ...plot.namesOfHistories(), ...plot.originalLabel()];
  const lagLines = drawLags(view, plot, lags);
  const axis = indexAxis(view.time, plot.index, plot.labels.boxes);

  return {
    tints: lagLines.drawn.flatMap((lag) => lagTint(plot, lag)),
    shapes: [...axis, ...total, ...areas, ...lagLines.shapes, ...lines, ...signs],
  };
}

/**
 * Returns the note that replaces the curve if the protocol has no commit index.
 * @type {(view: View, strip: Strip) => Curve}
 */
function missingCurve({ time }, { top, bottom }) {
  const words = label("This protocol has no commit index", time.first, (top + bottom) / 2, "quiet", "left");
  return { tints: [], shapes: [words] };
}

/**
 * Draws the total number of commits, with the time that it refers to unless that is the present.
 *
 * It normally goes at the end of the curve, in the right margin if there is one. If it needs more words than fit there,
 * or the user has rewound to a time with a different total, it goes along the upper edge, clear of the outages.
 * @type {(view: View, plot: Plot, shownTime: number) => Shape[]}
 */
function totalShapes(view, plot, shownTime) {
  const { time, measure, isWide, content, end } = view;
  const isRewound = time.low <= shownTime && shownTime < end;
  const moment = isRewound ? shownTime : end;
  const [count, atEnd] = ownIndexes(plot.commits, [moment, end]);
  const when = moment < content.now ? [`by ${exactTimeText(moment)}`] : [];
  const { isApproximate } = plot.commits;
  if (isWide && count === atEnd && !isApproximate)
    return totalInMargin(time, count, plot.index.clipped(count), when, plot.contradictsRing(count, shownTime));

  if (!when.length && !isApproximate) {
    const [x, y] = [time.pixel(end) + 2, plot.index.clipped(count) - 11];
    const aboveCurve = plot.labels.placeBold([indexText(count)], [[x, y, "right"]], "ink");
    if (aboveCurve.length) return aboveCurve;
  }

  const [number, period] = [`${isApproximate ? "about " : ""}${indexText(count)}`, when.at(0) ?? "in all"];
  const texts = [`${number} committed ${period}`, `${number} ${period}`];
  const between = totalBetweenOutages(view, plot, texts);
  if (between.length) return between;

  // The background hides the outages behind the label.
  const total = totalInCorner(time, texts[0], plot.strip.top);
  const box = { left: total.x, right: total.x + measure(texts[0], SIZE) * BOLD, y: total.y };
  plot.labels.reserve(box);
  return [pill(box.left - 3, box.y - 7, box.right + 3, box.y + 7, "paper"), total];
}

/**
 * Places the first of `texts` that fits at the upper edge of the plot without crossing an outage, as far left as it can.
 * @type {(view: View, plot: Plot, texts: string[]) => Shape[]}
 */
function totalBetweenOutages(view, plot, texts) {
  const bands = view.outages.map(({ start, end }) => view.ends(start, end));
  const corner = totalInCorner(view.time, "", plot.strip.top);
  for (const text of texts) {
    const width = view.measure(text, SIZE) * BOLD;
    const isClear = (/** @type {number} */ x) => bands.every(([left, right]) => right < x || x + width < left);
    const starts = [corner.x, ...bands.map(([, right]) => right + 4)].filter(isClear);
    const placed = plot.labels.placeBold(
      [text],
      starts.map((x) => [x, corner.y, "left"]),
      "ink",
    );
    if (placed.length) return placed;
  }
  return [];
}
