// Lays out the legend (the *key*) below a chart. Each entry is a `Sign`: a small sample of a symbol, followed by a
// short description. Lengths are in pixels.

import { SIZE, label } from "../base/shapes.js";

/** @import {Measure, Shape} from "../base/shapes.js" */
/**
 * `y` is the vertical centre, and `half` is half the height.
 * @typedef {{left: number, right: number, y: number, half: number}} Box
 */
/**
 * An entry in the legend. `isUsed` is true if the chart currently contains this symbol.
 * @typedef {{text: string, isUsed: boolean, draw: (box: Box) => Shape[]}} Sign
 */

const SAMPLE = 16;
const [BEFORE_TEXT, AFTER_TEXT] = [4, 10];
const LINE = 18;

/**
 * Lays out the entries of the legend, on as many lines as they need.
 * @type {(signs: Sign[], room: {left: number, right: number, top: number}, measure: Measure) => {shapes: Shape[], bottom: number}}
 */
export function layOutKey(signs, { left, right, top }, measure) {
  const shapes = [];
  let [x, y] = [left, top + LINE / 2];
  for (const { text, draw } of signs) {
    const width = SAMPLE + BEFORE_TEXT + measure(text, SIZE);
    if (x > left && x + width > right) [x, y] = [left, y + LINE];
    shapes.push(
      ...draw({ left: x, right: x + SAMPLE, y, half: 6 }),
      label(text, x + SAMPLE + BEFORE_TEXT, y, "quiet", "left"),
    );
    x += Math.round(width + AFTER_TEXT);
  }
  return { shapes, bottom: signs.length ? y + LINE / 2 : top };
}
