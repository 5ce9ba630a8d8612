// The commits in a close-up, and in a CommitPlot: with an index axis, and a thin line for each peer while it is behind.

import { SIZE, branchLines, indexAt, indexesOf, risingIndexes } from "./chart_layout.js";
import { listNames } from "./drawing.js";
import { Scale, label, line } from "./shapes.js";

/** @import {Chart, Commits} from "./chart_layout.js" */
/** @import {Point, Shape} from "./shapes.js" */
/** @typedef {{names: string[], first: number, indexes: number[]}} Lag peers that are behind, with their index in each column from `first` on */

// Pixels
const LEAST_LAG = 4; // in both directions; a smaller one would hide behind the line of the group
const NAMED_LAG = 8; // a lower one has no label

/** @type {(chart: Chart, commits: Commits) => Iterable<Shape>} */
export function* commitDetails(chart, commits) {
  const { time, top, bottom } = chart;
  const times = chart.columns();
  const [own, other] = indexesOf(commits, times);
  const branches = branchLines(commits, times);
  const all = [...own, ...other, ...risingIndexes(branches), ...chart.losses.flatMap(([, before, after]) => [before, after])];
  const [low, high] = [Math.min(...all), Math.max(...all)];
  const lowest = Math.max(0, low - Math.max(2, Math.round((high - low) / 4))); // room for peers that are behind from the start
  const index = new Scale(lowest, Math.max(high, lowest + 3), bottom - 2, top + 4);
  /** @type {(indexes: number[], first?: number) => Point[]} */
  const pointsOf = (indexes, first = 0) => indexes.map((value, step) => [time.pixel(times[first + step]), index.clipped(value)]);

  yield label("index", time.first - 5, top - 9, "quiet", "right", SIZE - 1);
  for (const tick of index.ticks(16, 1)) {
    yield line([[time.first - 3, index.pixel(tick)], [time.first, index.pixel(tick)]], "faint", 1);
    yield label(String(tick), time.first - 5, index.pixel(tick), "quiet", "right", SIZE - 1);
  }
  if (other.some((value, step) => value !== own[step])) yield line(pointsOf(other), "quiet", 1, true);
  /** @type {Point[]} the right ends of the labels */
  const labelled = [];
  for (const { names, first, indexes } of lagsOf(commits, times, own, index).sort((a, b) => b.indexes.length - a.indexes.length)) {
    const points = pointsOf(indexes, first);
    yield line(points, "quiet", 1, Math.min(...indexes) < index.low);
    const [x, y] = points[points.length - 1];
    const text = `${listNames(names, 3)} behind`;
    const width = chart.measure(text, SIZE);
    const gap = y - index.pixel(own[first + indexes.length - 1]);
    const free = labelled.every(([otherX, otherY]) => Math.abs(otherX - x) > width + 20 || Math.abs(otherY - y) > SIZE);
    if (!free || gap < NAMED_LAG || indexes.length < width / 2) continue;
    labelled.push([x, y]);
    yield label(text, Math.max(x - 2, time.first + width), bottom - y > SIZE + 2 ? y + 7 : y - 7, "quiet", "right", SIZE);
  }
  yield* chart.branchShapes(branches, times, own, index);
  yield line(pointsOf(own), "ink", 1.8);
  yield* chart.arrows(index);
}

/**
 * The stretches in which peers can be seen to be behind. Peers share one if it has the same columns and ends at the same index.
 * @type {(commits: Commits, times: number[], own: number[], index: Scale) => Lag[]}
 */
function lagsOf({ peers, absences }, times, own, index) {
  /** @type {Map<string, Lag>} */
  const lags = new Map();
  for (const [name, steps] of peers) {
    const away = absences.filter(({ peer }) => peer === name);
    const indexes = times.map((time) => indexAt(steps, time));
    const behind = (/** @type {number} */ step) => indexes[step] < own[step] && !away.some(({ start, end }) => start <= times[step] && times[step] < end);
    for (let first = 0, end = 0; first < times.length; first = end + 1) {
      let deepest = 0;
      for (end = first; end < times.length && behind(end); end++) deepest = Math.max(deepest, index.apart(indexes[end], own[end]));
      if (end - first < LEAST_LAG || deepest < LEAST_LAG) continue;
      const key = `${Math.round(first / LEAST_LAG)} ${Math.round(end / LEAST_LAG)} ${indexes[end - 1]}`;
      if (!lags.has(key)) lags.set(key, { names: [], first, indexes: indexes.slice(first, end) });
      lags.get(key)?.names.push(name);
    }
  }
  return [...lags.values()];
}
