// Draws the names to the left of the peers' rows, and the brackets on the right that count the peers when rows are
// shared. Lengths are in pixels.

import { SIZE, boldLabel, fitting, label, line } from "../base/shapes.js";
import { RowPlaces } from "./row_places.js";

/** @import {PeerRow} from "../run/peer_roles.js" */
/** @import {Shape, Strip} from "../base/shapes.js" */
/** @import {View} from "./view.js" */

/**
 * Returns the name for a row of these peers, short enough for the left margin.
 * @type {(view: View, names: string[]) => string}
 */
export function rowName(view, names) {
  if (names.length === 1) return view.shortNames.get(names[0]) ?? names[0];
  const list = names.join(", ");
  return view.fitsRowName(list) ? list : `${names.length} peers`;
}

/** @type {(view: View) => number} */
const rightOfNames = (view) => view.time.first - 10;

/** @type {(view: View, rows: PeerRow[]) => RowPlaces} */
export const layOutPlaces = (view, rows) =>
  new RowPlaces(view, new Map(rows.map((row) => [row, rowName(view, row.names)])), rightOfNames(view));

/**
 * Draws the name of a row and its place, vertically centred on `y`. If the name is only a count, such as "7 peers", a
 * second line lists the peers if there is space, unless the place needs that line. The tooltip also lists them.
 * @type {(view: View, all: {rows: PeerRow[], places: RowPlaces}, row: PeerRow, at: {y: number, height: number}) => Shape[]}
 */
export function nameShapes(view, { rows, places }, row, { y, height }) {
  const { names } = row;
  const x = rightOfNames(view);
  const name = rowName(view, names);
  const nameAt = (/** @type {number} */ middle) => boldLabel(name, x, middle, "ink", "right", SIZE + 1);
  if (places.texts.has(row))
    return places.areBelow ? [nameAt(y - 5), ...places.shapes(row, y + 5)] : [nameAt(y), ...places.shapes(row, y)];

  const isCounted = names.length > 1 && name !== names.join(", ");
  const isTheRest = rows.length > 1 && row === rows.at(-1);
  const lists = [names.join(", "), names.join(","), isTheRest ? "all others" : ""];
  const members = isCounted && height >= 2 * SIZE ? fitting(lists, x, view.measure, SIZE - 1) : "";
  return members ? [nameAt(y - 6), label(members, x, y + 7, "quiet", "right", SIZE - 1)] : [nameAt(y)];
}

/**
 * Draws two brackets in the right margin, which count the peers that were cut off and the other peers. This is done
 * only if some rows are shared, in which case the rows of the peers that were cut off are sorted first.
 * @type {(view: View, strip: Strip, rows: PeerRow[]) => Shape[]}
 */
export function sideBrackets({ time }, { top, bottom }, rows) {
  const boundary = rows.findIndex(({ spells }) => !spells.some(({ role }) => role.isCutOff));
  if (boundary < 1 || rows.every(({ names }) => names.length === 1)) return [];

  const countOf = (/** @type {PeerRow[]} */ some) => some.flatMap(({ names }) => names).length;
  const [cutOff, others] = [countOf(rows.slice(0, boundary)), countOf(rows.slice(boundary))];
  const x = Math.round(time.last) + 8.5;
  const middle = top + ((bottom - top) / rows.length) * boundary;
  return [
    ...bracket(x, { top, bottom: middle }, [cutOff > 1 ? `${cutOff} were` : "1 was", "cut off"], "amber_text"),
    ...bracket(x, { top: middle, bottom }, ["the", `other ${others}`], "quiet"),
  ];
}

/** @type {(x: number, strip: Strip, lines: string[], colour: string) => Shape[]} */
function bracket(x, { top, bottom }, lines, colour) {
  const [upper, lower] = [top + 4, bottom - 4];
  return [
    line(
      [
        [x - 4, upper],
        [x, upper],
        [x, lower],
        [x - 4, lower],
      ],
      colour,
      1,
    ),
    ...lines.map((text, place) => label(text, x + 5, (upper + lower) / 2 + 12 * place - 6, colour, "left")),
  ];
}
