// Finds the *lags* in a time window: periods in which peers are behind the group's commit index. The results are plain
// data, which lag_lines.js draws.
//
// The results depend on the scale. A lag that is too small to see is omitted, and lags that look alike are merged. A
// *column* is one horizontal pixel of the plot; see commit_line.js.

import { indexAt } from "./geometry.js";
import { ownIndexes } from "./commit_line.js";
import { firstAfter } from "../base/drawing.js";
import { range } from "../base/shapes.js";

/** @import {Lag, Plot} from "./commit_line.js" */
/**
 * One or more lags that look alike. All fields except `names` and `sizes` describe the longest of them.
 * @typedef {object} SizedLag
 * @property {string[]} names the peers of all the merged lags
 * @property {number[]} sizes the size of each merged lag
 * @property {number} size how many entries the peers are behind at the end of the window, or the maximum if the lag has
 *   ended
 * @property {number} first its first column
 * @property {number} end the column after its last one
 * @property {number[]} indexes the peers' commit index in each of its columns
 * @property {boolean} lasts whether it continues to the end of the window
 * @property {boolean} catchesUp whether it ends because the peers catch up. A lag can also end when its peer leaves the
 *   group, or when the group loses writes.
 */

// Lengths, in pixels.
const SAME_HEIGHT = 3; // Two lags are merged if their lines are at most this far apart.
const SAME_END = 16; // Up to this many columns may be further apart, since peers do not catch up simultaneously.
export const LEAST_DEPTH = 8; // A lag that is shallower than this is omitted once it has ended.

const USUAL_DELAY = 0.1; // How long a healthy follower may take to hear of a commit, in election timeouts.
const INSTANT = 1e-7; // In seconds. The times of the steps are rounded to microseconds.

/**
 * Returns the lags in the plot: ongoing lags first, and then by size, largest first.
 * @type {(plot: Plot, election: number) => SizedLag[]}
 */
export function findLags(plot, election) {
  /** @type {SizedLag[]} */
  const found = [];
  for (const lag of plot.lags().map((one) => sized(plot, one, election))) {
    if (isRoutine(plot, lag, election)) continue;
    const twin = found.find((other) => looksAlike(plot, lag, other));
    if (twin) {
      twin.names = [...new Set([...twin.names, ...lag.names])].sort();
      twin.sizes.push(lag.size);
    } else found.push(lag);
  }
  return found.sort((one, other) => Number(other.lasts) - Number(one.lasts) || other.size - one.size);
}

/** @type {(plot: Plot, lag: Lag, election: number) => SizedLag} */
function sized(plot, lag, election) {
  const { own, times } = plot;
  const { names, first, indexes, steps } = lag;
  const end = first + indexes.length;
  const lasts = end === own.length;
  const lastIndex = indexes[indexes.length - 1];
  const size = lasts ? own[end - 1] - lastIndex : widestGap(plot, lag, election);

  const reached = lasts ? lastIndex : indexAt(steps, times[end]);
  const catchesUp = reached > lastIndex && reached >= own[end];
  return { names: names.toSorted(), sizes: [size], size, first, end, indexes, lasts, catchesUp };
}

/**
 * Returns the largest gap between a lag that has ended and the group, in entries.
 *
 * The gap is widest just before the peer's index rises, which can be between two columns. Unless we use that exact
 * time, the size changes with the zoom level. If the next step is a sample, the rise begins at the previous sample.
 * @type {(plot: Plot, lag: Lag, election: number) => number}
 */
function widestGap(plot, { first, indexes, steps }, election) {
  const { own, times, commits } = plot;
  const [start, end] = [times[first], times[first + indexes.length]];
  const rises = range(Math.max(1, firstAfter(steps, start)), Math.min(steps.length, firstAfter(steps, end) + 1))
    .map((place) => ({ moment: steps[place][2] ?? steps[place][0] - INSTANT, index: steps[place - 1][1] }))
    .filter(({ moment }) => start - INSTANT <= moment && moment <= end);
  const group = ownIndexes(
    commits,
    rises.map(({ moment }) => moment),
  );

  const ceiling = indexBeforeLoneCommit(plot, rises.at(-1)?.moment ?? end, election);
  const gaps = [
    ...indexes.map((index, column) => Math.min(ceiling, own[first + column]) - index),
    ...rises.map(({ index }, place) => Math.min(ceiling, group[place]) - index),
  ];
  return gaps.reduce((widest, gap) => Math.max(widest, gap), 1);
}

/**
 * Returns the group's earlier index if it committed a single entry just before `time`, after a pause. Otherwise returns
 * Infinity.
 *
 * A new leader's first commit ends the lags that have lasted through the outage. Its followers hear of that entry with
 * the usual delay, so it is not one that they have missed.
 * @type {(plot: Plot, time: number, election: number) => number}
 */
function indexBeforeLoneCommit({ commits, view }, time, election) {
  const delay = Math.min(USUAL_DELAY * election, SAME_END * view.time.unit);
  const [earlier, before, after] = ownIndexes(commits, [time - election / 2, time - delay, time]);
  return earlier === before && after === before + 1 ? before : Infinity;
}

/**
 * Whether a lag is just normal replication delay. Even a healthy follower is one entry behind until it receives the
 * next message from its leader.
 * @type {(plot: Plot, lag: SizedLag, election: number) => boolean}
 */
function isRoutine({ view, index }, { size, indexes }, election) {
  const levelColumns = indexes.length - indexes.indexOf(indexes[indexes.length - 1]);
  const canBeSeen = index.apart(0, 1) >= LEAST_DEPTH;
  return size === 1 && (levelColumns * view.time.unit < election || !canBeSeen);
}

/** @type {(plot: Plot, one: SizedLag, other: SizedLag) => boolean} */
function looksAlike({ own, index }, one, other) {
  const shared = Math.min(one.end, other.end) - Math.max(one.first, other.first);
  if (shared <= 0 || one.lasts !== other.lasts) return false;

  /** @type {(lag: SizedLag, column: number) => number} */
  const valueOf = ({ first, indexes }, column) => indexes[column - first] ?? own[column];
  const tolerance = Math.max(1, SAME_HEIGHT * index.unit);
  const columns = range(Math.min(one.first, other.first), Math.max(one.end, other.end));
  const different = columns.filter((column) => Math.abs(valueOf(one, column) - valueOf(other, column)) > tolerance);
  return different.length <= Math.min(SAME_END, shared / 4);
}
