// @ts-nocheck
// Draws the ring: links, peers and messages. `ring_layout.js` has where the peers stand, and `ring.js` the panel.

import { TAU, clamp, deepColour, drawArrow, drawChip, drawCircle, drawCross, formatMs, label, pairsOf, strokeLines, termColour } from "../base/drawing.js";
import { faultLabels, isFrozen } from "../run/faults.js";
import { latencyText } from "../parts/ring_texts.js";
import { progressOf } from "../run/messages.js";
import { groupOf } from "./ring_layout.js";
import { cutDirections, isOdd, latencyOf, oddDirections, usualLatency } from "../run/state.js";
import { stepsOf } from "../run/steps.js";
import { storyOf } from "../run/story.js";

// -- Places --------------------------------------------------------------------------------------------------------

// A common background behind the peers of each place. `places`: lists of names.
export function drawPlaces(context, ring, theme, places) {
  context.save();
  context.lineCap = context.lineJoin = "round";
  const width = 2 * ring.radius + clamp(ring.radius * 0.9, 8, 20);
  for (const place of places) {
    const spots = place.map((name) => ring.spots.get(name));
    context.beginPath();
    context.moveTo(spots[0].x + 0.01, spots[0].y); // a line without length would not be drawn
    for (const { x, y } of spots) context.lineTo(x, y);
    Object.assign(context, { strokeStyle: theme.line, lineWidth: width + 2 }).stroke();
    Object.assign(context, { strokeStyle: theme.paper, lineWidth: width }).stroke();
  }
  context.restore();
}

const MOST_PLACES = 5; // with more, the latencies between them would cover each other

// Between two places, the latency stands on a link: that of the leader, or else the shortest. Returns the boxes of these texts.
export function drawLatencies(context, ring, theme, cluster, meta, places) {
  if (places.length > MOST_PLACES) return [];
  const running = places.map((names) => names.filter((name) => cluster.peers.get(name).role !== "down")).filter((names) => names.length);
  const leader = cluster.leader()?.name;
  return pairsOf(running).flatMap((pair) => {
    const text = latencyText(cluster, meta, ...pair);
    if (!text) return [];
    const ends = shortestLine(ring, ...pair.map((names) => (names.includes(leader) ? [leader] : names)));
    const { x, y } = between(...ends, places.length > 3 ? 0.4 : 0.5); // lines that cross have their texts apart
    return [drawChip(context, theme, [text], x, y, theme.faint, theme.line)];
  });
}

const MOST_SLOW = 4; // links that have their latency beside them

// The latency of a link that has been slowed down stands on its outer side, where it covers no message. Returns the boxes.
export function drawSlowLinks(context, ring, theme, cluster, meta) {
  const isSlow = (ends) => latencyOf(cluster, meta, ...ends)[1] > usualLatency(cluster, meta, ...ends)[1];
  const running = [...cluster.peers.values()].filter(({ role }) => role !== "down").map(({ name }) => name);
  const slow = pairsOf(running).filter(([a, b]) => oddDirections(cluster, meta, a, b).some(isSlow) && !cutDirections(cluster, a, b));
  if (slow.length > MOST_SLOW) return [];
  return slow.map(([a, b]) => {
    const [from, to] = [a, b].map((name) => ring.spots.get(name));
    const { x, y } = between(from, to, 0.5);
    const across = Math.atan2(to.y - from.y, to.x - from.x) + TAU / 4;
    const out = (x - ring.cx) * Math.cos(across) + (y - ring.cy) * Math.sin(across) < 0 ? -1 : 1;
    return drawChip(context, theme, [latencyText(cluster, meta, [a], [b])], x + out * 30 * Math.cos(across), y + out * 15 * Math.sin(across), theme.harmInk);
  });
}

// A link ends a little before its peers.
function edgeToEdge({ radius }, from, to) {
  const part = Math.min(0.5, (radius + clamp(radius * 0.3, 1, 7)) / Math.hypot(to.x - from.x, to.y - from.y));
  return [part, 1 - part].map((one) => Object.values(between(from, to, one)));
}

