// Builds the charts of the CommitPlot and Leadership widgets, each with one of the bodies from bodies.js. Unlike
// the chart of a TimelinePlot, they take as much height as they need. See layout.js for the parts of a chart.

import { curveAlone, rowsAlone } from "./bodies.js";
import { Chart, arrangeLanes, frameShapes, keyBelow, stack } from "./layout.js";
import { outageSign } from "./outage_bands.js";
import { View } from "./view.js";

/** @import {Body} from "./bodies.js" */
/** @import {PeerRow} from "../run/peer_roles.js" */
/** @import {Setting} from "./view.js" */

/**
 * Builds the chart of a CommitPlot. It shows the number of commits as of `shownTime`.
 * @type {(setting: Setting, shownTime: number) => Chart}
 */
export function commitChart(setting, shownTime) {
  const view = new View(setting);
  return chartWithBody(view, setting, curveAlone(view, shownTime));
}

/** @type {(setting: Setting, peerRows: PeerRow[]) => Chart} */
export function leadershipChart(setting, peerRows) {
  const view = new View(setting, peerRows);
  return chartWithBody(view, setting, rowsAlone(view, peerRows));
}

/** @type {(view: View, setting: Setting, body: Body) => Chart} */
function chartWithBody(view, setting, body) {
  const { shown, known } = arrangeLanes(view, body.lanes, setting.seen);
  const places = stack(0, body.usualHeight, shown);
  const { tints = [], shapes: ofBody, rowStrip } = body.draw(places);

  const key = keyBelow(view, places, [...body.signs, outageSign(view)], { ...setting.seen, lanes: known });
  const shapes = [...frameShapes(view, places, tints), ...key.shapes, ...ofBody];
  return new Chart({ view, places, shapes, height: key.bottom, seen: key.seen, rowStrip });
}
