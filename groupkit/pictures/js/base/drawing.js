// @ts-nocheck
// What all pictures use: HTML elements, colours, text, and shapes on a canvas.

import { DARK, LIGHT } from "./palette.js";

export const NO_TERM = 2; // a protocol without terms has the colour of this one: grey would mean harm
export const TAU = 2 * Math.PI;

// -- Elements ------------------------------------------------------------------------------------------------------

// Makes an element. Attributes that begin with "on" are event listeners.
export function h(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else if (value !== null && value !== undefined && value !== false) element.setAttribute(name, value === true ? "" : value);
  }
  element.append(...children.filter((child) => child !== null));
  return element;
}

// These two write only what differs, so that the browser has nothing to do while nothing changes.
export function setText(element, value) {
  const text = String(value);
  if (element.textContent !== text) element.textContent = text;
}

export function setAttribute(element, name, value) {
  const text = String(value ?? "");
  if (element.getAttribute(name) !== text) element.setAttribute(name, text);
}

// The facts that styles and tests read: each becomes an attribute "data-…".
export function setData(element, facts) {
  for (const [name, value] of Object.entries(facts)) setAttribute(element, `data-${name}`, value);
}

// By how much the full screen enlarges `element`.
export const zoomOf = (element) => element.currentCSSZoom ?? 1;

// Where the pointer of `event` is in `element`: [x, y].
export function pointIn(element, event) {
  const box = element.getBoundingClientRect();
  return [event.clientX - box.left, event.clientY - box.top].map((length) => length / zoomOf(element));
}

export const prefersReducedMotion = () => matchMedia("(prefers-reduced-motion: reduce)").matches;

// What this browser remembers of earlier visits. Where it may keep nothing, each visit is the first.
export function remembered(name) {
  try {
    return JSON.parse(localStorage.getItem(`groupkit.${name}`));
  } catch {
    return null;
  }
}

export function remember(name, value) {
  try {
    localStorage.setItem(`groupkit.${name}`, JSON.stringify(value));
  } catch {} // a private window, or a page without storage
}

// -- Colours -------------------------------------------------------------------------------------------------------

// A page is dark if its text is light: each front end names its themes in another way.
function isDark(element) {
  const { color } = getComputedStyle(element.parentElement);
  const first = Number(/[( ]([\d.]+)/.exec(color)[1]); // red or lightness
  return first > (color.startsWith("rgb") ? 127 : /^(lab|lch)/.test(color) ? 50 : 0.5);
}

// The colours for canvases.
export function themeOf(element) {
  const dark = isDark(element);
  const style = getComputedStyle(element);
  const palette = dark ? DARK : LIGHT;
  return {
    ...palette,
    faint: palette.quiet,
    line: dark ? "#444" : "#ddd",
    onTerm: palette.on_term,
    harm: palette.amber, // of what is broken
    harmInk: palette.amber_text,
    font: style.fontFamily || "sans-serif",
  };
}

export const termColour = (theme, term) => (term === 0 ? theme.none : theme.terms[((term ?? NO_TERM) - 1) % theme.terms.length]);

// The same hue, for a line or a solid shape.
export const deepColour = (theme, term) => (term === 0 ? theme.slate : theme.deep[((term ?? NO_TERM) - 1) % theme.deep.length]);

// -- Numbers and names as text -------------------------------------------------------------------------------------

export const hasValue = (value) => value !== undefined && value !== null;
export const clamp = (value, low, high) => Math.min(high, Math.max(low, value));
export const pairsOf = (items) => items.flatMap((one, place) => items.slice(place + 1).map((other) => [one, other]));
export const plural = (count, noun) => `${count} ${noun}${count === 1 ? "" : "s"}`;

// A point in time: "1.25 s"
export const formatTime = (time) => `${time.toFixed(time < 10 ? 2 : 1)} s`;

export const formatMs = (seconds) => String(Number((seconds * 1000).toPrecision(3)));

// A duration: "12 ms", "1.6 s"
export const formatDuration = (time) => (time < 1 ? `${formatMs(time)} ms` : `${Number(time.toPrecision(3))} s`);

export function formatPace(pace) {
  if (pace === Infinity) return "as fast as possible";
  if (pace >= 1) return `${Number(pace.toPrecision(2))}×`;
  return `1/${Number((1 / pace).toPrecision(2))}`;
}

// "a, b, c" for a few, "25 peers" for many
export const listNames = (names, most = 6) => (names.length <= most ? names.join(", ") : plural(names.length, "peer"));

// Leaves out the middle of a text that is wider than `room` pixels: names that begin alike often differ in their end.
// The font of `context` is set already.
export function shorten(context, text, room) {
  if (context.measureText(text).width <= room) return text;
  for (let kept = text.length - 2; kept > 1; kept--) {
    const half = Math.ceil(kept / 2);
    const shown = `${text.slice(0, half)}…${text.slice(text.length - kept + half)}`;
    if (context.measureText(shown).width <= room) return shown;
  }
  return text.length > 2 ? `${text[0]}…` : text;
}

// The place of the first item in `list` (sorted by `key`) whose key is above `value`.
export function firstAfter(list, value, key = (item) => item[0]) {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (key(list[middle]) <= value) low = middle + 1;
    else high = middle;
  }
  return low;
}

