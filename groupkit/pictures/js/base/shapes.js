// The drawing primitives of the charts: shapes (areas, lines and labels), scales, and painting on a canvas.
//
// Chart code returns shapes as plain data, and `paint` draws them. Coordinates are in pixels. A colour is either a key
// of the palette (palette.js), such as "ink", or a name returned by `colourOfTerm`.

import { ROUNDS_TO_ZERO } from "./constants.js";
import { NO_TERM, clamp } from "./drawing.js";
import { DARK, LIGHT } from "./palette.js";

/** @typedef {[x: number, y: number]} Point */
/** @typedef {(text: string, size: number) => number} Measure Returns the width of `text` at this font size. */
/** @typedef {"left" | "center" | "right"} Align */
/**
 * A filled polygon. `radii` holds the radius of each corner, and is empty if no corner is rounded.
 * @typedef {{kind: "area", points: Point[], colour: string, opacity: number, radii: number[]}} Area
 */
/** @typedef {{kind: "line", points: Point[], colour: string, width: number, dashed: boolean}} Line */
/** @typedef {{kind: "label", text: string, x: number, y: number, colour: string, align: Align, size: number, bold: boolean}} Label */
/** @typedef {Area | Line | Label} Shape */
/**
 * A horizontal strip of a chart. Its left and right edges are those of the time scale.
 * @typedef {{top: number, bottom: number}} Strip
 */
/** @typedef {{start: number, end: number}} Period */

export const SIZE = 11; // the default font size, in pixels
const ARROW_HEAD = 7;
export const BOLD = 1.1; // the factor by which bold text is wider than regular text

/** @type {(points: Point[], colour: string, opacity?: number, radii?: number[]) => Area} */
export const area = (points, colour, opacity = 1, radii = []) => ({ kind: "area", points, colour, opacity, radii });

/** @type {(points: Point[], colour: string, width: number, dashed?: boolean) => Line} */
export const line = (points, colour, width, dashed = false) => ({ kind: "line", points, colour, width, dashed });

/** @type {(left: number, right: number, y: number, colour: string, width?: number) => Line} */
export const horizontal = (left, right, y, colour, width = 1) =>
  line(
    [
      [left, y],
      [right, y],
    ],
    colour,
    width,
  );

/** @type {(x: number, top: number, bottom: number, colour: string, width?: number) => Line} */
export const vertical = (x, top, bottom, colour, width = 1) =>
  line(
    [
      [x, top],
      [x, bottom],
    ],
    colour,
    width,
  );

/** @type {(text: string, x: number, y: number, colour: string, align?: Align, size?: number, bold?: boolean) => Label} */
export const label = (text, x, y, colour, align = "center", size = SIZE, bold = false) => ({
  kind: "label",
  text,
  x,
  y,
  colour,
  align,
  size,
  bold,
});

/** @type {(text: string, x: number, y: number, colour: string, align?: Align, size?: number) => Label} */
export const boldLabel = (text, x, y, colour, align, size) => label(text, x, y, colour, align, size, true);

/** @type {(left: number, top: number, right: number, bottom: number) => Point[]} */
export const rectangle = (left, top, right, bottom) => [
  [left, top],
  [right, top],
  [right, bottom],
  [left, bottom],
];

/** @type {(left: number, top: number, right: number, bottom: number, colour: string, opacity?: number, radius?: number) => Area} */
export const pill = (left, top, right, bottom, colour, opacity = 1, radius = 3) =>
  area(rectangle(left, top, right, bottom), colour, opacity, Array(4).fill(radius));

/**
 * Yields the stripes that mark a frozen peer.
 * @type {(left: number, top: number, right: number, bottom: number) => Iterable<Shape>}
 */
export function* stripes(left, top, right, bottom) {
  for (let x = left + 1; x + 2 < right; x += 4) yield area(rectangle(x, top, x + 2, bottom), "amber", 0.3);
}

