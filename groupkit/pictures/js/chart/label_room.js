// Finds places for the labels of a plot, clear of its lines and of each other. Lengths are pixels.
//
// Labels get their room in the order in which they ask for it, so the most important one asks first.

import { clamp } from "../base/drawing.js";
import { BOLD, SIZE, boldLabel, label } from "../base/shapes.js";

/** @import {View} from "./chart_view.js" */
/** @import {Align, Point, Shape, Strip} from "../base/shapes.js" */
/** @typedef {[x: number, y: number, align: Align]} Place of a label */
/** @typedef {{left: number, right: number, y: number}} LabelBox `y` is its middle */

const LINE = 12.5; // From one line of a label to the next.

export class LabelRoom {
  /** @type {Point[]} on the lines */
  points = [];
  /** @type {LabelBox[]} of the labels so far */
  boxes = [];

  /**
   * @param {View} view
   * @param {Strip} strip
   * @param {number} most the number of labels
   */
  constructor({ time, measure }, strip, most) {
    this.time = time;
    this.measure = measure;
    this.strip = strip;
    this.most = most;
  }

  /** @param {Point[]} corners of a line that no label may cover */
  avoid(corners) {
    for (const [place, [x, y]] of corners.slice(1).entries()) {
      const [fromX, fromY] = corners[place];
      const count = Math.ceil(Math.hypot(x - fromX, y - fromY) / 2);
      for (let part = 0; part < count; part++)
        this.points.push([fromX + ((x - fromX) * part) / count, fromY + ((y - fromY) * part) / count]);
    }
  }

  /** @param {LabelBox} box of a label that has a fixed place */
  reserve(box) {
    this.boxes.push(box);
  }

  /** @type {(texts: string[], places: Place[], colour: string) => Shape[]} the first text that has room at one of the places, or nothing */
  place(texts, places, colour) {
    const found = this.#take(texts, places, 1);
    return found ? [label(found.text, found.left, found.y, colour, "left")] : [];
  }

  /** @type {LabelRoom["place"]} */
  placeBold(texts, places, colour) {
    const found = this.#take(texts, places, BOLD);
    return found ? [boldLabel(found.text, found.left, found.y, colour, "left")] : [];
  }

  /** @type {(lines: string[], x: number, y: number, colour: string) => Shape[]} all the lines, centred, with the last at `y`; or none */
  placeLines(lines, x, y, colour) {
    const boxes = lines.map((text, place) => {
      const above = LINE * (lines.length - 1 - place);
      return this.#boxAt([x, y - above, "center"], this.measure(text, SIZE));
    });
    if (!boxes.every((box) => this.#isFree(box))) return [];

    this.boxes.push(...boxes);
    return boxes.map((box, place) => label(lines[place], box.left, box.y, colour, "left"));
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
    if (this.boxes.length >= this.most) return false;
    if (left < time.first + 2 || right > time.last + 2 || y < strip.top + 5 || y > strip.bottom - 4) return false;
    if (this.points.some(([a, b]) => left - 2 < a && a < right + 2 && Math.abs(b - y) < 6.5)) return false;
    return !this.boxes.some((other) => left - 7 < other.right && other.left < right + 7 && Math.abs(other.y - y) < 12);
  }
}
