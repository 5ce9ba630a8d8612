// The bands of outages in the widgets CommitPlot and Leadership, and the labels above them. Lengths are pixels.

import { clamp } from "./drawing.js";
import { SIZE, durationText, label, pill } from "./shapes.js";

/** @import {Band, Bar, Span} from "./chart_layout.js" */
/** @import {Shape} from "./shapes.js" */
/** @import {TallChart} from "./tall_chart.js" */

export const SAME_TIME = 1e-5; // Seconds. Pages get rounded times.
const LABELS_APART = 8;
const LINE = SIZE + 1;

/** @type {(left: number, top: number, right: number, bottom: number, lasts: boolean) => Shape[]} an opaque band with a dark cap */
export function outageShapes(left, top, right, bottom, lasts) {
  const colour = lasts ? "red" : "band";
  return [pill(left, top, right, bottom, "paper", 1, 0), pill(left, top, right, bottom, colour, 0.1, 0), pill(left, top, right, top + 3, colour, 0.9, 0)];
}

/**
 * Each outage has its length above it, if there is room. One that lasts chooses first, and then the longest.
 * @type {(chart: TallChart) => Iterable<Shape>}
 */
export function* outageLabels(chart) {
  const byImportance = chart.outages.toSorted((one, other) => Number(other.open) - Number(one.open) || other.end - other.start - (one.end - one.start));
  /** @type {Span[]} */
  const taken = [];
  for (const outage of byImportance) {
    const isFree = (/** @type {string[]} */ lines) => taken.every((span) => areApart(span, spanAbove(chart, outage, lines)));
    const lines = labelsOf(chart, outage).find(isFree);
    if (!lines) continue;

    const [left, right] = spanAbove(chart, outage, lines);
    taken.push([left, right]);
    for (const [place, text] of lines.toReversed().entries()) yield label(text, (left + right) / 2, chart.top - LINE * (place + 1), outage.open ? "red" : "ink");
  }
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

  const others = chart.outages.filter((other) => other !== outage);
  /** @type {(lines: string[]) => boolean} */
  const fits = (lines) => {
    const span = spanAbove(chart, outage, lines);
    return span[1] - span[0] < chart.width / 2 && others.every((other) => areApart(span, chart.ends(other.start, other.end)));
  };
  const labels = [...detailsOf(chart, outage).map((detail) => [title, detail]), [title]].filter(fits);
  return isClipped ? labels : [...labels, [length]];
}

/**
 * The second lines of a label, the most telling first. The headline has the cause of a single outage.
 * @type {(chart: TallChart, outage: Band) => string[]}
 */
function detailsOf({ outages, overview, content }, { end, why, began_earlier: beganEarlier }) {
  const cause = !beganEarlier && (outages.length > 1 || overview) ? why : "";
  const leaders = content.leaders ?? [];
  const next = leaders.find(({ start, look }) => look === "leads" && Math.abs(start - end) < SAME_TIME);
  const isElected = next?.term && !leaders.some(({ start, term }) => term === next.term && start < next.start);
  const terms = isElected ? termsWithoutLeader(leaders, next) : "";
  const tie = terms && `${terms} had no winner`;
  return [cause && tie && `${cause}; ${tie}`, tie, cause, isElected ? `until peer ${next.leader} is elected` : ""].filter(Boolean);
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
  const half = Math.max(...lines.map((text) => measure(text, SIZE))) / 2;
  const x = clamp((time.clipped(start) + time.clipped(end)) / 2, time.first + half, width - half);
  return [x - half, x + half];
}

/** @type {(one: Span, other: Span) => boolean} */
function areApart([left, right], [otherLeft, otherRight]) {
  return right + LABELS_APART <= otherLeft || otherRight + LABELS_APART <= left;
}
