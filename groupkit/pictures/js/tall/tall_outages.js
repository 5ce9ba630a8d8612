// The bands of outages in the widgets CommitPlot and Leadership, and the labels above them. Lengths are pixels.
//
// A *stall* is an outage after which the curve stays level, since the client is still stuck. It has one label for both parts.

import { indexAt } from "../chart/chart_layout.js";
import { clamp } from "../base/drawing.js";
import { BOLD, SIZE, durationText, label, line, pill } from "../base/shapes.js";

/** @import {Band, Bar, Span} from "../chart/chart_layout.js" */
/** @import {Shape} from "../base/shapes.js" */
/** @import {TallChart} from "./tall_chart.js" */
/** @import {Standstill} from "./tall_plot.js" */

export const SAME_TIME = 1e-5; // Seconds. Pages get rounded times.
const LABELS_APART = 8;
const LATEST_START = 0.2; // Of the outage. A client may be between two calls when that begins.
const TOUCHING = 4; // A standstill begins at most so far after its outage.
const LINE = SIZE + 1;

/** @type {(left: number, top: number, right: number, bottom: number, lasts: boolean) => Shape[]} an opaque band with a dark cap */
export function outageShapes(left, top, right, bottom, lasts) {
  const colour = lasts ? "red" : "band";
  return [
    pill(left, top, right, bottom, "paper", 1, 0),
    pill(left, top, right, bottom, colour, 0.1, 0),
    pill(left, top, right, top + 3, colour, 0.9, 0),
  ];
}

/**
 * Each outage has its length above it, if there is room. One that lasts chooses first, and then the longest.
 * @type {(chart: TallChart, standstills: Standstill[]) => Iterable<Shape>}
 */
export function* outageLabels(chart, standstills) {
  const byImportance = chart.outages.toSorted(
    (one, other) => Number(other.open) - Number(one.open) || other.end - other.start - (one.end - one.start),
  );
  /** @type {Span[]} */
  const taken = [];
  for (const outage of byImportance) {
    const stall = stallAfter(chart, outage, standstills);
    const ofStall = stall && stallLabel(chart, outage, stall);
    const choices = labelsOf(chart, outage).map((lines) => ({ period: outage, lines }));
    if (stall && ofStall) choices.unshift({ period: stall, lines: ofStall });

    const choice = choices.find(({ period, lines }) =>
      taken.every((span) => areApart(span, spanAbove(chart, period, lines))),
    );
    if (!choice) continue;
    if (choice.period === stall) yield* bracket(chart, stall);
    taken.push(spanAbove(chart, choice.period, choice.lines));
    yield* labelsAbove(chart, choice.period, choice.lines);
  }
}

/**
 * This outage and the wait of a client as one band, if the curve stays level through both, and no other outage is in it.
 * @type {(chart: TallChart, outage: Band, standstills: Standstill[]) => Band | undefined}
 */
function stallAfter({ time, outages, content }, outage, standstills) {
  const followsOutage = (/** @type {Standstill} */ { left }) => Math.abs(left - time.pixel(outage.end)) < TOUCHING;
  const standstill = standstills.find(followsOutage);
  if (!standstill) return undefined;

  const { wait, right } = standstill;
  const isWhole = !wait.began_earlier && outage.start >= time.low && Math.abs(right - time.pixel(wait.end)) < TOUCHING;
  const beginsWithOutage = Math.abs(wait.start - outage.start) < LATEST_START * (outage.end - outage.start);
  const isAlone = !outages.some((other) => other !== outage && other.start < wait.end && wait.start < other.end);
  const group = content.commits?.group ?? [];
  const isLevel = indexAt(group, wait.start) === indexAt(group, outage.end - time.unit); // A user's protocol may commit in an outage.
  return isWhole && beginsWithOutage && isAlone && isLevel
    ? { ...wait, start: Math.min(wait.start, outage.start) }
    : undefined;
}

/** @type {(chart: TallChart, outage: Band, stall: Band) => string[] | undefined} its two lines, if they have room */
function stallLabel(chart, outage, stall) {
  const title = `no client write for ${durationText(stall.end - stall.start)}`;
  const lines = [title, `outage for the first ${durationText(outage.end - outage.start)}`];
  return hasRoom(chart, outage, spanAbove(chart, stall, lines), chart.width) ? lines : undefined;
}

