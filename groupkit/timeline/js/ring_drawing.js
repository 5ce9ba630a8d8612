// @ts-nocheck
// Draws the ring: where peers stand, links, peers and messages. `ring.js` has the panel and its gestures.

import { TAU, clamp, drawArrow, drawCircle, drawCross, formatMs, label, pairsOf, strokeLines, termColour } from "./drawing.js";
import { faultLabels, isFrozen } from "./faults.js";
import { progressOf } from "./messages.js";
import { cutDirections, latencyOf } from "./state.js";

// -- Places --------------------------------------------------------------------------------------------------------

// Peers stand on a circle in the order of their names. Those of one group stand together, with a gap to the next group.
// Lengths are CSS pixels. `groups`: lists of names; `widest`: the width of the longest text beside a peer; `widestName`: that
// of the longest name, in units of the font size.
export function layoutRing({ width, height, names, groups, widest, widestName }) {
  const count = names.length;
  const order = contiguous(names, groups) ? names : groups.flat();
  const gap = groups.length > 1 ? Math.min(0.6, 2.4 / count) : 0; // as a part of one peer's place
  const places = count + gap * (groups.length > 1 ? groups.length : 0);
  const big = count <= 12;
  const size = Math.min(width * 0.66, height);
  const radius = clamp(Math.min(size * (count <= 3 ? 0.115 : 0.1), (size * (count <= 9 ? 0.62 : 0.9)) / count), 3, 32);
  const nameSize = Math.min(clamp(radius * 0.78, 9, 21), (1.7 * radius) / widestName);
  const namesInside = radius >= 5.5 && nameSize >= (big ? 10 : 8);
  const [above, below] = [Math.max(radius * 1.6 + 6, radius + (big || namesInside ? 20 : 36)), radius + 27]; // for a crown or words, and for the hint
  const lowest = count % 2 && count > 1 && groups.length < 2 ? Math.cos(Math.PI / count) : 1; // of an odd number, none is at the very bottom
  const high = (height - above - below) / (1 + lowest);
  const beside = radius + 10 + clamp(widest, width * 0.14, width * (width < 340 ? 0.16 : 0.25));
  const rx = Math.max(40, Math.min(width / 2 - beside, high * (count > 9 ? 1.6 : count > 5 ? 1.3 : count > 3 ? 1.2 : 1.08)));
  const ry = Math.max(32, Math.min(high, rx * (width < 340 || widest > 80 ? 1.35 : 1.05)));
  const cx = width / 2;
  const cy = above + ry + ((high - ry) * (1 + lowest)) / 2;
  const first = count === 2 ? Math.PI : -Math.PI / 2; // a pair stands side by side
  const spots = new Map(); // name -> {x, y, angle}
  const gaps = []; // between two groups: {angle, between: the names on either side}
  let place = 0;
  order.forEach((name, number) => {
    const angle = (place / places) * TAU + first;
    const far = count > 1 ? 1 : 0; // a single peer stands in the middle
    spots.set(name, { angle, x: cx + far * rx * Math.cos(angle), y: cy + far * ry * Math.sin(angle) });
    const next = order[(number + 1) % count];
    place += 1;
    if (groups.length > 1 && groupOf(groups, name) !== groupOf(groups, next)) {
      gaps.push({ angle: ((place - 0.5 + gap / 2) / places) * TAU + first, between: [name, next] });
      place += gap;
    }
  });
  return { cx, cy, rx, ry, radius, spots, gaps, big, nameSize, namesInside, width, height };
}

export const groupOf = (groups, name) => groups.findIndex((group) => group.includes(name));

function contiguous(names, groups) {
  if (groups.length < 2) return true;
  const changes = names.filter((name, i) => groupOf(groups, name) !== groupOf(groups, names[(i + 1) % names.length]));
  return changes.length === groups.length;
}

// A common background behind the peers of each place. `places`: lists of names.
export function drawPlaces(context, ring, theme, places) {
  context.save();
  context.strokeStyle = theme.ink;
  context.globalAlpha = 0.07;
  context.lineCap = context.lineJoin = "round";
  context.lineWidth = 2 * ring.radius + clamp(ring.radius * 1.1, 8, 22);
  for (const place of places) {
    const spots = place.map((name) => ring.spots.get(name));
    context.beginPath();
    context.moveTo(spots[0].x + 0.01, spots[0].y); // a line without length would not be drawn
    for (const { x, y } of spots) context.lineTo(x, y);
    context.stroke();
  }
  context.restore();
}

const MOST_PLACES = 5; // with more, the latencies between them would cover each other

