// Draws the outage bands in a tall chart, and positions the labels above them. outage_texts.js provides the wording of
// the labels. Lengths are in pixels.

import { clamp } from "../base/drawing.js";
import { isWhole, lengthText, outageTexts, stallText, visibleStall } from "./outage_texts.js";
import { BOLD, SIZE, boldLabel, label, lengthOf, line, pill } from "../base/shapes.js";

/** @import {Sign} from "./chart_key.js" */
/** @import {Band, Span} from "../chart/chart_layout.js" */
/** @import {Period, Shape, Strip} from "../base/shapes.js" */
/** @import {Standstill} from "./standstills.js" */
/** @import {TallView} from "./tall_view.js" */
/**
 * `bracket` is the period that the label describes, if that is longer than the outage.
 * @typedef {{lines: string[], span: Span, colour: string, bracket?: Period}} OutageLabel
 */

const LABELS_APART = 8;
const LINE = SIZE + 1;

/** @type {(view: TallView, strip: Strip) => Shape[]} */
export function outageBands(view, { top, bottom }) {
  return view.outages.flatMap(({ start, end, open }) => {
    const [left, right] = view.ends(start, end).map(Math.round);
    return band(left, top - 4, right, bottom, open ? "red" : "band");
  });
}

/** @type {(view: TallView, text?: string) => Sign} */
export const outageSign = ({ outages }, text = "outage: no leader has a majority") => ({
  text,
  isUsed: outages.length > 0,
  draw: ({ left, right, y }) => band(left, y - 6, right, y + 6, outages.every(({ open }) => open) ? "red" : "band"),
});

/**
 * Returns an opaque band with a dark cap along its top edge.
 * @type {(left: number, top: number, right: number, bottom: number, colour: string) => Shape[]}
 */
const band = (left, top, right, bottom, colour) => [
  pill(left, top, right, bottom, "paper", 1, 0),
  pill(left, top, right, bottom, colour, 0.1, 0),
  pill(left, top, right, top + 3, colour, 0.9, 0),
];

/**
 * Labels each outage with its duration, above `top`, if there is space. An ongoing outage has priority, followed by the
 * longest ones.
 * @type {(view: TallView, top: number, standstills: Standstill[]) => Shape[]}
 */
export function outageLabels(view, top, standstills) {
  const byImportance = view.outages.toSorted(
    (one, other) => Number(other.open) - Number(one.open) || lengthOf(other) - lengthOf(one),
  );
  /** @type {OutageLabel[]} */
  const chosen = [];
  for (const outage of byImportance) {
    const choices = labelsOf(view, outage, visibleStall(view, outage, standstills));
    const choice = choices.find(({ span }) => chosen.every((other) => areApart(other.span, span)));
    if (choice) chosen.push(choice);
  }
  return chosen.flatMap((one) => labelShapes(view, one, top));
}

/**
 * Returns the possible labels for an outage, the most detailed first. Only a label that consists of just the duration
 * may extend above another outage.
 * @type {(view: TallView, outage: Band, stall: (Period & {open: boolean}) | undefined) => OutageLabel[]}
 */
function labelsOf(view, outage, stall) {
  const others = view.outages.filter((other) => other !== outage).map(({ start, end }) => view.ends(start, end));
  /** @type {(label: OutageLabel, widest: number) => boolean} */
  const hasRoom = ({ span }, widest) => span[1] - span[0] < widest && others.every((other) => areApart(span, other));

  const ofStall = stall ? [{ ...labelAbove(view, stall, stallText(outage, stall)), bracket: stall }] : [];
  const ofOutage = outageTexts(view, outage).map((lines) => labelAbove(view, outage, lines));
  const bare = isWhole(view, outage) ? [labelAbove(view, outage, [lengthText(outage)])] : [];
  return [
    ...ofStall.filter((one) => hasRoom(one, view.width)),
    ...ofOutage.filter((one) => hasRoom(one, view.width / 2)),
    ...bare,
  ];
}

/** @type {(view: TallView, period: Period & {open: boolean}, lines: string[]) => OutageLabel} */
export function labelAbove({ time, width, measure }, { start, end, open }, lines) {
  const half = Math.max(...lines.map((text, place) => measure(text, SIZE) * (place ? 1 : BOLD))) / 2;
  const x = clamp((time.clipped(start) + time.clipped(end)) / 2, time.first + half, width - half);
  return { lines, span: [x - half, x + half], colour: open ? "red" : "ink" };
}

/**
 * Draws a label above `top`, with its first line in bold.
 * @type {(view: TallView, label: OutageLabel, top: number) => Shape[]}
 */
export function labelShapes(view, { lines, span: [left, right], colour, bracket }, top) {
  const words = lines.map((text, place) => {
    const write = place ? label : boldLabel;
    return write(text, (left + right) / 2, top - LINE * (lines.length - place), colour);
  });
  return bracket ? [bracketLine(view, bracket, top), ...words] : words;
}

/**
 * Returns a line that extends the outage's cap to the end of the period.
 * @type {(view: TallView, period: Period, top: number) => Shape}
 */
function bracketLine(view, { start, end }, top) {
  const [left, right] = view.ends(start, end).map(Math.round);
  const y = top - 1.5;
  return line(
    [
      [left, y],
      [right - 0.5, y],
      [right - 0.5, y + 6],
    ],
    "band",
    1,
  );
}

/** @type {(one: Span, other: Span) => boolean} */
function areApart([left, right], [otherLeft, otherRight]) {
  return right + LABELS_APART <= otherLeft || otherRight + LABELS_APART <= left;
}
