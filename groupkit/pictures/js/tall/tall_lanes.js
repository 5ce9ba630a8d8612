// The lanes of leaders and clients in the widgets CommitPlot and Leadership. They are those of chart_lanes.js, with fuller
// words, and with the colours that leaders have in the rows of Leadership.

import { harmLanes, leaderLane } from "../chart/chart_lanes.js";
import { listNames } from "../base/drawing.js";
import { durationText, fitting, label, pill } from "../base/shapes.js";

/** @import {Lane, Piece, Tone} from "../chart/chart_lanes.js" */
/** @import {Band, Bar} from "../chart/chart_layout.js" */
/** @import {View} from "../chart/chart_view.js" */
/** @import {Period, Scale, Shape, Strip} from "../base/shapes.js" */

/** @type {Tone} */
const TEXT_ONLY = ["paper", 1, "soft", "soft"];
const MOST_PEERS = 4; // In the text of a wait. More are counted.
const LEAST_NAMED = 12; // Pixels, of the bar of a leader.
const ROOM_FOR_NAME = 24; // Pixels, beside a narrower bar.
const LEAST_RIVALRY = 6; // Pixels. For so long an old leader must have run beside a new one.

/**
 * The lane of the waits of clients, if there are any. One that stands alone says at which peers the client has tried.
 * @type {(waits: Band[], view: View) => Lane[]}
 */
export function clientLanes(waits, view) {
  /** @type {(piece: Piece) => Piece[]} */
  const inDetail = (piece) => {
    const [wait, ...others] = waits.filter(({ start, end }) => start < piece.end && piece.start < end);
    if (!wait || others.length || wait.began_earlier) return [piece];

    const sequel = { ...piece, start: piece.end, tone: TEXT_ONLY, isSequel: true, texts: textsAfterWait(wait, view) };
    return [{ ...piece, texts: textsOfWait(wait) }, ...(sequel.texts.length ? [sequel] : [])];
  };
  return harmLanes(waits, view.time).map((lane) => ({ ...lane, pieces: lane.pieces.flatMap(inDetail) }));
}

/** @type {(wait: Band, view: View) => string[]} how it ended, the fullest first */
function textsAfterWait({ start, end, next_peer: peer }, { faults, content, time }) {
  // If a fault has ended meanwhile, that may have ended the wait, and not the move.
  const endsWithFault = faults.some((fault) => !fault.lasts && (start + end) / 2 < fault.end && fault.end <= end);
  if (!peer || endsWithFault || end > time.high) return [];

  const isLeader = content.leaders?.some(
    (bar) => bar.look === "leads" && bar.leader === peer && bar.start < end && end <= bar.end,
  );
  return [
    ...(isLeader ? [`then it finds the leader, peer ${peer}`] : []),
    `then it calls peer ${peer}`,
    `then ${peer}`,
  ];
}

/** @param {Band} wait */
export const stuckClause = ({ noun, word }) => (word === "failing" ? "calls still fail" : `the ${noun} is stuck`);

/** @type {(wait: Band) => string[]} the fullest first */
function textsOfWait({ start, end, peers = [], is_on_smaller_side: isOnSmallerSide }) {
  const length = durationText(end - start);
  if (!peers.length) return [length];

  const where = `${length} at ${peers.length > 1 ? "peers" : "peer"} ${listNames(peers, MOST_PEERS)}`;
  return [...(isOnSmallerSide ? [`${where}, on the smaller side`] : []), where, length];
}

/** @type {(view: View) => Lane[]} the lanes of the leaders, for a chart without the rows of the peers */
export function leaderLanes(view) {
  const rows = view.leaderRows.map((bars) => withoutHarmless(bars, view)).filter((bars) => bars.length);
  return rows.map((bars, row) => boldLeaderLane(bars, row, view.time));
}

/**
 * Leaves out the old leaders that were no rivals of a new one: they were frozen, or gave up within an outage.
 * @type {(bars: Bar[], view: View) => Bar[]}
 */
