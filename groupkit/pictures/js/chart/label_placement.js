// Positions the labels of a plot so that they overlap neither its lines nor each other. Lengths are in pixels.
//
// Space is allocated in the order in which it is requested, so place the most important label first.

import { clamp } from "../base/drawing.js";
import { BOLD, SIZE, boldLabel, label } from "../base/shapes.js";

/** @import {View} from "./view.js" */
/** @import {Align, Point, Shape, Strip} from "../base/shapes.js" */
/** @typedef {[x: number, y: number, align: Align]} Place A candidate position for a label. */
/** @typedef {{left: number, right: number, y: number}} LabelBox `y` is the vertical centre. */

export class LabelRoom {
  /** @type {Point[]} Points along the lines that labels must avoid. */
  points = [];
  /** @type {LabelBox[]} The boxes of the labels placed so far. */
  boxes = [];

  /**
   * @param {View} view
   * @param {Strip} strip
   */
  constructor({ time, measure }, strip) {
    this.time = time;
    this.measure = measure;
    this.strip = strip;
  }

  /** @param {Point[]} corners the vertices of a line that labels must not cover */
  avoid(corners) {
    for (const [place, [x, y]] of corners.slice(1).entries()) {
      const [fromX, fromY] = corners[place];
      const count = Math.ceil(Math.hypot(x - fromX, y - fromY) / 2);
      for (let part = 0; part < count; part++)
        this.points.push([fromX + ((x - fromX) * part) / count, fromY + ((y - fromY) * part) / count]);
    }
  }

  /** @param {LabelBox} box the box of a label whose position is fixed */
  reserve(box) {
    this.boxes.push(box);
  }

  /**
   * Places the first of `texts` that fits at one of `places`. Returns its label, or an empty array if nothing fits.
   * @type {(texts: string[], places: Place[], colour: string) => Shape[]}
   */
  place(texts, places, colour) {
    const found = this.#take(texts, places, 1);
    return found ? [label(found.text, found.left, found.y, colour, "left")] : [];
  }

  /** @type {LabelRoom["place"]} */
  placeBold(texts, places, colour) {
    const found = this.#take(texts, places, BOLD);
    return found ? [boldLabel(found.text, found.left, found.y, colour, "left")] : [];
  }

  /** @type {(texts: string[], places: Place[], widening: number) => (LabelBox & {text: string}) | undefined} */
  #take(texts, places, widening) {
    for (const text of texts) {
      const width = this.measure(text, SIZE) * widening;
      const box = places.map((place) => this.#boxAt(place, width)).find((one) => this.#isFree(one));
      if (!box) continue;
      this.boxes.push(box);
      return { ...box, text };
    }
    return undefined;
  }

  /** @type {(place: Place, width: number) => LabelBox} */
  #boxAt([x, y, align], width) {
    const { first, last } = this.time;
    const left = { left: x, center: clamp(x - width / 2, first + 3, last - width), right: x - width }[align];
    return { left, right: left + width, y };
  }

  /** @param {LabelBox} box */
  #isFree({ left, right, y }) {
    const { time, strip } = this;
    if (left < time.first + 2 || right > time.last + 2 || y < strip.top + 5 || y > strip.bottom - 4) return false;
    if (this.points.some(([a, b]) => left - 2 < a && a < right + 2 && Math.abs(b - y) < 6.5)) return false;
    return !this.boxes.some((other) => left - 7 < other.right && other.left < right + 7 && Math.abs(other.y - y) < 12);
  }
}
