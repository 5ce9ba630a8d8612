// Arranges the table of the *State* tab: its columns, its merged cells, and the sentence above it.

import { formatTime, hasValue, plural } from "../../groupkit/pictures/js/base/drawing.js";
import { FULL_SPEED } from "../../groupkit/pictures/js/ring/ring_drawing.js";
import { isBehind, usualOf } from "../../groupkit/pictures/js/ring/ring_labels.js";
import { runningPeers } from "../../groupkit/pictures/js/run/state_tables.js";

/** @import {Store} from "../../groupkit/pictures/js/run/store.js" */
/** @import {Row, Table} from "../../groupkit/pictures/js/run/state_tables.js" */
/**
 * A column is *late* if its peers lack only the entries that are on their way. That is normal with a busy client.
 * @typedef {{names: string[], variant: number, isLate: boolean, weight: number}} Column
 */
/** @typedef {{text: string, tip: string, span: number, isMarked: boolean}} Cell */
/** @typedef {{name: string, differs: boolean, cells: Cell[]}} Line */
/** @typedef {{text: string, note: string, tip: string, weight: number}} Header */
/** @typedef {{summary: string, headers: Header[], lines: Line[], note: string}} Layout */

const MAX_SINGLE_COLUMNS = 7; // With more peers, those with equal states share a column.
const MAX_NAMES = 3; // More peers than this are counted.
const HOW_TO_RECORD = 'To record attributes for any time, list them in your class, as in shows = ("price",).';
const PROBLEMS = {
  down: "All peers are down, so none has a state.",
  empty: "The peers have no attributes to show yet.",
  large: "The state is too large or too deeply nested to show.",
  unknown: "The state at this time is unknown.",
  unread: "Loading…",
};

/** @type {(names: string[]) => string} */
const who = (names) =>
  names.length > MAX_NAMES ? `${names.length} peers` : new Intl.ListFormat("en-GB").format(names);

/** @type {(names: string[], what: string) => string} */
const theyAre = (names, what) => (names.length ? `${who(names)} ${names.length > 1 ? "are" : "is"} ${what}` : "");

/** @type {(store: Store, cluster: any) => Layout} */
export function layoutState(store, cluster) {
  const wanted = store.states.shown(cluster);
  // While the user drags through the past, the previous table stays, and the summary gives its time.
  const table = wanted ?? (store.states.past?.problem ? null : store.states.past);
  if (!table || table.problem || !table.rows) {
    const note = table?.problem === "unknown" && !store.ended ? HOW_TO_RECORD : "";
    return { summary: PROBLEMS[table?.problem ?? "unread"], headers: [], lines: [], note };
  }

  const hasMachines = store.meta.records.includes("applied");
  const columns = columnsOf(store, cluster, table, hasMachines);
  const lines = table.rows.map((row) => lineOf(row, columns, hasMachines));
  const notes = [
    table.more && `Only the first ${lines.length} rows are shown.`,
    table.partial && "At this time, only the attributes in shows are known.",
    table.omitted?.length && `Not compared: ${new Intl.ListFormat("en-GB").format(table.omitted)}.`,
  ];
  const summary = wanted
    ? timeText(store, cluster, table) + findingsText(cluster, table, columns, lines)
    : `Loading… This is still the state at ${formatTime(table.time)}.`;
  return {
    summary,
    headers: columns.map((column) => headerOf(column, table, cluster)),
    lines,
    note: notes.filter(Boolean).join(" "),
  };
}

/**
 * Returns the columns. Peers with equal states are placed next to each other, so that they can share cells.
 * @type {(store: Store, cluster: any, table: Table, hasMachines: boolean) => Column[]}
 */
