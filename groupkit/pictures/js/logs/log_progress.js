// Marks what the leader knows about a follower in that follower's row of the logs: a line below the entries up to
// matchIndex, and a box around the position nextIndex. These are the names in figure 2 of the Raft paper.

import { label, strokeLines } from "../base/drawing.js";

/** @import {Column} from "./log_columns.js" */
/** @typedef {[nextIndex: number, matchIndex: number]} Progress */
/** @typedef {{ink: string, faint: string, font: string}} Theme */

const NARROWEST_BOX = 5; // in pixels, for an index within a folded column

/**
 * Returns the progress of the followers that get marks, by name. A follower gets marks if its matchIndex is below
 * `expected`. With a busy client every follower is one message behind, so the caller lowers `expected` while the clock
 * is fast, or the marks would flicker.
 * @type {(leader: {last: number, progress?: Record<string, Progress> | null} | null, expected: number) => Map<string, Progress>}
 */
export function followersBehind(leader, expected) {
  if (!leader?.progress) return new Map();
  const wanted = Math.min(leader.last, expected);
  return new Map(Object.entries(leader.progress).filter(([, [, match]]) => match < wanted));
}

/** @type {(progress: Progress) => string} */
export const progressText = ([next, match]) => `nextIndex ${next}, matchIndex ${match}`;

/**
 * Returns the x coordinate at which an index begins. For an index after the last column, it is where that column ends.
 * @type {(columns: Column[], index: number) => number}
 */
export function leftEdgeOf(columns, index) {
  const { first, last, left, width } = columns.findLast((column) => column.first <= index) ?? columns[0];
  const share = (index - first) / (last - first + 1);
  return left + width * Math.min(1, share);
}

/**
 * Draws both marks into the row at `y`. If there is space after the longest log, which ends at `last`, it also writes
 * their values there.
 * @type {(context: CanvasRenderingContext2D, theme: Theme, progress: Progress, y: number,
 *   grid: {tall: number, columns: Column[], last: number, width: number}) => void}
 */
export function drawProgress(context, theme, progress, y, { tall, columns, last, width }) {
  const [next, match] = progress;
  if (match > 0) drawMatchLine(context, theme, leftEdgeOf(columns, 1), leftEdgeOf(columns, match + 1), y + tall);

  const left = leftEdgeOf(columns, next);
  const right = Math.max(leftEdgeOf(columns, next + 1), left + NARROWEST_BOX);
  drawNextBox(context, theme, [left, y, right - left, tall]);

  const text = progressText(progress);
  const x = Math.max(right, leftEdgeOf(columns, last + 2)) + 8; // nextIndex can be one past the end of the logs
  context.font = `11px ${theme.font}`;
  if (x + context.measureText(text).width > width) return;
  label(context, text, x, y + tall / 2, context.font, theme.faint, "left");
}

/** @type {(context: CanvasRenderingContext2D, theme: Theme, from: number, to: number, y: number) => void} */
export function drawMatchLine(context, theme, from, to, y) {
  const ends = [from + 1.5, to - 1.5].map((x) => [x, y + 2]);
  strokeLines(context, theme.ink, 2, ends);
}

/** @type {(context: CanvasRenderingContext2D, theme: Theme, box: number[]) => void} It leaves the cell's dashes visible. */
export function drawNextBox(context, theme, [x, y, width, height]) {
  context.strokeStyle = theme.ink;
  context.lineWidth = 1;
  context.strokeRect(x - 0.5, y - 1.5, width + 1, height + 3);
}
