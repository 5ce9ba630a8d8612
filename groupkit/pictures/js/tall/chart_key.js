// The key below a tall chart: small samples of its signs, each with a few words. Lengths are pixels.

import { SIZE, label } from "../base/shapes.js";

/** @import {Box} from "./peer_rows.js" */
/** @import {Measure, Shape} from "../base/shapes.js" */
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
