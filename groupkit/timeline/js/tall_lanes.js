// The lanes of the widgets CommitPlot and Leadership. They are those of chart_lanes.js, with fuller words, and with the
// colours that leaders and faults have in the rows of Leadership.

import { faultLanes, harmLanes, leaderLane } from "./chart_lanes.js";
import { listNames } from "./drawing.js";
import { durationText } from "./shapes.js";

/** @import {Lane, Piece, Tone} from "./chart_lanes.js" */
/** @import {Band, Bar, Chart} from "./chart_layout.js" */
/** @import {Scale} from "./shapes.js" */

/** @type {Record<string, Tone>} by the subject of a fault */
const TONES = {
  down: ["amber", 0.8, "on_term", "amber_text"],
  frozen: ["amber", 0.3, "ink", "amber_text"],
  cut: ["slate", 0.12, "amber_text", "amber_text"], // Pale amber would say that a peer is cut off from the majority.
};
/** @type {Tone} */
const OTHER_FAULT = ["amber", 0.22, "amber_text", "amber_text"];
const LEAST_NAMED = 50; // Pixels, of a piece of cut links.
const LEAST_STAY = 26; // Pixels. A shorter stay of a client at a peer has no room for words.
const LEAST_RIVALRY = 6; // Pixels. For so long an old leader must have run beside a new one.

/** @type {(bar: Bar) => Bar} A partly healed isolation cuts nobody off, so it counts as cut links. */
export function asCutLinks(bar) {
  if (bar.subject !== "isolated" || !bar.isPartlyHealed) return bar;
  const who = listNames(bar.members, 3);
  return { ...bar, subject: "cut", labels: [`some links of ${who}`, `links of ${who}`, "some"] };
}

/** @type {(bars: Bar[], time: Scale) => Lane[]} a lane for each kind of fault */
export function lanesOfFaults(bars, time) {
  const lanes = faultLanes(bars, time, Infinity);
  for (const lane of lanes.filter(({ pieces }) => pieces[0].bars[0].subject === "cut")) lane.pieces = withoutSlivers(lane.pieces, time);
  for (const piece of lanes.flatMap(({ pieces }) => pieces)) {
    const [{ look, subject, sides }] = piece.bars;
    if (look === "mark" || look === "violation") continue;

    piece.tone = TONES[subject] ?? OTHER_FAULT;
    piece.isStriped = subject === "frozen";
    if (piece.bars.length === 1) piece.texts.unshift(...splitTexts(sides ?? []));
  }
  return withDiscardsAsSequels(lanes, time);
}

/**
 * Moves a discard into the lane of the fault whose end has caused it. That saves a lane, and shows the cause.
 * @type {(lanes: Lane[], time: Scale) => Lane[]}
 */
function withDiscardsAsSequels(lanes, time) {
  const events = lanes.find(({ pieces }) => pieces.some(({ bars }) => bars[0].subject === "discard"));
  for (const piece of events?.pieces.filter(({ bars }) => bars.every(({ subject }) => subject === "discard")) ?? []) {
    const hasJustEnded = (/** @type {Piece} */ { end, lasts }) => !lasts && end <= piece.start && time.apart(end, piece.start) < LEAST_STAY;
    const cause = lanes.find((lane) => lane !== events && hasJustEnded(lane.pieces[lane.pieces.length - 1]));
    if (!cause || !events) continue;
    events.pieces = events.pieces.filter((other) => other !== piece);
    cause.pieces.push({ ...piece, isSequel: true });
  }
  return lanes.filter(({ pieces }) => pieces.length);
}

/**
 * Joins each piece of cut links that has no room for words to the piece that it touches. The tooltip names all links.
 * @type {(pieces: Piece[], time: Scale) => Piece[]}
 */
function withoutSlivers(pieces, time) {
  const isSliver = (/** @type {Piece} */ { start, end }) => time.apart(Math.max(start, time.low), end) < LEAST_NAMED;
  /** @type {Piece[]} */
  const joined = [];
  for (const piece of pieces) {
    const last = joined.at(-1);
    if (last?.end === piece.start && (isSliver(last) || isSliver(piece))) {
      const bars = [...new Set([...last.bars, ...piece.bars])];
      joined[joined.length - 1] = { ...piece, start: last.start, bars, texts: changingLinkTexts(bars) };
    } else joined.push(piece);
  }
  return joined;
}

/** @type {(bars: Bar[]) => string[]} */
function changingLinkTexts(bars) {
  const [link] = bars.find(({ isPartlyHealed }) => !isPartlyHealed)?.members ?? [];
  return [...(link ? [`${link} and other links`, `${link} and others`] : []), "several links", "several"];
}

