// Decides which peers share a row of the logs. In a large group, peers with equal logs do, so that all logs fit into the panel.

import { entryAt } from "../run/state.js";

/** @import {Log} from "../run/log_facts.js" */
/** @typedef {Log & {name: string, discard?: {first: number, entries: unknown[]}}} Peer */
/** @typedef {Peer & {names: string[], isCounted: boolean}} Row the shortest log of the peers `names`, under a name for all of them */

export const MOST_SINGLE_ROWS = 9; // up to so many peers, each has its own row
const LONGEST_NAMES = 8; // letters; a longer list of names becomes a count

/**
 * The rows, in the order of their first peers. `difference`: the first index at which two logs differ, or null.
 * Running peers that have committed the index `recent` may differ in their newest entries: beside a busy client they are
 * a message apart all the time, and their rows would flicker. With Infinity, only equal logs share a row.
 * @type {(peers: Peer[], difference: number | null, recent: number) => Row[]}
 */
export function rowsOf(peers, difference, recent) {
  /** @type {Map<string, Peer[]>} */
  const groups = new Map();
  for (const peer of peers) {
    const isAlone = peers.length <= MOST_SINGLE_ROWS || peer.role === "leader";
    const key = JSON.stringify(isAlone ? peer.name : signatureOf(peer, difference, recent));
    groups.set(key, [...(groups.get(key) ?? []), peer]);
  }
  return [...groups.values()].map((group) => {
    const names = group.map(({ name }) => name);
    const listed = names.join(", ");
    const [shortest] = group.toSorted((one, other) => one.last - other.last);
    const isCounted = names.length > 1 && listed.length > LONGEST_NAMES;
    return {
      ...shortest,
      names,
      isCounted,
      name: isCounted ? `${names.length} ${shortest.role === "down" ? "down" : "peers"}` : listed,
    };
  });
}

/**
 * What must be equal for two peers to share a row.
 * @type {(peer: Peer, difference: number | null, recent: number) => unknown[]}
 */
function signatureOf(peer, difference, recent) {
  const { role, terms, last, committed = -1, discard } = peer;
  const keepsUp = role !== "down" && committed >= recent;
  const disputed = []; // without Raft's log matching, entries of one term may have different commands
  for (let index = Math.max(difference ?? Infinity, peer.base + 1); index <= last && !keepsUp; index++)
    disputed.push(entryAt(peer, index));
  const firstDisputed = difference === null ? null : entryAt(peer, difference);
  return [
    role === "down",
    terms,
    keepsUp || [last, role === "down" || committed, disputed],
    firstDisputed,
    discard?.first,
    discard?.entries.length,
  ];
}
