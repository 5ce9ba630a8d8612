// Draws the rows of the peers in a tall chart. Each *spell* (an interval in which a peer has one role) is a bar that is
// labelled with that role. Lengths are in pixels.
//
// row_spells.js selects the bars and their labels, role_bars.js styles them, and row_names.js names the rows.

import { clamp } from "../base/drawing.js";
import { ORDINARY_KINDS } from "../run/peer_roles.js";
import { LEAST_OUTLINED, barShapes, diamond, inkOf, isOnlyALine, lineAround } from "./role_bars.js";
import { nameShapes, sideBrackets } from "./row_names.js";
import { ALWAYS_SEEN, spellsToDraw, untilNow, victoriesIn } from "./row_spells.js";
import { BOLD, SIZE, boldLabel, colourOfTerm, label, plainPatch } from "../base/shapes.js";

/** @import {Sign} from "./chart_key.js" */
/** @import {PeerRow, Spell} from "../run/peer_roles.js" */
/** @import {WordedSpell} from "./row_spells.js" */
/** @import {Shape, Strip} from "../base/shapes.js" */
/** @import {TallView} from "./tall_view.js" */
/**
 * `lines` is the label that fits on the bar, if any.
 * @typedef {Spell & {left: number, right: number, lines: string[]}} RoleBar
 */
/**
 * The rows and their bars, laid out horizontally but not yet vertically.
 * @typedef {object} Rows
 * @property {PeerRow[]} rows
 * @property {RoleBar[][]} bars the bars of each row
 * @property {Sign[]} signs the entries for the legend
 * @property {number} leastHeight the minimum height of all rows together at which the labels still fit
 * @property {number} usualHeight the height to use if the chart is free to choose
 */

// Row heights: the minimum, enough for two lines of text, and the preferred height.
const [LEAST_ROW, TWO_LINES, FULL_ROW] = [18, 24, 32];
const ALL_ROWS = 320; // Rows get thinner if their total height would exceed this.
const DIAMOND = 14; // The space that a leader's label leaves for the diamond that marks a won election.
const LEAST_LINE = 8; // The minimum length of the line on each side of a waiting peer's label.

/** @type {(view: TallView, peerRows: PeerRow[]) => Rows} */
export function layOutRows(view, peerRows) {
  const rows = untilNow(view, peerRows);
  const usual = clamp(Math.floor(ALL_ROWS / rows.length), LEAST_ROW, FULL_ROW);
  const mostLines = usual >= TWO_LINES ? 2 : 1;
  const least = usual >= TWO_LINES ? TWO_LINES : LEAST_ROW;
  const bars = spellsToDraw(view, rows).map((spells) => spells.map((spell) => layOutBar(view, spell, mostLines)));
  const signs = rowSigns(view, rows, bars.flat());
  return { rows, bars, signs, leastHeight: least * rows.length, usualHeight: usual * rows.length };
}

/**
 * Draws the rows, dividing the strip evenly between them.
 * @type {(view: TallView, strip: Strip, rows: Rows) => Shape[]}
 */
export function rowShapes(view, strip, { rows, bars }) {
  const height = (strip.bottom - strip.top) / rows.length;
  const half = halfOfBar(height);

  const shapes = [];
  for (const [place, row] of rows.entries()) {
    const y = Math.round(strip.top + height * (place + 0.5));
    shapes.push(...nameShapes(view, rows, row, { y, height }));
    for (const bar of bars[place]) shapes.push(...spellShapes(view, bar, y, half));
    for (const spell of victoriesIn(row))
      shapes.push(...diamond(view.time.pixel(spell.start), y, Math.min(7, 0.7 * half), colourOf(view, spell)));
  }
  if (view.isWide) shapes.push(...sideBrackets(view, strip, rows));
  return shapes;
}

/** @type {(rowHeight: number) => number} Returns half the height of a bar. */
function halfOfBar(rowHeight) {
  if (rowHeight < TWO_LINES) return Math.floor(rowHeight / 2) - 2;
  return clamp(Math.floor(0.375 * rowHeight), SIZE, FULL_ROW / 2);
}

