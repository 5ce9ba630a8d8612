// The words on the messages of the ring, while they are slow enough to read. A word has the place of its message's dart.

import { drawArrow, drawCircle, label, strokeLines } from "../base/drawing.js";
import { WORD_HEIGHT, wordWidth } from "./ring_drawing.js";
import { boxAround, overlap } from "./ring_labels.js";
import { storyOf } from "../run/story.js";

/** @import {Box, Ring} from "./ring_labels.js" */
/** @typedef {{message: any, x: number, y: number, angle: number, colour: string, word: string, isCut?: boolean}} Drawn */

const MOST_WORDS = 8; // more messages with a word are a crowd
const MOST_EXAMPLES = 4;
const TAIL = 18; // pixels
const SIDESTEPS = [0, 8, -8, 16, -16, 24, -24, 32, -32]; // pixels across the way of a message

/**
 * The word of a message, or "" if it is routine. That of a user's protocol is its kind.
 * @type {(message: any, store: any, cluster: any) => string}
 */
export function wordOf({ number, kind, good, src, dst, isPre }, store, { peers }) {
  const ofScene = storyOf(store)?.words;
  if (ofScene) return ofScene[number] ?? "";
  if (!store.meta.messages.includes(kind)) return good === false ? `${kind}: no` : kind;
  if (isPre && [...peers.values()].some(({ ballot }) => ballot && !ballot[0])) return ""; // a real election has overtaken it
  if (kind === "vote_reply" && storyOf(store) && store.slowPhase === "won") return ""; // it comes too late to matter
  if (kind === "vote_reply") return good ? "yes" : "no";
  if (kind.endsWith("vote")) return kind === "vote" ? "vote?" : "pre-vote?";
  const isFirst = /^(heartbeat|append)$/.test(kind) && peers.get(dst).leader !== src && peers.get(dst).role !== "down"; // of a new leader
  if (!isFirst) return "";
  return kind === "append" ? "entry" : "heartbeat";
}

/**
 * Whether so many messages have a word that they are drawn as dots. The requests of three candidates always cross.
 * @type {(drawn: Drawn[]) => boolean}
 */
export function isCrowd(drawn) {
  const messages = drawn.filter(({ word }) => word).map(({ message }) => message);
  const candidates = new Set(messages.map(candidateOf).filter(Boolean));
  return messages.length > MOST_WORDS || candidates.size > 2;
}

/** @type {(message: any) => string} the peer whose election a message is about, or "" */
function candidateOf({ kind, src, dst }) {
  if (kind === "vote" || kind === "prevote") return src;
  return kind === "vote_reply" ? dst : "";
}

/**
 * The messages of one candidate in a crowd. They keep their words, as an example for the dots of its rivals.
 * @type {(drawn: Drawn[]) => Drawn[]}
 */
export function ofFirstCandidate(drawn) {
  const worded = drawn.filter(({ word }) => word);
  const [first] = worded
    .map(({ message }) => candidateOf(message))
    .filter(Boolean)
    .sort();
  const examples = worded.filter(({ message }) => candidateOf(message) === first);
  return examples.length <= MOST_EXAMPLES ? examples : [];
}

/**
 * The messages whose word covers no peer, no other word and none of the `texts`. The oldest come first, so each keeps its word.
 * Those that a partition stops come last. With `maySidestep`, a message without room is moved a little off its way.
 * @type {(drawn: Drawn[], ring: Ring, texts: Box[], maySidestep?: boolean) => Map<Drawn, Box>}
 */
export function withRoomForWords(drawn, { spots, radius, big }, texts, maySidestep = false) {
  const boxes = new Map();
  const bodies = [...spots.values()].map(({ x, y }) => boxAround(x, y, 1.2 * radius));
  const oldestFirst = drawn.filter(({ word }) => word).reverse();
  for (const one of oldestFirst.toSorted((a, b) => Number(a.isCut) - Number(b.isCut))) {
    for (const aside of maySidestep && !one.isCut ? SIDESTEPS : [0]) {
      const [x, y] = [one.x - aside * Math.sin(one.angle), one.y + aside * Math.cos(one.angle)];
      const box = boxAround(x, y, wordWidth(one.word), big ? WORD_HEIGHT + 1 : 2 * WORD_HEIGHT); // a crowd needs air
      const coversText = [...boxes.values(), ...texts].some((other) => overlap(box, other) > 0);
      const coversPeer = bodies.some((body) => overlap(box, body) > 20); // the corners of both boxes are empty
      if (coversText || coversPeer) continue;

      boxes.set(Object.assign(one, { x, y }), box);
      break;
    }
  }
  return boxes;
}

/**
 * A message in a crowd, with a tail that shows where it comes from. A reply is hollow, and a refusal is a cross.
 * @type {(context: CanvasRenderingContext2D, theme: any, drawn: Drawn, isHollow: boolean) => void}
 */
export function drawDot(context, theme, { message, x, y, angle, colour }, isHollow) {
  const behind = (/** @type {number} */ far) => [x - far * Math.cos(angle), y - far * Math.sin(angle)];
  context.save();
  context.globalAlpha *= 0.4;
  strokeLines(context, colour, 1.5, [behind(5), behind(TAIL)]);
  context.restore();

  if (message.good === false) label(context, "×", x, y, `bold 15px ${theme.font}`, theme.ink);
  else drawCircle(context, x, y, 3, isHollow ? theme.paper : colour, colour, 1.2);
}

/**
 * A plate with a tip in the direction of flight. As with darts, that of a reply is hollow.
 * @type {(context: CanvasRenderingContext2D, theme: any, drawn: Drawn, isHollow: boolean) => void}
 */
export function drawWord(context, theme, { word, x, y, angle, colour }, isHollow) {
  const [across, down, cos, sin] = [wordWidth(word) / 2, WORD_HEIGHT / 2, Math.cos(angle), Math.sin(angle)];
  const far = Math.min(across / Math.abs(cos), down / Math.abs(sin)) + 4;
  const isLost = colour === theme.amber; // light type is hard to read on amber
  const [fill, ink] = isHollow || isLost ? [theme.paper, theme.ink] : [colour, theme.paper];
  drawArrow(context, [x + far * cos, y + far * sin], angle, 6, colour);
  context.beginPath();
  context.roundRect(x - across, y - down, 2 * across, WORD_HEIGHT, down);
  Object.assign(context, { fillStyle: fill, strokeStyle: colour, lineWidth: 1.2 }).fill();
  context.stroke();
  label(context, word, x, y + 0.5, `11px ${theme.font}`, ink);
}
