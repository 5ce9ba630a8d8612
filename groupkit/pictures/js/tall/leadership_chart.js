// The chart of the widget Leadership: a row for each peer, above the lanes of what the rows do not show. See tall_chart.js.

import { leaderLane } from "../chart/chart_lanes.js";
import { leaderOverview } from "./chart_overview.js";
import { rowHeight, rowShapes } from "./peer_rows.js";
import { TallChart, arrangeLanes, frameShapes, keyBelow, stack } from "./tall_chart.js";
import { lanesOfEvents, lanesOfOtherFaults } from "./tall_faults.js";
import { clientLanes, lossLanes } from "./tall_lanes.js";
import { TallView } from "./tall_view.js";

/** @import {Lane} from "../chart/chart_lanes.js" */
/** @import {Peers} from "./row_spells.js" */
/** @import {Setting} from "./tall_view.js" */

/** @type {(setting: Setting, peers: Peers) => TallChart} */
export function leadershipChart(setting, peers) {
  const view = new TallView(setting);
  const marks = view.marks.filter(({ subject }) => subject !== "discard" || view.isZoomed); // It is about the logs, not the roles.
  const lanes = [
    ...originalLanes(view),
    ...lanesOfOtherFaults(view),
    ...clientLanes(view.waits, view),
    ...lanesOfEvents(marks, view),
    ...lossLanes(view),
  ];

  const { rows } = peers;
  const overview = leaderOverview(view, setting);
  const { shown, known } = arrangeLanes(view, lanes, setting.seen);
  const places = stack(overview?.height ?? 0, rows.length * rowHeight(rows.length), shown);

  const body = rowShapes(view, places, peers);
  const key = keyBelow(view, places, body.signs, { ...setting.seen, lanes: known });
  const shapes = [...frameShapes(view, places, overview, []), ...key.shapes, ...body.shapes];
  const rowStrip = { top: places.top, bottom: places.bottom, rows };
  return new TallChart({ view, places, shapes, height: key.bottom, seen: key.seen, overview, rowStrip });
}

/** @type {(view: TallView) => Lane[]} the lane of the leaders of a fork's original, if there is one */
export const originalLanes = ({ leaderRows }) => leaderRows.filter(([{ look }]) => look === "original").map(leaderLane);
