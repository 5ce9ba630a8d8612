// Shortens the *feed*, the list of events that a widget shows as sentences, while keeping its counts correct.
// groupkit/timeline/content/feed.py describes the format of a line, and applies the same rules in Python.

/** @typedef {[summary: string, count: number, until: number | null]} Writes */
/** @typedef {{what: string, where?: string, why?: string, commands?: number}} Parts */
/** @typedef {[time: number, kind: string, peers: string[], text: string, term: number, writes?: Writes, parts?: Parts]} Line */

const OMITTED = "earlier events are left out";
export const VOTING = new Set(["election", "vote", "defeated"]);
// Writes are merged across lines of these kinds. They can come between any two writes, and would prevent all merging.
const BESIDE_WRITES = new Set(["values", "print", ...VOTING]);

/**
 * Returns a key that is equal for two lines if one repeats the other. Two writes of the same command differ only in
 * `where`, so the key omits it.
 * @param {Line} line
 */
export const headline = ([, , , text, , , parts]) =>
  parts ? JSON.stringify([parts.what, parts.why, parts.commands]) : text;

/**
 * Merges the writes that have the same peers and summary, and that no other event separates, into one line. Such a
 * group is merged if it has more than `few` lines, or if it includes a line that was already merged.
 * @param {Line[]} lines
 * @param {number} few
 * @returns {Line[]}
 */
export function mergeWrites(lines, few) {
  /** @type {Line[][]} */
  const groups = [];
  /** @type {Map<string, Line[]>} */
  const open = new Map();
  for (const line of lines) {
    const [, kind, peers, , , writes] = line;
    if (!writes && !BESIDE_WRITES.has(kind)) open.clear();
    const key = `${peers} ${writes?.[0]}`;
    const group = (writes && open.get(key)) || [];
    if (writes) open.set(key, group);
    group.push(line);
    groups.push(group);
  }
  /** @type {Map<Line[], boolean>} */
  const merges = new Map();
  return lines.flatMap((line, place) => {
    const group = groups[place];
    if (group.length === 1) return [line];
    if (!merges.has(group)) merges.set(group, group.length > few || group.some((one) => untilOf(one) !== null));
    if (!merges.get(group)) return [line];
    return line === group[0] ? [merged(group)] : [];
  });
}

/** @param {Line} line */
const untilOf = ([, , , , , writes]) => writes?.[2] ?? null;

/** @param {Line} line */
const countOf = ([, , , , , writes]) => writes?.[1] ?? 1;

/**
 * @param {Line[]} group
 * @returns {Line}
 */
function merged(group) {
  const [time, kind, peers, text, term, [summary] = [""], parts] = group[0];
  const last = group[group.length - 1];
  const alike = group.every(
    (one) => headline(one) === headline(group[0]) && (countOf(one) === 1 || untilOf(one) !== null),
  );
  const count = group.reduce((sum, one) => sum + countOf(one), 0);
  return [
    time,
    kind,
    peers,
    alike ? text : summary,
    term,
    [summary, count, untilOf(last) ?? last[0]],
    alike || text === summary ? parts : { what: summary },
  ];
}

/**
 * Returns the newest `most` lines. If any were dropped, an extra first line says up to what time events are omitted.
 * @param {Line[]} lines
 * @param {number} most
 * @returns {Line[]}
 */
export function newestLines(lines, most) {
  if (lines.length <= most) return lines;
  const until = lines.slice(0, -most).reduce((latest, one) => Math.max(latest, untilOf(one) ?? one[0]), 0);
  return [[lines[0][0], "omitted", [], OMITTED, 0, [OMITTED, 0, until]], ...lines.slice(-most)];
}

/**
 * Returns the lines that a live widget keeps. Once there are too many, older writes are merged and the oldest lines are
 * dropped.
 * @param {Line[]} lines
 */
export const trimmedLines = (lines) =>
  lines.length > 600 ? newestLines([...mergeWrites(lines.slice(0, -200), 1), ...lines.slice(-200)], 400) : lines;
