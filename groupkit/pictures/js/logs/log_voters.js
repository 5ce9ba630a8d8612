// Labels for the log entries that change the voters. An entry lists all the voters, such as "voters abcdef" (see
// `_voters_text` in short_texts.py). That is too long for a cell, so the cell shows only the change, such as "+f".

/** @import {Log} from "../run/log_facts.js" */
/** @typedef {{voters: string[], peers: string[], everyone?: string[]}} Meta */
/** @typedef {[index: number, term: number, text: string, wasCommitted: boolean]} Discarded */

const PREFIX = "voters ";

/**
 * Returns a copy of the log in which the text of each entry that changes the voters is replaced by a short label.
 * @template {Log & {discard?: {first: number, entries: Discarded[]}}} Peer
 * @param {Peer} log
 * @param {Meta} meta
 * @returns {Peer}
 */
export function withVoterChanges(log, meta) {
  if (!meta.voters?.length) return log;
  const names = meta.everyone ?? meta.peers;
  // If the page lacks the oldest entries, one of them may have changed the voters.
  const initial = log.base === 0 ? meta.voters : null;
  const texts = log.entries.map(([, text]) => text);
  const labels = labelsOf(texts, initial, names);
  const entries = log.entries.map((entry, position) => entry.with(1, labels[position]));
  if (!log.discard) return { ...log, entries };

  const discarded = log.discard.entries;
  const keptCount = discarded[0][0] - 1 - log.base;
  const followsKept = discarded[0][0] === log.discard.first && keptCount >= 0;
  const kept = followsKept ? texts.slice(0, keptCount) : [];
  const former = labelsOf([...kept, ...discarded.map(([, , text]) => text)], followsKept ? initial : null, names);
  const struck = discarded.map((entry, position) => entry.with(2, former[kept.length + position]));
  return { ...log, entries, discard: { ...log.discard, entries: struck } };
}

/**
 * Returns a label for each of these consecutive entries. `voters` is the set of voters before the first entry, or null
 * if that is unknown.
 * @type {(texts: string[], voters: string[] | null, names: string[]) => string[]}
 */
function labelsOf(texts, voters, names) {
  return texts.map((text) => {
    if (!text.startsWith(PREFIX)) return text;
    if (text.endsWith("…")) {
      voters = null; // the list is incomplete
      return text;
    }

    // The first entry of a joint change has two lists, "old→new".
    const lists = text.slice(PREFIX.length).split("→");
    const sets = lists.map((list) => (list.includes(" ") || names.includes(list) ? list.split(" ") : [...list]));
    const before = sets.length > 1 ? sets[0] : voters;
    voters = sets[sets.length - 1];
    return changeText(before, voters);
  });
}

/** @type {(before: string[] | null, after: string[]) => string} */
function changeText(before, after) {
  if (!before) return `${after.length} ${after.length === 1 ? "voter" : "voters"}`;
  const added = after.filter((name) => !before.includes(name)).map((name) => `+${name}`);
  const removed = before.filter((name) => !after.includes(name)).map((name) => `−${name}`);
  return [...added, ...removed].join(" ") || "new only"; // the second entry of a joint change drops the old voters
}
