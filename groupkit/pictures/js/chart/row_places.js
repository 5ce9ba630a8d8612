// Labels the rows of the peers with their *places*, such as datacentres. Lengths are in pixels.
//
// A place is written in front of the row's name if all places fit there. Otherwise, each is written on a second line,
// which needs taller rows.

import { BOLD, SIZE, label } from "../base/shapes.js";
import { shortNames } from "./short_names.js";

/** @import {PeerRow} from "../run/peer_roles.js" */
/** @import {Shape} from "../base/shapes.js" */
/** @import {View} from "./view.js" */

const PLACE_SIZE = SIZE - 1;
const GAP = 5; // between a place and the name that follows it

/** @type {(store: {everyone: any}) => Map<string, string | null>} */
export const placesOf = ({ everyone }) => new Map([...everyone.peers.values()].map(({ name, place }) => [name, place]));

export class RowPlaces {
  /**
   * @param {View} view
   * @param {Map<PeerRow, string>} names the name that is shown for each row
   * @param {number} right where the names end
   */
  constructor(view, names, right) {
    const placed = [...names.keys()].filter((row) => commonPlace(view, row));
    const places = [...new Set(placed.map((row) => commonPlace(view, row)))];
    const widestName = Math.max(0, ...placed.map((row) => view.measure(names.get(row) ?? "", SIZE + 1) * BOLD));
    const fitsIn = (/** @type {number} */ width) => (/** @type {string} */ text) =>
      view.measure(text, PLACE_SIZE) <= width;

    this.areBelow = !places.every(fitsIn(right - widestName - GAP));
    this.right = this.areBelow ? right : right - widestName - GAP;
    const texts = shortNames(places, fitsIn(this.right));
    this.texts = new Map(placed.map((row) => [row, texts.get(commonPlace(view, row)) ?? ""]));
  }

  /** @type {(row: PeerRow, y: number) => Shape[]} Draws the place of a row, if it has one, centred on `y`. */
  shapes(row, y) {
    const text = this.texts.get(row);
    return text ? [label(text, this.right, y, "quiet", "right", PLACE_SIZE)] : [];
  }
}

/** @type {(view: View, row: PeerRow) => string} Returns the place that has all peers of a row, or "". */
function commonPlace({ places }, { names }) {
  const place = places.get(names[0]);
  return place && names.every((name) => places.get(name) === place) ? place : "";
}
