// The clients: a small computer beside each peer that is written to, with a short arrow. It has words only while a call
// waits or fails. groupkit/timeline/pictures/clients.py finds what each client does.
//
// From the store (store.js): `clock()` is the time that is shown, and `rate` its speed in virtual seconds per wall
// second. `meta.election` is the shortest election timeout.

import { drawArrow, h, label, setAttribute, strokeLines } from "./drawing.js";
import { lastingBands } from "./health_line.js";
import { durationText } from "./shapes.js";

/** @import {FreeRoom, Ring} from "./ring_labels.js" */
/**
 * @typedef {object} Client
 * @property {string} peer that of its newest call
 * @property {Record<string, number>} [open] for each peer at which it waits, since when
 * @property {boolean} [fails] a call has failed, and no later one has succeeded
 */
/** @typedef {{peer: string, name: string, waited: number, fails: boolean}} Sign */

const NOTICED = 0.5; // seconds of wall time: shorter waits would only flicker
const ARROW = 28; // pixels
const [WIDTH, HEIGHT] = [62, 30]; // of a computer with its word

/**
 * A sign for each peer at which a client runs or a call waits. Client 0 stands for calls from cells, and for Write.
 * @param {any} store
 * @returns {Sign[]}
 */
export function signsOf(store) {
  const time = store.clock();
  const stuckSince = lastingBands(store).find(({ look }) => look === "stuck")?.start ?? 0; // one wait has one number
  /** @type {Map<string, {number: number, since: number, fails: boolean}[]>} */
  const atPeers = new Map();
  for (const [number, { peer: last, open, fails = false }] of /** @type {Map<number, Client>} */ (store.cluster().clients)) {
    // `stops` has the time at which each client was stopped. For the others, `undefined <= time` is false.
    const runs = number > 0 && !(store.stops.get(number) <= time);
    for (const [peer, since] of Object.entries(open ?? (runs ? { [last]: time } : {}))) {
      atPeers.set(peer, [...(atPeers.get(peer) ?? []), { number, since, fails: number > 0 && fails }]);
    }
  }
  return [...atPeers].sort(([a], [b]) => (a < b ? -1 : 1)).map(([peer, clients]) => ({
    peer,
    name: clients.length > 1 ? `${clients.length} clients` : clients[0].number ? "client" : "call",
    waited: time - Math.max(stuckSince, Math.min(...clients.map(({ since }) => since))),
    fails: clients.some(({ fails }) => fails),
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
    const texts = [];
    for (const { peer, name, waited, fails } of signsOf(this.store)) {
      const spot = ring.spots.get(peer);
      if (!spot) continue;
      const waits = waited > 1e-6 && waited >= NOTICED * rate;
      const status = fails ? "calls fail" : waits ? `waits ${durationText(waited)}` : ""; // after a failure, a call is only a part of the wait
      const suffers = fails || (waits && waited > meta.election / 2);
      const colour = suffers ? theme.harm : theme.faint;
      const take = (/** @type {object} */ limits) => room.take(peer, WIDTH, HEIGHT, ARROW, besideWords(spot.angle), { withLine: true, ...limits });
      const [left, top, right, bottom] = /** @type {number[]} */ (take({ readable: true, most: WIDTH * HEIGHT }) ?? take({}));
      // The computer stands in the half of its box that is nearer to the peer, so that the arrow passes no word.
      const above = (top + bottom) / 2 < spot.y - 20;
      const [x, y] = [(left + right) / 2, above ? bottom - 8 : top + 7];
      const angle = Math.atan2(spot.y - y, spot.x - x);
      const length = Math.hypot(spot.x - x, spot.y - y) - ring.radius - 11;
      const [tail, tip] = [15, length].map((far) => [x + far * Math.cos(angle), y + far * Math.sin(angle)]);
      strokeLines(context, colour, 1.2, [tail, tip]);
      drawArrow(context, [tip[0], tip[1]], angle, 4, colour);
      drawComputer(context, colour, x, y);
      label(context, status || name, x, y + (above ? -14 : 16), `11px ${theme.font}`, suffers ? theme.harmInk : theme.faint);
      texts.push(`${name} at ${peer}${status && `: ${status}`}`);
    }
    this.element.hidden = !texts.length;
    setAttribute(this.element, "aria-label", texts.join("; "));
  }
}

/**
 * The direction of a client from a peer at this angle: outwards and at a slant, since the peer's words stand level with it.
 * @param {number} angle
 */
function besideWords(angle) {
  const [cos, sin] = [Math.cos(angle), Math.sin(angle)];
  if (Math.abs(cos) < 0.3) return Math.PI;
  return Math.atan2(Math.abs(sin) > 0.7 || sin < 0 ? -0.8 : 0.8, Math.sign(cos));
}

/** @type {(context: CanvasRenderingContext2D, colour: string, x: number, y: number) => void} */
export function drawComputer(context, colour, x, y) {
  const screen = [[x - 6, y - 5], [x + 6, y - 5], [x + 6, y + 3], [x - 6, y + 3], [x - 6, y - 5]];
  strokeLines(context, colour, 1.4, screen, [[x - 9, y + 6], [x + 9, y + 6]]);
}
