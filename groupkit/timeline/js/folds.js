// Folds: stretches of an axis that take little room.
// groupkit/timeline/figure/folds.py does the same, and has the explanations.

import { firstAfter } from "./drawing.js";

/** @typedef {[start: number, end: number, kept: number]} Fold */
/** @typedef {[first: number, last: number]} Stretch */

export const WIDTH = 16;
export const READABLE = 42;
const MARGINS = [1 / 2, 1 / 4, 1 / 8];
const SHORTEST = 1.5;
const SHORT = 4;
const MOST_FOR_FOLDS = 0.4;
const FEW = 2;

export class Folds {
  /** @param {Fold[]} folds */
  constructor(folds = []) {
    this.folds = folds;
    /** @type {number[]} */
    this.values = [];
    /** @type {number[]} */
    this.places = [];
    let hidden = 0;
    for (const [start, end, kept] of folds) {
      this.values.push(start, end);
      this.places.push(start - hidden, start - hidden + kept);
      hidden += end - start - kept;
    }
  }

  /** @param {number} value */
  place(value) {
    return mapped(value, this.values, this.places);
  }

  /** @param {number} place */
  value(place) {
    return mapped(place, this.places, this.values);
  }
}

export const UNFOLDED = new Folds();

/** @type {(number: number, edges: number[], images: number[]) => number} */
function mapped(number, edges, images) {
  const after = firstAfter(edges, number, (edge) => edge);
  if (!after) return number;
  const slope = after % 2 ? (images[after] - images[after - 1]) / (edges[after] - edges[after - 1]) : 1;
  return images[after - 1] + (number - edges[after - 1]) * slope;
}

/** @type {(changes: number[], start: number, end: number, election: number, margin: number) => Stretch[]} */
export function quiet(changes, start, end, election, margin) {
  const moments = [start, ...changes.filter((time) => start < time && time < end).sort((a, b) => a - b), end];
  const stretches = moments.slice(1).map((last, before) => [moments[before], last]);
  return stretches.filter(([first, last]) => last - first > SHORTEST * election).map(([first, last]) => [first + margin * election, last - margin * election]);
}

/** @type {(changes: number[], start: number, end: number, width: number, election: number) => Folds} */
export function fitted(changes, start, end, width, election) {
  let folds = UNFOLDED;
  for (const margin of MARGINS) {
    const stretches = quiet(changes, start, end, election, margin).sort((one, other) => one[0] - one[1] - (other[0] - other[1]));
    const each = Math.max(WIDTH / 4, Math.min(WIDTH, (width * MOST_FOR_FOLDS) / Math.max(1, stretches.length)));
    let [seconds, pixels] = [end - start, width];
    const chosen = [];
    for (const [first, last] of stretches) {
      const [wide, readable] = [((last - first) * pixels) / seconds, (election * pixels) / seconds >= READABLE];
      if (wide <= each || (last - first < SHORT * election && (readable || wide <= SHORT * each))) break;
      [seconds, pixels] = [seconds - (last - first), pixels - each];
      chosen.push([first, last]);
    }
    folds = new Folds(chosen.sort(([a], [b]) => a - b).map(([first, last]) => [first, last, (each * seconds) / pixels]));
    if ((election * pixels) / seconds >= READABLE) break;
  }
  return folds;
}

/** @type {(time: Folds, indexAt: (time: number) => number) => Folds} */
export function indexFolds(time, indexAt) {
  /** @type {Fold[]} */
  const folds = [];
  for (const [start, end, kept] of time.folds) {
    const [low, high] = [indexAt(start), indexAt(end)];
    if (high - low > FEW && low >= (folds.at(-1)?.[1] ?? 0)) folds.push([low, high, Math.max(FEW, ((high - low) * kept) / (end - start))]);
  }
  return new Folds(folds);
}

/**
 * The folds of a live picture, from `start` up to `now`, in which `span` seconds fill `width` pixels. The last seconds are
 * not folded. What room is left opens the newest folds from their right end, so the picture scrolls into them and never jumps.
 * @param {number[]} changes
 * @param {{start: number, now: number, span: number, width: number, election: number}} view
 * @returns {{folds: Folds, needed: number}} `needed`: the span that holds all changes
 */
export function liveFolds(changes, { start, now, span, width, election }) {
  const kept = (WIDTH * span) / width;
  const stretches = quiet(changes, start, now - 1.25 * election, election, 1 / 4).filter(([first, last]) => last - first > 2 * kept);
  const needed = stretches.reduce((seconds, [first, last]) => seconds - (last - first - kept), now - start);
  let left = Math.max(0, span - needed);
  /** @type {Fold[]} */
  const folds = [];
  for (const [first, last] of stretches.reverse()) {
    const hidden = last - first - kept;
    if (left < hidden) folds.push([first, last - left, kept]);
    left = Math.max(0, left - hidden);
  }
  return { folds: new Folds(folds.reverse()), needed };
}
