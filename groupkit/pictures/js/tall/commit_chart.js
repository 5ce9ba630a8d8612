// The chart of the widget CommitPlot: the curve, above the lanes of leaders, faults and clients. See tall_chart.js.

import { commitOverview } from "./chart_overview.js";
import { curveShapes, curveSign, lagSign, missingCurve } from "./curve.js";
import { colourOfTerm } from "../base/shapes.js";
import { findStandstills, standstillSign, waitsOnCurve } from "./standstills.js";
import { LANE, TallChart, arrangeLanes, frameShapes, keyBelow, laneStrip, stack } from "./tall_chart.js";
import { lanesOfEvents, lanesOfFaults } from "./tall_faults.js";
import { boldLeaderLane, clientLanes, gapsBetweenLeaders, withoutHarmless } from "./tall_lanes.js";
import { outageSign } from "./tall_outages.js";
import { TallView } from "./tall_view.js";

/** @import {Setting} from "./tall_view.js" */

const CURVE = 224; // Its height in pixels.

/** @type {(setting: Setting, shownTime: number) => TallChart} The total is that of `shownTime`. */
export function commitChart(setting, shownTime) {
  const view = new TallView(setting);
  const { commits, faults } = view.content;
  const waits = waitsOnCurve(view);
  const standstills = findStandstills(view, waits);

  const leaders = view.leaderRows.map((bars) => withoutHarmless(bars, view)).filter((bars) => bars.length);
  const leaderLanes = leaders.map((bars, row) => boldLeaderLane(bars, row, view.time));
  const marks = view.marks.filter(({ look }) => look !== "violation" || !commits); // A violation stands on the curve.
  const lanes = [
    ...leaderLanes,
    ...lanesOfFaults(faults, view, "Faults"),
    ...clientLanes(waits, view),
    ...lanesOfEvents(marks, view),
  ];

  const overview = commitOverview(view, setting);
  const { shown, known } = arrangeLanes(view, lanes, setting.seen);
  const places = stack(overview?.height ?? 0, commits ? CURVE : LANE, shown);

  const curve = commits ? curveShapes(view, places, { commits, standstills, shownTime }) : missingCurve(view, places);
  const newestColours = leaderLanes[0]?.pieces.slice(-2).map(({ tone: [colour] }) => colour) ?? [colourOfTerm(null)];
  const signs = [curveSign(view, newestColours), lagSign(curve), standstillSign(standstills), outageSign(view)];
  const key = keyBelow(view, places, signs, { ...setting.seen, lanes: known });
  const shapes = [
    ...curve.tints,
    ...frameShapes(view, places, overview, standstills),
    ...key.shapes,
    ...(shown[0]?.look === "leaders" ? gapsBetweenLeaders(view, shown[0], laneStrip(places, 0)) : []),
    ...curve.shapes,
  ];
  return new TallChart({ view, places, shapes, height: key.bottom, seen: key.seen, overview });
}