// -- Canvas --------------------------------------------------------------------------------------------------------

// A panel with a canvas that fills its `box`, sharp on any screen. `attributes`: those of the box.
export class CanvasPanel {
  constructor(store, requestDraw, attributes) {
    Object.assign(this, { store, requestDraw });
    this.canvas = h("canvas", { class: `${attributes.class}-canvas`, "aria-hidden": "true" });
    this.box = h("div", attributes, this.canvas);
    this.reducedMotion = prefersReducedMotion();
    this.width = this.height = 0;
    this.observer = new ResizeObserver(() => requestDraw());
    this.observer.observe(this.box);
    this.canvas.addEventListener("contextrestored", requestDraw);
  }

  // Adds the element `tip`, for a text beside the pointer. `pointer` is [x, y], or null while it is outside.
  addTip() {
    const move = (pointer) => {
      this.pointer = pointer;
      this.requestDraw();
    };
    this.pointer = null;
    this.tip = this.box.appendChild(h("div", { class: "gk-tip", role: "status" }));
    this.box.addEventListener("pointermove", (event) => move(pointIn(this.box, event)));
    this.box.addEventListener("pointerleave", () => move(null));
  }

  // Clears the canvas. Returns its context, which takes lengths in CSS pixels.
  begin() {
    const { clientWidth: width, clientHeight: height } = this.box;
    const ratio = window.devicePixelRatio * zoomOf(this.box);
    const pixels = [Math.round(width * ratio), Math.round(height * ratio)];
    if (this.canvas.width !== pixels[0] || this.canvas.height !== pixels[1]) [this.canvas.width, this.canvas.height] = pixels;
    this.width = width;
    this.height = height;
    const context = this.canvas.getContext("2d");
    context.setTransform(ratio, 0, 0, ratio, 0, 0);
    context.clearRect(0, 0, width, height);
    return context;
  }

  close() {
    this.observer.disconnect();
  }
}

// With `paper`, the text gets an outline of that colour and stays readable above lines.
export function label(context, text, x, y, font, colour, align = "center", paper = null) {
  context.font = font;
  context.fillStyle = colour;
  context.textAlign = align;
  context.textBaseline = "middle";
  if (paper) {
    context.strokeStyle = paper;
    context.lineWidth = 3;
    context.lineJoin = "round";
    context.strokeText(text, x, y);
  }
  context.fillText(text, x, y);
}

// The width and height of a chip. All digits count as "0", or it would tremble.
export function chipSize(context, theme, lines) {
  context.font = `11px ${theme.font}`;
  return [Math.max(...lines.map((line) => context.measureText(line.replace(/\d/g, "0")).width)) + 14, 13 * lines.length + 6];
}

// Lines of text on a rounded plate around (x, y). Without an `edge` there is no plate. Returns its box.
export function drawChip(context, theme, lines, x, y, ink, edge = null) {
  const [width, height] = chipSize(context, theme, lines);
  const [left, top] = [Math.round(x - width / 2), Math.round(y - height / 2)];
  context.beginPath();
  context.roundRect(left + 0.5, top + 0.5, Math.round(width), height, 9);
  if (edge) {
    Object.assign(context, { fillStyle: theme.paper, strokeStyle: edge, lineWidth: 1 });
    context.fill();
    context.stroke();
  }
  lines.forEach((line, row) => label(context, line, x + 0.5, top + 10.5 + 13 * row, context.font, ink, "center", edge ? null : theme.card));
  return [left, top, left + width, top + height];
}

// Each of `lines` is a list of points, [x, y].
export function strokeLines(context, colour, width, ...lines) {
  context.strokeStyle = colour;
  context.lineWidth = width;
  context.beginPath();
  for (const [first, ...rest] of lines) {
    context.moveTo(...first);
    for (const point of rest) context.lineTo(...point);
  }
  context.stroke();
}

// `fill`: a colour, or null. With the colour `edge` it has an outline of this `width`.
export function drawCircle(context, x, y, radius, fill, edge = "", width = 1) {
  context.beginPath();
  context.arc(x, y, radius, 0, TAU);
  if (fill) {
    context.fillStyle = fill;
    context.fill();
  }
  if (!edge) return;
  context.strokeStyle = edge;
  context.lineWidth = width;
  context.stroke();
}

export function drawArrow(context, [x, y], angle, size, colour) {
  context.save();
  context.translate(x, y);
  context.rotate(angle);
  context.fillStyle = colour;
  context.beginPath();
  context.moveTo(size, 0);
  context.lineTo(-size * 0.7, size * 0.7);
  context.lineTo(-size * 0.7, -size * 0.7);
  context.fill();
  context.restore();
}

export function drawCross(context, x, y, size, colour) {
  const [left, right, top, bottom] = [x - size, x + size, y - size, y + size];
  context.lineCap = "round";
  strokeLines(context, colour, Math.max(1.5, size * 0.18), [[left, top], [right, bottom]], [[right, top], [left, bottom]]);
  context.lineCap = "butt";
}
