// The lanes that show the leaders in a chart. They are the lanes from lanes.js, with more detailed labels
// and with the same colours as in the rows of the peers.

import { leaderLane } from "./lanes.js";
import { PAUSED_SUBJECTS } from "../base/constants.js";
import { durationText } from "../base/shapes.js";

/** @import {Lane, Piece} from "./lanes.js" */
/** @import {Bar} from "./geometry.js" */
/** @import {View} from "./view.js" */

const LEAST_NAMED = 12; // In pixels. A leader's bar that is narrower than this has its name next to it.
// How far an old leader's bar must extend beyond a freeze or an outage to count as a rival, in pixels.
const LEAST_RIVALRY = 6;

/**
 * Returns the lanes of the leaders, for a chart that does not have the rows of the peers.
 * @type {(view: View) => Lane[]}
 */
export function leaderLanes(view) {
  const rows = view.leaderRows.map((bars) => withoutHarmless(bars, view)).filter((bars) => bars.length);
  return rows.map((bars, row) => boldLeaderLane(view, bars, row));
}

/**
 * Removes old leaders that never competed with a new one, because they were frozen or stepped down during an outage.
 * @type {(bars: Bar[], view: View) => Bar[]}
 */
function withoutHarmless(bars, { faults, outages, time }) {
  return bars.filter((bar) => {
    if (bar.look !== "minority") return true;
    const freezes = faults.filter(
      ({ subject, members }) => PAUSED_SUBJECTS.includes(subject) && members.includes(bar.leader),
    );
    /** @type {(period: {start: number, end: number}) => boolean} */
    const covers = ({ start, end }) =>
      time.apart(bar.start, start) < LEAST_RIVALRY && time.apart(end, bar.end) < LEAST_RIVALRY;
    return !freezes.some(covers) && (bar.lasts || !outages.some(covers));
  });
}

/**
 * Returns a lane of leaders with the colours and labels that the Leadership widget uses.
 * @type {(view: View, bars: Bar[], row: number) => Lane}
 */
function boldLeaderLane(view, bars, row) {
  const { name, pieces } = leaderLane(bars, row);
  const key = bars[0].look === "leads" ? `leaders ${row}` : name;
  return { name, pieces: pieces.map((piece, place) => boldPiece(view, bars[place], piece)), look: "leaders", key };
}

/**
 * Restyles one leader's piece. A narrow bar is labelled with just the name, because a whole sentence next to it would
 * seem to describe the period that the text covers.
 * @type {(view: View, bar: Bar, piece: Piece) => Piece}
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

/** @type {(view: View) => Lane[]} Returns the lane for the leaders of a fork's original run, if there is one. */
export const originalLanes = ({ leaderRows }) => leaderRows.filter(([{ look }]) => look === "original").map(leaderLane);
