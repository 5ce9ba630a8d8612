// The lane that shows the clients' waits in a chart. It is the lane from lanes.js, with more detailed
// labels.
//
// The lane appears only for a wait that an outage does not explain. Once it is there, it also shows the waits during
// outages, because a gap in the lane would suggest that the client was served.

import { waitLanes } from "./lanes.js";
import { listNames } from "../base/drawing.js";
import { durationText } from "../base/shapes.js";

/** @import {Lane, Piece} from "./lanes.js" */
/** @import {Band} from "./geometry.js" */
/** @import {Client} from "../ring/clients.js" */
/** @import {View} from "./view.js" */

const MIN_LINGERING = 12; // A wait that outlasts an outage by this many pixels is visible as a flat part of the curve.
const MOST_PEERS = 4; // A wait's label lists up to this many peers. Above that, they are counted.

/**
 * Returns the lane for the clients' waits, or an empty array if there are none. A wait that has a piece to itself is
 * labelled with the peers that the client tried, provided that its start was recorded and it ends within the window.
 * @type {(view: View) => Lane[]}
 */
export function clientLanes(view) {
  const lingering = (view.content.commits?.lingering ?? []).filter(([, , wait]) => view.visible([wait]).length);
  const outlastsOutage = lingering.some(([start, end]) => view.time.apart(start, end) >= MIN_LINGERING);
  if (!view.waits.length && !outlastsOutage) return [];

  const byStart = new Map(lingering.map(([, , wait]) => [wait.start, wait])); // A wait is listed for each of its parts.
  const afterOutages = [...byStart.values()].filter(({ start }) => start > 0); // Every run begins without a leader.
  const waits = [...view.waits, ...afterOutages, ...waitInOngoingOutage(view)];

  /** @type {(piece: Piece) => Piece} */
  const inDetail = (piece) => {
    const [wait, ...others] = waits.filter(({ start, end }) => start < piece.end && piece.start < end);
    if (!wait || others.length || wait.began_earlier) return piece;
    const endsLater = wait.end > view.time.high;
    return { ...piece, texts: endsLater ? [`${durationText(wait.end - wait.start)} in all`] : textsOfWait(wait) };
  };
  return waitLanes(waits, view.time).map((lane) => ({ ...lane, pieces: lane.pieces.map(inDetail) }));
}

/**
 * Returns when the oldest wait began that the ring calls stuck: a request has failed, and the next one is unanswered.
 * @type {(clients: Map<number, Client>) => number | undefined}
 */
export function stuckSince(clients) {
  const starts = [...clients].flatMap(([number, { open, fails }]) =>
    number && open && fails !== undefined ? [fails] : [],
  );
  return starts.length ? Math.min(...starts) : undefined;
}

/** @type {(view: View) => Band[]} The kernel sends no band for a wait that lies within an outage. */
function waitInOngoingOutage(view) {
  const outage = view.outages.find(({ open }) => open);
  if (!outage || view.stuckSince === undefined || view.waits.some(({ open }) => open)) return [];
  return view.visible([{ ...outage, look: "stuck", start: view.stuckSince }]);
}

/** @type {(wait: Band) => string[]} Returns alternative labels for a wait, the most detailed first. */
function textsOfWait({ start, end, peers = [], is_on_smaller_side: isOnSmallerSide }) {
  const length = durationText(end - start);
  if (!peers.length) return [length];

  const where = `${length} at ${peers.length > 1 ? "peers" : "peer"} ${listNames(peers, MOST_PEERS)}`;
  return [...(isOnSmallerSide ? [`${where}, on the smaller side`] : []), where, length];
}
