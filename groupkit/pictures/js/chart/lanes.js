// Builds and draws the lanes of the chart: leaders, stuck clients and faults.
//
// A *lane* is a named horizontal strip, and a *piece* is a labelled box in a lane. geometry.js defines the other
// terms, and decides the order of the lanes. The functions here return only lanes that contain a piece.
//
// Each kind of fault gets its own lane as long as there is space, and the remaining kinds share the last lane. Faults
// that overlap in one lane are split into pieces, so that each piece represents all the faults that are active during
// it.

import { FAULT_LANES, PAUSED_SUBJECTS } from "../base/constants.js";
import {
  SIZE,
  area,
  colourOfTerm,
  durationText,
  fitting,
  label,
  lengthOf,
  pill,
  plainPatch,
  stripes,
} from "../base/shapes.js";

/** @import {Band, Bar, Span} from "./geometry.js" */
/** @import {View} from "./view.js" */
/** @import {Point, Scale, Shape, Strip} from "../base/shapes.js" */
/**
 * The colours of a piece: its fill, and the colour of a label on it or next to it. Without `inkBesideIt`, no label is
 * placed next to the piece.
 * @typedef {[fill: string, opacity: number, inkOnIt: string, inkBesideIt?: string]} Tone
 */
/**
 * A labelled box in a lane.
 *
 * - `texts`: alternative labels, longest first.
 * - `bars`: the faults or marks that the piece represents.
 * - `lasts`: the piece has not ended, and gets an arrowhead if there is space.
 * - `isSequel`: the piece continues the one before it, so its label may be placed close to earlier pieces.
 * @typedef {{start: number, end: number, tone: Tone, texts: string[], bars: Bar[], lasts?: boolean, isStriped?: boolean, isSequel?: boolean}} Piece
 */
/**
 * `look` is the kind of content, such as the `look` of the lane's bands. `key` distinguishes lanes with the same
 * `look`. With `hasRoomForTexts`, labels may be placed next to pieces, however many pieces there are. A lane
 * `isAlarm` if it marks lost writes or a violation.
 * @typedef {{name: string, pieces: Piece[], look?: string, key?: string, hasRoomForTexts?: boolean, isAlarm?: boolean}} Lane
 */

/** @type {Record<string, Tone>} */
const TONES = {
  stuck: ["slate", 0.22, "soft", "soft"],
  fault: ["amber", 0.24, "amber_text", "amber_text"],
  lastingFault: ["amber", 0.5, "ink", "amber_text"],
  violation: ["red", 0.95, "paper", "red"],
};
const JOINED = 24; // waits that are at most this many pixels apart are merged into one piece
const APART = 14; // the minimum gap between a label and another piece, in pixels
const HEAD = 6; // the length of an arrowhead, in pixels
const [NARROW, TOUCHING] = [6, 3]; // in pixels: faults narrower than NARROW are merged if closer than TOUCHING
const MOST_NAMES = 3; // a label lists up to this many peers or links; above that, it shows a count
export const MOST_LISTED = 6; // the maximum number of faults listed in a label or a menu
// In a lane with more pieces than this, only ongoing ones get a label next to them, unless the lane has `hasRoomForTexts`.
const MOST_BESIDE = 6;

// The subjects of the faults whose lane (see FAULT_LANES) says what kind of fault it is. A piece then only needs to say
// who is affected (BY_MEMBERS) or by how much (BY_VALUE). Pieces in the other lanes keep their full labels.
const BY_MEMBERS = new Set(["down", ...PAUSED_SUBJECTS, "isolated", "cut"]);
const BY_VALUE = new Set(["split", "loss", "latency", "duplicate", "reorder"]);
const LANE_ORDER = [...Object.values(FAULT_LANES), "Events"];
export const OLD_LEADER = "Old leader"; // the name, and also the key, of the lane for leaders without a majority
export const ORIGINAL = "Original"; // likewise for the lane for the leaders of a fork's original

/**
 * Returns the lane for one row of `View.leaderRows`. Peers that lead at the same time are in different rows.
 * @type {(bars: Bar[], row: number) => Lane}
 */
