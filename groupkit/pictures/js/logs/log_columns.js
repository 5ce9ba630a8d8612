// Decides which log indexes share a column, so that entire logs fit into the width of the logs panel.
//
// A column that covers a range of indexes is *folded*. Long logs start as a single folded column, which is split
// repeatedly for as long as the columns still fit. The most important splits come first: where the logs differ, and
// where each log ends. Conflicting and discarded entries then get one column each. Other changes, such as the commit
// index, follow. Any remaining space goes to the newest entries.
//
// If there is no space for a split, one cell contains several `Piece`s, which are runs of entries that look the same.

import { hasValue } from "../base/drawing.js";
import { firstDifference, termAt } from "../run/log_facts.js";

/** @import {Log} from "../run/log_facts.js" */
/** @typedef {{first: number, last: number}} Range A range of log indexes, including both ends. */
/** @typedef {Range & {left: number, width: number}} Column */
/**
 * Widths in pixels: of all columns together, of a column for one index, and of a folded column.
 * @typedef {{room: number, cell: number, folded: number}} Widths
 */
/** @typedef {Range & {term: number | null, look: "committed" | "uncommitted" | "down" | "unknown" | "missing"}} Piece */

// The number of newest entries that are given priority for columns of their own. With a busy client, the logs
// constantly differ in how many of these entries they have.
const LEAST_UNFOLDED = 3;
// Of a longer series of conflicting or discarded entries, only the first LEAST_UNFOLDED come before the newest entries.
const MAX_SHORT_SERIES = 6;
const NARROWEST_CELL = 27; // in pixels

/** @type {(numbers: Iterable<number>) => number[]} */
const ascending = (numbers) => [...new Set(numbers)].sort((a, b) => a - b);

/**
 * Returns the columns, starting at index 1.
 *
 * - `difference`: the first index at which two logs differ, or null; see `firstDifference` in log_facts.js.
 * - `struck`: the discarded entries that are shown, which are drawn struck through.
 * - `focus`: the index that the user has scrolled back to, or null.
 * - `snapshot`: the entries up to this index are drawn as a single bar.
 * @type {(logs: Log[], difference: number | null, struck: Range[], widths: Widths, focus: number | null, snapshot?: number) => Column[]}
 */
export function columnsOf(logs, difference, struck, wanted, focus, snapshot = 0) {
  const last = Math.max(0, ...[...logs, ...struck].map((one) => one.last));
  const widths = withRoomForNewest(wanted, last);
  const most = Math.max(1, Math.floor(widths.room / widths.cell));
  if (last <= most)
    return place(
      Array.from({ length: most }, (_, number) => number + 1),
      most,
      widths,
    );

  let starts = [1];
  /** @type {(index: number) => boolean} Starts a new column at `index`. Returns false if there is no space for it. */
  function split(index) {
    if (index < 1 || index > last || starts.includes(index)) return true;
    const more = ascending([...starts, index]);
    const { left, width } = /** @type {Column} */ (place(more, last, widths).at(-1));
    if (left + width <= widths.room) starts = more;
    return starts === more;
  }
  /** @type {(from: number, to: number, step: number) => void} */
  function unfold(from, to, step) {
    let index = from;
    while (index * step <= to * step && split(index)) index += step;
  }

  const newest = Math.min(focus ?? last, last);
  if (newest < last) unfold(newest + 1, newest, -1);
  if (difference !== null) split(difference);
  for (const log of logs) split(log.last + 1);
  for (const range of struck) [range.first, range.last + 1].forEach(split);
  split(snapshot + 1);
  const contested = difference === null ? struck : [conflictOf(logs, difference), ...struck];
  for (const { first, last: end } of contested)
    unfold(first, end - first < MAX_SHORT_SERIES ? end + 1 : first + LEAST_UNFOLDED, 1);
  unfold(newest, Math.max(snapshot + 1, newest + 1 - LEAST_UNFOLDED), -1);
  for (const log of logs) split((log.committed ?? 0) + 1);
  for (const { terms } of logs) {
    // Where all logs agree, a new term only changes the colour within a cell, and does not start a column.
    for (const [first] of terms) if (first > (difference ?? last)) split(first);
  }
  if (focus === null) for (const range of contested) unfold(range.first, range.last + 1, 1);
  unfold(newest, snapshot + 1, -1);
  if (newest < most) unfold(newest + 1, last, 1);
  return place(starts, last, widths);
}

/**
 * Returns the indexes from `difference` to the end of the last log that contradicts the longest one.
 * @type {(logs: Log[], difference: number) => Range}
 */
function conflictOf(logs, difference) {
  const [longest, ...others] = logs.toSorted((one, other) => other.last - one.last);
  const rival = others.find((log) => firstDifference([longest, log]) !== null);
  return { first: difference, last: rival?.last ?? difference };
}

/**
 * Returns the widths, with narrower cells if that is needed to keep the few newest entries unfolded. This matters
 * because long commands make the cells wide.
 * @type {(widths: Widths, last: number) => Widths}
 */
function withRoomForNewest(widths, last) {
  const share = Math.floor(widths.room / Math.min(last, LEAST_UNFOLDED));
  return { ...widths, cell: Math.min(widths.cell, Math.max(share, NARROWEST_CELL)) };
}

/**
 * Returns the columns that begin at the indexes in `starts`. A range is folded only if that saves space.
 * @type {(starts: number[], end: number, widths: Widths) => Column[]}
 */
function place(starts, end, { cell, folded }) {
  const columns = [];
  let left = 0;
  for (const [number, first] of starts.entries()) {
    const last = (starts[number + 1] ?? end + 1) - 1;
    if (last > first && (last - first + 1) * cell > folded) {
      columns.push({ first, last, left, width: folded });
      left += folded;
      continue;
    }
    for (let index = first; index <= last; index++, left += cell)
      columns.push({ first: index, last: index, left, width: cell });
  }
  return columns;
}

/**
 * Splits the part of a log that lies in a column into ranges of entries that look the same.
 * @type {(log: Log, column: Range) => Piece[]}
 */
export function piecesOf(log, column) {
  const changes = [log.last + 1, (log.committed ?? 0) + 1, ...log.terms.map(([first]) => first)];
  const starts = ascending([column.first, ...changes.filter((index) => index > column.first && index <= column.last)]);
  return starts.map((first, number) => {
    const term = first > log.last ? null : termAt(log, first)[1];
    return { first, last: (starts[number + 1] ?? column.last + 1) - 1, term, look: lookOf(log, first, term) };
  });
}

/** @type {(log: Log, index: number, term: number | null) => Piece["look"]} */
function lookOf({ role, committed = 0, last }, index, term) {
  if (index > last) return "missing";
  if (!hasValue(term)) return "unknown"; // the entry is in a snapshot, or the recorder has dropped it
  if (role === "down") return "down"; // a peer that is down has forgotten its commit index
  return index <= committed ? "committed" : "uncommitted";
}
