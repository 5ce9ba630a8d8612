// The layout shared by the charts of the live plots, the dashboard and the replay.
// They use the terms defined in geometry.js. Lengths are in pixels.
//
// From top to bottom, a chart has the outage labels, the *body*, the lanes, the time axis and the legend. The body
// contains the rows of the peers (peer_rows.js), the curve of the commit index (curve.js), or both. In the code, the
// legend is called the *key*, and its entries are *signs*.
//
// All charts follow the same rules at every zoom level: label the exceptions, state each fact once, and give the
// remaining height to the curve.
//
// Each chart is built by one function, such as `timelineChart`, in three steps:
// 1. Find what is in the time window: create the view (view.js) and the lanes.
// 2. Lay it out: give the body a strip, and `stack` the other parts around it.
// 3. Draw: each part takes the view and its strip, and returns its shapes and its entries for the legend.
//
// The modules of this folder, by job:
// - Building a chart: dashboard_chart.js, timeline_chart.js and bodies.js.
// - The curve: curve.js, commit_line.js, index_axis.js, lags.js, lag_lines.js, kept_entries.js and label_placement.js.
//   For a number from `shows`, value_curve.js and value_lines.js replace it.
// - The rows of the peers: peer_rows.js, row_spells.js, role_bars.js, row_names.js and short_names.js.
// - Around the body: outage_bands.js, heading_mark.js, legend_layout.js, lanes.js, client_lanes.js, fault_lanes.js and
//   leader_lanes.js.
// - The summary of a run with too many faults to label: crowded_runs.js, summary.js and the summary_*.js modules.
// - The panels, which put a chart on the page and handle gestures: panel.js, widget_panels.js and timeline_panel.js.
//   They use view_bar.js, curve_selector.js, window_moves.js, exact_commits.js, period_heading.js, period_words.js and
//   window_words.js.

import { layOutKey } from "./legend_layout.js";
import { laneShapes } from "./lanes.js";
import { AXIS, GUTTER, SPACE, lateStart, timeAxis } from "./geometry.js";
import { headingMarkIn } from "./heading_mark.js";
import { SIZE, label, timeTicks, vertical } from "../base/shapes.js";
import { labelShapes, outageBands, outageLabels } from "./outage_bands.js";

/** @import {Sign} from "./legend_layout.js" */
/** @import {Lane} from "./lanes.js" */
/** @import {Places} from "./geometry.js" */
/** @import {PeerRow} from "../run/peer_roles.js" */
/** @import {Shape, Strip} from "../base/shapes.js" */
/** @import {View} from "./view.js" */
/**
 * The lanes (by key) and the legend entries (by text) that have appeared in earlier redraws. Space stays reserved for
 * them, so that the chart's height does not jump.
 * @typedef {{lanes: Map<string, Lane>, signs: Set<string>}} Seen
 */
/** @typedef {Strip & {rows: PeerRow[]}} RowStrip */

export const SPACING = { labels: 22, lane: 20 }; // The height of the outage labels, and of one lane.
const LOOKS = ["leaders", "faults", "stuck", undefined]; // The order of the lanes by `look`, from the top.

/** @returns {Seen} */
export const nothingSeen = () => ({ lanes: new Map(), signs: new Set() });

// A chart that has been laid out: its shapes, and the geometry that a panel needs to find what is under the pointer.
export class Chart {
  #shapes;
  #rowStrip;