export function leaderLane(bars, row) {
  const isOriginal = bars[0].look === "original";
  const name = isOriginal ? ORIGINAL : bars[0].look === "minority" ? OLD_LEADER : row ? "Also leads" : "Leader";
  const pieces = bars.map((bar) => {
    const colour = isOriginal ? "quiet" : colourOfTerm(bar.colour ?? bar.term);
    /** @type {Tone} */
    const tone = bar.look === "minority" ? [colour, 0.1, "quiet"] : [colour, 0.15, colour];
    const names = new Set([bar.leader, bar.nameLabel || bar.leader]);
    return { start: bar.start, end: bar.end, tone, texts: [leaderText(bar), ...names], bars: [] };
  });
  return { name, pieces };
}

/** @param {Bar} bar */
function leaderText({ look, leader, term, labels: [fullest] }) {
  if (look === "minority") return `${leader}: no majority`;
  return term ? `${leader} · term ${term}` : fullest;
}

/**
 * Returns the lane for the clients' waits, unless there are none.
 * @type {(waits: Band[], time: Scale) => Lane[]}
 */
export function waitLanes(waits, time) {
  const name = waits.every((wait) => wait.is_failing) ? "Client failing" : "Client stuck";
  return waits.length ? [{ name, look: "stuck", pieces: waitPieces(waits, time) }] : [];
}

/** @type {(band: Band) => Piece} */
function pieceOfBand(band) {
  const atLeast = band.began_earlier ? "≥ " : ""; // its start is not in the recording
  const texts = [atLeast + durationText(lengthOf(band))];
  return { start: band.start, end: band.end, tone: TONES.stuck, texts, bars: [], lasts: band.open };
}

/**
 * Returns the pieces for clients' waits. Waits that are close together are merged into one piece, which is labelled
 * with their number and durations.
 * @type {(waits: Band[], time: Scale) => Piece[]}
 */
function waitPieces(waits, time) {
  /** @type {Band[][]} */
  const chains = [];
  let reached = -Infinity;
  for (const wait of waits.toSorted((one, other) => one.start - other.start)) {
    if (time.apart(reached, wait.start) > JOINED) chains.push([]);
    chains[chains.length - 1].push(wait);
    reached = Math.max(reached, wait.end);
  }
  return chains.map((chain) => {
    const longest = chain.reduce((one, other) => (lengthOf(other) > lengthOf(one) ? other : one));
    const piece = pieceOfBand(longest);
    const [start, end] = [chain[0].start, Math.max(...chain.map((wait) => wait.end))];
    if (time.apart(lengthOf(longest), end - start) < 1) return piece; // the longest wait covers the others
    const count = `${chain.length} waits`;
    // The shortest duration shows the reader how long a wait has to be in order to be counted.
    const [least, most] = [durationText(Math.min(...chain.map(lengthOf))), piece.texts[0]];
    const range = least === most ? `${most} each` : `${least} to ${most}`;
    return {
      ...piece,
      start,
      end,
      texts: [`${count}, ${range}`, `${count}, up to ${most}`, count],
      lasts: chain.some(({ open }) => open),
    };
  });
}

/**
 * Returns the lanes for faults and marks, ordered by when each kind first occurs. The number of lanes is limited to
 * `room`, or to one if `room` is smaller than that.
 * @type {(bars: Bar[], time: Scale, room: number) => Lane[]}
 */
export function faultLanes(bars, time, room) {
  /** @type {Map<string, Bar[]>} */
  const kinds = new Map();
  for (const bar of bars.toSorted((one, other) => one.start - other.start)) {
    const name = laneName(bar);
    if (!kinds.has(name)) kinds.set(name, []);
    kinds.get(name)?.push(bar);
  }
  const lanes = [...kinds];
  const shared =
    lanes.length > Math.max(1, room) ? lanes.splice(Math.max(0, room - 1)).flatMap(([, some]) => some) : [];
  lanes.sort(([one], [other]) => LANE_ORDER.indexOf(one) - LANE_ORDER.indexOf(other));
  const named = lanes.map(([name, some]) => ({ name, pieces: faultPieces(some, time, true) }));
  const rest = shared.some(({ look }) => look === "mark") ? "Events" : named.length ? "Other faults" : "Faults";
  return shared.length ? [...named, { name: rest, pieces: faultPieces(shared, time, false) }] : named;
}

/** @param {Bar} bar Returns the name of the lane for its kind. */
export function laneName({ look, subject }) {
  if (look === "mark" || look === "violation") return "Events";
  return /** @type {Record<string, string>} */ (FAULT_LANES)[subject] ?? "Network";
}

/**
 * Splits the bars of one lane into pieces. `isNamed` is true if the lane's name already says what kind of fault they
 * are.
 * @type {(bars: Bar[], time: Scale, isNamed: boolean) => Piece[]}
 */
