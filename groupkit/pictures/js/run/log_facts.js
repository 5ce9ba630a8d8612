// Where the logs of peers differ, and from which index on a peer is behind.

import { firstAfter } from "../base/drawing.js";
import { entryAt } from "./state.js";
import { isRepairShown } from "./story.js";

/** @typedef {[first: number, term: number | null, leader?: string]} TermStart see `terms` in state.js */
/** @typedef {{role?: string, committed?: number, base: number, entries: [number, string][], terms: TermStart[], last: number}} Log */

/** @type {(log: Log, index: number) => TermStart} */
export const termAt = ({ terms }, index) => terms[firstAfter(terms, index) - 1] ?? [1, null];

/**
 * The first index at which two logs are known to have different entries, or null. Of old entries only the term is known.
 * @type {(logs: Log[]) => number | null}
 */
export function firstDifference(logs) {
  const indexes = new Set();
  for (const { terms, base, entries } of logs) {
    for (const [first] of terms) indexes.add(first);
    for (let index = base + 1; index <= base + entries.length; index++) indexes.add(index);
  }
  for (const index of [...indexes].sort((a, b) => a - b)) {
    const [terms, commands] = [new Set(), new Set()];
    for (const log of logs) {
      const [, term, leader] = termAt(log, index);
      if (index > log.last || term === null) continue;
      terms.add(leader ? `${term} ${leader}` : term);
      const entry = entryAt(log, index);
      if (entry) commands.add(entry[1]);
    }
    if (terms.size > 1 || commands.size > 1) return index;
  }
  return null;
}

/**
 * Whether two peers have committed different entries at one index.
 * @type {(one: Log, other: Log) => boolean}
 */
export function haveDiverged(one, other) {
  if (one === other || !one.entries || !other.entries) return false;
  return (firstDifference([one, other]) ?? Infinity) <= Math.min(one.committed ?? 0, other.committed ?? 0);
}

/**
 * The index that the group had committed a good while ago. A peer that has it is not behind: a moment's lag is no news.
 * A repair in slow motion takes only a few messages, so there the while is shorter.
 * @type {(store: any) => number}
 */
export function recentIndex(store) {
  const { group } = store.history;
  const patience = Math.min(store.meta.election * 0.75, isRepairShown(store) ? 10 * store.meta.latency[1] : Infinity);
  const [then, now] = [store.clock() - patience, store.clock()].map(
    (time) => group[firstAfter(group, time) - 1]?.[1] ?? 0,
  );
  return Math.min(then, now);
}
