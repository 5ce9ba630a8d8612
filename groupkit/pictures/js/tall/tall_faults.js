// The lanes of faults and events in the live plots. Lengths are pixels.
//
// Each fault is one bar with its name, on it or after it. It takes the first lane in which both have room. The faults
// before the chart take part in that, so a bar keeps its lane while the chart moves. If there are too many for this,
// each kind of fault has one lane, as in the dashboard (chart_lanes.js).

import { faultLanes, faultPiece } from "../chart/chart_lanes.js";
import { listNames } from "../base/drawing.js";
import { SIZE } from "../base/shapes.js";

/** @import {Lane, Piece, Tone} from "../chart/chart_lanes.js" */
/** @import {Bar} from "../chart/chart_layout.js" */
/** @import {View} from "../chart/chart_view.js" */

/** @type {Record<string, Tone>} by the subject of a fault. Down and frozen look as in the rows of Leadership */
const TONES = {
  down: ["amber", 0.8, "on_term", "amber_text"],
  frozen: ["amber", 0.3, "ink", "amber_text"],
  cut: ["accent", 0.2, "ink", "ink"], // Pale amber would say that a peer is cut off from the majority.
};
/** @type {Tone} */
const OTHER_FAULT = ["amber", 0.22, "amber_text", "amber_text"];
/** @type {Record<string, string>} what the member of a fault is, by its subject */
const NOUNS = { down: "peer", frozen: "peer", isolated: "peer", cut: "link" };
const NETWORK_FAULTS = new Set(["split", "cut", "isolated", "loss", "latency", "duplicate", "reorder"]);
const FAULTS_IN_ROWS = new Set(["down", "frozen"]); // The rows of the peers name these.
const MOST_LANES = 5;
const MOST_NAMES = 4; // Of a side of a split. More are counted.
const PADDING = 8; // Of a text on a bar.
const AFTER_TEXT = 21; // From a bar to the next one, in addition to the text between them.

/**
 * The lanes of the faults that the chart has room for. `faults` also has those before its first time.
 * @type {(faults: Bar[], view: View, name: string) => Lane[]}
 */
export function lanesOfFaults(faults, view, name) {
  const lanes = namedBars(faults, view, name) ?? faultLanes(view.visible(faults), view.time, Infinity);
  return lanes.map((lane, place) => ({
    ...lane,
    look: "faults",
    key: `faults ${place}`,
    pieces: lane.pieces.map(coloured),
  }));
}

/** @type {(view: View) => Lane[]} the lanes of the faults that the rows of the peers do not show */
export function lanesOfOtherFaults(view) {
  const faults = view.content.faults.filter(({ subject }) => !FAULTS_IN_ROWS.has(subject));
  // "Faults" would seem to lack those in the rows.
  const name = faults.every(({ subject }) => NETWORK_FAULTS.has(subject)) ? "Network" : "Other faults";
  return lanesOfFaults(faults, view, name);
}

/** @type {(marks: Bar[], view: View) => Lane[]} the lane of discards, joins, violations and the like, if there are any */
export const lanesOfEvents = (marks, view) => faultLanes(view.visible(marks), view.time, Infinity);

/** @type {(view: View) => Lane[]} the lane of lost writes, for a chart without the curve that would show them */
export function lossLanes({ losses }) {
  /** @type {Tone} */
  const tone = ["red", 1, "paper", "red"];
  const pieces = losses.map(([time, , , texts]) => ({ start: time, end: time, tone, texts, bars: [] }));
  return pieces.length ? [{ name: "Lost writes", pieces }] : [];
}

/** @type {(faults: Bar[], view: View, name: string) => Lane[] | null} null if they need too many lanes */
function namedBars(faults, view, name) {
  const { time } = view;
  /** @type {{pieces: Piece[], freeFrom: number}[]} */
  const rows = [];
  for (const piece of piecesOf(faults, view.content.leaders ?? []).filter(({ start }) => start <= time.high)) {
    let row = rows.find(({ freeFrom }) => freeFrom <= piece.start);
    if (!row) rows.push((row = { pieces: [], freeFrom: 0 }));
    row.freeFrom = endWithText(piece, view);
    if (piece.end >= time.low) row.pieces.push(piece);
    if (row.pieces.length && rows.indexOf(row) >= MOST_LANES) return null;
  }

  const used = rows.slice(0, rows.findLastIndex(({ pieces }) => pieces.length) + 1);
  const first = used.find(({ pieces }) => pieces.length);
  return used.map((row) => ({ name: row === first ? name : "", pieces: row.pieces, hasRoomForTexts: true }));
}

/**
 * A piece for each fault, by its start. An isolation has a further bar whenever some of its links are healed or cut again.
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
  return chains.map((bars) => ({
    ...faultPiece(bars[0].start, bars[bars.length - 1].end, bars, false),
    texts: textsOfFault(bars, leaders),
  }));
}

/** @type {(piece: Piece, view: View) => number} the time up to which a piece takes its lane */
function endWithText({ start, end, texts, lasts }, { time, measure }) {
  if (lasts) return Infinity;
  const width = measure(texts[texts.length - 1], SIZE);
  return width + PADDING <= time.apart(start, end) ? end : end + (width + AFTER_TEXT) * time.unit;
}

/** @type {(bars: Bar[], leaders: Bar[]) => string[]} the fullest first. Each says what happened, and to whom */
function textsOfFault(bars, leaders) {
  const [{ start, subject, name = subject, members, sides, isPartlyHealed }] = bars;
  if (bars.some((bar) => bar.isPartlyHealed !== isPartlyHealed)) {
    const who = listNames(members, 3);
    return [`${who} isolated, at times only from some peers`, `${who} fully or partly isolated`];
  }

  const leader = leaders.find((bar) => bar.look === "leads" && bar.start < start && start <= bar.end)?.leader;
  if (sides?.length === 2 && !isPartlyHealed) return textsOfSplit(sides, leader);
  return members.length === 1 && subject in NOUNS ? [`${NOUNS[subject]} ${name}`, name] : [name];
}

/** @type {(sides: string[][], leader: string | undefined) => string[]} `leader`: of the time when the split began */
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
  const [{ subject }] = piece.bars;
  return { ...piece, tone: TONES[subject] ?? OTHER_FAULT, isStriped: subject === "frozen" };
}
