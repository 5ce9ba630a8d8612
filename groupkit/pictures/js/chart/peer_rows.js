// Draws the rows of the peers in a chart. Each *spell* (an interval in which a peer has one role) is a bar, a
// ribbon or a line. Lengths are in pixels.
//
// row_spells.js selects the bars and their labels, role_bars.js styles them, and row_names.js names the rows.

import { LEAST_OUTLINED, barShapes, cutOffBar, cutOffEdge, diamond, inkOf } from "./role_bars.js";
import { layOutPlaces, nameShapes, sideBrackets } from "./row_names.js";
import { ALWAYS_SEEN, CUT_OFF_TEXT, DIAMOND, barsOfRows, cutOffPeriods, untilNow, victoriesIn } from "./row_spells.js";
import { SIZE, boldLabel, colourOfTerm, label, lengthOf, plainPatch } from "../base/shapes.js";

/** @import {Sign} from "./legend_layout.js" */
/** @import {PeerRow, Spell} from "../run/peer_roles.js" */
/** @import {RowPlaces} from "./row_places.js" */
/** @import {RoleBar} from "./row_spells.js" */
/** @import {Shape, Strip} from "../base/shapes.js" */
/** @import {View} from "./view.js" */
/**
 * The rows and their bars, laid out horizontally but not yet vertically.
 * @typedef {object} Rows
 * @property {PeerRow[]} rows
 * @property {RowPlaces} places
 * @property {RoleBar[][]} bars the bars of each row
 * @property {Sign[]} signs the entries for the legend
 * @property {number} leastHeight the minimum height of all rows together at which the labels still fit
 * @property {number} usualHeight the height to use if the chart is free to choose
 */

// Row heights: the minimum, the minimum if a row's name has a second line that lists its peers, and the preferred height.
const [MIN_ROW, MIN_SHARED_ROW, FULL_ROW] = [20, 24, 26];
const MAX_ROOMY_ROWS = 9; // If there are more rows than this, they all have the minimum height.
const MAX_HALF_BAR = 10;

/** @type {(view: View, peerRows: PeerRow[]) => Rows} */
export function layOutRows(view, peerRows) {
  const rows = untilNow(view, peerRows);
  const areFew = rows.length <= MAX_ROOMY_ROWS;
  const places = layOutPlaces(view, rows);
  const forNames = areFew && rows.some(({ names }) => names.length > 1) ? MIN_SHARED_ROW : MIN_ROW;
  const least = places.areBelow ? FULL_ROW : forNames;
  const usual = areFew ? FULL_ROW : least;
  const bars = barsOfRows(view, rows);
  const signs = rowSigns(view, rows, bars.flat());
  return { rows, places, bars, signs, leastHeight: least * rows.length, usualHeight: usual * rows.length };
}

/**
 * Draws the rows, dividing the strip evenly between them.
 * @type {(view: View, strip: Strip, rows: Rows) => Shape[]}
 */
export function rowShapes(view, strip, { rows, places, bars }) {
  const height = (strip.bottom - strip.top) / rows.length;
  const half = Math.min(MAX_HALF_BAR, Math.floor(height / 2) - 2);

  const shapes = [];
  for (const [place, row] of rows.entries()) {
    const y = Math.round(strip.top + height * (place + 0.5));
    shapes.push(...nameShapes(view, { rows, places }, row, { y, height }));
    shapes.push(...barsOfRow(view, row, bars[place], { y, half }));
  }
  if (view.isWide) shapes.push(...sideBrackets(view, strip, rows));
  return shapes;
}

/** @type {(view: View, row: PeerRow, bars: RoleBar[], place: {y: number, half: number}) => Iterable<Shape>} */
function* barsOfRow(view, row, bars, { y, half }) {
  const cutOffs = cutOffPeriods(row).map(({ start, end }) => {
    const [left, right] = view.ends(start, end).map(Math.round);
    return { left, right, y, half, beginsHere: start > view.time.low };
  });
  const longestFirst = bars.toSorted((one, other) => lengthOf(other) - lengthOf(one)); // Short bars stay visible.

  yield* cutOffs.flatMap(cutOffBar);
  for (const bar of longestFirst) yield* spellShapes(view, bar, y, half);
  yield* cutOffs.filter(({ beginsHere }) => beginsHere).map(cutOffEdge);
  for (const spell of victoriesIn(row))
    yield* diamond(view.time.pixel(spell.start), y, DIAMOND - 1, colourOf(view, spell));
}

/**
 * Returns the colour of a spell's leader, which is the same as in the lane of the leaders and on the curve. Rival
 * leaders in the same term get different colours, and so do separate leaderships of one peer in a protocol without
 * terms.
 * @type {(view: View, spell: Spell) => string}
 */
function colourOf({ content }, { start, end, role: { leader, term } }) {
  const bars = (content.leaders ?? []).filter((one) => one.leader === leader && one.term === term);
  const bar = bars.findLast((one) => one.start <= (start + end) / 2) ?? bars.at(0);
  return colourOfTerm(bar?.colour ?? term);
}

/** @type {(view: View, bar: RoleBar, y: number, half: number) => Iterable<Shape>} */
function* spellShapes(view, bar, y, half) {
  const { role, left, right, lines, cause } = bar;
  const colour = colourOf(view, bar);
  const size = lines.length > 1 ? SIZE - 1 : SIZE;
  const textWidth = Math.max(0, ...lines.map((text) => view.measure(text, size)));

  const gap = right - left > LEAST_OUTLINED ? 1 : 0;
  yield* barShapes(role, colour, { left, right: right - gap, y, half }, textWidth);

  // A label keeps clear of the diamond at the start of a leader's bar, which also covers the end of the wait before it.
  const shift = cause === "elected" ? DIAMOND / 2 : role.kind === "waits" && !role.isCutOff ? -DIAMOND / 3 : 0;
  const x = role.kind === "cut_off" ? left + 6 + textWidth / 2 : (left + right) / 2 + shift;
  if (role.kind === "frozen" && lines.length) yield* plainPatch(x, y, textWidth);

  const write = role.kind === "leads" ? boldLabel : label;
  for (const [place, text] of lines.entries())
    yield write(text, x, y + size * (place - (lines.length - 1) / 2), inkOf(role, colour), "center", size);
}

/**
 * Returns the entries for the legend. Only an exception needs one, and only if no label in the chart explains it.
 * @type {(view: View, rows: PeerRow[], bars: RoleBar[]) => Sign[]}
 */
function rowSigns(view, rows, bars) {
  const visible = bars.filter(({ role, left, right }) => ALWAYS_SEEN.has(role.kind) || right - left >= LEAST_OUTLINED);
  const ofKind = (/** @type {string} */ kind) => visible.filter(({ role }) => role.kind === kind);
  const colourFor = (/** @type {Spell | undefined} */ spell) => (spell ? colourOf(view, spell) : colourOfTerm(null));

  /** @type {(kind: string, text?: string) => Sign} */
  const exception = (kind, text = kind) => ({
    text,
    isUsed: ofKind(kind).length > 0 && !ofKind(kind).some(({ namesRole }) => namesRole),
    draw: (box) => barShapes({ kind }, colourFor(ofKind(kind).at(0)), box),
  });

  return [
    exception("leads"),
    exception("candidate"),
    exception("believes", "believes it leads"),
    exception("down"),
    exception("frozen"),
    {
      text: CUT_OFF_TEXT,
      isUsed: bars.some(({ role }) => role.isCutOff) && !bars.some(({ namesCutOff }) => namesCutOff),
      draw: (box) => [...cutOffBar(box), cutOffEdge(box)],
    },
  ];
}