// Between two places the latency: on the shortest line between their peers, or between their middles in a crowd.
// Returns the boxes of these texts.
export function drawLatencies(context, ring, theme, cluster, meta, places) {
  if (places.length > MOST_PLACES) return [];
  return pairsOf(places).map(([one, other]) => {
    const ends = ring.big ? shortestLine(ring, one, other) : [one, other].map((names) => ring.spots.get(middleOf(names)));
    const { x, y } = between(...ends, places.length > 3 ? 0.4 : 0.5); // lines that cross have their texts apart
    const text = latencyText(cluster, meta, one, other);
    label(context, text, x, y, `11px ${theme.font}`, theme.ink, "center", theme.paper);
    const half = context.measureText(text).width / 2;
    return [x - half, y - 6, x + half, y + 6];
  });
}

export const middleOf = (names) => names[names.length >> 1];

// Where the line from a peer of `one` to a peer of `other` begins and ends.
function shortestLine(ring, one, other) {
  const lines = one.flatMap((a) => other.map((b) => [ring.spots.get(a), ring.spots.get(b)]));
  const lengthOf = ([from, to]) => Math.hypot(from.x - to.x, from.y - to.y);
  return lines.reduce((best, line) => (lengthOf(line) < lengthOf(best) ? line : best));
}

export const between = (from, to, part) => ({ x: from.x + (to.x - from.x) * part, y: from.y + (to.y - from.y) * part });

// The latency of the links between two lists of peers, in both directions: "40 ms" or "10–15 ms". Empty if all of them are cut.
export function latencyText(cluster, meta, one, other) {
  const ways = one.flatMap((a) => other.flatMap((b) => [[a, b], [b, a]])).filter((ends) => !cluster.cut(...ends));
  if (!ways.length) return "";
  const latencies = ways.map((ends) => latencyOf(cluster, meta, ...ends));
  const [low, high] = [Math.min(...latencies.map(([low]) => low)), Math.max(...latencies.map(([, high]) => high))];
  const [shortest, longest] = [low, high].map(formatMs);
  return shortest === longest ? `${longest} ms` : `${shortest}–${longest} ms`;
}

// A dashed wall between the sides of a partition. Returns points along it.
export function drawWalls(context, ring, theme, sides) {
  const walls = ring.gaps.filter(({ between: [one, other] }) => groupOf(sides, one) !== groupOf(sides, other));
  if (walls.length < 2) return [];
  const ends = walls.map(({ angle }) => [ring.cx + (ring.rx + 18) * Math.cos(angle), ring.cy + (ring.ry + 18) * Math.sin(angle)]);
  const centre = [ring.cx, ring.cy];
  context.save();
  context.lineCap = "round";
  context.setLineDash([5, 6]);
  // A wall between two sides is bent, so that it passes between two neighbours at either end.
  const lines = ends.length === 2 ? [curve(ends[0], centre, ends[1])] : ends.map((end) => curve(centre, centre, end));
  strokeLines(context, theme.harm, 1.5, ...lines);
  context.restore();
  return lines.flat();
}

// Points of a Bézier curve that is drawn towards `middle`.
function curve(from, middle, to) {
  return Array.from({ length: 25 }, (_, step) => {
    const [t, s] = [step / 24, 1 - step / 24];
    const [first, last] = [s * s * (s + 0.75 * t), t * t * (t + 0.75 * s)];
    return [0, 1].map((axis) => first * from[axis] + last * to[axis] + (1 - first - last) * middle[axis]);
  });
}

// -- Links ---------------------------------------------------------------------------------------------------------

