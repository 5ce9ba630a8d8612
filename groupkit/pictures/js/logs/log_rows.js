// Decides which peers share a row in the logs panel. In a large group, peers with equal logs share a row so that all
// logs fit. A leader always has its own row.

import { entryAt } from "../run/state.js";

/** @import {Log} from "../run/log_facts.js" */
/** @typedef {Log & {name: string, discard?: {first: number, entries: unknown[]}}} Peer */
/**
 * A row shows the shortest log of the peers in `names`, and its `name` describes all of them. `isCounted` is true if
 * that name is a count, such as "7 peers".
 * @typedef {Peer & {names: string[], isCounted: boolean}} Row
 */

export const MOST_SINGLE_ROWS = 9; // in groups of up to this many peers, each peer has its own row
const LONGEST_NAMES = 8; // a list of names with more characters than this is replaced by a count

/**
 * Returns the rows, ordered by their first peer. `difference` is the first index at which two logs differ, or null.
 *
 * Running peers that have committed the index `recent` can share a row even if their newest entries differ. With a busy
 * client, such peers are constantly one message apart, and separate rows would flicker. If `recent` is Infinity, only
 * equal logs share a row.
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
 * Returns the values that must be equal for two peers to share a row.
 * @type {(peer: Peer, difference: number | null, recent: number) => unknown[]}
 */
function signatureOf(peer, difference, recent) {
  const { role, terms, last, committed = -1, discard } = peer;
  const keepsUp = role !== "down" && committed >= recent;
  const disputed = []; // without Raft's Log Matching property, entries with the same term can have different commands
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
