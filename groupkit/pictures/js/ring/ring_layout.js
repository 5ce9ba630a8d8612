// Positions the peers of the ring at equal distances on an ellipse that fills the panel. Lengths are in CSS pixels.
//
// Each position is a *seat*, and peers are normally seated in the order of `names`. The peers on each side of a
// partition are seated together, which is done by moving as few peers as possible. A *place* is a location such as a
// datacentre. An `angle` is the parameter of the ellipse: 0 is on the right, and angles increase clockwise.

import { TAU, clamp } from "../base/drawing.js";

const LEAST_RADIUS = 23; // the minimum radius of a peer, for up to five peers
const SAMPLES = 180; // the number of points used to measure the circumference of the ellipse

/** @type {(groups: string[][], name: string) => number} */
export const groupOf = (groups, name) => groups.findIndex((group) => group.includes(name));

/**
 * Computes the geometry of the ring.
 *
 * - `groups`: lists of the peers that must be seated together.
 * - `widest`: the width of the longest label next to a peer.
 * - `widestName`: the width of the longest name, as a multiple of the font size.
 * - `hasPlaces`: whether the peers are assigned to places.
 * @param {{width: number, height: number, names: string[], groups: string[][], widest: number, widestName: number, hasPlaces: boolean}} wanted
 */
export function layoutRing({ width, height, names, groups, widest, widestName, hasPlaces }) {
  const count = names.length;
  const big = count <= 12;
  const size = Math.min(width * 0.66, height);
  // The approximate length of the ellipse that is available for each peer.
  const seat = (Math.PI * Math.hypot(width - (big ? 150 : 50), Math.min(width, height) - 50)) / Math.SQRT2 / count;
  const radius =
    count <= 5 && height >= 130
      ? clamp(size * 0.11, LEAST_RADIUS, 30)
      : clamp(Math.min(seat * (big ? 0.31 : count > 20 ? 0.39 : 0.36), size * (big ? 0.115 : 0.1)), 3, 24);
  const nameSize = Math.min(clamp(radius * 0.95, 9, 21), (1.7 * radius) / widestName);
  const namesInside = radius >= 5.5 && nameSize >= (big ? 10 : 8);
  // The space above the ellipse, which must also hold a leader's crown or a label.
  const above = radius + (!big && !namesInside ? 36 : height < 200 || !big ? 18 : 25);
  const below = radius + (hasPlaces ? 12 : 9);
  const beside =
    radius + (big ? 10 + clamp(widest, width * (count > 5 ? 0.1 : 0.115), width * 0.2) : namesInside ? 16 : 40);
  // If there are only two peers, rotate the ring so that they are side by side. Otherwise, if there are places, centre
  // the first one at the top.
  const first = count === 2 ? -0.25 : hasPlaces ? -Math.max(0, groups[0].length - 1) / 2 / count : 0;
  const turns = names.map((_, number) => first + number / count); // clockwise from the top
  const room = height - above - below;
  const rx = Math.max(40, Math.min(width / 2 - beside, Math.max(4.3 * radius, room * (count > 3 ? 2.4 : 1.2))));
  // With few peers, adjust the spacing so that they stay clear of the links between other peers.
  const angleAt = evenAngles(count > 5 ? rx : (rx + room) / 3, room / 2);
  const sines = count > 2 ? turns.map((turn) => Math.sin(angleAt(turn))) : [-1, 1];
  // There is not necessarily a peer at the very top or bottom of the ellipse.
  const [highest, lowest] = [-Math.min(...sines), Math.max(...sines)];
  const ry = Math.max(32, Math.min(room / (highest + lowest), rx * (width < 340 || widest > 80 ? 1.35 : 1.05)));
  const [cx, cy] = [width / 2, above + ry * highest + (room - ry * (highest + lowest)) / 2];
  const far = count > 1 ? 1 : 0; // a single peer is placed in the centre
  const order = seated(names, groups, hasPlaces);
  const spots = new Map(
    order.map((name, number) => {
      const angle = angleAt(turns[number]);
      return [name, { angle, x: cx + far * rx * Math.cos(angle), y: cy + far * ry * Math.sin(angle) }];
    }),
  );
  const gaps = order.map((name, number) => ({
    angle: angleAt(turns[number] + 0.5 / count),
    between: [name, order[(number + 1) % count]],
  }));
  return { cx, cy, rx, ry, radius, spots, gaps, big, nameSize, namesInside, width, height };
}

/**
 * Returns a function that maps a fraction of the ellipse's circumference, measured from the top, to an angle.
 * @type {(rx: number, ry: number) => (turn: number) => number}
 */
function evenAngles(rx, ry) {
  const ways = [0];
  for (let sample = 0; sample < SAMPLES; sample++) {
    const angle = ((sample + 0.5) / SAMPLES) * TAU;
    ways.push(ways[sample] + Math.hypot(rx * Math.cos(angle), Math.max(1, ry) * Math.sin(angle)));
  }
  return (turn) => {
    const way = ((turn + 1) % 1) * ways[SAMPLES];
    const sample = ways.findLastIndex((one) => one <= way);
    return ((sample + (way - ways[sample]) / (ways[sample + 1] - ways[sample])) / SAMPLES - 0.25) * TAU;
  };
}

/**
 * Returns the names in seating order, with each group on adjacent seats.
 *
 * If peers have to move and there are no places, this tries both directions around the ring and every starting seat,
 * and picks the arrangement with the fewest moves. With places, the peers are simply reseated in the order of `groups`.
 * @type {(names: string[], groups: string[][], hasPlaces: boolean) => string[]}
 */
function seated(names, groups, hasPlaces) {
  const wanted = names.map((name) => groupOf(groups, name));
  const changes = wanted.filter((group, seat) => group !== wanted.at(seat - 1)).length;
  if (changes <= groups.length) return names;
  // A place is drawn with a single background, which extends from its first peer to its last.
  if (hasPlaces) return groups.flat();
  const round = wanted.toSorted((one, other) => one - other);
  const plans = [round, round.toReversed()].flatMap((plan) =>
    plan.map((_, first) => [...plan.slice(first), ...plan.slice(0, first)]),
  );
  const moves = plans.map((plan) => plan.filter((group, seat) => group !== wanted[seat]).length);
  const plan = plans[moves.indexOf(Math.min(...moves))];
  const movers = groups.map((_, group) => names.filter((_, seat) => wanted[seat] === group && plan[seat] !== group));
  return names.map((name, seat) => (plan[seat] === wanted[seat] ? name : String(movers[plan[seat]].shift())));
}