// A faint line; dashed if it is `odd` in some directions; dotted without a bond. `spoke`: the colour of the term, between a leader
// and its follower. `walled`: it crosses the wall of a partition, which stands for all its links.
export function drawLink(context, ring, theme, cluster, a, b, { alpha, hovered, odd, spoke, walled }) {
  const [from, to] = [ring.spots.get(a), ring.spots.get(b)];
  const cuts = cutDirections(cluster, a, b);
  const down = [a, b].some((name) => cluster.peers.get(name).role === "down");
  const idle = !cuts && (!cluster.bonded(a, b) || down);
  if (!hovered && (cuts ? walled && (cluster.health.isolated || cluster.cut(a, b) === "partition") : down || (idle && ring.spots.size > 7))) return;
  context.save();
  if (cuts) {
    context.globalAlpha = hovered ? 1 : clamp(alpha * 5, 0.4, 1);
    const [src, dst] = cluster.cut(a, b) ? [from, to] : [to, from];
    drawCut(context, theme, src, dst, cuts === 1, hovered ? theme.accent : theme.harm);
  } else {
    const strong = spoke && !idle;
    context.globalAlpha = hovered ? 1 : strong || odd.length ? 0.7 : idle ? alpha * 1.7 : alpha;
    context.setLineDash(idle ? [1.5, 4] : odd.length ? [6, 4] : []);
    const colour = hovered ? theme.accent : odd.length ? theme.harm : strong ? spoke : theme.faint;
    strokeLines(context, colour, hovered ? 2.5 : strong && ring.big ? 1.5 : 1, [[from.x, from.y], [to.x, to.y]]);
    if (odd.length === 1) {
      const [[src, dst], { x, y }] = [odd[0].map((name) => ring.spots.get(name)), between(from, to, 0.5)];
      drawArrow(context, [x, y], Math.atan2(dst.y - src.y, dst.x - src.x), 6, colour);
    }
  }
  context.restore();
}

// A cut link has a gap. One that is cut `oneWay`, from `src` to `dst`, is an arrow in that direction that hits a bar.
export function drawCut(context, theme, src, dst, oneWay, colour) {
  const [angle, length] = [Math.atan2(dst.y - src.y, dst.x - src.x), Math.hypot(dst.x - src.x, dst.y - src.y)];
  const at = (pixels) => [src.x + pixels * Math.cos(angle), src.y + pixels * Math.sin(angle)];
  const bar = (pixels, half) => [half, -half].map((side) => [at(pixels)[0] - side * Math.sin(angle), at(pixels)[1] + side * Math.cos(angle)]);
  const middle = length / 2;
  if (!oneWay) return strokeLines(context, colour, 1.75, [at(0), at(middle - 6)], [at(middle + 6), at(length)], bar(middle - 6, 4), bar(middle + 6, 4));
  strokeLines(context, colour, 1, [at(0), at(middle)]);
  drawArrow(context, at(middle), angle, 6, colour);
  strokeLines(context, colour, 2, bar(middle + 9, 6));
  context.globalAlpha *= 0.3;
  strokeLines(context, theme.faint, 1, [at(middle + 9), at(length)]);
}

// -- Peers ---------------------------------------------------------------------------------------------------------

// The signs of a peer, in the order in which they are drawn. Each function gets (context, theme, one): what `drawPeer` makes
// of a peer. The shape shows the role, and the colour the term.
const PEER_SIGNS = [drawHighlight, drawBody, drawOutline, drawTimer, drawCrown, drawName, drawBadge];

// `leads`: it is a leader with a majority. `timer`: whether its election timer is shown. `held`: which part of the
// leader's log a newcomer has received.
export function drawPeer(context, ring, theme, peer, { time, leads = false, timer = false, highlighted = false, held = 1 }) {
  const { x, y } = ring.spots.get(peer.name);
  const down = peer.role === "down" || peer.role === "left";
  const one = { ring, peer, x, y, r: ring.radius, down, time, leads, timer, highlighted, held };
  for (const sign of PEER_SIGNS) {
    context.save();
    sign(context, theme, one);
    context.restore();
  }
}

function drawHighlight(context, theme, { peer, x, y, r, highlighted }) {
  if (!highlighted) return;
  tracePeer(context, peer, x, y, r + 9);
  context.globalAlpha = 0.25;
  context.fillStyle = theme.accent;
  context.fill();
}

// A newcomer fills up like a progress bar while it receives the log.
function drawBody(context, theme, { peer, x, y, r, down, held, leads }) {
  tracePeer(context, peer, x, y, r);
  context.fillStyle = theme.paper;
  context.fill();
  context.clip();
  if (held < 1) {
    context.beginPath();
    context.rect(x - r, y + r - 2 * r * held, 2 * r, 2 * r * held);
  }
  context.globalAlpha = down ? 0.16 : leads ? 1 : theme.dark ? 0.24 : 0.36;
  context.fillStyle = down ? theme.down : termColour(theme, peer.term);
  context.fill();
}

// A leader without a majority has a hollow crown.
function drawCrown(context, theme, { ring, peer, leads }) {
  if (!leads && peer.role !== "leader") return;
  const { x, y, size } = crownOf(ring, peer.name);
  context.beginPath();
  for (const [dx, dy] of CROWN) context.lineTo(x + dx * size, y + (dy + 0.6) * size);
  context.closePath();
  context.lineJoin = "round";
  context.fillStyle = leads ? theme.gold : theme.paper;
  context.strokeStyle = leads ? theme.gold : theme.faint;
  context.fill();
  context.stroke();
}

