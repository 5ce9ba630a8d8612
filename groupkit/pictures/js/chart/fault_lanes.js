// The lanes that show faults and events in a chart. Lengths are in pixels.
//
// Each fault is a bar, with its label on it or after it. It goes in the first lane that has space for both. Faults from
// before the visible window are assigned to lanes too, so that a bar stays in its lane as the chart scrolls. If this
// would need too many lanes, each kind of fault gets one lane instead (lanes.js).

import { faultLanes, faultPiece, laneName } from "./lanes.js";
import { PAUSED_SUBJECTS } from "../base/constants.js";
import { listNames } from "../base/drawing.js";
import { SIZE } from "../base/shapes.js";

/** @import {Lane, Piece, Tone} from "./lanes.js" */
/** @import {Bar, Fall} from "./geometry.js" */
/** @import {Spell} from "../run/peer_roles.js" */
/** @import {Rows} from "./peer_rows.js" */
/** @import {View} from "./view.js" */

/** @type {<T>(value: T) => Record<string, T>} Maps the `subject` of each fault that pauses a peer to `value`. */
const forPauses = (value) => Object.fromEntries(PAUSED_SUBJECTS.map((subject) => [subject, value]));

/**
 * Colours, keyed by the `subject` of a fault. Crashes and pauses look the same as in the rows of the peers.
 * @type {Record<string, Tone>}
 */
const TONES = {
  down: ["amber", 0.8, "on_term", "amber_text"],
  ...forPauses(["amber", 0.3, "ink", "amber_text"]),
  cut: ["accent", 0.2, "ink", "ink"], // Pale amber would suggest that a peer is cut off from the majority.
};
/** @type {Tone} */
const OTHER_FAULT = ["amber", 0.22, "amber_text", "amber_text"];
/** @type {Tone} */
const LOSS = ["red", 1, "paper", "red"];
/** @type {Record<string, string>} The noun for a fault's `members`, keyed by its `subject`. */
const NOUNS = { down: "peer", ...forPauses("peer"), isolated: "peer", cut: "link" };
const FAULTS_IN_ROWS = new Set(["down", ...PAUSED_SUBJECTS]); // The rows of the peers already show these.
const MOST_LANES = 5;
const MOST_NAMES = 4; // A label lists up to this many peers per side of a partition. Above that, they are counted.
const PADDING = 8; // The total padding around a label on a bar.
const AFTER_TEXT = 21; // The gap between two bars, in addition to the width of the label between them.

/**
 * Returns the lanes for the visible faults. `faults` should also include those from before the window.
 *
 * A chart with a limited height passes the `most` lanes that it has space for. It never gets more than one lane for each
 * kind of fault, so that a rolling restart stays in one row.
 * @type {(faults: Bar[], view: View, name: string, most?: number) => Lane[]}
 */
export function lanesOfFaults(faults, view, name, most = Infinity) {
  const visible = view.visible(faults);
  const mostNamed = most < Infinity ? Math.min(most, new Set(visible.map(laneName)).size) : MOST_LANES;
  const lanes = namedBars(faults, view, name, mostNamed) ?? faultLanes(visible, view.time, most);
  return lanes.map((lane, place) => ({
    ...lane,
    look: "faults",
    key: `faults ${place}`,
    pieces: lane.pieces.map(coloured),
  }));
}

/**
 * Returns the lanes for the faults that the rows of the peers do not show.
 * @type {(view: View, rows: Rows) => Lane[]}
 */
export function lanesOfOtherFaults(view, rows) {
  const isInRows = (/** @type {Bar} */ fault) => FAULTS_IN_ROWS.has(fault.subject) || isShownByRows(view, fault, rows);
  const faults = view.content.faults.filter((fault) => !isInRows(fault));
  return lanesOfFaults(faults, view, "Other faults");
}

/**
 * Whether the rows say all about a partition or an isolation: exactly the peers of one side are cut off throughout it.
 * This is not enough in a split brain, where it does not explain why they have a leader.
 * @type {(view: View, fault: Bar, rows: Rows) => boolean}
 */
function isShownByRows({ time }, { subject, start, end, lasts, members, sides, isPartlyHealed }, { rows }) {
  const candidates = subject === "isolated" ? [members] : sides?.length === 2 ? sides : [];
  if (!candidates.length || isPartlyHealed || end < time.low) return false;

  /** @type {(spell: Spell) => boolean} A fault that has just begun has no length yet. */
  const isDuring = (spell) =>
    (spell.start < end || Boolean(lasts)) && (start < spell.end || (spell.start === start && start >= time.high));
  const cutOff = rows
    .map(({ names, spells }) => ({ names, roles: spells.filter(isDuring).map(({ role }) => role) }))
    .filter(({ roles }) => roles.some(({ isCutOff }) => isCutOff));

  const names = cutOff.flatMap((row) => row.names);
  const isOneSide = candidates.some((side) => side.length === names.length && side.every((one) => names.includes(one)));
  const isPlain = cutOff.every(({ roles }) => roles.every(({ isCutOff, kind }) => isCutOff && kind !== "leads"));
  return isOneSide && isPlain;
}

/**
 * Returns the lane for marks such as discarded entries and joins, if there are any. A chart that has no curve of the
 * commit index passes its `losses` too. They come first, and so have the first choice of label position. A violation
 * gets a lane to itself, which leaves space for the name of its property.
 * @type {(marks: Bar[], view: View, losses?: Fall[]) => Lane[]}
 */
