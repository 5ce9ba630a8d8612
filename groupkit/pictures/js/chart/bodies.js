// The three possible bodies of a chart: the rows of the peers, the curve of the commit index, or both.
// layout.js explains what a chart is, and describes its other parts. Lengths are in pixels.

import { clientLanes } from "./client_lanes.js";
import { clamp } from "../base/drawing.js";
import { leaderLanes, originalLanes } from "./leader_lanes.js";
import { layOutRows, rowShapes } from "./peer_rows.js";
import { lanesOfEvents, lanesOfFaults, lanesOfOtherFaults } from "./fault_lanes.js";
import { chosenCurve } from "./value_curve.js";

/** @import {Sign} from "./legend_layout.js" */
/** @import {Lane} from "./lanes.js" */
/** @import {Places} from "./geometry.js" */
/** @import {PeerRow} from "../run/peer_roles.js" */
/** @import {Rows} from "./peer_rows.js" */
/** @import {Shape} from "../base/shapes.js" */
/** @import {RowStrip} from "./layout.js" */
/** @import {View} from "./view.js" */
/**
 * The main part of a chart, between the outage labels and the lanes, and what the rest of the chart needs to know about
 * it.
 * @typedef {object} Body
 * @property {number} leastHeight
 * @property {Lane[]} lanes lanes for the information that the body does not show itself
 * @property {Sign[]} signs its entries in the legend
 * @property {(places: Places) => {tints?: Shape[], shapes: Shape[], rowStrip?: RowStrip}} draw
 */

const LEAST_CURVE = 100;
const GAP = 6; // The gap between the rows and the curve.
// The rows' share of the chart's height. If it were a share of the body, the rows would move whenever a lane appeared.
const ROWS_SHARE = 0.25;

/** @type {(view: View, options: {rows: PeerRow[], height: number, shownTime: number}) => Body} */
export function rowsAboveCurve(view, options) {
  const rows = layOutRows(view, options.rows);

  /** @param {Places} places */
  function draw({ top, bottom }) {
    const wanted = Math.min(ROWS_SHARE * options.height, bottom - top - GAP - LEAST_CURVE);
    const count = Math.max(1, rows.rows.length);
    const rowHeight = Math.floor(clamp(wanted, rows.leastHeight, rows.usualHeight) / count);
    const rowStrip = { top, bottom: top + rowHeight * count, rows: rows.rows };
    const curveStrip = { top: rowStrip.bottom + GAP, bottom };

    const curve = chosenCurve(view, curveStrip, options.shownTime);
    const shapes = [...rowShapes(view, rowStrip, rows), ...curve.shapes];
    return { tints: curve.tints, shapes, rowStrip };
  }

  return {
    leastHeight: rows.leastHeight + GAP + LEAST_CURVE,
    lanes: [...originalLanes(view), ...lanesOfOtherFaults(view, rows), ...clientLanes(view), ...eventsBelowCurve(view)],
    signs: rows.signs,
    draw,
  };
}

/** @type {(view: View, peerRows: PeerRow[]) => Body} */
export function rowsAlone(view, peerRows) {
  const rows = layOutRows(view, peerRows);
  return {
    leastHeight: rows.leastHeight,
    lanes: lanesBelowRows(view, rows),
    signs: rows.signs,
    draw: ({ top, bottom }) => ({
      shapes: rowShapes(view, { top, bottom }, rows),
      rowStrip: { top, bottom, rows: rows.rows },
    }),
  };
}

/**
 * Returns a body with only the curve. It shows the number of commits as of `shownTime`. The faults share lanes if
 * there would otherwise be more than `mostLanes` in all.
 * @type {(view: View, shownTime: number, mostLanes?: number) => Body}
 */
export function curveAlone(view, shownTime, mostLanes = Infinity) {
  return {
    leastHeight: LEAST_CURVE,
    lanes: lanesBelowCurve(view, mostLanes),
    signs: [],
    draw: (strip) => chosenCurve(view, strip, shownTime),
  };
}

/** @type {(view: View, rows: Rows) => Lane[]} */
function lanesBelowRows(view, rows) {
  // Discarded entries concern the logs rather than the roles, so they are shown only when zoomed in.
  const marks = view.marks.filter(({ subject }) => subject !== "discard" || view.isZoomed);
  return [
    ...originalLanes(view),
    ...lanesOfOtherFaults(view, rows),
    ...clientLanes(view),
    ...lanesOfEvents(marks, view, view.losses),
  ];
}

/** @type {(view: View, most: number) => Lane[]} The faults get the lanes that the others leave, but at least one. */
function lanesBelowCurve(view, most) {
  const others = [...leaderLanes(view), ...clientLanes(view), ...eventsBelowCurve(view)];
  return [...others, ...lanesOfFaults(view.content.faults, view, "Faults", Math.max(1, most - others.length))];
}

/** @type {(view: View) => Lane[]} The curve of the commit index shows violations and lost writes itself. */
function eventsBelowCurve(view) {
  const { commits, values } = view.content;
  if (values || !commits) return lanesOfEvents(view.marks, view, view.losses);

  const marks = view.marks.filter(({ look }) => look !== "violation");
  return lanesOfEvents(marks, view);
}
