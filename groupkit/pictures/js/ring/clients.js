// The clients: a small computer beside each peer that is written to, with a short arrow. It has words only while a call
// waits or fails. groupkit/timeline/content/clients.py finds what each client does.
//
// From the store (store.js): `clock()` is the time that is shown, and `rate` its speed in virtual seconds per wall
// second. `meta.election` is the shortest election timeout.

import { chipSize, clamp, drawChip, h, setAttribute, strokeLines } from "../base/drawing.js";
import { durationText } from "../base/shapes.js";
import { isRepairShown, storyOf } from "../run/story.js";

/** @import {FreeRoom, Ring} from "./ring_labels.js" */
/**
 * @typedef {object} Client
 * @property {string} peer that of its newest call
 * @property {Record<string, number>} [open] for each peer at which it waits, since when
 * @property {number} [fails] when the first failed call began, if no later one has succeeded
 */
/** @typedef {{peer: string, name: string, waited: number, fails: boolean, clients: number}} Sign */

const NOTICED = 0.5; // seconds of wall time: shorter waits would only flicker
const LEAD = 17; // pixels from a peer to the sign

/**
 * A sign for each peer at which a client runs or a call waits. Client 0 stands for calls from cells, and for Write.
 * @param {any} store
 * @returns {Sign[]}
 */
export function signsOf(store) {
  const time = store.clock();
  /** @type {Map<string, {number: number, since: number, fails: boolean}[]>} */
  const atPeers = new Map();
  for (const [number, { peer: last, open, fails }] of /** @type {Map<number, Client>} */ (store.cluster().clients)) {
    // `stops` has the time at which each client was stopped. For the others, `undefined <= time` is false.
    const runs = number > 0 && !(store.stops.get(number) <= time);
    const failsSince = number > 0 ? fails : undefined;
    for (const [peer, since] of Object.entries(open ?? (runs ? { [last]: time } : {}))) {
      atPeers.set(peer, [
        ...(atPeers.get(peer) ?? []),
        { number, since: Math.min(since, failsSince ?? since), fails: failsSince !== undefined },
      ]);
    }
  }
  return [...atPeers]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([peer, clients]) => ({
      peer,
      name: clients.length > 1 ? `${clients.length} clients` : clients[0].number ? "client" : "call",
      waited: time - Math.min(...clients.map(({ since }) => since)),
      fails: clients.some(({ fails }) => fails),
      clients: clients.length,
    }));
}

export class ClientSigns {
  /**
   * @param {any} store
   * @param {HTMLElement} box
   */
  constructor(store, box) {
    this.store = store;
    this.element = box.appendChild(h("div", { class: "gk-alt gk-client", role: "img", hidden: true }));
  }

  /** @type {(context: CanvasRenderingContext2D, ring: Ring, theme: any, room: FreeRoom) => void} */
  draw(context, ring, theme, room) {
    const { rate, meta } = this.store;
    const story = storyOf(this.store);
    const texts = [];
    const wouldHideRepair = !ring.big && isRepairShown(this.store) && Object.keys(story?.words ?? {}).length > 0; // in a crowd, a sign stands among the links
    for (const { peer, name, waited, fails, clients } of wouldHideRepair ? [] : signsOf(this.store)) {
      const spot = ring.spots.get(peer);
      if (!spot) continue;
      const present = clients > 1 ? "wait" : "waits";
      const verb = story ? "waited" : present; // with a clock that nearly stands, "waits 2 s" reads as a countdown
      const waits = waited > 1e-6 && waited >= NOTICED * rate;
      const isLong = waits && waited > meta.election / 2;
      const status = fails && !isLong ? "calls fail" : waits ? `${fails ? "stuck" : verb} ${durationText(waited)}` : "";
      // The sentences of slow motion speak of a client. In a crowd or an election they need the room more than its status does.
      const noun = story && name === "call" ? "client" : name;
      const hasRoom = !story || (ring.big && !["votes", "won"].includes(this.store.slowPhase));
      const lines = (fails || isLong) && hasRoom ? [noun, status] : [noun];
      const [width, height] = chipSize(context, theme, lines);
      const wanted = ring.spots.size > 8 ? spot.angle : Math.cos(spot.angle) > 0.1 ? 0 : Math.PI;
      const take = (/** @type {object} */ limits) =>
        room.take(peer, width, height, LEAD, wanted, { withLine: true, ...limits });
      const [left, top, right, bottom] = /** @type {number[]} */ (
        take({ readable: true, most: width * height }) ?? take({ readable: true }) ?? take({})
      );
      const [x, y] = [clamp((left + right) / 2, width / 2 + 4, ring.width - width / 2 - 4), (top + bottom) / 2];
      const part = 1 - (ring.radius + 2) / Math.hypot(spot.x - x, spot.y - y);
      const [ink, edge] = lines.length > 1 ? [theme.soft, theme.slate] : [theme.faint, theme.idle];
      strokeLines(context, edge, 1, [
        [x, y],
        [x + (spot.x - x) * part, y + (spot.y - y) * part],
      ]);
      drawChip(context, theme, lines, x, y, ink, edge);
      texts.push(`${name} at ${peer}${status && `: ${status}`}`);
    }
    this.element.hidden = !texts.length;
    setAttribute(this.element, "aria-label", texts.join("; "));
  }
}
