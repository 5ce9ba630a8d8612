// The chart of the widget TimelinePlot: the rows of the peers above the curve, with one axis, one band for each outage, and
// one key. See tall_chart.js. Lengths are pixels.
//
// It has a given height. The lanes and the key take what they need, and the body takes the rest. If that is too little for
// the words of the rows, or for a curve, the chart grows.

import { curveAlone, rowsAboveCurve, rowsAlone } from "./chart_bodies.js";
import { overviewOf } from "./chart_overview.js";
import { TIGHT, TallChart, arrangeLanes, frameShapes, keyBelow, stack } from "./tall_chart.js";
import { outageSign } from "./tall_outages.js";
import { TallView } from "./tall_view.js";

/** @import {Body} from "./chart_bodies.js" */
/** @import {PeerRow} from "../run/peer_roles.js" */
/** @import {Setting} from "./tall_view.js" */
/** @typedef {"both" | "leadership" | "commits"} Show */
/** @typedef {{rows: PeerRow[], show: Show, height: number, shownTime: number}} Options The total is that of `shownTime`. */

/** @type {(setting: Setting, options: Options) => TallChart} */
export function timelineChart(setting, options) {
  const view = new TallView(setting, options.rows);
  const body = bodyOf(view, options);
  const overview = overviewOf(view, setting, body.inSmall, { namesWindow: false });
  const { shown, known } = arrangeLanes(view, body.lanes, setting.seen);
  const signs = [...body.signs, outageSign(view, "outage")];
  const seen = { ...setting.seen, lanes: known };

  const ceiling = overview?.height ?? 0;
  const withoutBody = keyBelow(view, stack(ceiling, 0, shown, TIGHT), signs, seen).bottom;
  const places = stack(ceiling, Math.max(body.leastHeight, options.height - withoutBody), shown, TIGHT);

  const key = keyBelow(view, places, signs, seen);
  const { tints = [], shapes: ofBody, rowStrip } = body.draw(places);
  const shapes = [...tints, ...frameShapes(view, places, overview, body.standstills), ...ofBody, ...key.shapes];
  return new TallChart({ view, places, shapes, height: key.bottom, seen: key.seen, overview, rowStrip });
}

/** @type {(view: TallView, options: Options) => Body} */
function bodyOf(view, options) {
  if (options.show === "commits") return curveAlone(view, options.shownTime);
  if (options.show === "leadership" || !view.content.commits) return rowsAlone(view, options.rows);
  return rowsAboveCurve(view, options);
}