/** @type {(view: TallView, spell: WordedSpell, mostLines: number) => RoleBar} */
function layOutBar(view, spell, mostLines) {
  const { start, end, role, texts } = spell;
  const [left, right] = view.ends(start, end).map(Math.round);
  const padding = isOnlyALine(role) ? 2 * LEAST_LINE : 6;
  const room = role.kind === "leads" ? (right - left - DIAMOND) / BOLD : right - left - padding;
  /** @type {(lines: string[]) => boolean} */
  const fits = (lines) => lines.length <= mostLines && widthOf(view, lines) <= room;
  return { ...spell, left, right, lines: texts.map((text) => text.split("\n")).find(fits) ?? [] };
}

/** @param {string[]} lines */
const sizeFor = (lines) => (lines.length > 1 ? SIZE - 1 : SIZE);

/** @type {(view: TallView, lines: string[], size?: number) => number} */
const widthOf = ({ measure }, lines, size = sizeFor(lines)) => Math.max(...lines.map((text) => measure(text, size)));

/**
 * Returns the colour of a spell's leader, which is the same as in the lane of the leaders and on the curve. Rival
 * leaders in the same term get different colours, and so do separate leaderships of one peer in a protocol without
 * terms.
 * @type {(view: TallView, spell: Spell) => string}
 */
function colourOf({ content }, { start, end, role: { leader, term } }) {
  const bars = (content.leaders ?? []).filter((one) => one.leader === leader && one.term === term);
  const bar = bars.findLast((one) => one.start <= (start + end) / 2) ?? bars.at(0);
  return colourOfTerm(bar?.colour ?? term);
}

/** @type {(view: TallView, bar: RoleBar, y: number, half: number) => Iterable<Shape>} */
function* spellShapes(view, bar, y, half) {
  const { role, left, right, lines } = bar;
  if (isOnlyALine(role) && right - left < LEAST_OUTLINED) return; // It would be just a speck.
  const colour = colourOf(view, bar);
  const middle = (left + right) / 2;

  const gap = right - left > LEAST_OUTLINED && !isOnlyALine(role) ? 1 : 0;
  const box = { left, right: right - gap, y, half };
  if (isOnlyALine(role) && lines.length) yield* lineAround(box, widthOf(view, lines, SIZE));
  else yield* barShapes(role, colour, box);
  if (role.kind === "frozen" && lines.length) yield* plainPatch(middle, y, widthOf(view, lines));

  const write = role.kind === "leads" ? boldLabel : label;
  for (const [place, text] of lines.entries()) {
    const offset = SIZE * (place - (lines.length - 1) / 2);
    yield write(text, middle, y + offset, inkOf(role, colour), "center", sizeFor(lines));
  }
}

/**
 * Returns the entries for the legend. Most are needed only if a bar is too narrow for its label.
 * @type {(view: TallView, rows: PeerRow[], bars: RoleBar[]) => Sign[]}
 */
function rowSigns(view, rows, bars) {
  /** @type {(spell: Spell) => boolean} */
  const isSeen = ({ start, end, role }) => ALWAYS_SEEN.has(role.kind) || view.time.apart(start, end) >= LEAST_OUTLINED;
  const all = rows.flatMap(({ spells }) => spells).filter(isSeen);
  const bare = bars.filter((bar) => isSeen(bar) && !bar.lines.length);
  const plainColour = colourOfTerm(null);

  /** @type {(among: Spell[], kind: string, text: string) => Sign} */
  const signOf = (among, kind, text) => {
    const spell = among.findLast(({ role }) => role.kind === kind);
    const colour = spell ? colourOf(view, spell) : plainColour;
    return { text, isUsed: Boolean(spell), draw: (box) => barShapes({ kind }, colour, box) };
  };
  return [
    {
      text: "wins an election",
      isUsed: rows.some((row) => victoriesIn(row).length),
      draw: ({ right, y }) => diamond(right - 6, y, 5, plainColour),
    },
    signOf(all, "believes", "still believes it leads"),
    signOf(bare, "candidate", "candidate"),
    signOf(bare, "waits", "waits for a leader"),
    signOf(bare, "down", "down"),
    signOf(all, "frozen", "frozen: it hangs, but keeps its memory"),
    {
      text: "cut off from the majority",
      isUsed: bare.some(({ role }) => role.isCutOff && ORDINARY_KINDS.has(role.kind)),
      draw: (box) => barShapes({ kind: "waits", isCutOff: true }, plainColour, box),
    },
  ];
}
