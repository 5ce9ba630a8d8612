// What the charts of the live plots share. Lengths are pixels.
//
// From the top: an overview if a crowded run is enlarged, the labels of the outages, the body, the lanes, the time axis
// and a key. The body has the rows of the peers (peer_rows.js), the curve (curve.js), or both.
//
// A chart is made by one function, such as `commitChart`, in three steps:
// 1. Find what the window holds: the view (tall_view.js), and the lanes.
// 2. Lay it out: give the body its strip, and `stack` the rest around it.
// 3. Draw: each part takes the view and its strip, and returns its shapes and its signs for the key.

import { layOutKey } from "./chart_key.js";
import { laneShapes } from "../chart/chart_lanes.js";
import { AXIS, Chart, GUTTER, SPACE, lateStart, timeAxis } from "../chart/chart_layout.js";
import { SIZE, label, timeTicks, vertical } from "../base/shapes.js";
import { outageBands, outageLabels } from "./tall_outages.js";

/** @import {Sign} from "./chart_key.js" */
/** @import {Lane} from "../chart/chart_lanes.js" */
/** @import {Places} from "../chart/chart_layout.js" */
/** @import {Overview} from "./chart_overview.js" */
/** @import {PeerRow} from "../run/peer_roles.js" */
/** @import {Shape, Strip} from "../base/shapes.js" */
/** @import {Standstill} from "./standstills.js" */
/** @import {TallView} from "./tall_view.js" */
/**
 * The lanes, by their keys, and the texts of the signs that the drawings so far have had. They keep their room, or the
 * height would jump.
 * @typedef {{lanes: Map<string, Lane>, signs: Set<string>}} Seen
 */
/** @typedef {Strip & {rows: PeerRow[]}} RowStrip */

export const ROOMY = { labels: 42, lane: 23 }; // The heights of the labels of outages, and of a lane.
export const TIGHT = { labels: 32, lane: 20 }; // In a chart that has to fit a height.
const LANE_GAP = 4;
const LOOKS = ["leaders", "faults", "stuck", undefined]; // Of the lanes, from the top.

/** @returns {Seen} */
export const nothingSeen = () => ({ lanes: new Map(), signs: new Set() });

export class TallChart extends Chart {
  #rowStrip;

  /**
   * @param {object} parts
   * @param {TallView} parts.view
   * @param {Places} parts.places
   * @param {Shape[]} parts.shapes
   * @param {number} parts.height
   * @param {Seen} parts.seen for the next drawing
   * @param {Overview | null} [parts.overview]
   * @param {RowStrip} [parts.rowStrip] if it has the rows of the peers
   */
  constructor({ view, places, shapes, height, seen, overview = null, rowStrip = { top: 0, bottom: 0, rows: [] } }) {
    super(view, places, shapes);
    this.height = height;
    this.seen = seen;
    this.overview = overview;
    this.rows = rowStrip.rows;
    this.#rowStrip = rowStrip;
  }

  /** @type {(y: number) => PeerRow | undefined} */
  rowAt(y) {
    const { top, bottom, rows } = this.#rowStrip;
    return rows[Math.floor((rows.length * (y - top)) / (bottom - top))];
  }
}

/**
 * The lanes to show, and all that have been `seen` with them. From the top, they have the leaders, the faults, and then
 * what followed from these. While the chart moves, an empty lane keeps its place.
 * @type {(view: TallView, lanes: Lane[], seen: Seen) => {shown: Lane[], known: Seen["lanes"]}}
 */
export function arrangeLanes(view, lanes, seen) {
  /** @type {Seen["lanes"]} */
  const known = new Map();
  for (const [key, lane] of seen.lanes) known.set(key, { ...lane, pieces: [] });
  for (const lane of lanes) known.set(lane.key ?? lane.look ?? lane.name, lane);

  const shown = [...known.values()].filter(({ pieces }) => pieces.length || !view.isPaused);
  shown.sort((one, other) => LOOKS.indexOf(one.look) - LOOKS.indexOf(other.look));
  return { shown, known };
}

/** @type {(ceiling: number, bodyHeight: number, lanes: Lane[], spacing?: typeof ROOMY) => Places} */
export function stack(ceiling, bodyHeight, lanes, spacing = ROOMY) {
  const top = ceiling + spacing.labels;
  const bottom = top + bodyHeight;
  return { ceiling, top, bottom, lanes, row: spacing.lane, axis: bottom + SPACE + spacing.lane * lanes.length };
}

/** @type {(places: Places, place: number) => Strip} */
export function laneStrip({ bottom, row }, place) {
  const top = bottom + SPACE + place * row;
  return { top, bottom: top + row - LANE_GAP };
}

/**
 * The key below the axis. A sign that has been `seen` leaves its room free, and so does a lane that is not shown.
 * @type {(view: TallView, places: Places, signs: Sign[], seen: Seen) => {shapes: Shape[], bottom: number, seen: Seen}}
 */
export function keyBelow({ isWide, width, measure }, { axis, lanes, row }, signs, seen) {
  const room = { left: isWide ? GUTTER : 0, right: width, top: axis + AXIS + SPACE };
  const used = signs.filter(({ isUsed }) => isUsed);
  const texts = new Set([...seen.signs, ...used.map(({ text }) => text)]);
  const known = signs.filter(({ text }) => texts.has(text));
  const spare = row * Math.max(0, seen.lanes.size - lanes.length);
  return {
    shapes: layOutKey(used, room, measure).shapes,
    bottom: layOutKey(known, room, measure).bottom + spare,
    seen: { ...seen, signs: texts },
  };
}

/**
 * All but the body and the key.
 * @type {(view: TallView, places: Places, overview: Overview | null, standstills: Standstill[]) => Iterable<Shape>}
 */
export function* frameShapes(view, places, overview, standstills) {
  const { time, measure } = view;
  yield* overview?.shapes ?? lateStart(view, places.axis);
  yield* outageBands(view, places);
  yield* outageLabels(view, places.top, standstills);

  // The many lanes of a crowded run part the body from the axis, so lines connect the two.
  for (const tick of overview ? timeTicks(time, measure) : [])
    yield vertical(Math.round(time.pixel(tick)) + 0.5, places.bottom, places.axis, "grid");

  for (const [place, lane] of places.lanes.entries()) {
    if (!lane.pieces.length) continue; // It only keeps its room.
    const strip = laneStrip(places, place);
    if (lane.name) yield laneName(view, lane.name, (strip.top + strip.bottom) / 2);
    yield* laneShapes(view, lane, strip);
  }
  yield* timeAxis(view, places.axis);
}

/** @type {(view: TallView, name: string, y: number) => Shape} in line with the indexes, or with the names of the peers */
export function laneName({ time, measure }, name, y) {
  return label(name, Math.max(time.first - 10, measure(name, SIZE)), y, "quiet", "right");
}
