// The lanes of leaders and clients in the widgets CommitPlot and Leadership. They are those of chart_lanes.js, with fuller
// words, and with the colours that leaders have in the rows of Leadership.

import { harmLanes, leaderLane } from "../chart/chart_lanes.js";
import { listNames } from "../base/drawing.js";
import { durationText } from "../base/shapes.js";

/** @import {Lane, Piece, Tone} from "../chart/chart_lanes.js" */
/** @import {Band, Bar, Chart} from "../chart/chart_layout.js" */
/** @import {Scale} from "../base/shapes.js" */

const LEAST_LINGERING = 12; // Pixels, of a wait after an outage.
/** @type {Tone} */
const TEXT_ONLY = ["paper", 1, "soft", "soft"];
const MOST_PEERS = 4; // In the text of a wait. More are counted.
const LEAST_NAMED = 12; // Pixels, of the bar of a leader.
const LEAST_RIVALRY = 6; // Pixels. For so long an old leader must have run beside a new one.

/**
 * The waits of clients. They include those that end soon after an outage, if the curve can be seen to wait for them.
 * @type {(chart: Chart) => Band[]}
 */
export function waitsOnCurve(chart) {
  const waits = chart.bands.filter(({ look }) => look === "stuck");
  for (const [start, end, wait] of chart.content.commits?.lingering ?? []) {
    const isCovered = waits.some((other) => other.start < end && start < other.end);
    if (!isCovered && chart.time.apart(start, end) >= LEAST_LINGERING) waits.push(wait);
  }
  return chart.visible(waits);
}

/**
 * The lane of these waits, if there are any. One that stands alone says at which peers the client has tried.
 * @type {(waits: Band[], chart: Chart) => Lane[]}
 */
export function clientLanes(waits, chart) {
  /** @type {(piece: Piece) => Piece[]} */
  const inDetail = (piece) => {
    const [wait, ...others] = waits.filter(({ start, end }) => start < piece.end && piece.start < end);
    if (!wait || others.length || wait.began_earlier) return [piece];

    const sequel = { ...piece, start: piece.end, tone: TEXT_ONLY, isSequel: true, texts: textsAfterWait(wait, chart) };
    return [{ ...piece, texts: textsOfWait(wait) }, ...(sequel.texts.length ? [sequel] : [])];
  };
  return harmLanes(waits, chart.time).map((lane) => ({ ...lane, pieces: lane.pieces.flatMap(inDetail) }));
}

/** @type {(wait: Band, chart: Chart) => string[]} how it ended, the fullest first */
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
    const covers = ({ start, end }) =>
      time.apart(bar.start, start) < LEAST_RIVALRY && time.apart(end, bar.end) < LEAST_RIVALRY;
    return !freezes.some(covers) && (bar.lasts || !outages.some(covers));
  });
}

/**
 * A lane of leaders with the colours and the words that they have in Leadership.
 * @type {(bars: Bar[], row: number, time: Scale) => Lane}
 */
export function boldLeaderLane(bars, row, time) {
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
