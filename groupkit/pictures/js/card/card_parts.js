// Builds the elements that show the content of a card. Users' names only ever become text nodes.

import { PHASE_COLOURS } from "../base/constants.js";
import { clamp, h } from "../base/drawing.js";

/** @import {Card, FaultBar, Note, Step, Text} from "./open_card.js" */

/** @type {Record<string, string>} */
const COLOURS = PHASE_COLOURS;

/** @param {string} prose Keeps each unit on the same line as its number. */
const withUnitsKept = (prose) => prose.replace(/(\d) (m?s)\b/g, "$1\u00a0$2");

/** @param {Text} text Every second part is a name, which is set apart so that "a" does not read as an article. */
export const textNodes = (text) =>
  text.map((part, position) => (position % 2 ? h("span", { class: "gk-card-name" }, part) : withUnitsKept(part)));

/** @type {(card: Card, time: number) => number} Returns the position of a time on the card's axis. */
export const percentAt = ({ start, end }, time) => 100 * clamp((time - start) / (end - start || 1), 0, 1);

/** @type {(card: Card, start: number, end: number) => string} Returns the style that places a bar; see card.css. */
const extent = (card, start, end) => `--gk-from:${percentAt(card, start)}%;--gk-to:${percentAt(card, end)}%`;

/** @type {(card: Card, onSelect: (index: number) => void) => HTMLElement[]} */
export function phaseBars(card, onSelect) {
  // Short steps are widened so that they can be seen, and must therefore be drawn over the long ones.
  const longestFirst = [...card.steps.entries()].sort(([, a], [, b]) => b.end - b.start - (a.end - a.start));
  return longestFirst.map(([index, { phase, title, start, end }]) =>
    h("i", {
      style: `${extent(card, start, end)};background:${COLOURS[phase]}`,
      title: `${index + 1}. ${title}`,
      onpointerdown: () => onSelect(index),
    }),
  );
}

/** @type {(card: Card, fault: FaultBar) => HTMLElement} */
export function faultRow(card, { label, spans, when }) {
  const bars = spans.map(([start, end]) => h("i", { style: extent(card, start, end) }));
  const track = h("div", { class: "gk-card-track" }, ...bars);
  return h("div", { class: "gk-card-fault" }, h("span", {}, ...textNodes(label)), h("span", {}, when), track);
}

/** @type {(step: Step, index: number) => HTMLElement[]} Returns the content of a step's button. */
export const stepParts = ({ phase, title, duration, text }, index) => [
  h("i", { style: `background:${COLOURS[phase]}` }, index + 1),
  h("b", {}, title),
  h("span", {}, duration),
  h("small", {}, ...textNodes(text)),
];

/** @type {(note: Note) => HTMLElement} */
export const noteRow = ({ heading, text, is_alarm: isAlarm }) =>
  h(
    "div",
    { class: "gk-card-note", "data-alarm": String(isAlarm) },
    h("span", {}, heading),
    h("span", {}, ...textNodes(text)),
  );