// The middle of a crown: above its peer, or outside of the ring if a neighbour stands there.
export function crownOf({ spots, radius }, name) {
  const [{ x, y, angle }, size] = [spots.get(name), clamp(radius * 0.46, 5, 14)];
  const above = y - radius - 3 - 0.6 * size;
  const covers = [...spots].some(([other, spot]) => other !== name && Math.hypot(spot.x - x, spot.y - above) < radius + 0.7 * size);
  const far = radius + 3 + size;
  return covers ? { x: x + far * Math.cos(angle), y: y + far * Math.sin(angle), size } : { x, y: above, size };
}

const CROWN = [[-0.9, 0], [-1.1, -0.95], [-0.48, -0.5], [0, -1.2], [0.48, -0.5], [1.1, -0.95], [0.9, 0]];

function drawName(context, theme, { ring, peer, x, y, down, leads }) {
  const colour = down ? theme.faint : leads && peer.term !== 0 ? theme.onTerm : theme.ink;
  if (ring.namesInside) label(context, peer.name, x, y + 0.5, `${leads ? "600 " : ""}${ring.nameSize}px ${theme.font}`, colour);
}

// A cross: down. A pause sign: frozen. An exclamation mark: a faulty disk or clock.
function drawBadge(context, theme, { peer, x, y, r }) {
  const down = peer.role === "down";
  if (!down && !isFrozen(peer) && !faultLabels(peer).length) return;
  const [bx, by, size] = [x + r * 0.78, y + r * 0.78, Math.max(5, r * 0.34)];
  drawCircle(context, bx, by, size, theme.harm, theme.paper, 1.5);
  if (down) drawCross(context, bx, by, size * 0.36, theme.paper);
  else if (isFrozen(peer)) strokeLines(context, theme.paper, size * 0.28, ...[-0.27, 0.27].map((dx) => [[bx + dx * size, by - size * 0.45], [bx + dx * size, by + size * 0.45]]));
  else label(context, "!", bx, by + 0.5, `700 ${size * 1.5}px ${theme.font}`, theme.paper);
}

function tracePeer(context, peer, x, y, r) {
  context.beginPath();
  if (peer.role === "observer") context.roundRect(x - r * 0.9, y - r * 0.9, r * 1.8, r * 1.8, r * 0.2);
  else context.arc(x, y, r, 0, TAU);
}

function drawOutline(context, theme, { peer, x, y, r, down }) {
  const stands = peer.role === "candidate";
  tracePeer(context, peer, x, y, r - 0.75);
  context.strokeStyle = down ? theme.down : stands ? theme.faint : termColour(theme, peer.term);
  context.lineWidth = 1.5;
  if (stands) context.setLineDash([Math.max(3, r * 0.24), Math.max(2, r * 0.17)]);
  context.stroke();
}

// The election timer: an arc that is full at 12 o'clock and runs out clockwise. A full circle is the longest possible timeout.
function drawTimer(context, theme, { peer, x, y, r, down, time, timer }) {
  if (!peer.timer || down || !timer) return;
  const [, due, longest] = peer.timer;
  const left = clamp((due - time) / longest, 0, 1);
  context.globalAlpha = clamp(1 - left, 0.45, 0.9);
  context.lineWidth = clamp(r * 0.06, 1, 2);
  context.lineCap = "round";
  context.strokeStyle = theme.faint;
  context.beginPath();
  context.arc(x, y, r + clamp(r * 0.17, 2, 4.5), -Math.PI / 2 + (1 - left) * TAU, -Math.PI / 2 + TAU);
  context.stroke();
}

// -- Messages ------------------------------------------------------------------------------------------------------

// A message is a dot at exactly (now - sent) / (arrival - sent) of its way. Each direction of a link has a lane of its own.

// Seconds of wall time:
const SHORTEST_DOT = 0.12; // what crosses faster leaves a fading trace instead of a dot
const TRACE = 0.35; // how long a trace takes to fade
const BURST = 0.45; // how long the burst of a lost message is seen

