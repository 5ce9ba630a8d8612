// The chart of the widget TimelinePlot: the rows of the peers above the curve, with one axis, one band for each outage, and
// one key. See tall_chart.js. Lengths are pixels.
//
// It has a given height. The lanes and the key take what they need, and the body takes the rest. If that is too little for
// the words of the rows, or for a curve, the chart grows.

import { outagesOnly, overviewOf, smallCurve, smallRows } from "./chart_overview.js";
import { clientLanes } from "./client_lanes.js";
import { lanesBelowCurve } from "./commit_chart.js";
import { curveShapes, curveSign } from "./curve.js";
import { clamp } from "../base/drawing.js";
import { indexTitle, shortIndexTitle } from "./index_axis.js";
import { gapsBetweenLeaders, originalLanes } from "./leader_lanes.js";
import { lanesBelowRows } from "./leadership_chart.js";
import { layOutRows, rowShapes } from "./peer_rows.js";
import { visibleStandstills, standstillSign, waitsOnCurve } from "./standstills.js";
import { TIGHT, TallChart, arrangeLanes, frameShapes, keyBelow, laneStrip, stack } from "./tall_chart.js";
import { lanesOfEvents, lanesOfOtherFaults } from "./tall_faults.js";
import { outageSign } from "./tall_outages.js";
import { TallView } from "./tall_view.js";

/** @import {Sign} from "./chart_key.js" */
/** @import {Lane} from "../chart/chart_lanes.js" */
/** @import {Places} from "../chart/chart_layout.js" */
/** @import {BodyOf} from "./chart_overview.js" */
/** @import {PeerRow} from "../run/peer_roles.js" */
/** @import {Shape} from "../base/shapes.js" */
/** @import {Standstill} from "./standstills.js" */
/** @import {RowStrip} from "./tall_chart.js" */
/** @import {Setting} from "./tall_view.js" */
/** @typedef {"both" | "leadership" | "commits"} Show */
/** @typedef {{rows: PeerRow[], show: Show, height: number, shownTime: number}} Options The total is that of `shownTime`. */
/**
 * What stands between the labels of the outages and the lanes, and what the rest of the chart needs to know of it.
 * @typedef {object} Body
 * @property {number} leastHeight
 * @property {Lane[]} lanes for what it does not show itself
 * @property {Sign[]} signs
 * @property {Standstill[]} standstills
 * @property {BodyOf} inSmall for the overview of a crowded run
 * @property {(places: Places) => {tints?: Shape[], shapes: Shape[], rowStrip?: RowStrip}} draw
 */

const LEAST_CURVE = 64;
const GAP = 4; // Between the rows and the curve.
const ROWS_SHARE = 0.35; // Of the whole height. A share of the body would move the rows whenever a lane appears.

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
  if (options.show === "commits") return curveAlone(view, options);
  if (options.show === "leadership" || !view.content.commits) return rowsAlone(view, options);
  return rowsAboveCurve(view, options);
}

/** @type {typeof bodyOf} */
function rowsAboveCurve(view, options) {
  const rows = layOutRows(view, options.rows);
  const waits = waitsOnCurve(view);
  const standstills = visibleStandstills(view, waits);
  const marks = view.marks.filter(({ look }) => look !== "violation"); // A violation stands on the curve.

  /** @param {Places} places */
  function draw({ ceiling, top, bottom }) {
    const wanted = Math.min(ROWS_SHARE * (options.height - ceiling), bottom - top - GAP - LEAST_CURVE);
    const count = Math.max(1, rows.rows.length);
    const rowHeight = Math.floor(clamp(wanted, rows.leastHeight, rows.usualHeight) / count);
    const rowStrip = { top, bottom: top + rowHeight * count, rows: rows.rows };
    const curveStrip = { top: rowStrip.bottom + GAP, bottom };

    const curve = curveShapes(view, curveStrip, { standstills, shownTime: options.shownTime });
    const shapes = [...rowShapes(view, rowStrip, rows), shortIndexTitle(view.time, curveStrip.top), ...curve.shapes];
    return { tints: curve.tints, shapes, rowStrip };
  }

  return {
    leastHeight: rows.leastHeight + GAP + LEAST_CURVE,
    lanes: [
      ...originalLanes(view),
      ...lanesOfOtherFaults(view),
      ...clientLanes(waits, view),
      ...lanesOfEvents(marks, view),
    ],
    signs: [...rows.signs, curveSign(view, "committed"), standstillSign(standstills)],
    standstills,
    inSmall: outagesOnly,
    draw,
  };
}

/** @type {typeof bodyOf} */
function rowsAlone(view, options) {
  const rows = layOutRows(view, options.rows);
  return {
    leastHeight: rows.leastHeight,
    lanes: lanesBelowRows(view),
    signs: rows.signs,
    standstills: [],
    inSmall: smallRows,
    draw: ({ top, bottom }) => ({
      shapes: rowShapes(view, { top, bottom }, rows),
      rowStrip: { top, bottom, rows: rows.rows },
    }),
  };
}

/** @type {typeof bodyOf} */
function curveAlone(view, { shownTime }) {
  const waits = waitsOnCurve(view);
  const standstills = visibleStandstills(view, waits);

  /** @param {Places} places */
  function draw(places) {
    const { tints, shapes } = curveShapes(view, places, { standstills, shownTime });
    const title = view.content.commits ? indexTitle(view.time, places.top) : [];
    const gaps = gapsBetweenLeaders(view, places.lanes.at(0), laneStrip(places, 0));
    return { tints, shapes: [...gaps, ...title, ...shapes] };
  }

  return {
    leastHeight: LEAST_CURVE,
    lanes: lanesBelowCurve(view, waits),
    signs: [curveSign(view, "committed, in the leader's colour"), standstillSign(standstills)],
    standstills,
    inSmall: smallCurve,
    draw,
  };
}
