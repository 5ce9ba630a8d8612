// Downloads a chart as a PNG file, with its heading above the shapes that the page is showing. Lengths are in pixels.

import { h } from "../base/drawing.js";
import { BOLD, area, label, measureOn, paint, rectangle } from "../base/shapes.js";

/** @import {Measure, Shape, Theme} from "../base/shapes.js" */
/** @typedef {{text: string, size: number, colour: string, bold?: boolean}} HeadingLine */
/** @typedef {{theme: Theme, shapes: Shape[], width: number, height: number}} Drawing */

const SHARPNESS = 3; // image pixels per page pixel, which is enough for printing
const MARGIN = 8;
const LEADING = 1.45; // the line height, as a multiple of the font size

/** @type {(name: string, heading: HeadingLine[], drawing: Drawing) => void} */
export function downloadPng(name, heading, { theme, shapes, width, height }) {
  const canvas = h("canvas");
  const context = canvas.getContext("2d");

  const labels = [];
  let top = 0;
  for (const line of heading) {
    for (const text of wrapped(line, width, measureOn(context, theme))) {
      labels.push(label(text, 0, top + (line.size * LEADING) / 2, line.colour, "left", line.size, line.bold));
      top += Math.round(line.size * LEADING);
    }
  }

  const [right, bottom] = [width + MARGIN, top + height + MARGIN];
  canvas.width = SHARPNESS * (MARGIN + right);
  canvas.height = SHARPNESS * (MARGIN + bottom);
  context.scale(SHARPNESS, SHARPNESS);
  context.translate(MARGIN, MARGIN);
  paint(context, theme, [area(rectangle(-MARGIN, -MARGIN, right, bottom), "paper"), ...labels]);
  context.translate(0, top);
  paint(context, theme, shapes);

  h("a", { download: `${name}.png`, href: canvas.toDataURL() }).click();
}

/**
 * Wraps a heading line to `width`. An empty text produces no lines.
 * @type {(line: HeadingLine, width: number, measure: Measure) => string[]}
 */
function wrapped({ text, size, bold }, width, measure) {
  /** @type {string[]} */
  const lines = [];
  for (const word of text.split(" ").filter(Boolean)) {
    const longer = `${lines.at(-1)} ${word}`;
    if (lines.length && measure(longer, size) * (bold ? BOLD : 1) <= width) lines[lines.length - 1] = longer;
    else lines.push(word);
  }
  return lines;
}