/** @type {(x: number, y: number, width: number) => Shape[]} Returns a patch that hides the stripes behind a label. */
export const plainPatch = (x, y, width) =>
  ["paper", "amber"].map((colour, place) =>
    pill(x - width / 2 - 2, y - 7, x + width / 2 + 2, y + 7, colour, place ? 0.3 : 1),
  );

/**
 * Returns a dot with a rim in the background colour.
 * @type {(x: number, y: number, radius: number, colour: string) => Shape[]}
 */
export const dot = (x, y, radius, colour) =>
  [radius + 1.5, radius].map((r, place) => pill(x - r, y - r, x + r, y + r, place ? colour : "paper", 1, r));

/**
 * Returns the red arrow that marks a drop in the commit index.
 * @type {(x: number, top: number, end: number) => Shape[]}
 */
export function arrowDown(x, top, end) {
  const tip = Math.max(end, top + ARROW_HEAD);
  return [
    vertical(x, top, tip - 5, "red", 2.4),
    area(
      [
        [x - 4.5, tip - ARROW_HEAD],
        [x + 4.5, tip - ARROW_HEAD],
        [x, tip + 1],
      ],
      "red",
    ),
  ];
}

/**
 * Returns a bar's labels with its duration filled in. "0 ms" is avoided if possible. This mirrors `Bar.texts` in
 * groupkit/timeline/content/bars/bar.py.
 * @type {(bar: {start: number, end: number, labels: string[]}) => string[]}
 */
export function textsOf({ start, end, labels }) {
  const chosen = end - start > ROUNDS_TO_ZERO ? labels : labels.filter((text) => !text.includes("{duration}"));
  return (chosen.length ? chosen : labels).map((text) => text.replace("{duration}", durationText(end - start)));
}

/**
 * Returns the first of `texts` that fits in `width`, or "" if none does.
 * @type {(texts: string[], width: number, measure: Measure, size?: number) => string}
 */
export const fitting = (texts, width, measure, size = SIZE) => texts.find((text) => measure(text, size) <= width) ?? "";

/** @param {Period} period */
export const lengthOf = ({ start, end }) => end - start;

/** @param {number | null} term */
export const colourOfTerm = (term) => `term${((term || NO_TERM) - 1) % LIGHT.deep.length}`;

// A linear scale that maps values from `low` to `high` onto pixels from `first` to `last`.
export class Scale {
  /**
   * @param {number} low
   * @param {number} high
   * @param {number} first
   * @param {number} last
   */
  constructor(low, high, first, last) {
    this.low = low;
    this.high = high;
    this.first = first;
    this.last = last;
    this.unit = (high - low) / Math.max(1, Math.abs(last - first)); // the change in value per pixel
  }

  /** @param {number} value */
  pixel(value) {
    return this.first + ((value - this.low) / (this.high - this.low)) * (this.last - this.first);
  }

  /** @param {number} value */
  clipped(value) {
    return this.pixel(clamp(value, this.low, this.high));
  }

  /** @type {(low: number, high: number) => number} Returns the signed distance from `low` to `high`, in pixels. */
  apart(low, high) {
    return (high - low) / this.unit;
  }

  /**
   * Returns round values for an axis, about `apart` pixels or more from each other. `least` is the smallest step in
   * value, and `lowest` is the lowest value.
   * @type {(apart: number, least?: number, lowest?: number) => number[]}
   */
  ticks(apart, least = 0, lowest = 0) {
    return roundValues(Math.max(lowest, this.low), this.high, Math.max(least, apart * this.unit), least);
  }
}

/** @type {(low: number, high: number, rough: number, least: number) => number[]} */
function roundValues(low, high, rough, least) {
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = power * ([1, 2, 5].find((factor) => factor * power >= rough) ?? 10);
  const values = range(Math.ceil(low / step - 1e-9), Math.floor(high / step + 1e-9) + 1).map((number) => number * step);
  const middles = [power, power / 10]
    .filter((one) => one >= least)
    .map((one) => Math.round((low + high) / 2 / one) * one);
  return values.length ? values : middles.filter((middle) => low <= middle && middle <= high).slice(0, 1);
}

