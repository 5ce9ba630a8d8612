// The lanes of leaders in the live plots. They are those of chart_lanes.js, with fuller words, and with the colours that
// leaders have in the rows of the peers.

import { leaderLane } from "../chart/chart_lanes.js";
import { durationText, fitting, label, pill } from "../base/shapes.js";

/** @import {Lane, Piece} from "../chart/chart_lanes.js" */
/** @import {Bar} from "../chart/chart_layout.js" */
/** @import {View} from "../chart/chart_view.js" */
/** @import {Period, Scale, Shape, Strip} from "../base/shapes.js" */
/** @import {TallView} from "./tall_view.js" */

const LEAST_NAMED = 12; // Pixels, of the bar of a leader.
const ROOM_FOR_NAME = 24; // Pixels, beside a narrower bar.
const LEAST_RIVALRY = 6; // Pixels. For so long an old leader must have run beside a new one.

/** @type {(view: TallView) => Lane[]} the lanes of the leaders, for a chart without the rows of the peers */
export function leaderLanes(view) {
  const rows = view.leaderRows.map((bars) => withoutHarmless(bars, view)).filter((bars) => bars.length);
  return rows.map((bars, row) => boldLeaderLane(view, bars, row));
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
 * @type {(view: TallView, bars: Bar[], row: number) => Lane}
 */
function boldLeaderLane(view, bars, row) {
  const { name, pieces } = leaderLane(bars, row);
  const key = bars[0].look === "leads" ? `leaders ${row}` : name;
  return { name, pieces: pieces.map((piece, place) => boldPiece(view, bars[place], piece)), look: "leaders", key };
}

/**
 * Only a name stands beside a narrow bar. A sentence there would seem to describe the time below it.
 * @type {(view: TallView, bar: Bar, piece: Piece) => Piece}
 */
function boldPiece({ time, shortNames }, { look, leader, term, lasts }, piece) {
  if (look === "original") return piece;
  const [colour] = piece.tone;
  const [opacity, ink] = look === "leads" ? [1, "paper"] : [0.15, colour];
  const short = shortNames.get(leader) ?? leader;
  const isNarrow = time.apart(Math.max(piece.start, time.low), piece.end) < LEAST_NAMED;
  if (isNarrow) return { ...piece, tone: [colour, opacity, ink, colour], texts: [short] };

  let texts = piece.texts;
  if (look === "minority") {
    const past = `${leader} believed it still led, for ${durationText(piece.end - piece.start)}`;
    const sentence = lasts ? `${leader} still believes it leads, but has no majority` : past;
    texts = [`peer ${sentence}`, sentence, `${leader}: no majority`, leader];
  } else if (term) {
    texts = [`peer ${leader} leads term ${term}`, `${leader} leads term ${term}`, `${leader} leads`, leader];
  }
  return { ...piece, tone: [colour, opacity, ink], texts: short === leader ? texts : [...texts, short] };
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

/** @type {(view: View) => Lane[]} the lane of the leaders of a fork's original, if there is one */
export const originalLanes = ({ leaderRows }) => leaderRows.filter(([{ look }]) => look === "original").map(leaderLane);