/** @type {(chart: TallChart, stall: Band) => Shape[]} It carries the cap of the outage on. */
function bracket(chart, { start, end }) {
  const [left, right] = chart.ends(start, end).map(Math.round);
  const y = chart.top - 1.5;
  return [
    line(
      [
        [left, y],
        [right - 0.5, y],
        [right - 0.5, y + 6],
      ],
      "band",
      1,
    ),
  ];
}

/** @type {(chart: TallChart, outage: Band, span: Span, widest: number) => boolean} A label must not stand above another outage. */
function hasRoom(chart, outage, span, widest) {
  const others = chart.outages.filter((other) => other !== outage);
  return span[1] - span[0] < widest && others.every((other) => areApart(span, chart.ends(other.start, other.end)));
}

/** @type {(chart: TallChart, outage: Band, lines: string[]) => Shape[]} The first line is bold. */
export function labelsAbove(chart, outage, lines) {
  const [left, right] = spanAbove(chart, outage, lines);
  const colour = outage.open ? "red" : "ink";
  return lines.map((text, place) =>
    label(text, (left + right) / 2, chart.top - LINE * (lines.length - place), colour, "center", SIZE, place === 0),
  );
}

/**
 * The labels of an outage, the fullest first. Each has one or two lines, and only a bare length may stand above another outage.
 * @type {(chart: TallChart, outage: Band) => string[][]}
 */
function labelsOf(chart, outage) {
  const { start, end, began_earlier: beganEarlier } = outage;
  const isClipped = start < chart.time.low;
  const length = `${beganEarlier ? "≥ " : ""}${durationText(end - start)}`;
  const title = `outage ${length}${isClipped ? " in all" : ""}`;

  const fits = (/** @type {string[]} */ lines) =>
    hasRoom(chart, outage, spanAbove(chart, outage, lines), chart.width / 2);
  const labels = [...detailsOf(chart, outage).map((detail) => [title, detail]), [title]].filter(fits);
  return isClipped ? labels : [...labels, [length]];
}

/**
 * The second lines of a label, the most telling first. The headline has the causes of one or two outages.
 * @type {(chart: TallChart, outage: Band) => string[]}
 */
function detailsOf({ outages, overview, content }, { end, why, began_earlier: beganEarlier }) {
  const needsCause = Boolean(overview) || outages.length > 2;
  const cause = beganEarlier || (outages.length === 1 && !needsCause) ? "" : why;
  const leaders = content.leaders ?? [];
  const next = leaders.find(({ start, look }) => look === "leads" && Math.abs(start - end) < SAME_TIME);
  const isElected = next?.term && !leaders.some(({ start, term }) => term === next.term && start < next.start);
  const terms = isElected ? termsWithoutLeader(leaders, next) : "";
  const tie = terms && `${terms} had no winner`;
  const election = isElected ? `until peer ${next.leader} is elected` : "";
  return (needsCause ? [cause && tie && `${cause}; ${tie}`, tie, cause, election] : [tie, election, cause]).filter(
    Boolean,
  );
}

/**
 * Names the terms between the leader `next` and the one before it, or is "" if there are none.
 * @type {(leaders: Bar[], next: Bar) => string}
 */
function termsWithoutLeader(leaders, next) {
  const earlier = leaders.filter(({ start }) => start < next.start).map(({ term }) => term ?? 0);
  if (!next.term || !earlier.length) return "";

  const [first, last] = [Math.max(...earlier) + 1, next.term - 1];
  if (first > last || leaders.some(({ term }) => term !== null && first <= term && term <= last)) return "";
  if (first === last) return `term ${first}`;
  return `terms ${first} ${last > first + 1 ? "to" : "and"} ${last}`;
}

/** @type {(chart: TallChart, outage: Band, lines: string[]) => Span} */
function spanAbove({ time, width, measure }, { start, end }, lines) {
  const half = Math.max(...lines.map((text, place) => measure(text, SIZE) * (place ? 1 : BOLD))) / 2;
  const x = clamp((time.clipped(start) + time.clipped(end)) / 2, time.first + half, width - half);
  return [x - half, x + half];
}

/** @type {(one: Span, other: Span) => boolean} */
function areApart([left, right], [otherLeft, otherRight]) {
  return right + LABELS_APART <= otherLeft || otherRight + LABELS_APART <= left;
}