function columnsOf(store, cluster, { variants, indexes, reference }, hasMachines) {
  const peers = [...cluster.peers.values()].filter(({ name }) => name in variants);
  const isFast = store.rate >= FULL_SPEED;
  /** @type {Map<number, Column[]>} */
  const groups = new Map();
  for (const peer of peers) {
    const variant = variants[peer.name];
    const isLate = hasMachines && isFast && indexes[peer.name] !== indexes[reference] && !isBehind(store, peer);
    const isCrowd = peers.length > MAX_SINGLE_COLUMNS;
    // A short-lived difference must not move the columns.
    const key = !isCrowd && (isLate || (isFast && !hasMachines)) ? 0 : variant;
    const group = groups.get(key) ?? [];
    if (isCrowd && group.length) group[0].names.push(peer.name);
    else groups.set(key, [...group, { names: [peer.name], variant, isLate, weight: 1 }]);
  }
  // A peer that is alone with its values needs a wider column than those that share their cells.
  return [...groups.values()].flatMap((group) => group.map((column) => ({ ...column, weight: group.length ** -0.6 })));
}

/** @type {(column: Column, table: Table, cluster: any) => Header} */
function headerOf({ names, weight }, { indexes }, cluster) {
  const [index, ...others] = new Set(names.map((name) => indexes[name]));
  const hasIndex = hasValue(cluster.peers.get(names[0]).committed) && !others.length;
  const crown = names.length === 1 && cluster.health.leaders.includes(names[0]) ? "♛ " : "";
  return {
    weight,
    text: crown + who(names),
    note: hasIndex ? `#${index}` : "",
    tip: names.join(", ") + (hasIndex ? `: commit index ${index}` : ""),
  };
}

/**
 * A state machine's value is marked if it differs from the most advanced one, and a node's if it is in a minority.
 * @type {(row: Row, columns: Column[], hasMachines: boolean) => Line}
 */
function lineOf(row, columns, hasMachines) {
  const expected = hasMachines
    ? 0
    : usualOf(columns.flatMap(({ names, variant }) => names.map(() => row.cells[variant])));
  /** @type {Cell[]} */
  const cells = [];
  let previous = null;
  for (const { variant, isLate } of columns) {
    const value = row.cells[variant];
    if (value !== previous) cells.push({ text: row.texts[value], tip: row.tips[value], span: 0, isMarked: false });
    const cell = cells[cells.length - 1];
    cell.span += 1;
    cell.isMarked ||= value !== expected && !isLate;
    previous = value;
  }
  return { name: row.name, differs: cells.some(({ isMarked }) => isMarked), cells };
}

/** @type {(store: Store, cluster: any, table: Table) => string} The table of a large state can lag behind the clock. */
function timeText(store, cluster, { indexes, time }) {
  if (store.viewTime !== null) return `At ${formatTime(store.viewTime)}: `;
  const isCurrent = runningPeers(cluster).every(
    ({ name, committed }) => !hasValue(committed) || indexes[name] === committed,
  );
  return isCurrent ? "" : `At ${formatTime(time)}: `;
}

/** @type {(cluster: any, table: Table, columns: Column[], lines: Line[]) => string} */
function findingsText(cluster, { variants, indexes, reference, more, omitted, partial }, columns, lines) {
  const count = lines.filter(({ differs }) => differs).length;
  const unlike = columns.filter(({ variant, isLate }) => variant && !isLate).flatMap(({ names }) => names);
  const behind = unlike.filter((name) => (indexes[name] ?? 0) < (indexes[reference] ?? 0));
  const down = [...cluster.peers.values()].filter(({ role }) => role === "down").map(({ name }) => name);
  const unknown = Object.keys(indexes).filter((name) => !(name in variants));
  const known = Object.keys(variants).length;

  let verdict = known > 1 ? `${known} peers agree${omitted?.length || partial ? " on the compared values" : ""}` : "";
  if (count)
    verdict = `${more && count === lines.length ? "At least " : ""}${plural(count, "value")} ${count > 1 ? "differ" : "differs"}`;
  else if (columns.some(({ variant }) => variant)) verdict += ", apart from the latest writes";
  const ofUnknown = unknown.length ? `the state of ${who(unknown)} is unknown` : "";
  return [verdict, theyAre(behind, "behind"), theyAre(down, "down"), ofUnknown].filter(Boolean).join(" · ");
}