function faultPieces(bars, time, isNamed) {
  const [periods, instants] = [bars.filter((bar) => lengthOf(bar) > 0), bars.filter((bar) => lengthOf(bar) <= 0)];
  const moments = [...new Set(periods.flatMap(({ start, end }) => [start, end]))].sort((a, b) => a - b);
  // Sort the latest first, so that the next fault to start is at the end of the array.
  const waiting = periods.toSorted((one, other) => other.start - one.start);
  const stretches = instants.map((bar) => ({ start: bar.start, end: bar.end, bars: [bar] }));
  /** @type {Bar[]} */
  let during = [];
  for (const [place, start] of moments.entries()) {
    during = during.filter(({ end }) => end > start);
    while (waiting.at(-1)?.start === start) during.push(...waiting.splice(-1));
    if (during.length) stretches.push({ start, end: moments[place + 1], bars: [...during] });
  }
  // Merge narrow intervals that touch each other into one piece.
  /** @type {(typeof stretches[0] & {isNarrow: boolean})[]} */
  const joined = [];
  for (const stretch of stretches.sort((one, other) => one.start - other.start)) {
    const [last, isNarrow] = [joined.at(-1), time.apart(stretch.start, stretch.end) < NARROW];
    if (last?.isNarrow && isNarrow && time.apart(last.end, stretch.start) < TOUCHING) {
      last.end = Math.max(last.end, stretch.end);
      last.bars.push(...stretch.bars);
    } else joined.push({ ...stretch, isNarrow });
  }
  return joined.map(({ start, end, bars: some }) => faultPiece(start, end, [...new Set(some)], isNamed));
}

/** @type {(start: number, end: number, bars: Bar[], isNamed: boolean) => Piece} */
export function faultPiece(start, end, bars, isNamed) {
  const [{ look }] = bars;
  const lasts = bars.some((bar) => bar.lasts && bar.end === end);
  const tone =
    look === "violation" ? TONES.violation : look === "mark" ? TONES.stuck : lasts ? TONES.lastingFault : TONES.fault;
  return { start, end, tone, texts: faultTexts(bars, isNamed), bars, lasts };
}

/** @type {(bars: Bar[], isNamed: boolean) => string[]} */
function faultTexts(bars, isNamed) {
  const [{ look, subject }] = bars;
  const untimed = (/** @type {Bar} */ { labels }) => labels.filter((text) => !text.includes("{duration}"));
  const listed = (/** @type {(string | undefined)[]} */ texts) => [...new Set(texts)].join("; ");
  const count = bars.length > 1 ? [`${bars.length} ${look === "mark" ? "events" : "faults"}`] : [];
  if (bars.length > MOST_LISTED) return count;
  if (isNamed && BY_VALUE.has(subject)) return [listed(bars.map(({ valueLabel }) => valueLabel)), ...count];
  if (isNamed && bars.some((bar) => bar.placeLabel)) {
    const who = bars.map((bar) => bar.placeLabel || bar.members.join(", "));
    return [listed(bars.map((bar) => bar.name)), listed(who), ...count];
  }
  if (isNamed && BY_MEMBERS.has(subject) && !bars.some((bar) => bar.isPartlyHealed)) {
    const members = [...new Set(bars.flatMap((bar) => bar.members))].sort();
    const counted = members.length > 1 ? [`${members.length} ${subject === "cut" ? "links" : "peers"}`] : [];
    return members.length > MOST_NAMES
      ? counted
      : [`${members.join(", ")} ${subject}`, members.join(", "), members.join(" "), ...counted];
  }
  return bars.length > 1 ? [listed(bars.map((bar) => untimed(bar)[0])), ...count] : untimed(bars[0]);
}

/**
 * Returns the shapes of a lane, except for its name.
 *
 * A label is drawn on its piece. If the piece is too narrow, the label may go next to it, where the lane is free.
 * Otherwise the information is available only in the tooltip.
 * @type {(view: View, lane: Lane, strip: Strip) => Shape[]}
 */