  /**
   * @param {object} parts
   * @param {View} parts.view
   * @param {Places} parts.places
   * @param {Shape[]} parts.shapes
   * @param {number} parts.height
   * @param {Seen} parts.seen to be passed to the next redraw
   * @param {RowStrip} [parts.rowStrip] present if the chart has the rows of the peers
   */
  constructor({ view, places, shapes, height, seen, rowStrip = { top: 0, bottom: 0, rows: [] } }) {
    this.view = view;
    this.content = view.content;
    this.time = view.time;
    this.measure = view.measure;
    this.bands = view.bands;
    this.losses = view.losses;
    this.faults = view.faults;

    this.ceiling = places.ceiling;
    this.top = places.top;
    this.bottom = places.bottom;
    this.lanes = places.lanes;
    this.row = places.row;
    this.axis = places.axis;
    this.height = height;
    this.seen = seen;
    this.rows = rowStrip.rows;
    this.selectorTop = rowStrip.bottom ? rowStrip.bottom + SPACE : places.top;
    this.#shapes = shapes;
    this.#rowStrip = rowStrip;
  }

  shapes() {
    return this.#shapes;
  }

  /** @type {(y: number) => Lane | undefined} */
  laneAt(y) {
    return this.lanes[Math.floor((y - this.bottom - SPACE + 1) / this.row)];
  }

  /** @type {View["ends"]} */
  ends(start, end) {
    return this.view.ends(start, end);
  }

  /** @type {(y: number) => PeerRow | undefined} */
  rowAt(y) {
    const { top, bottom, rows } = this.#rowStrip;
    return rows[Math.floor((rows.length * (y - top)) / (bottom - top))];
  }
}

/**
 * Returns the lanes to show (`shown`), and all lanes that have appeared so far (`known`).
 *
 * From the top, the lanes show the leaders, the faults, and then the consequences of the faults. While the clock is
 * running, a lane that has become empty keeps its position.
 * @type {(view: View, lanes: Lane[], seen: Seen) => {shown: Lane[], known: Seen["lanes"]}}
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

/** @type {(ceiling: number, bodyHeight: number, lanes: Lane[], labelsHeight?: number) => Places} */
export function stack(ceiling, bodyHeight, lanes, labelsHeight = SPACING.labels) {
  const top = ceiling + labelsHeight;
  const bottom = top + bodyHeight;
  return { ceiling, top, bottom, lanes, row: SPACING.lane, axis: bottom + SPACE + SPACING.lane * lanes.length };
}

/** @type {(places: Places, place: number) => Strip} */
function laneStrip({ bottom, row }, place) {
  const top = bottom + SPACE + place * row;
  return { top, bottom: top + row - Math.floor(row / 5) };
}

/**
 * Lays out the legend below the time axis. The returned `bottom` includes space for the legend entries and lanes that
 * were `seen` earlier but are not shown now.
 * @type {(view: View, places: Places, signs: Sign[], seen: Seen) => {shapes: Shape[], bottom: number, seen: Seen}}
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
 * Yields all shapes of the chart except for the body and the legend. The body's `tints` go behind the outages.
 * @type {(view: View, places: Places, tints: Shape[]) => Iterable<Shape>}
 */
export function* frameShapes(view, places, tints) {
  const { time, measure } = view;
  yield* headingMarkIn(view, places.top - 4, places.axis);
  yield* tints;
  yield* lateStart(view, places.axis);
  yield* outageBands(view, places);
  yield* outageLabels(view).flatMap((one) => labelShapes(one, places.top));

  // In a crowded run, many lanes separate the body from the time axis, so grid lines connect the two.
  for (const tick of view.isCrowded ? timeTicks(time, measure) : [])
    yield vertical(Math.round(time.pixel(tick)) + 0.5, places.bottom, places.axis, "grid");

  for (const [place, lane] of places.lanes.entries()) {
    if (!lane.pieces.length) continue; // An empty lane only reserves its space.
    const strip = laneStrip(places, place);
    if (lane.name) yield laneName(view, lane.name, (strip.top + strip.bottom) / 2);
    yield* laneShapes(view, lane, strip);
  }
  yield* timeAxis(view, places.axis);
}

/**
 * Returns a lane's name, right-aligned with the index labels or the peer names above it.
 * @type {(view: View, name: string, y: number) => Shape}
 */
export function laneName({ time, measure }, name, y) {
  return label(name, Math.max(time.first - 10, measure(name, SIZE)), y, "quiet", "right");
}