// Where the line from a peer of `one` to a peer of `other` begins and ends.
function shortestLine(ring, one, other) {
  const lines = one.flatMap((a) => other.map((b) => [ring.spots.get(a), ring.spots.get(b)]));
  const lengthOf = ([from, to]) => Math.hypot(from.x - to.x, from.y - to.y);
  return lines.reduce((best, line) => (lengthOf(line) < lengthOf(best) ? line : best));
}

export const between = (from, to, part) => ({ x: from.x + (to.x - from.x) * part, y: from.y + (to.y - from.y) * part });

// A dashed wall between the sides of a partition. Returns points along it.
export function drawWalls(context, ring, theme, sides) {
  const walls = ring.gaps.filter(({ between: [one, other] }) => groupOf(sides, one) !== groupOf(sides, other));
  if (walls.length < 2) return [];
  // A wall crosses the ring at a right angle. Each gate gives the point that lies so many pixels outside of the ring.
  const gates = walls.map(({ angle }) => {
    const [x, y] = [ring.cx + ring.rx * Math.cos(angle), ring.cy + ring.ry * Math.sin(angle)];
    const out = Math.atan2(ring.rx * Math.sin(angle), ring.ry * Math.cos(angle));
    return (far) => [x + far * Math.cos(out), y + far * Math.sin(out)];
  });
  const [centre, [one, other]] = [[ring.cx, ring.cy], gates];
  const depth = Math.min(ring.radius + 0.7 * ring.ry, 0.35 * Math.hypot(...one(0).map((value, axis) => value - other(0)[axis])) + ring.radius);
  // Between two sides it runs midway between the four peers at its ends, clear of their links, unless it would touch a peer.
  const ends = walls.flatMap(({ between }) => between.map((name) => ring.spots.get(name)));
  const offMiddle = (line) => Math.hypot(...["x", "y"].map((axis, place) => line[12][place] - ends.reduce((sum, spot) => sum + spot[axis] / 4, 0)));
  const isClear = (line) => line.every(([x, y]) => [...ring.spots.values()].every((spot) => Math.hypot(spot.x - x, spot.y - y) > ring.radius + 9));
  const bends = [1, 0.8, 0.6, 0.4, 0.2].map((part) => curve(one(20), one(-depth * part), other(-depth * part), other(20)));
  const bend = bends.filter(isClear).sort((first, second) => offMiddle(first) - offMiddle(second))[0] ?? bends[0];
  context.save();
  context.lineCap = "round";
  context.setLineDash([5, 7]);
  const lines = gates.length === 2 ? [bend] : gates.map((at) => curve(centre, centre, at(-depth / 2), at(20)));
  strokeLines(context, theme.harm, 2, ...lines);
  context.restore();
  return lines.flat();
}

// Points of a cubic Bézier curve.
function curve(a, b, c, d) {
  return Array.from({ length: 25 }, (_, step) => {
    const [t, s] = [step / 24, 1 - step / 24];
    return [0, 1].map((axis) => s ** 3 * a[axis] + 3 * s * t * (s * b[axis] + t * c[axis]) + t ** 3 * d[axis]);
  });
}

// -- Links ---------------------------------------------------------------------------------------------------------

