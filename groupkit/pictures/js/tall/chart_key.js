// The key below a tall chart: small samples of its signs, each with a few words. Lengths are pixels.

import { SIZE, horizontal, label } from "../base/shapes.js";

/** @import {Measure, Shape} from "../base/shapes.js" */
/** @typedef {{left: number, right: number, y: number, half: number}} Box `y` is its middle, and `half` half its height */
/** @typedef {{text: string, isUsed: boolean, draw: (box: Box) => Shape[]}} Sign `isUsed`: the chart has it now */

const SAMPLE = 16;
const [BEFORE_TEXT, AFTER_TEXT] = [5, 16];
const LINE = 18;

/**
 * Lays the signs out in as many lines as they need.
 * @type {(signs: Sign[], room: {left: number, right: number, top: number}, measure: Measure) => {shapes: Shape[], bottom: number}}
 */
export function layOutKey(signs, { left, right, top }, measure) {
  const shapes = [];
  let [x, y] = [left, top + LINE / 2];
  for (const { text, draw } of signs) {
    const width = SAMPLE + BEFORE_TEXT + measure(text, SIZE);
    if (x > left && x + width > right) [x, y] = [left, y + LINE];
    shapes.push(
      ...draw({ left: x, right: x + SAMPLE, y, half: 5 }),
      label(text, x + SAMPLE + BEFORE_TEXT, y, "quiet", "left"),
    );
    x += Math.round(width + AFTER_TEXT);
  }
  return { shapes, bottom: y + LINE / 2 };
}

/** @type {(box: Box, colours: string[], width: number) => Shape[]} the sample of a line, with a part in each colour */
export function stroke({ left, right, y }, colours, width) {
  const length = (right - left) / colours.length;
  return colours.map((colour, place) =>
    horizontal(left + place * length, left + (place + 1) * length, y, colour, width),
  );
}
