// The chart of the widget CommitPlot: the curve, above the lanes of leaders, faults and clients. See tall_chart.js.

import { overviewOf, smallCurve } from "./chart_overview.js";
import { clientLanes } from "./client_lanes.js";
import { curveShapes, curveSign, lagSign } from "./curve.js";
import { indexTitle } from "./index_axis.js";
import { gapsBetweenLeaders, leaderLanes } from "./leader_lanes.js";
import { visibleStandstills, standstillSign, waitsOnCurve } from "./standstills.js";
import { ROOMY, TallChart, arrangeLanes, frameShapes, keyBelow, laneStrip, stack } from "./tall_chart.js";
import { lanesOfEvents, lanesOfFaults } from "./tall_faults.js";
import { outageSign } from "./tall_outages.js";
import { TallView } from "./tall_view.js";

/** @import {Lane} from "../chart/chart_lanes.js" */
/** @import {Band} from "../chart/chart_layout.js" */
/** @import {Setting} from "./tall_view.js" */

const CURVE = 224; // Its height in pixels.

/** @type {(setting: Setting, shownTime: number) => TallChart} The total is that of `shownTime`. */
export function commitChart(setting, shownTime) {
  const view = new TallView(setting);
  const { commits } = view.content;
  const waits = waitsOnCurve(view);
  const standstills = visibleStandstills(view, waits);

  const overview = overviewOf(view, setting, smallCurve);
  const { shown, known } = arrangeLanes(view, lanesBelowCurve(view, waits), setting.seen);
  const places = stack(overview?.height ?? 0, commits ? CURVE : ROOMY.lane, shown);

  const curve = curveShapes(view, places, { standstills, shownTime });
  const signs = [
    curveSign(view, "committed, in the leader's colour"),
    lagSign(curve),
    standstillSign(standstills),
    outageSign(view),
  ];
  const key = keyBelow(view, places, signs, { ...setting.seen, lanes: known });
  const shapes = [
    ...curve.tints,
    ...frameShapes(view, places, overview, standstills),
    ...key.shapes,
    ...gapsBetweenLeaders(view, shown.at(0), laneStrip(places, 0)),
    ...(commits ? indexTitle(view.time, places.top) : []),
    ...curve.shapes,
  ];
  return new TallChart({ view, places, shapes, height: key.bottom, seen: key.seen, overview });
}

/** @type {(view: TallView, waits: Band[]) => Lane[]} */
export function lanesBelowCurve(view, waits) {
  const { commits, faults } = view.content;
  const marks = view.marks.filter(({ look }) => look !== "violation" || !commits); // A violation stands on the curve.
  return [
    ...leaderLanes(view),
    ...lanesOfFaults(faults, view, "Faults"),
    ...clientLanes(waits, view),
    ...lanesOfEvents(marks, view),
  ];
}
