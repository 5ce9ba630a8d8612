// Lets the lines of a number from `shows` take the place of the commit index in a chart.

import { curveShapes } from "./curve.js";
import { indexTitle } from "./index_axis.js";
import { valueShapes } from "./value_lines.js";

/** @import {Shape, Strip} from "../base/shapes.js" */
/** @import {View} from "./view.js" */

/**
 * Returns the shapes of the curve that the user has chosen, with its values as of `shownTime`.
 * @type {(view: View, strip: Strip, shownTime: number) => {tints: Shape[], shapes: Shape[]}}
 */
export function chosenCurve(view, strip, shownTime) {
  const { values, commits } = view.content;
  const { tints, shapes } = values
    ? { tints: [], shapes: valueShapes(view, strip, values, { shownTime, hasMargin: view.isWide }) }
    : curveShapes(view, strip, shownTime);
  return { tints, shapes: [...(values || commits ? [indexTitle(view, strip.top, values?.label)] : []), ...shapes] };
}
