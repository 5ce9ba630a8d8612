// Labels for the log entries that change the voters. The text of such an entry lists all the voters, which is too long
// for a cell, so the cell shows only the change, such as "+f". See `entries_as_json` in page/json_data.py.

/** @import {Log, VoterSets} from "../run/log_facts.js" */
/** @typedef {[index: number, term: number, text: string, wasCommitted: boolean, sets?: VoterSets]} Discarded */
/** @typedef {{text: string, sets?: VoterSets}} Command */

/**
 * Returns a copy of the log in which the text of each entry that changes the voters is replaced by a short label.
 * @template {Log & {discard?: {first: number, entries: Discarded[]}}} Peer
 * @param {Peer} log
 * @param {{voters: string[]}} meta
 * @returns {Peer}
 */
export function withVoterChanges(log, meta) {
  if (!meta.voters?.length) return log;
  // If the page lacks the oldest entries, one of them may have changed the voters.
  const initial = log.base === 0 ? meta.voters : null;
  const commands = log.entries.map(([, text, , sets]) => ({ text, sets }));
  const labels = labelsOf(commands, initial);
  const entries = log.entries.map((entry, position) => entry.with(1, labels[position]));
  if (!log.discard) return { ...log, entries };

  const discarded = log.discard.entries;
  const keptCount = discarded[0][0] - 1 - log.base;
  const followsKept = discarded[0][0] === log.discard.first && keptCount >= 0;
  const kept = followsKept ? commands.slice(0, keptCount) : [];
  const lost = discarded.map(([, , text, , sets]) => ({ text, sets }));
  const former = labelsOf([...kept, ...lost], followsKept ? initial : null);
  const struck = discarded.map((entry, position) => entry.with(2, former[kept.length + position]));
  return { ...log, entries, discard: { ...log.discard, entries: struck } };
}

/**
 * Returns a label for each of these consecutive commands. `voters` is the set of voters before the first one, or null if
 * that is unknown.
 * @type {(commands: Command[], voters: string[] | null) => string[]}
 */
function labelsOf(commands, voters) {
  return commands.map(({ text, sets }) => {
    if (!sets) return text;

    const before = sets.length > 1 ? sets[0] : voters;
    voters = sets.at(-1) ?? null;
    return voters ? changeText(before, voters) : text;
  });
}

/** @type {(before: string[] | null, after: string[]) => string} */
function changeText(before, after) {
  if (!before) return `${after.length} ${after.length === 1 ? "voter" : "voters"}`;
  const added = after.filter((name) => !before.includes(name)).map((name) => `+${name}`);
  const removed = before.filter((name) => !after.includes(name)).map((name) => `−${name}`);
  return [...added, ...removed].join(" ") || "new only"; // the second entry of a joint change drops the old voters
}
