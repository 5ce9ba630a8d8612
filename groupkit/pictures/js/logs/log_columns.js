// Decides which indexes of the logs share a column, so that whole logs fit into the width of their panel.
//
// Long logs begin as one folded column. It is split again and again, as long as the columns fit: first where the logs
// differ and where each one ends, then where anything else changes. The room that is left goes to the newest entries, one
// in each column. If there is no room for a split, a cell has several `Piece`s.

import { hasValue } from "../base/drawing.js";
import { termAt } from "../run/log_facts.js";

/** @import {Log} from "../run/log_facts.js" */
/** @typedef {{first: number, last: number}} Range of indexes, with both ends */
/** @typedef {Range & {left: number, width: number}} Column */
/** @typedef {{room: number, cell: number, folded: number}} Widths in pixels: of all columns, of one index, of a range */
/** @typedef {Range & {term: number | null, look: "committed" | "uncommitted" | "down" | "unknown" | "missing"}} Piece */

const LEAST_UNFOLDED = 3; // entries at the end. Under a busy client the logs end at different ones of them all the time
const NARROWEST_CELL = 27; // pixels

/** @type {(numbers: Iterable<number>) => number[]} */
const ascending = (numbers) => [...new Set(numbers)].sort((a, b) => a - b);

/**
 * The columns from index 1 on. `difference`: see `firstDifference`. `struck`: the discarded entries that are shown.
 * `focus`: the index to which the reader has scrolled back, or null. The entries up to `snapshot` are drawn as one bar.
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
  /** @type {(index: number) => boolean} Lets a column begin at `index`. Returns false if there is no room for that. */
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
  unfold(newest, Math.max(snapshot + 1, newest + 1 - LEAST_UNFOLDED), -1);
  for (const log of logs) split((log.committed ?? 0) + 1);
  for (const { terms } of logs) {
    // Where all logs are equal, a change of the term is only a change of colour within a cell.
    for (const [first] of terms) if (first > (difference ?? last)) split(first);
  }
  unfold(newest, snapshot + 1, -1);
  if (newest < most) unfold(newest + 1, last, 1);
  return place(starts, last, widths);
}

/**
 * Long commands make cells wide. They get narrower before the few newest entries would be folded.
 * @type {(widths: Widths, last: number) => Widths}
 */
function withRoomForNewest(widths, last) {
  const share = Math.floor(widths.room / Math.min(last, LEAST_UNFOLDED));
  return { ...widths, cell: Math.min(widths.cell, Math.max(share, NARROWEST_CELL)) };
}

/**
 * The columns that begin at the indexes `starts`. A range is folded only if that saves room.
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
 * What a log has in a column, as ranges of entries that look alike.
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
  if (!hasValue(term)) return "unknown"; // in a snapshot, or dropped by the recorder
  if (role === "down") return "down"; // it has forgotten what is committed
  return index <= committed ? "committed" : "uncommitted";
}
