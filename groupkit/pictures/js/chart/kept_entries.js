// Works out how many committed entries a peer has, which decides how far it is behind.
//
// A peer's commit index drops to 0 when it restarts. It normally still has its entries, and only has to learn again
// that they are committed. A drop therefore counts only as far as that peer may really have lost entries.

import { indexAt } from "./geometry.js";

/** @import {Commits, Content, Steps} from "./geometry.js" */
/** @typedef {{start: number, end: number, kept: number}} Loss A period that only the first `kept` entries surely survive. */

const LOSSY_DISKS = new Set(["fault", "unsynced disk"]); // A mark with the subject "fault" is a restart with a wipe.

/** @type {(content: Content, commits: Commits, peer: string) => Loss[]} */
function possibleLosses({ faults, marks }, { falls, branches }, peer) {
  const disks = [...faults, ...marks].filter(
    ({ subject, members }) => LOSSY_DISKS.has(subject) && members.includes(peer),
  );
  const onBranches = branches.flatMap(({ shared, peers }) =>
    peers
      .filter(([name]) => name === peer)
      .map(([, until, start]) => ({ start, end: until ?? Infinity, kept: shared })),
  );
  return [
    ...disks.map(({ start, end }) => ({ start, end, kept: 0 })),
    ...falls.map(([time, , after]) => ({ start: time, end: time, kept: after })),
    ...onBranches,
  ];
}

/**
 * Returns a peer's commit index over time, without the drops in which it kept its entries.
 * @type {(content: Content, commits: Commits, peer: string) => Steps}
 */
export function keptEntries(content, commits, peer) {
  const steps = commits.peers.get(peer) ?? [];
  const losses = possibleLosses(content, commits, peer);
  /** @type {Steps} A peer whose index is already 0 has no step at the time of a loss. */
  const unrecorded = losses.filter(({ start }) => indexAt(steps, start) === 0).map(({ start }) => [start, 0]);
  const [first, ...later] = [...steps, ...unrecorded].sort(([one], [other]) => one - other);

  const result = [first];
  let [previousTime, held] = first;
  for (const step of later) {
    const [time, index] = step;
    let surely = held;
    for (const { start, end, kept } of index < held ? losses : [])
      if (start <= time && previousTime <= end) surely = Math.min(surely, kept);

    const now = Math.max(index, surely);
    if (now !== held) result.push(now === index ? step : [time, now]);
    [previousTime, held] = [time, now];
  }
  return result;
}