/** @type {(first: number, end: number) => number[]} Returns the integers from `first` up to, but excluding, `end`. */
export function range(first, end) {
  const numbers = [];
  for (let number = first; number < end; number++) numbers.push(number);
  return numbers;
}

/** @type {(time: Scale, measure: Measure) => number[]} */
export function timeTicks(time, measure) {
  const widest = Math.max(0, ...time.ticks(48).map((tick) => measure(timeText(tick), SIZE)));
  return time.ticks(Math.max(48, widest + 20, Math.abs(time.last - time.first) / 11));
}

/** @param {number} time */
export const timeText = (time) => `${time.toFixed(9).replace(/\.?0+$/, "")} s`;

/** @param {number} seconds */
export function durationText(seconds) {
  if (seconds < 0.9995) return `${(1000 * seconds).toFixed(0)} ms`;
  return `${seconds.toFixed(seconds < 99.95 ? 1 : 0)} s`;
}

// -- Painting on a canvas --------------------------------------------------------------------------------------------

/** @typedef {{dark: boolean, font: string}} Theme */

const MOST_WIDTHS = 5000;
/** @type {Map<string, number>} A cache of text widths. Most labels are the same from one redraw to the next. */
const widths = new Map();

/** @type {(context: CanvasRenderingContext2D, theme: Theme) => Measure} */
export const measureOn = (context, theme) => (text, size) => {
  const key = `${size} ${text} ${theme.font}`;
  let width = widths.get(key);
  if (width === undefined) {
    if (widths.size >= MOST_WIDTHS) widths.clear();
    context.font = `${size}px ${theme.font}`;
    widths.set(key, (width = context.measureText(text).width));
  }
  return width;
};

/** @type {(context: CanvasRenderingContext2D, theme: Theme, shapes: Iterable<Shape>) => void} */
export function paint(context, theme, shapes) {
  /** @type {Record<string, any>} */
  const colours = { ...(theme.dark ? DARK : LIGHT) };
  for (const [number, colour] of colours.deep.entries()) colours[`term${number}`] = colour;
  let font = ""; // setting `context.font` is slow, so it is set only when the font changes
  context.save();
  context.lineJoin = "round";
  context.textBaseline = "alphabetic";
  for (const shape of shapes) {
    context[shape.kind === "line" ? "strokeStyle" : "fillStyle"] = colours[shape.colour];
    // Faint tints need more opacity on a dark background.
    context.globalAlpha = shape.kind !== "area" ? 1 : shape.opacity * (theme.dark && shape.opacity < 0.2 ? 1.4 : 1);
    if (shape.kind === "label") {
      const wanted = `${shape.bold ? "600 " : ""}${shape.size}px ${theme.font}`;
      if (wanted !== font) context.font = font = wanted;
      context.textAlign = shape.align;
      context.fillText(shape.text, shape.x, shape.y + 0.35 * shape.size);
    } else paintPath(context, shape);
  }
  context.restore();
}

/** @type {(context: CanvasRenderingContext2D, shape: Area | Line) => void} */
function paintPath(context, shape) {
  context.beginPath();
  const { points } = shape;
  const radii = shape.kind === "area" ? shape.radii : [];
  if (radii.length)
    context.moveTo(
      (points[0][0] + points[points.length - 1][0]) / 2,
      (points[0][1] + points[points.length - 1][1]) / 2,
    );
  for (const [place, [x, y]] of points.entries()) {
    if (radii[place]) context.arcTo(x, y, ...points[(place + 1) % points.length], radii[place]);
    else context.lineTo(x, y);
  }
  if (shape.kind === "area") return context.fill();
  context.lineWidth = shape.width;
  if (shape.dashed) context.setLineDash([4, 3]);
  context.stroke();
  if (shape.dashed) context.setLineDash([]);
}