// A faint line; dashed if it is `odd` in some directions; none without a bond. `spoke`: the colour of the term, between a leader
// and its follower. `walled`: it crosses the wall of a partition, which stands for all its links.
// `reconnects`: it is drawn without a bond, too, since slow motion leaves out the handshakes.
export function drawLink(context, ring, theme, cluster, a, b, { alpha, hovered, odd, spoke, walled, reconnects }) {
  const [from, to] = [ring.spots.get(a), ring.spots.get(b)];
  const cuts = cutDirections(cluster, a, b);
  const down = [a, b].some((name) => cluster.peers.get(name).role === "down");
  const idle = !cuts && (!(reconnects || cluster.bonded(a, b)) || down);
  const isWalled = cuts && walled && (cluster.health.isolated || cluster.cut(a, b) === "partition");
  if (!hovered && (isWalled || idle)) return;
  context.save();
  context.lineCap = "round";
  if (cuts) {
    context.globalAlpha = hovered ? 1 : ring.big ? 1 : 0.4;
    const [src, dst] = cluster.cut(a, b) ? [from, to] : [to, from];
    drawCut(context, theme, src, dst, cuts === 1, hovered ? theme.accent : theme.harm);
  } else {
    const strong = spoke && !idle;
    context.globalAlpha = hovered ? 1 : odd.length ? 1 : strong ? 0.45 : alpha;
    context.setLineDash(idle ? [1.5, 4] : odd.length ? [3, 4] : []);
    const colour = hovered ? theme.accent : odd.length ? theme.harm : strong ? spoke : theme.faint;
    strokeLines(context, colour, hovered ? 2.5 : (strong || odd.length) && ring.big ? 1.5 : 1, edgeToEdge(ring, from, to));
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
const PEER_SIGNS = [drawHalo, drawHighlight, drawCrown, drawBody, drawOutline, drawTimer, drawName, drawBadge];

// `leads`: it is a leader with a majority. `timer`: how its election timer is shown, "quiet", "urgent" or not at all.
// `value`: see ring_values.js. `held`: which part of the leader's log a newcomer has received.
export function drawPeer(context, ring, theme, peer, { time, leads = false, timer = "", value = null, highlighted = false, held = 1, named = false }) {
  const { x, y } = ring.spots.get(peer.name);
  const down = peer.role === "down" || peer.role === "left";
  const one = { ring, peer, x, y, r: ring.radius, down, time, leads, timer, value, highlighted, held, named };
  for (const sign of PEER_SIGNS) {
    context.save();
    sign(context, theme, one);
    context.restore();
  }
}

// The sentence of slow motion names this peer. There its name has the same grey behind it.
function drawHalo(context, theme, { ring, peer, x, y, r, named }) {
  if (!named) return;
  tracePeer(context, peer, x, y, r + (ring.big ? 8 : 4));
  Object.assign(context, { fillStyle: theme.ink, globalAlpha: theme.dark ? 0.25 : 0.14 }).fill();
}

// In a crowd, the peers that the sentence is not about step back.
export function drawVeil(context, ring, theme, peer) {
  const { x, y } = ring.spots.get(peer.name);
  context.save();
  tracePeer(context, peer, x, y, ring.radius + 1);
  Object.assign(context, { fillStyle: theme.card, globalAlpha: 0.6 }).fill();
  context.restore();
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
  const claims = peer.role === "leader" || peer.ballot?.[0] === false; // a former leader, or a candidate past its pre-vote
  context.globalAlpha = leads ? 1 : (isFrozen(peer) && !down ? 0.16 : claims || down ? 0.7 : 0.38) * (theme.dark ? 0.72 : 1);
  context.fillStyle = down ? theme.none : (leads ? deepColour : termColour)(theme, peer.term);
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
  if (!peer.place) Object.assign(context, { strokeStyle: theme.card, lineWidth: 7 }).stroke(); // links pass behind it
  context.lineWidth = leads ? 1.5 : 1;
  context.fillStyle = leads ? deepColour(theme, peer.term) : theme.paper;
  context.strokeStyle = deepColour(theme, peer.term);
  context.fill();
  context.stroke();
}

// The middle of a crown: above its peer, or outside of the ring if a neighbour stands there.
export function crownOf({ spots, radius }, name) {
  const [{ x, y, angle }, size] = [spots.get(name), clamp(radius * 0.34, 4.5, 10)];
  const above = y - radius - 4 - 0.6 * size;
  const covers = [...spots].some(([other, spot]) => other !== name && Math.hypot(spot.x - x, spot.y - above) < radius + 1.4 * size);
  const far = radius + 3 + size;
  return covers ? { x: x + far * Math.cos(angle), y: y + far * Math.sin(angle), size } : { x, y: above, size };
}

const CROWN = [[-0.9, 0], [-1.1, -0.95], [-0.48, -0.5], [0, -1.2], [0.48, -0.5], [1.1, -0.95], [0.9, 0]];

// The name, and below it the value: bold if it is the newest, and on amber if the peer is behind.
function drawName(context, theme, { ring, peer, x, y, r, down, leads, value }) {
  const colour = down ? theme.faint : leads ? theme.paper : theme.ink;
  const nameSize = value ? Math.min(ring.nameSize, clamp(r * 0.58, 10, 16)) : ring.nameSize;
  if (ring.namesInside) label(context, peer.name, x, y + (value ? -r * 0.42 : 0.5), `${leads ? "600 " : ""}${nameSize}px ${theme.font}`, colour);
  if (!value) return;
  const size = clamp(Math.min(r * 0.62, (2.6 * r) / value.text.length), 9.5, 18);
  const [width, middle] = [(value.text.length * 0.57 + 0.6) * size, y + (ring.namesInside ? Math.max(r * 0.32, 5.5) : 0)];
  context.beginPath();
  context.roundRect(x - width / 2, middle - size / 2 - 1, width, size + 1, size / 2);
  if (value.look === "behind") Object.assign(context, { fillStyle: theme.harm }).fill();
  label(context, value.text, x, middle, `${value.look === "late" ? "" : "700 "}${size}px ${theme.font}`, value.look === "behind" ? theme.onTerm : colour);
}

// A cross: down. A pause sign: frozen. An exclamation mark: a faulty disk or clock.
function drawBadge(context, theme, { peer, x, y, r }) {
  const down = peer.role === "down";
  if (!down && !isFrozen(peer) && !faultLabels(peer).length) return;
  const [bx, by, size] = [x + r * 0.9, y + r * 0.78, Math.max(5, r * 0.36)];
  drawCircle(context, bx, by, size, down ? theme.faint : theme.harm, theme.card, 2);
  if (down) drawCross(context, bx, by, size * 0.36, theme.paper);
  else if (isFrozen(peer)) strokeLines(context, theme.onTerm, size * 0.28, ...[-0.27, 0.27].map((dx) => [[bx + dx * size, by - size * 0.45], [bx + dx * size, by + size * 0.45]]));
  else label(context, "!", bx, by + 0.5, `700 ${size * 1.5}px ${theme.font}`, theme.onTerm);
}

function tracePeer(context, peer, x, y, r) {
  context.beginPath();
  if (peer.role === "observer") context.roundRect(x - r * 0.9, y - r * 0.9, r * 1.8, r * 1.8, r * 0.2);
  else context.arc(x, y, r, 0, TAU);
}

// Only a candidate has an outline, and it is dashed.
function drawOutline(context, theme, { peer, x, y, r }) {
  if (peer.role !== "candidate") return;
  tracePeer(context, peer, x, y, r - 0.5);
  context.setLineDash([4, 3]);
  Object.assign(context, { strokeStyle: deepColour(theme, peer.term), lineWidth: peer.ballot?.[0] ? 1.25 : 2 }).stroke();
}

// The election timer is a ring at a distance from its peer, so that it is not taken for a border. What is left begins at
// 12 o'clock, and shrinks back to there. A full circle is the longest possible timeout.
function drawTimer(context, theme, { ring, peer, x, y, r, time, timer }) {
  if (!timer) return;
  const [[, due, longest], isUrgent] = [peer.timer, timer === "urgent"];
  const [radius, width] = ring.big ? [r + clamp(r * 0.2, 2.5, 5), clamp(r * (isUrgent ? 0.16 : 0.08), 1.2, 4)] : [r + 1, 1.5];
  context.globalAlpha = 0.14;
  if (isUrgent && ring.big) drawCircle(context, x, y, radius, null, deepColour(theme, peer.term), width);
  context.beginPath();
  context.arc(x, y, radius, -TAU / 4, -TAU / 4 + clamp((due - time) / longest, 0, 1) * TAU);
  Object.assign(context, { strokeStyle: deepColour(theme, peer.term), lineWidth: width, lineCap: "round", globalAlpha: isUrgent ? 1 : 0.35 }).stroke();
}

// -- Messages ------------------------------------------------------------------------------------------------------

// A message is a dart at exactly (now - sent) / (arrival - sent) of its way. One that is too fast to follow only thickens
// its link.

export const FULL_SPEED = 1; // from this pace on, the ring has fewer signs and words

// Seconds of wall time:
export const CLICKABLE = 0.25; // nobody can click on a faster message
const SHORTEST_DART = 0.12; // in slow motion
const BURST = 0.45; // how long the burst of a lost message is seen
const TRAFFIC = 1.5; // how long a link takes to get thin again, at full speed

const DART_ROOM = 16; // pixels; darts that would fill more than half of their link are small

export const WORD_HEIGHT = 16; // pixels, of the plate of a word
export const wordWidth = (word) => word.length * 5.6 + 12;

const isDart = ({ sent, arrival }, rate) => !rate || (arrival - sent) / rate >= (rate < FULL_SPEED ? SHORTEST_DART : CLICKABLE);
export const isReply = ({ kind, good }) => typeof good === "boolean" || /_reply$|^fetched$|^welcome$/.test(kind);
const linkOf = ({ src, dst }) => (src < dst ? `${src} ${dst}` : `${dst} ${src}`);

// At full speed, heartbeats and replies are no traffic: all links of the leader would always be thick.
// Slow motion leaves out what passes between followers, or all links would flash with handshakes after each repair.
export function drawTraffic(context, ring, theme, store, time) {
  const [cluster, isSlow] = [store.cluster(), store.rate < FULL_SPEED];
  const fading = (isSlow ? BURST : TRAFFIC) * store.rate;
  const { leaders } = cluster.health;
  const newest = new Map();
  for (const message of store.inFlight(time, fading)) {
    const isAside = storyOf(store) && leaders.length > 0 && !leaders.includes(message.src) && !leaders.includes(message.dst);
    const isRoutine = isAside || (!isSlow && (message.kind === "heartbeat" || isReply(message)));
    if (!isRoutine && !isDart(message, store.rate) && !store.lossOf(message)) newest.set(linkOf(message), message);
  }
  context.save();
  context.lineCap = "round";
  for (const { src, dst, arrival } of newest.values()) {
    const isGone = [src, dst].some((name) => !ring.spots.has(name) || cluster.peers.get(name).role === "down");
    if (isGone || cutDirections(cluster, src, dst) || isOdd(cluster, store.meta, src, dst)) continue;
    context.globalAlpha = clamp(2 * (1 - (time - arrival) / fading), 0, 1) * (ring.big ? 0.3 : 0.12);
    strokeLines(context, deepColour(theme, cluster.peers.get(src).term), 2.75, edgeToEdge(ring, ring.spots.get(src), ring.spots.get(dst)));
  }
  context.restore();
}

// Draws the bursts of lost messages, and returns where the others are: see `Drawn` in message_words.js.
export function placeMessages(context, ring, theme, store, time, { reducedMotion, wordFor, wall, isShown = () => true }) {
  const messages = store.inFlight(time, BURST * store.rate).filter((message) => isDart(message, store.rate));
  const isOnItsWay = ({ arrival }) => time < arrival || (time === arrival && stepsOf(store).shown !== undefined);
  const counts = new Map();
  for (const message of messages) if (isOnItsWay(message)) counts.set(linkOf(message), (counts.get(linkOf(message)) ?? 0) + 1);
  const [drawn, cluster] = [[], store.cluster()];
  for (const message of messages) {
    const [from, to] = [ring.spots.get(message.src), ring.spots.get(message.dst)];
    if (!from || !to) continue;
    const word = wordFor(message);
    if (!isShown(message, word)) continue;
    const lost = store.lossOf(message);
    const wholeLane = laneOf(from, to, ring, word);
    const isCut = wall.length > 0 && cluster.cut(message.src, message.dst) && (lost || store.viewTime === null);
    const lane = isCut ? upToWall(wholeLane, from, wall, word) : wholeLane;
    const progress = progressOf(message, time);
    const dropped = lost && lost.fate === "dropped" && lost.time > message.sent; // by hand, while it was on its way
    const lostAt = dropped ? progressOf(message, lost.time) : lost && lost.fate !== "down" ? 0.5 : 1;
    const end = dropped ? lost.time : message.sent + (message.arrival - message.sent) * lostAt;
    if (lost && time > end - 1e-6) { // times are rounded: a message dropped while the clock is paused bursts at once
      if (!reducedMotion) drawBurst(context, theme, lane, lostAt, Math.max(0, time - end) / (store.rate || 1) / BURST);
    } else if (isOnItsWay(message)) {
      const [x, y] = lane.at(progress);
      const colour = lost && progress / lostAt > 0.5 ? theme.amber : deepColour(theme, message.term);
      const [[nextX, nextY], isCrowded] = [lane.at(progress + 0.01), (counts.get(linkOf(message)) - 1) * DART_ROOM > lane.length / 2];
      drawn.push({ x, y, lane, message, word, colour, isCrowded, isCut: Boolean(isCut), angle: lane.angle ?? Math.atan2(nextY - y, nextX - x) });
    }
  }
  return drawn;
}

// From edge to edge, a little to the right of the link: a reply passes its request. It leaves room for its word.
// In a crowd it bends inwards, clear of the peers between its ends.
function laneOf(from, to, { radius, big, cx, cy }, word) {
  const [angle, distance] = [Math.atan2(to.y - from.y, to.x - from.x), Math.hypot(to.x - from.x, to.y - from.y)];
  const [cos, sin, aside] = [Math.cos(angle), Math.sin(angle), clamp(radius * 0.12, 1, 3)];
  const margin = Math.max(radius * 1.45, word ? Math.min(radius + (Math.abs(wordWidth(word) * cos) + Math.abs(WORD_HEIGHT * sin)) / 2, distance * 0.44) : 0);
  const length = Math.max(1, distance - 2 * margin);
  const [bendX, bendY] = [cx - (from.x + to.x) / 2, cy - (from.y + to.y) / 2].map((far) => (big ? 0 : far * Math.min(1.6, length / 60)));
  const at = (progress) => {
    const [way, bend] = [margin + length * progress, progress * (1 - progress)];
    return [from.x + way * cos - aside * sin + bend * bendX, from.y + way * sin + aside * cos + bend * bendY];
  };
  return { at, length };
}

// The part of a lane before the `wall` of a partition. A message gets to its end after half of its time, and stays there.
function upToWall(lane, from, wall, word) {
  const [start, end] = [lane.at(0), lane.at(1)];
  const angle = Math.atan2(end[1] - from.y, end[0] - from.x);
  const [across, down] = word ? [wordWidth(word) / 2 + 4, WORD_HEIGHT / 2 + 4] : [9, 9];
  const touches = ([x, y]) => wall.some(([wallX, wallY]) => Math.abs(wallX - x) < across && Math.abs(wallY - y) < down);
  // The wall may stand so near that the lane begins behind it. So the search begins at the middle of the sender.
  const approach = Array.from({ length: 10 }, (_, step) => [from.x + ((start[0] - from.x) * step) / 10, from.y + ((start[1] - from.y) * step) / 10]);
  const early = approach.findIndex(touches);
  if (early >= 0) return { ...lane, angle, at: () => approach[Math.max(0, early - 1)] };
  let free = 0;
  while (free < 1 && !touches(lane.at(free + 0.02))) free += 0.02;
  return { ...lane, angle, at: (progress) => lane.at(Math.min(1, 2 * progress) * free) };
}

const DART = [[1, 0], [-0.9, 0.8], [-0.45, 0], [-0.9, -0.8]];

// Filled: a request; hollow: a reply; small: a heartbeat, or one of a crowd.
export function drawDart(context, theme, message, x, y, colour, angle, isCrowded = false, isSmall = false) {
  const size = isCrowded ? 2 : isSmall || message.kind === "heartbeat" ? 4 : 6;
  context.save();
  context.translate(x, y);
  context.rotate(angle);
  context.beginPath();
  for (const [dx, dy] of DART) context.lineTo(dx * size, dy * size);
  context.closePath();
  Object.assign(context, { fillStyle: isReply(message) ? theme.paper : colour, strokeStyle: colour, lineWidth: 1.2, lineJoin: "round" });
  context.fill();
  context.stroke();
  context.restore();
}

function drawBurst(context, theme, lane, progress, age) {
  if (age >= 1) return;
  const [x, y] = lane.at(progress);
  context.globalAlpha = 1 - age;
  const ray = (angle) => [2 + 5 * age, 4 + 9 * age].map((far) => [x + far * Math.cos(angle), y + far * Math.sin(angle)]);
  strokeLines(context, theme.amber, 1.6, ...[0, 1, 2, 3, 4, 5].map((number) => ray((number / 6) * TAU + 0.4)));
  context.globalAlpha = 1;
}
