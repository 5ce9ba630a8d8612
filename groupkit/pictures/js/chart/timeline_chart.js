// Builds the chart of the TimelinePlot widget: the rows of the peers above the curve of the commit index. The two share
// the time axis, the outage bands and the legend. See layout.js for the parts of a chart. Lengths are in pixels.
//
// The chart has a given height. The lanes and the legend take the space that they need, and the body gets the rest. If
// that is too little for the labels in the rows or for the curve, the chart grows.

import { curveAlone, rowsAboveCurve, rowsAlone } from "./bodies.js";
import { Chart, arrangeLanes, frameShapes, keyBelow, nothingSeen, stack } from "./layout.js";
import { outageSign } from "./outage_bands.js";
import { View } from "./view.js";

/** @import {Body} from "./bodies.js" */
/** @import {PeerRow} from "../run/peer_roles.js" */
/** @import {Setting} from "./view.js" */
/** @typedef {"both" | "leadership" | "commits"} Show */
/**
 * The number of commits is shown as of `shownTime`.
 * @typedef {{rows: PeerRow[], show: Show, height: number, shownTime: number}} Options
 */

/** @type {(setting: Setting, options: Options) => Chart} */
export function timelineChart(setting, options) {
  const view = new View(setting, options.rows);
  const body = bodyOf(view, options);
  // A paused chart does not move, so the body gets the space that was reserved for earlier lanes and legend entries.
  const earlier = view.isPaused ? nothingSeen() : setting.seen;
  const { shown, known } = arrangeLanes(view, body.lanes, earlier);
  const signs = [...body.signs, outageSign(view)];
  const seen = { ...earlier, lanes: known };

  const withoutBody = keyBelow(view, stack(0, 0, shown), signs, seen).bottom;
  const places = stack(0, Math.max(body.leastHeight, options.height - withoutBody), shown);

  const key = keyBelow(view, places, signs, seen);
  const { tints = [], shapes: ofBody, rowStrip } = body.draw(places);
  const shapes = [...frameShapes(view, places, tints), ...ofBody, ...key.shapes];
  return new Chart({ view, places, shapes, height: key.bottom, seen: key.seen, rowStrip });
}

/** @type {(view: View, options: Options) => Body} */
function bodyOf(view, options) {
  if (options.show === "commits") return curveAlone(view, options.shownTime);
  if (options.show === "leadership" || !(view.content.commits || view.content.values))
    return rowsAlone(view, options.rows);
  return rowsAboveCurve(view, options);
}