export function laneShapes(view, { pieces, hasRoomForTexts }, strip) {
  const { time } = view;
  const y = (strip.top + strip.bottom) / 2;
  /** @type {Shape[]} */
  const bars = [pill(time.first, Math.floor(y), time.last, Math.floor(y) + 1, "slate", 0.12, 0)];
  const labels = [];
  const taken = pieces.map(({ start, end }) => view.ends(start, end));
  const allowsBeside = pieces.length <= MOST_BESIDE || hasRoomForTexts;

  for (const piece of pieces.toSorted((one, other) => lengthOf(other) - lengthOf(one))) {
    const outline = outlineOf(view, piece);
    const inside = labelOn(view, piece, outline, y);
    bars.push(...pieceShapes(piece, outline, strip));
    labels.push(...inside);

    const [, , , inkBeside] = piece.tone;
    if (inside.length || !inkBeside || !(allowsBeside || piece.lasts)) continue;
    const place = placeBeside(view, piece, taken);
    if (!place) continue;
    taken.push([place.left, place.right]);
    labels.push(pill(place.left - 4, strip.top, place.right + 4, strip.bottom, "paper"));
    labels.push(label(place.text, place.left, y, inkBeside, "left"));
  }
  return [...bars, ...labels];
}

/**
 * The horizontal extent of a piece. `last` is the right edge as drawn, which can leave a gap before the next piece.
 * @typedef {{left: number, right: number, last: number, isWide: boolean, hasHead: boolean}} Outline
 */

/** @type {(view: View, piece: Piece) => Outline} */
function outlineOf(view, { start, end, lasts = false }) {
  const [left, right] = view.ends(start, end);
  const isWide = right - left > 4;
  const hasHead = lasts && (end <= view.time.high || view.isHeld) && right - left > 2 * HEAD;
  const last = isWide && right < view.time.last - 0.5 ? right - 1 : right;
  return { left, right, last, isWide, hasHead };
}

/** @type {(piece: Piece, outline: Outline, strip: Strip) => Shape[]} */
function pieceShapes({ tone: [colour, opacity], isStriped }, { left, right, last, isWide, hasHead }, { top, bottom }) {
  /** @type {Point[]} */
  const arrow = [
    [left, top],
    [right - HEAD, top],
    [right, (top + bottom) / 2],
    [right - HEAD, bottom],
    [left, bottom],
  ];
  const radius = Math.min(3, (last - left) / 3);
  const paper = hasHead ? area(arrow, "paper", 1, [3, 1, 0, 1, 3]) : pill(left, top, last, bottom, "paper", 1, radius);
  const fill = { ...paper, colour, opacity: isWide ? opacity : Math.max(opacity, 0.6) };
  return [paper, fill, ...(isStriped ? stripes(left, top, hasHead ? right - HEAD : last, bottom) : [])];
}

/**
 * Returns the label to draw on a piece, or an empty array if none of its texts fits.
 * @type {(view: View, piece: Piece, outline: Outline, y: number) => Shape[]}
 */
function labelOn({ measure }, { texts, tone: [, , ink], isStriped }, { left, right, last, hasHead }, y) {
  const text = fitting(texts, right - left - (hasHead ? 8 : 5), measure);
  if (!text) return [];
  const middle = (left + last - (hasHead ? 3 : 0)) / 2;
  return [...(isStriped ? plainPatch(middle, y, measure(text, SIZE)) : []), label(text, middle, y, ink)];
}

/**
 * Returns the first of a piece's texts that fits next to it, and its position. `taken` lists the occupied parts of the
 * lane.
 * @type {(view: View, piece: Piece, taken: Span[]) => {text: string, left: number, right: number} | undefined}
 */
function placeBeside(view, piece, taken) {
  const { time, measure } = view;
  const [ownLeft, ownRight] = view.ends(piece.start, piece.end);
  /** @type {(left: number, right: number, other: Span) => boolean} */
  const isClear = (left, right, [otherLeft, otherRight]) => {
    const mayTouch = otherRight === ownRight || (piece.isSequel && otherRight < ownRight);
    return right + (otherLeft === ownLeft ? 0 : APART) < otherLeft || otherRight + (mayTouch ? 0 : APART) < left;
  };

  for (const text of piece.texts) {
    const width = measure(text, SIZE);
    // A label to the left of a fault would suggest that the fault began earlier. So it goes there only if it would not
    // fit between the fault and the right edge of the chart.
    const onlyAfter = piece.bars.length && ownRight + 5 + width < time.last;
    for (const left of onlyAfter ? [ownRight + 5] : [ownRight + 5, ownLeft - 5 - width]) {
      const right = left + width;
      const isInside = left > time.first && right < time.last;
      if (isInside && taken.every((other) => isClear(left, right, other))) return { text, left, right };
    }
  }
  return undefined;
}
