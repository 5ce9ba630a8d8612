// The lanes of leaders and clients in the widgets CommitPlot and Leadership. They are those of chart_lanes.js, with fuller
// words, and with the colours that leaders have in the rows of Leadership.

import { harmLanes, leaderLane } from "./chart_lanes.js";
import { durationText } from "./shapes.js";

/** @import {Lane, Piece} from "./chart_lanes.js" */
/** @import {Band, Bar, Chart} from "./chart_layout.js" */
/** @import {Scale} from "./shapes.js" */
/** @typedef {{start: number, end: number, peer: string}} Stay the part of a wait in which the client calls one peer */

const LEAST_STAY = 26; // Pixels. A shorter stay of a client at a peer has no room for words.
const LEAST_PARTED = 70; // Pixels. A shorter wait has one text, beside it.
const MOST_OF_WAIT = 0.9; // With this share, one peer gets the blame for a whole wait.
const LEAST_NAMED = 12; // Pixels, of the bar of a leader.
const LEAST_RIVALRY = 6; // Pixels. For so long an old leader must have run beside a new one.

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
 * @type {(waits: Band[], chart: Chart) => Lane[]}
 */
export function clientLanes(waits, { faults, time, content }) {
  /** @type {(piece: Piece) => Piece[]} */
  const inDetail = (piece) => {
    const [wait, ...others] = waits.filter(({ start, end }) => start < piece.end && piece.start < end);
    if (!wait || others.length || wait.began_earlier) return [piece];

    const stays = staysOf(wait);
    const isCrowded = stays.slice(0, -1).some(({ start, end }) => time.apart(start, end) < LEAST_STAY);
    const isShort = stays.length <= 2 && time.apart(wait.start, wait.end) < LEAST_PARTED;
    if (!wait.moves || isCrowded || isShort) return [{ ...piece, texts: textsOfWait(wait, stays, content.leaders ?? []) }];
    return stays.filter(({ start, end }) => start <= time.high && end >= time.low).map((stay) => pieceOfStay(stay, wait, piece, faults, time));
  };
  const name = waits.every(({ noun }) => noun === "call") ? "Call" : "Client";
  return harmLanes(waits, time).map((lane) => ({ ...lane, name, pieces: lane.pieces.flatMap(inDetail) }));
}

/** @type {(wait: Band, stays: Stay[], leaders: Bar[]) => string[]} for a wait that is one piece, the fullest first */
function textsOfWait({ start, end, open, word, moves }, stays, leaders) {
  const length = durationText(end - start);
  const plain = word === "failing" ? `its calls fail for ${length}` : `stuck for ${length}`;
  if (!moves) return [plain];

  const [first, last] = [stays[0], stays[stays.length - 1]];
  const staysAtFirst = stays.length <= 2 && first.end - first.start >= MOST_OF_WAIT * (end - start);
  if (staysAtFirst) return [`${word} at peer ${first.peer} for ${length}`, plain];

  const hasFoundLeader = !open && leaders.some((bar) => bar.look === "leads" && bar.leader === last.peer && bar.start <= last.start && end <= bar.end);
  return hasFoundLeader ? [`${plain}, until it finds the leader ${last.peer}`, plain] : [plain];
}

/** @type {(wait: Band) => Stay[]} */
function staysOf({ start, end, peer = "", moves }) {
  /** @type {[time: number, peer: string][]} */
  const arrivals = [[start, peer], ...(moves ?? [])];
  return arrivals.map(([since, name], place) => ({ start: since, end: arrivals[place + 1]?.[0] ?? end, peer: name }));
}

/**
 * The part of the piece of a `whole` wait in which the client stays at one peer.
 * @type {(stay: Stay, wait: Band, whole: Piece, faults: Bar[], time: Scale) => Piece}
 */
function pieceOfStay({ start, end, peer }, wait, whole, faults, time) {
  const piece = { ...whole, start, end, lasts: whole.lasts && end === wait.end };
  const isShortAndLast = start > wait.start && end === wait.end && time.apart(start, end) < LEAST_STAY;
  if (!isShortAndLast) {
    const text = `${wait.word} at peer ${peer}`;
    return { ...piece, texts: [`${text} for ${durationText(end - start)}`, text, `${wait.word} at ${peer}`, `at ${peer}`] };
  }

  // If a fault has ended meanwhile, that may have ended the wait, and not the move.
  const endsWithFault = faults.some((fault) => !fault.lasts && start <= fault.end && fault.end <= end);
  return { ...piece, isSequel: true, texts: endsWithFault ? [] : [`then it calls peer ${peer}`, `then ${peer}`] };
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
      else if (term) piece.texts = [`${leader} leads term ${term}`, `${leader} leads`, leader];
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
