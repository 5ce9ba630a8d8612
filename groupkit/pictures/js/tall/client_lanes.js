// The lane of the waits of clients in the live plots. It is that of chart_lanes.js, with fuller words.

import { harmLanes } from "../chart/chart_lanes.js";
import { listNames } from "../base/drawing.js";
import { durationText } from "../base/shapes.js";

/** @import {Lane, Piece, Tone} from "../chart/chart_lanes.js" */
/** @import {Band} from "../chart/chart_layout.js" */
/** @import {View} from "../chart/chart_view.js" */

/** @type {Tone} */
const TEXT_ONLY = ["paper", 1, "soft", "soft"];
const MOST_PEERS = 4; // In the text of a wait. More are counted.

/**
 * The lane of the waits of clients, if there are any. One that stands alone says at which peers the client has tried,
 * unless the window ends before it does.
 * @type {(waits: Band[], view: View) => Lane[]}
 */
export function clientLanes(waits, view) {
  /** @type {(piece: Piece) => Piece[]} */
  const inDetail = (piece) => {
    const [wait, ...others] = waits.filter(({ start, end }) => start < piece.end && piece.start < end);
    if (!wait || others.length || wait.began_earlier) return [piece];
    if (wait.end > view.time.high) return [{ ...piece, texts: [`${durationText(wait.end - wait.start)} in all`] }];

    const sequel = { ...piece, start: piece.end, tone: TEXT_ONLY, isSequel: true, texts: textsAfterWait(wait) };
    return [{ ...piece, texts: textsOfWait(wait) }, ...(sequel.texts.length ? [sequel] : [])];
  };
  return harmLanes(waits, view.time).map((lane) => ({ ...lane, pieces: lane.pieces.flatMap(inDetail) }));
}

/** @type {(wait: Band) => string[]} how it ended, the fullest first */
function textsAfterWait({ next_peer: peer, finds_leader: findsLeader }) {
  if (!peer) return [];
  const texts = [`then it calls peer ${peer}`, `then ${peer}`];
  return findsLeader ? [`then it finds the leader, peer ${peer}`, ...texts] : texts;
}

/** @type {(wait: Band) => string[]} the fullest first */
function textsOfWait({ start, end, peers = [], is_on_smaller_side: isOnSmallerSide }) {
  const length = durationText(end - start);
  if (!peers.length) return [length];

  const where = `${length} at ${peers.length > 1 ? "peers" : "peer"} ${listNames(peers, MOST_PEERS)}`;
  return [...(isOnSmallerSide ? [`${where}, on the smaller side`] : []), where, length];
}
