// The curve of the committed index, as a part of a tall chart. Lengths are pixels.
//
// It is the plot of chart_plot.js with an axis, a total, the size of each lag (lag_lines.js), and the reason for each
// standstill (standstills.js).

import { stroke } from "./chart_key.js";
import { Plot } from "../chart/chart_plot.js";
import { AXIS_STYLE, indexAxis, indexText, totalInCorner, totalInMargin } from "./index_axis.js";
import { drawLags, lagTint } from "./lag_lines.js";
import { findLags } from "./lags.js";
import { BOLD, SIZE, label } from "../base/shapes.js";
import { standstillLabel, standstillTint } from "./standstills.js";

/** @import {Sign} from "./chart_key.js" */
/** @import {Commits} from "../chart/chart_layout.js" */
/** @import {Shape, Strip} from "../base/shapes.js" */
/** @import {Standstill} from "./standstills.js" */
/** @import {TallView} from "./tall_view.js" */
/** @typedef {{tints: Shape[], shapes: Shape[], hasLags: boolean}} Curve `tints` lie behind the outages, so that each of these is one whole band */

const STYLE = { ...AXIS_STYLE, lineWidth: 2.5, leastStep: 7 };

/**
 * Draws the curve into a strip. The total is that of `shownTime`.
 * @type {(view: TallView, strip: Strip, facts: {commits: Commits, standstills: Standstill[], shownTime: number}) => Curve}
 */
export function curveShapes(view, strip, { commits, standstills, shownTime }) {
  const plot = new Plot(view, commits, strip, STYLE);
  const lags = findLags(plot, view.election);

  // Labels get their room in this order.
  const { areas, lines } = plot.histories();
  const total = totalShapes(view, plot, shownTime);
  const signs = [...plot.signs(), ...plot.namesOfHistories(), ...plot.originalLabel()];
  const lagLines = drawLags(view, plot, lags, standstills);
  const reasons = standstills.flatMap((standstill) => standstillLabel(view, plot, standstill));
  const axis = indexAxis(view.time, plot.index, strip.top, plot.labels.boxes);

  return {
    tints: [
      ...standstills.flatMap((standstill) => standstillTint(plot, standstill)),
      ...lagLines.drawn.flatMap((lag) => lagTint(plot, lag)),
    ],
    shapes: [...axis, ...total, ...areas, ...lagLines.shapes, ...reasons, ...lines, ...signs],
    hasLags: lagLines.drawn.length > 0,
  };
}

/** @type {(view: TallView, strip: Strip) => Curve} what stands in place of the curve if there is no index to draw */
export function missingCurve({ time }, { top, bottom }) {
  const words = label("This protocol has no committed index", time.first, (top + bottom) / 2, "quiet", "left");
  return { tints: [], shapes: [words], hasLags: false };
}

/**
 * The total stands at the end of the curve. Without a margin, or for an earlier time, it stands in the free corner.
 * @type {(view: TallView, plot: Plot, shownTime: number) => Shape[]}
 */
function totalShapes({ time, measure, isWide }, plot, shownTime) {
  const [count, all] = plot.counts(shownTime);
  if (isWide && count === plot.own.at(-1)) return totalInMargin(time, count, plot.index.clipped(count));

  const text =
    count === all ? `${indexText(count)} committed in all` : `${indexText(count)} of ${indexText(all)} committed`;
  const total = totalInCorner(time, text, plot.strip.top);
  plot.labels.reserve({ left: total.x, right: total.x + measure(text, SIZE) * BOLD, y: total.y });
  return [total];
}

/** @type {(view: TallView, colours: string[]) => Sign} */
export const curveSign = ({ content }, colours) => ({
  text: content.leaders ? "committed, in the leader's colour" : "committed entries",
  isUsed: Boolean(content.commits),
  draw: (box) => stroke(box, colours, STYLE.lineWidth),
});

/** @type {(curve: Curve) => Sign} */
export const lagSign = ({ hasLags }) => ({
  text: "peers that are behind",
  isUsed: hasLags,
  draw: (box) => stroke(box, ["amber_text"], 1.3),
});