// Returns where dots were drawn: {x, y, message}.
export function drawMessages(context, ring, theme, store, time, reducedMotion) {
  const messages = store.inFlight(time, Math.max(TRACE, BURST) * store.rate);
  const dense = messages.length > 400;
  const pace = store.rate || 1;
  const drawn = [];
  for (const message of messages) {
    const [from, to] = [ring.spots.get(message.src), ring.spots.get(message.dst)];
    if (!from || !to) continue;
    const lane = laneOf(from, to, ring.radius);
    const lost = store.lossOf(message);
    const duration = message.arrival - message.sent;
    const progress = progressOf(message, time);
    const dropped = lost && lost.fate === "dropped" && lost.time > message.sent; // by hand, while it was on its way
    const lostAt = dropped ? progressOf(message, lost.time) : lost && lost.fate !== "down" ? 0.5 : 1;
    const end = dropped ? lost.time : message.sent + duration * lostAt;
    if (lost && time > end - 1e-6) { // times are rounded: a message dropped while the clock is paused bursts at once
      const known = duration / pace < SHORTEST_DOT && (lost.fate === "down" || store.cluster().cut(message.src, message.dst)); // the ring shows why
      if (!reducedMotion && (!known || !store.rate)) drawBurst(context, theme, lane, lostAt, Math.max(0, time - end) / pace / BURST);
    } else if (time > message.arrival) {
      if (!reducedMotion && !dense && duration / pace < SHORTEST_DOT) {
        drawTrace(context, theme, lane, message, (time - message.arrival) / pace / TRACE);
      }
    } else if (!store.rate || duration / pace >= SHORTEST_DOT) {
      const [x, y] = lane.at(progress);
      const colour = lost && progress / lostAt > 0.5 ? theme.red : termColour(theme, message.term);
      drawMessage(context, theme, message, x, y, colour, lane.angle);
      if (!store.rate) drawArrow(context, [x + 10 * Math.cos(lane.angle), y + 10 * Math.sin(lane.angle)], lane.angle, 4, termColour(theme, message.term));
      drawn.push({ x, y, message });
    }
  }
  return drawn;
}

// From edge to edge, a little to the right of the line between the two peers.
function laneOf(from, to, radius) {
  const angle = Math.atan2(to.y - from.y, to.x - from.x);
  const length = Math.hypot(to.x - from.x, to.y - from.y) - 2 * radius;
  const aside = clamp(radius * 0.2, 1.5, 4);
  const [cos, sin] = [Math.cos(angle), Math.sin(angle)];
  const at = (progress, right = aside) => {
    const along = radius + length * progress;
    return [from.x + along * cos - right * sin, from.y + along * sin + right * cos];
  };
  return { angle, at };
}

const isReply = ({ kind, good }) => typeof good === "boolean" || /_reply$|^fetched$|^welcome$/.test(kind);

// Filled: a request; hollow: a reply, with + or − for yes or no; a small ring: a heartbeat; beads: log entries.
export function drawMessage(context, theme, message, x, y, colour, angle) {
  const rim = theme.dark ? "rgba(0,0,0,.5)" : "rgba(0,0,0,.4)";
  if (message.kind === "heartbeat") {
    drawCircle(context, x, y, 3, null, colour, 1.6);
  } else if (message.entries > 0) {
    for (let number = Math.min(5, message.entries) - 1; number >= 0; number--) {
      drawCircle(context, x - number * 7 * Math.cos(angle), y - number * 7 * Math.sin(angle), 3.8, colour, rim, 0.8);
    }
  } else if (isReply(message)) {
    drawCircle(context, x, y, 5, theme.paper, colour, 1.6);
    const minus = [[x - 2.5, y], [x + 2.5, y]];
    if (message.good === true) strokeLines(context, colour, 1.4, minus, [[x, y - 2.5], [x, y + 2.5]]);
    if (message.good === false) strokeLines(context, colour, 1.4, minus);
  } else {
    drawCircle(context, x, y, 5, colour, rim, 0.8);
  }
}

function drawTrace(context, theme, lane, message, age) {
  if (age >= 1) return;
  const faint = message.kind === "heartbeat" || message.kind === "append_reply" ? 0.25 : 0.6;
  context.globalAlpha = (1 - age) * faint;
  strokeLines(context, termColour(theme, message.term), message.entries > 0 ? 3 : 1.8, [lane.at(Math.min(0.9, age), 0), lane.at(1, 0)]); // on the link itself
  context.globalAlpha = 1;
}

function drawBurst(context, theme, lane, progress, age) {
  if (age >= 1) return;
  const [x, y] = lane.at(progress);
  context.globalAlpha = 1 - age;
  const ray = (angle) => [2 + 5 * age, 4 + 9 * age].map((far) => [x + far * Math.cos(angle), y + far * Math.sin(angle)]);
  strokeLines(context, theme.red, 1.6, ...[0, 1, 2, 3, 4, 5].map((number) => ray((number / 6) * TAU + 0.4)));
  context.globalAlpha = 1;
}
