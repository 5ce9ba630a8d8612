// Draws the outage bands in a chart, and the labels above them. A label gives the length of its outage, and the
// tooltip gives the cause. Lengths are in pixels.

import { ROUNDS_TO_ZERO } from "../base/constants.js";
import { clamp } from "../base/drawing.js";
import { BOLD, SIZE, boldLabel, durationText, label, lengthOf, pill } from "../base/shapes.js";

/** @import {Sign} from "./legend_layout.js" */
/** @import {Band, Span} from "./geometry.js" */
/** @import {Shape, Strip} from "../base/shapes.js" */
/** @import {View} from "./view.js" */
/**
 * A label `isBare` if it has only a duration, without the word "outage".
 * @typedef {{lines: string[], span: Span, colour: string, isBare?: boolean}} OutageLabel
 */

const LABELS_APART = 8;
const LINE = SIZE + 1;

/** @type {(view: View, strip: Strip) => Shape[]} */
export function outageBands(view, { top, bottom }) {
  return view.outages.flatMap(({ start, end, open }) => {
    const [left, right] = view.ends(start, end).map(Math.round);
    return outageBand(left, top - 4, right, bottom, open ? "red" : "band");
  });
}

/** @type {(view: View) => Sign} The legend explains the bands only if no label does. */
export function outageSign(view) {
  const { outages } = view;
  return {
    text: "outage",
    isUsed: outages.length > 0 && outageLabels(view).every(({ isBare }) => isBare),
    draw: ({ left, right, y }) =>
      outageBand(left, y - 6, right, y + 6, outages.every(({ open }) => open) ? "red" : "band"),
  };
}

/**
 * Returns an opaque band with a dark cap along its top edge.
 * @type {(left: number, top: number, right: number, bottom: number, colour: string) => Shape[]}
 */
export const outageBand = (left, top, right, bottom, colour) => [
  pill(left, top, right, bottom, "paper", 1, 0),
  pill(left, top, right, bottom, colour, 0.1, 0),
  pill(left, top, right, top + 3, colour, 0.9, 0),
];

/**
 * Returns the labels that fit. An ongoing outage has priority, and those from before the heading's period come last.
 * Otherwise, the longest ones have priority.
 * @type {(view: View) => OutageLabel[]}
 */
export function outageLabels(view) {
  const byImportance = view.outages.toSorted(
    (one, other) =>
      Number(other.open) - Number(one.open) ||
      Number(isOlder(view, one)) - Number(isOlder(view, other)) ||
      lengthOf(other) - lengthOf(one),
  );
  /** @type {OutageLabel[]} */
  const chosen = [];
  for (const outage of byImportance) {
    const choices = labelsOf(view, outage);
    const choice = choices.find(({ span }) => chosen.every((other) => areApart(other.span, span)));
    if (choice) chosen.push(choice);
  }
  return chosen;
}

/**
 * Returns the possible labels for an outage, the most detailed first. Only a label that consists of just the duration
 * may extend above another outage.
 * @type {(view: View, outage: Band) => OutageLabel[]}
 */
function labelsOf(view, outage) {
  // An outage that began while the clock was paused has no length yet.
  if (lengthOf(outage) <= ROUNDS_TO_ZERO) return [labelAbove(view, outage, ["outage"])];

  const others = view.outages.filter((other) => other !== outage).map(({ start, end }) => view.ends(start, end));
  /** @type {(label: OutageLabel) => boolean} */
  const hasRoom = ({ span }) => span[1] - span[0] < view.width / 2 && others.every((other) => areApart(span, other));

  const isWhole = view.time.low <= outage.start && outage.end <= view.end;
  const extent = isWhole ? "" : outage.open && view.isHeld ? " so far" : " in all";
  const title = `outage ${lengthText(outage)}${extent}`;
  // A split vote explains an unusually long outage. It is omitted if it may lie after the end of the window.
  const terms = outage.end <= view.end && outage.terms_without_winner;
  const texts = terms ? [`${title}: ${termsText(...terms)} had no winner`, title] : [title];

  const bare = { ...labelAbove(view, outage, [lengthText(outage) + extent]), isBare: true };
  return [...texts.map((text) => labelAbove(view, outage, [text])).filter(hasRoom), bare];
}

/** @param {Band} outage */
export const lengthText = (outage) => `${outage.began_earlier ? "≥ " : ""}${durationText(lengthOf(outage))}`;

/** @type {(first: number, last: number) => string} */
function termsText(first, last) {
  if (first === last) return `term ${first}`;
  return `terms ${first} ${last > first + 1 ? "to" : "and"} ${last}`;
}

/** @type {(view: View, outage: Band) => boolean} Whether an outage ended before the period that the heading describes. */
const isOlder = ({ focus }, { end }) => focus !== undefined && end < focus.low;

/** @type {(view: View, outage: Band, lines: string[]) => OutageLabel} */
export function labelAbove(view, outage, lines) {
  const { time, width, measure } = view;
  const { start, end, open } = outage;
  const half = Math.max(...lines.map((text, place) => measure(text, SIZE) * (place ? 1 : BOLD))) / 2;
  const x = clamp((time.clipped(start) + time.clipped(end)) / 2, time.first + half, width - half);
  return { lines, span: [x - half, x + half], colour: open ? "red" : isOlder(view, outage) ? "quiet" : "ink" };
}

/**
 * Draws a label above `top`, with its first line in bold.
 * @type {(label: OutageLabel, top: number) => Shape[]}
 */
export function labelShapes({ lines, span: [left, right], colour }, top) {
  return lines.map((text, place) => {
    const write = place ? label : boldLabel;
    return write(text, (left + right) / 2, top - LINE * (lines.length - place), colour);
  });
}

/** @type {(one: Span, other: Span) => boolean} */
function areApart([left, right], [otherLeft, otherRight]) {
  return right + LABELS_APART <= otherLeft || otherRight + LABELS_APART <= left;
}
