// The chart of the widget Leadership: a row for each peer, above the lanes of what the rows do not show. See tall_chart.js.

import { overviewOf, smallRows } from "./chart_overview.js";
import { clientLanes } from "./client_lanes.js";
import { originalLanes } from "./leader_lanes.js";
import { layOutRows, rowShapes } from "./peer_rows.js";
import { TallChart, arrangeLanes, frameShapes, keyBelow, stack } from "./tall_chart.js";
import { lanesOfEvents, lanesOfOtherFaults, lossLanes } from "./tall_faults.js";
import { TallView } from "./tall_view.js";

/** @import {Lane} from "../chart/chart_lanes.js" */
/** @import {PeerRow} from "../run/peer_roles.js" */
/** @import {Setting} from "./tall_view.js" */

/** @type {(setting: Setting, peerRows: PeerRow[]) => TallChart} */
export function leadershipChart(setting, peerRows) {
  const view = new TallView(setting, peerRows);
  const rows = layOutRows(view, peerRows);
  const overview = overviewOf(view, setting, smallRows);
  const { shown, known } = arrangeLanes(view, lanesBelowRows(view), setting.seen);
  const places = stack(overview?.height ?? 0, rows.usualHeight, shown);

  const key = keyBelow(view, places, rows.signs, { ...setting.seen, lanes: known });
  const shapes = [...frameShapes(view, places, overview, []), ...key.shapes, ...rowShapes(view, places, rows)];
  const rowStrip = { top: places.top, bottom: places.bottom, rows: rows.rows };
  return new TallChart({ view, places, shapes, height: key.bottom, seen: key.seen, overview, rowStrip });
}

/** @type {(view: TallView) => Lane[]} */
export function lanesBelowRows(view) {
  const marks = view.marks.filter(({ subject }) => subject !== "discard" || view.isZoomed); // It is about the logs, not the roles.
  return [
    ...originalLanes(view),
    ...lanesOfOtherFaults(view),
    ...clientLanes(view.waits, view),
    ...lanesOfEvents(marks, view),
    ...lossLanes(view),
  ];
}