function withoutHarmless(bars, { faults, outages, time }) {
  return bars.filter((bar) => {
    if (bar.look !== "minority") return true;
    const freezes = faults.filter(({ subject, members }) => subject === "frozen" && members.includes(bar.leader));
    /** @type {(period: {start: number, end: number}) => boolean} */
    const covers = ({ start, end }) =>
      time.apart(bar.start, start) < LEAST_RIVALRY && time.apart(end, bar.end) < LEAST_RIVALRY;
    return !freezes.some(covers) && (bar.lasts || !outages.some(covers));
  });
}

/**
 * A lane of leaders with the colours and the words that they have in Leadership.
 * @type {(bars: Bar[], row: number, time: Scale) => Lane}
 */
function boldLeaderLane(bars, row, time) {
  const { name, pieces } = leaderLane(bars, row);
  for (const [place, { look, leader, term, lasts }] of bars.entries()) {
    const piece = pieces[place];
    const [colour] = piece.tone;
    if (look === "leads") {
      const isNarrow = time.apart(Math.max(piece.start, time.low), piece.end) < LEAST_NAMED; // Then its name stands beside it.
      piece.tone = [colour, 1, "paper", isNarrow ? colour : undefined];
      if (isNarrow) piece.texts = [leader];
      else if (term)
        piece.texts = [`peer ${leader} leads term ${term}`, `${leader} leads term ${term}`, `${leader} leads`, leader];
    } else if (look === "minority") {
      piece.tone = [colour, 0.15, colour, colour];
      // A text may stand beside a short bar. Its duration keeps it from seeming to describe the time there.
      const past = `${leader} believed it still led, for ${durationText(piece.end - piece.start)}`;
      const sentence = lasts ? `${leader} still believes it leads, but has no majority` : past;
      piece.texts = [`peer ${sentence}`, sentence, `${leader}: no majority`];
      if (bars.length > 1) {
        // Texts between several bars could belong to either.
        piece.tone = [colour, 0.15, colour];
        piece.texts.push(leader);
      }
    }
  }
  return { name, pieces, look: "leaders", key: bars[0].look === "leads" ? `leaders ${row}` : name };
}

/**
 * Words for the gaps in the lane of the leaders. The time before the first leader is no outage, so it has no band.
 * @type {(view: View, topLane: Lane | undefined, strip: Strip) => Iterable<Shape>}
 */
export function* gapsBetweenLeaders({ time, measure, outages, content }, topLane, { top, bottom }) {
  if (topLane?.look !== "leaders") return;
  const gaps = outages.map(({ start, end }) => ({ start, end, texts: ["no working leader", "none"] }));
  const firstStart = content.leaders?.find(({ look }) => look === "leads")?.start ?? 0;
  if (!content.first && !outages.some(({ start }) => start < firstStart))
    gaps.push({ start: 0, end: firstStart, texts: ["no leader yet", "none yet"] });

  for (const gap of gaps) {
    const [left, right] = [time.clipped(gap.start), time.clipped(gap.end)];
    const text = fitting(gap.texts, right - left - 4, measure);
    if (!text || !topLane.pieces.every((piece) => leavesFree(piece, gap, time))) continue;
    yield pill(left, top, right - 1, bottom, "paper");
    yield label(text, (left + right) / 2, (top + bottom) / 2, "quiet");
  }
}

/**
 * Whether a leader's bar leaves a gap free for words. The name of a narrow one stands beside it.
 * @type {(piece: Piece, gap: Period, time: Scale) => boolean}
 */
function leavesFree({ start, end, tone: [, , , inkBeside] }, gap, time) {
  if (inkBeside) return time.apart(end, gap.start) > ROOM_FOR_NAME || time.apart(gap.end, start) > ROOM_FOR_NAME;
  const middle = (gap.start + gap.end) / 2;
  return end <= middle || middle <= start;
}

/** @type {(view: View) => Lane[]} the lane of lost writes, for a chart without the curve that would show them */
export function lossLanes({ losses }) {
  /** @type {Tone} */
  const tone = ["red", 1, "paper", "red"];
  const pieces = losses.map(([time, , , texts]) => ({ start: time, end: time, tone, texts, bars: [] }));
  return pieces.length ? [{ name: "Lost writes", pieces }] : [];
}

/** @type {(view: View) => Lane[]} the lane of the leaders of a fork's original, if there is one */
export const originalLanes = ({ leaderRows }) => leaderRows.filter(([{ look }]) => look === "original").map(leaderLane);
