// Where the peers stand: at equal distances on an ellipse that fills the card. Lengths are CSS pixels.
//
// Each peer has a seat, in the order of the names. The sides of a partition stand together, and for that as few peers as
// possible change seats. An `angle` is the parameter of the ellipse: 0 is on the right, and it grows clockwise.

import { TAU, clamp } from "../base/drawing.js";

const LEAST_RADIUS = 23; // of up to five peers
const SAMPLES = 180; // points by which the length of the ellipse is measured

/** @type {(groups: string[][], name: string) => number} */
export const groupOf = (groups, name) => groups.findIndex((group) => group.includes(name));

/**
 * `groups`: the names of the peers that stand together. `widest`: the width of the longest text beside a peer;
 * `widestName`: that of the longest name, in units of the font size.
 * @param {{width: number, height: number, names: string[], groups: string[][], widest: number, widestName: number, hasPlaces: boolean}} wanted
 */
export function layoutRing({ width, height, names, groups, widest, widestName, hasPlaces }) {
  const count = names.length;
  const big = count <= 12;
  const size = Math.min(width * 0.66, height);
  const seat = (Math.PI * Math.hypot(width - (big ? 150 : 50), Math.min(width, height) - 50)) / Math.SQRT2 / count; // about its length
  const radius =
    count <= 5 && height >= 130
      ? clamp(size * 0.11, LEAST_RADIUS, 30)
      : clamp(Math.min(seat * (big ? 0.31 : count > 20 ? 0.39 : 0.36), size * (big ? 0.115 : 0.1)), 3, 24);
  const nameSize = Math.min(clamp(radius * 0.95, 9, 21), (1.7 * radius) / widestName);
  const namesInside = radius >= 5.5 && nameSize >= (big ? 10 : 8);
  const above = radius + (!big && !namesInside ? 36 : height < 200 || !big ? 18 : 25); // for a crown or words
  const below = radius + (hasPlaces ? 12 : 9);
  const beside =
    radius + (big ? 10 + clamp(widest, width * (count > 5 ? 0.1 : 0.115), width * 0.2) : namesInside ? 16 : 40);
  const first = count === 2 ? -0.25 : hasPlaces ? -Math.max(0, groups[0].length - 1) / 2 / count : 0; // a pair, or the first place, lies level
  const turns = names.map((_, number) => first + number / count); // clockwise from the top
  const room = height - above - below;
  const rx = Math.max(40, Math.min(width / 2 - beside, Math.max(4.3 * radius, room * (count > 3 ? 2.4 : 1.2))));
  const angleAt = evenAngles(count > 5 ? rx : (rx + room) / 3, room / 2); // few peers keep clear of the links of others
  const sines = count > 2 ? turns.map((turn) => Math.sin(angleAt(turn))) : [-1, 1];
  const [highest, lowest] = [-Math.min(...sines), Math.max(...sines)]; // none may be at the very top or bottom
  const ry = Math.max(32, Math.min(room / (highest + lowest), rx * (width < 340 || widest > 80 ? 1.35 : 1.05)));
  const [cx, cy] = [width / 2, above + ry * highest + (room - ry * (highest + lowest)) / 2];
  const far = count > 1 ? 1 : 0; // a single peer stands in the middle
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
 * Returns a function that gives the angle at a part of the way around an ellipse, from its top.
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
 * The names in the order of their seats. The groups go round in their order or against it, and begin at any seat.
 * @type {(names: string[], groups: string[][], hasPlaces: boolean) => string[]}
 */
function seated(names, groups, hasPlaces) {
  const wanted = names.map((name) => groupOf(groups, name));
  const changes = wanted.filter((group, seat) => group !== wanted.at(seat - 1)).length;
  if (changes <= groups.length) return names;
  if (hasPlaces) return groups.flat(); // a place has one background, from its first peer to its last
  const round = wanted.toSorted((one, other) => one - other);
  const plans = [round, round.toReversed()].flatMap((plan) =>
    plan.map((_, first) => [...plan.slice(first), ...plan.slice(0, first)]),
  );
  const moves = plans.map((plan) => plan.filter((group, seat) => group !== wanted[seat]).length);
  const plan = plans[moves.indexOf(Math.min(...moves))];
  const movers = groups.map((_, group) => names.filter((_, seat) => wanted[seat] === group && plan[seat] !== group));
  return names.map((name, seat) => (plan[seat] === wanted[seat] ? name : String(movers[plan[seat]].shift())));
}
