// The charts of the widgets CommitPlot and Leadership. Each has one of the bodies of chart_bodies.js. Unlike the chart of
// a TimelinePlot, they take as much height as they need.

import { curveAlone, rowsAlone } from "./chart_bodies.js";
import { overviewOf } from "./chart_overview.js";
import { TallChart, arrangeLanes, frameShapes, keyBelow, stack } from "./tall_chart.js";
import { outageSign } from "./tall_outages.js";
import { TallView } from "./tall_view.js";

/** @import {Body} from "./chart_bodies.js" */
/** @import {Sign} from "./chart_key.js" */
/** @import {PeerRow} from "../run/peer_roles.js" */
/** @import {Setting} from "./tall_view.js" */

/** @type {(setting: Setting, shownTime: number) => TallChart} The total is that of `shownTime`. */
export function commitChart(setting, shownTime) {
  const view = new TallView(setting);
  return roomyChart(view, setting, curveAlone(view, shownTime), [outageSign(view)]);
}

/** @type {(setting: Setting, peerRows: PeerRow[]) => TallChart} */
export function leadershipChart(setting, peerRows) {
  const view = new TallView(setting, peerRows);
  return roomyChart(view, setting, rowsAlone(view, peerRows), []);
}

/** @type {(view: TallView, setting: Setting, body: Body, furtherSigns: Sign[]) => TallChart} */
function roomyChart(view, setting, body, furtherSigns) {
  const overview = overviewOf(view, setting, body.inSmall);
  const { shown, known } = arrangeLanes(view, body.lanes, setting.seen);
  const places = stack(overview?.height ?? 0, body.usualHeight, shown);
  const { tints = [], shapes: ofBody, rowStrip, lagSign } = body.draw(places);

  // In the legend, the symbol of a lag follows that of the curve, which is the body's first.
  const ownSigns = lagSign ? body.signs.toSpliced(1, 0, lagSign) : body.signs;
  const key = keyBelow(view, places, [...ownSigns, ...furtherSigns], { ...setting.seen, lanes: known });
  const shapes = [...tints, ...frameShapes(view, places, overview, body.standstills), ...key.shapes, ...ofBody];
  return new TallChart({ view, places, shapes, height: key.bottom, seen: key.seen, overview, rowStrip });
}
