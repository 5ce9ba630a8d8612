// Lets the lines of a number from `shows` take the place of the commit index in a tall chart.

import { curveShapes } from "./curve.js";
import { indexTitle } from "./index_axis.js";
import { area, horizontal, rectangle } from "../base/shapes.js";
import { LINE_COLOUR, SHADE_OPACITY, valueShapes } from "../chart/value_lines.js";

/** @import {Sign} from "./chart_key.js" */
/** @import {Shape, Strip} from "../base/shapes.js" */
/** @import {TallView} from "./tall_view.js" */

/**
 * Returns the shapes of the curve that the user has chosen, with its values as of `shownTime`.
 * @type {(view: TallView, strip: Strip, shownTime: number) => {tints: Shape[], shapes: Shape[]}}
 */
export function chosenCurve(view, strip, shownTime) {
  const { values, commits } = view.content;
  if (values) return { tints: [], shapes: valueShapes(view, strip, values, { shownTime, hasMargin: view.isWide }) };

  const { tints, shapes } = curveShapes(view, strip, shownTime);
  return { tints, shapes: [...(commits ? [indexTitle(view.time, strip.top)] : []), ...shapes] };
}

/**
 * Returns the entries for the legend. They name the number, because a downloaded image lacks the selector.
 * @type {(view: TallView) => Sign[]}
 */
export function valueSigns({ content: { values } }) {
  if (!values) return [];
  return [
    { text: values.label, isUsed: true, draw: ({ left, right, y }) => [horizontal(left, right, y, LINE_COLOUR, 2)] },
    {
      text: "peers disagree",
      isUsed: true,
      draw: ({ left, right, y, half }) => [area(rectangle(left, y - half, right, y + half), "amber", SHADE_OPACITY)],
    },
  ];
}