/** @type {(sides: string[][]) => string[]} a split into two sides in words, the fullest first */
function splitTexts(sides) {
  if (sides.length !== 2) return [];
  const [fewer, more] = sides.toSorted((one, other) => one.length - other.length);
  return [`${listNames(fewer, 4)} cut off from ${listNames(more, 4)}`, `${listNames(fewer, 4)} cut off`];
}

/**
 * The waits of clients. They include those that end soon after an outage, if the curve can be seen to wait for them.
 * @type {(chart: Chart) => Band[]}
 */
export function waitsIn(chart) {
  const waits = chart.bands.filter(({ look }) => look === "stuck");
  for (const [start, end, wait] of chart.content.commits?.lingering ?? []) {
    const isCovered = waits.some((other) => other.start < end && start < other.end);
    if (!isCovered && chart.time.apart(start, end) >= LEAST_STAY) waits.push(wait);
  }
  return chart.visible(waits);
}

/**
 * The lane of these waits, if there are any. One that stands alone says at which peers the client has tried.
 * @type {(waits: Band[], faults: Bar[], time: Scale) => Lane[]}
 */
export function clientLanes(waits, faults, time) {
  return harmLanes(waits, time).map((lane) => ({
    ...lane,
    pieces: lane.pieces.flatMap((piece) => {
      const [wait, ...others] = waits.filter(({ start, end }) => start < piece.end && piece.start < end);
      return wait?.moves && !others.length && !wait.began_earlier ? piecesOfStays(wait, piece, faults, time) : [piece];
    }),
  }));
}

/**
 * Cuts the piece of a wait where the client has moved to another peer.
 * @type {(wait: Band, whole: Piece, faults: Bar[], time: Scale) => Piece[]}
 */
function piecesOfStays({ start, end, peer, moves, word }, whole, faults, time) {
  const stays = [[start, peer], ...(moves ?? [])].map(([since, name]) => ({ since: Number(since), name }));
  const pieces = stays.map(({ since, name }, place) => {
    const until = stays[place + 1]?.since ?? end;
    const isLast = place === stays.length - 1;
    const isSequel = place > 0 && isLast && time.apart(since, until) < LEAST_STAY;
    const stay = `${word} at peer ${name}`;
    const endsWithFault = faults.some((fault) => !fault.lasts && since <= fault.end && fault.end <= until); // Then the move was not the cure.
    const ofMove = endsWithFault ? [] : [`then it calls peer ${name}`, `then ${name}`];
    const texts = isSequel ? ofMove : [`${stay} for ${durationText(until - since)}`, stay, `${word} at ${name}`, `at peer ${name}`, `peer ${name}`];
    return { ...whole, start: since, end: until, texts, isSequel, lasts: whole.lasts && isLast };
  });
  const shown = pieces.filter((piece) => piece.start <= time.high && piece.end >= time.low);
  const isCrowded = pieces.slice(0, -1).some((piece) => time.apart(piece.start, piece.end) < LEAST_STAY);
  return isCrowded ? [whole] : shown;
}

/**
 * Leaves out the old leaders that were no rivals of a new one: they were frozen, or gave up within an outage.
 * @type {(bars: Bar[], chart: Chart) => Bar[]}
 */
export function withoutHarmless(bars, { faults, bands, time }) {
  const outages = bands.filter(({ look }) => look === "outage");
  return bars.filter((bar) => {
    if (bar.look !== "minority") return true;
    const freezes = faults.filter(({ subject, members }) => subject === "frozen" && members.includes(bar.leader));
    /** @type {(period: {start: number, end: number}) => boolean} */
    const covers = ({ start, end }) => time.apart(bar.start, start) < LEAST_RIVALRY && time.apart(end, bar.end) < LEAST_RIVALRY;
    return !freezes.some(covers) && (bar.lasts || !outages.some(covers));
  });
}

/**
 * A lane of leaders with the colours and the words that they have in Leadership.
 * @type {(bars: Bar[], row: number) => Lane}
 */
export function boldLeaderLane(bars, row) {
  const { name, pieces } = leaderLane(bars, row);
  for (const [place, { look, leader, term, lasts }] of bars.entries()) {
    const piece = pieces[place];
    const [colour] = piece.tone;
    if (look === "leads") {
      piece.tone = [colour, 1, "paper"];
      if (term) piece.texts.unshift(`${leader} leads term ${term}`);
    } else if (look === "minority") {
      piece.tone = [colour, 0.15, colour, colour];
      // A text may stand beside a short bar. Its duration keeps it from seeming to describe the time there.
      const past = `${leader} believed it still led, for ${durationText(piece.end - piece.start)}`;
      piece.texts = [lasts ? `${leader} still believes it leads, but has no majority` : past, `${leader}: no majority`];
      if (bars.length > 1) { // Texts between several bars could belong to either.
        piece.tone = [colour, 0.15, colour];
        piece.texts.push(leader);
      }
    }
  }
  return { name, pieces, look: "leaders", key: bars[0].look === "leads" ? `leaders ${row}` : name };
}
