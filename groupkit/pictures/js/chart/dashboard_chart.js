// Builds the chart of a dashboard or a replay. It is the chart of a CommitPlot, but cannot grow, and has no legend. See
// layout.js for the parts of a chart. Lengths are in pixels.
//
// To leave the curve its height, the faults first share a lane, then all lanes get thinner, and finally the least
// important lanes are omitted. A fork's banner and heading leave less space, so its chart makes one exception: the
// curve gives way to the lane of a stuck client, because a flat curve would otherwise seem to contradict "no outage".

import { curveAlone } from "./bodies.js";
import { OLD_LEADER, ORIGINAL } from "./lanes.js";
import { AXIS, SPACE } from "./geometry.js";
import { clamp } from "../base/drawing.js";
import { SPACING, Chart, arrangeLanes, frameShapes } from "./layout.js";
import { View } from "./view.js";

/** @import {Lane} from "./lanes.js" */
/** @import {Setting} from "./view.js" */

const LEAST_CURVE = 80;
const LABELS = 18; // The height of the outage labels.
const [THIN_LANE, THINNEST_LANE] = [17, 14];
const FEWEST_LANES = 2; // In a very low window, the curve gives way to this many lanes.

/**
 * Returns a chart of the given height. It shows the number of commits as of `shownTime`.
 * @type {(setting: Setting, height: number, shownTime: number) => Chart}
 */
export function dashboardChart(setting, height, shownTime) {
  const view = new View(setting);
  const axis = height - AXIS;
  const hasCurve = view.content.commits || view.content.values;
  const room = axis - LABELS - SPACE - (hasCurve ? LEAST_CURVE : SPACING.lane);

  const body = curveAlone(view, shownTime, Math.floor(room / THIN_LANE));
  const { shown } = arrangeLanes(view, body.lanes, setting.seen);
  const lanes = keptLanes(view, shown, Math.max(FEWEST_LANES, Math.floor(room / THINNEST_LANE)));
  const row = Math.floor(clamp(room / (lanes.length || 1), THINNEST_LANE, SPACING.lane));
  const places = { ceiling: 0, top: LABELS, bottom: axis - SPACE - row * lanes.length, lanes, row, axis };

  const { tints = [], shapes: ofBody } = hasCurve ? body.draw(places) : { shapes: [] };
  const shapes = [...frameShapes(view, places, tints), ...ofBody];
  return new Chart({ view, places, shapes, height, seen: setting.seen });
}

/**
 * Keeps the `count` most important lanes, in their order. A fork also keeps the lane of a stuck client.
 * @type {(view: View, lanes: Lane[], count: number) => Lane[]}
 */
function keptLanes(view, lanes, count) {
  const kept = lanes.toSorted((one, other) => rankOf(one) - rankOf(other)).slice(0, count);
  const isFork = view.content.original.length > 0;
  return lanes.filter((lane) => kept.includes(lane) || (isFork && lane.look === "stuck"));
}

/** @type {(lane: Lane) => number} A lane with a higher rank is omitted first. */
function rankOf({ look, key, isAlarm }) {
  if (key === "leaders 0" || key === "faults 0") return 0;
  if (isAlarm || (look === "leaders" && key !== OLD_LEADER && key !== ORIGINAL)) return 1;
  if (look === "stuck") return 2;
  return key === ORIGINAL ? 3 : 4;
}