export function lanesOfEvents(marks, view, losses = []) {
  /** @type {(look: string) => Piece[]} */
  const piecesWith = (look) => {
    const bars = view.visible(marks).filter((mark) => mark.look === look);
    return faultLanes(bars, view.time, 1).flatMap(({ pieces }) => pieces);
  };
  const lost = losses.map(([time, , , texts]) => ({ start: time, end: time, tone: LOSS, texts, bars: [] }));
  const lanes = [
    { key: "events", pieces: [...lost, ...piecesWith("mark")], isAlarm: lost.length > 0 },
    { key: "violation", pieces: piecesWith("violation"), isAlarm: true },
  ];
  return lanes.filter(({ pieces }) => pieces.length).map((lane, place) => ({ ...lane, name: place ? "" : "Events" }));
}

/**
 * Packs the faults into lanes, one labelled bar each. Returns null if that needs more than `most` lanes.
 * @type {(faults: Bar[], view: View, name: string, most: number) => Lane[] | null}
 */
function namedBars(faults, view, name, most) {
  const { time } = view;
  /** @type {{pieces: Piece[], freeFrom: number}[]} */
  const rows = [];
  for (const piece of piecesOf(faults, view.content.leaders ?? []).filter(({ start }) => start <= time.high)) {
    let row = rows.find(({ freeFrom }) => freeFrom <= piece.start);
    if (!row) rows.push((row = { pieces: [], freeFrom: 0 }));
    row.freeFrom = endWithText(piece, view);
    if (piece.end >= time.low) row.pieces.push(piece);
    if (row.pieces.length && rows.indexOf(row) >= most) return null;
  }

  const used = rows.slice(0, rows.findLastIndex(({ pieces }) => pieces.length) + 1);
  const first = used.find(({ pieces }) => pieces.length);
  return used.map((row) => ({ name: row === first ? name : "", pieces: row.pieces, hasRoomForTexts: true }));
}

/**
 * Returns one piece per fault, ordered by start time. An isolation consists of several consecutive bars if some of its
 * links are healed or cut again. These are combined into one piece.
 * @type {(faults: Bar[], leaders: Bar[]) => Piece[]}
 */
function piecesOf(faults, leaders) {
  /** @type {Bar[][]} */
  const chains = [];
  /** @type {Map<string, Bar[]>} */
  const newest = new Map();
  for (const bar of faults.toSorted((one, other) => one.start - other.start)) {
    const key = `${bar.subject} ${bar.members}`;
    const chain = newest.get(key) ?? [];
    const last = chain.at(-1);
    if (bar.subject === "isolated" && last?.end === bar.start) chain.push(bar);
    else {
      chains.push([bar]);
      newest.set(key, chains[chains.length - 1]);
    }
  }
  return chains.map((bars) => {
    const piece = faultPiece(bars[0].start, bars[bars.length - 1].end, bars, false);
    // An ongoing fault has no space after it, so it needs shorter labels too.
    return { ...piece, texts: [...textsOfFault(bars, leaders), ...(piece.lasts ? piece.texts : [])] };
  });
}

/**
 * Returns the time until which a piece and its label occupy their lane.
 * @type {(piece: Piece, view: View) => number}
 */
function endWithText({ start, end, texts, lasts }, { time, measure }) {
  if (lasts) return Infinity;
  const width = measure(texts[texts.length - 1], SIZE);
  return width + PADDING <= time.apart(start, end) ? end : end + (width + AFTER_TEXT) * time.unit;
}

/**
 * Returns alternative labels, the most detailed first. Each says what happened and to whom.
 * @type {(bars: Bar[], leaders: Bar[]) => string[]}
 */
function textsOfFault(bars, leaders) {
  const [{ start, subject, name = subject, members, sides, isPartlyHealed, placeLabel }] = bars;
  if (bars.some((bar) => bar.isPartlyHealed !== isPartlyHealed)) {
    const who = listNames(members, 3);
    return [`${who} isolated, at times only from some peers`, `${who} fully or partly isolated`];
  }

  if (placeLabel && sides?.length) return [`network ${name}`, name, placeLabel];
  if (placeLabel) return [name];

  const leader = leaders.find((bar) => bar.look === "leads" && bar.start < start && start <= bar.end)?.leader;
  if (sides?.length === 2 && !isPartlyHealed) return textsOfSplit(sides, leader);
  return members.length === 1 && subject in NOUNS ? [`${NOUNS[subject]} ${name}`, name] : [name];
}

/**
 * Returns alternative labels for a partition. `leader` is the peer that was leading when it began.
 * @type {(sides: string[][], leader: string | undefined) => string[]}
 */
function textsOfSplit(sides, leader) {
  const [small, large] = sides.toSorted((one, other) => one.length - other.length);
  const [fewer, more] = [
    listNames(small, MOST_NAMES),
    large.length > MOST_NAMES ? `the other ${large.length}` : large.join(", "),
  ];
  const hidesLeader = leader !== undefined && small.includes(leader) && small.length > MOST_NAMES;
  const who = hidesLeader ? `leader ${leader} and ${small.length - 1} peers` : fewer;
  const texts = [
    `network split: ${who} cut off from ${more}`,
    `split: ${who} cut off from ${more}`,
    `split: ${who} cut off`,
  ];
  return [...texts, ...new Set([`${who} cut off`, `${fewer} cut off`])];
}

/** @type {(piece: Piece) => Piece} */
function coloured(piece) {
  const [first, ...others] = new Set(piece.bars.map((bar) => bar.subject));
  const subject = others.length ? "" : first; // In a shared lane, a piece can stand for faults of several kinds.
  return { ...piece, tone: TONES[subject] ?? OTHER_FAULT, isStriped: PAUSED_SUBJECTS.includes(subject) };
}
