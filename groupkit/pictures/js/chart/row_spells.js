// Decides which spells (see peer_roles.js) are visible as bars at the current time scale, and how they are labelled.
// peer_rows.js draws them. Lengths are in pixels.
//
// Only the exceptions get a label. A peer that simply follows, or waits for a leader, has none; the tooltip gives its
// role. groupkit/pictures/static/static_roles.py applies the same rules to the static image.

import { isSameRole, roleTexts } from "../run/peer_roles.js";
import { BOLD, SIZE, fitting } from "../base/shapes.js";

/** @import {PeerRow, Role, Spell} from "../run/peer_roles.js" */
/** @import {Period, Scale} from "../base/shapes.js" */
/** @import {View} from "./view.js" */
/**
 * `lines` is the label that fits on the bar, if any. It can name the role, say that the peer is cut off, or both.
 * @typedef {Spell & {left: number, right: number, lines: string[], namesRole: boolean, namesCutOff: boolean}} RoleBar
 */

export const ALWAYS_SEEN = new Set(["leads", "down", "frozen"]);
export const DIAMOND = 7; // Half the width of the diamond that marks a won election.
export const CUT_OFF_TEXT = "cut off";
const CLAIMS = new Set(["leads", "believes"]);
const THINNEST = 2; // A gap narrower than this does not split a bar.
const MIN_RIVALRY = 12; // Followers name their leader if another peer leads for at least this long at the same time.
const PADDING = 4;
/** @type {Role} The role of a bar that merges the spells in which a peer is cut off, and does nothing else of note. */
const ONLY_CUT_OFF = { kind: "cut_off", leader: null, term: null, title: "", isCutOff: true };

/** @type {(view: View, rows: PeerRow[]) => PeerRow[]} Clips the rows to the time that the run has reached. */
export function untilNow({ end }, rows) {
  return rows.map(({ names, spells }) => {
    const begun = spells.filter(({ start }) => start <= end);
    return { names, spells: begun.map((spell) => ({ ...spell, end: Math.min(spell.end, end) })) };
  });
}

/**
 * Returns the spells that begin by winning an election. An election takes only milliseconds, so it is marked with a
 * symbol rather than a bar.
 * @param {PeerRow} row
 */
export const victoriesIn = ({ spells }) => spells.filter(({ cause }) => cause === "elected");

/** @type {(row: PeerRow) => Period[]} Returns the periods in which the peers of a row are cut off, in any role. */
export function cutOffPeriods({ spells }) {
  /** @type {Period[]} */
  const periods = [];
  for (const { start, end } of spells.filter(({ role }) => role.isCutOff)) {
    const last = periods.at(-1);
    if (last?.end === start) last.end = end;
    else periods.push({ start, end });
  }
  return periods;
}

/** @type {(view: View, rows: PeerRow[]) => RoleBar[][]} Returns the bars of each row, from left to right. */
export function barsOfRows(view, rows) {
  const claims = rows.flatMap(({ spells }) => spells.filter(({ role }) => CLAIMS.has(role.kind)));

  return rows.map((row) => {
    const textsOf = (/** @type {Spell} */ spell) => spellTexts(spell, row, hasRival(view.time, spell, claims));
    const simplified = row.spells.map((spell) =>
      spell.role.isCutOff && !textsOf(spell).length ? { ...spell, role: ONLY_CUT_OFF } : spell,
    );

    const bars = [];
    let isCutOffNamed = false; // One label is enough for each period in which the peer is cut off.
    for (const spell of visibleSpells(view.time, simplified)) {
      const bar = labelledBar(view, spell, textsOf(spell), spell.role.isCutOff && !isCutOffNamed);
      isCutOffNamed = spell.role.isCutOff && (isCutOffNamed || bar.namesCutOff);
      bars.push(bar);
    }
    return bars;
  });
}

/**
 * Returns the spells that are wide enough to see, or too important to omit. Neighbours with the same role are merged.
 * @type {(time: Scale, spells: Spell[]) => Spell[]}
 */
function visibleSpells(time, spells) {
  /** @type {(spell: Spell) => boolean} */
  const canBeSeen = (spell) =>
    time.apart(spell.start, spell.end) >= 1 || ALWAYS_SEEN.has(spell.role.kind) || spell === spells.at(-1);

  /** @type {Spell[]} */
  const visible = [];
  for (const spell of spells.filter(canBeSeen)) {
    const last = visible.at(-1);
    if (last && time.apart(last.end, spell.start) < THINNEST && isSameRole(last.role, spell.role)) last.end = spell.end;
    else visible.push({ ...spell });
  }
  return visible;
}

/**
 * Whether a follower's leader and another peer both claim to lead during its spell. A label then says whom it follows.
 * @type {(time: Scale, spell: Spell, claims: Spell[]) => boolean}
 */
function hasRival(time, spell, claims) {
  /** @type {(...spells: Spell[]) => boolean} */
  const overlap = (...spells) =>
    time.apart(Math.max(...spells.map(({ start }) => start)), Math.min(...spells.map(({ end }) => end))) >= MIN_RIVALRY;
  const during = spell.role.kind === "follows" ? claims.filter((claim) => overlap(spell, claim)) : [];
  const own = during.filter(({ role }) => role.leader === spell.role.leader);
  return own.some((one) => during.some((other) => other !== one && overlap(spell, one, other)));
}

/**
 * Returns the alternative labels for a spell's role, the most detailed first, or none if the role is routine.
 * @type {(spell: Spell, row: PeerRow, isContested: boolean) => string[]}
 */
function spellTexts({ end, role, cause }, row, isContested) {
  if (role === ONLY_CUT_OFF) return [];
  const texts = roleTexts({ ...role, isCutOff: false });
  switch (role.kind) {
    case "believes":
      return ["still believes it leads", "believes it leads"];
    case "follows":
      return role.title || isContested ? texts : [];
    case "waits":
      if (cause === "stepped_down") return ["stepped down"];
      if (winsAfterTimeoutAt(row, end)) return ["times out"];
      return role.title ? texts : [];
    case "up":
      return role.title ? texts : [];
    default:
      return texts;
  }
}

/** @type {(row: PeerRow, time: number) => boolean} */
function winsAfterTimeoutAt({ spells }, time) {
  const first = spells.findIndex(({ start, cause }) => start === time && cause === "timed_out");
  return first >= 0 && spells.slice(first).find(({ role }) => role.kind !== "candidate")?.cause === "elected";
}

/** @type {(view: View, spell: Spell, texts: string[], needsCutOff: boolean) => RoleBar} */
function labelledBar(view, spell, texts, needsCutOff) {
  const { start, end, role } = spell;
  const [left, right] = view.ends(start, end).map(Math.round);
  const isLine = role.kind === "waits" && !role.isCutOff;
  const margin = CLAIMS.has(role.kind) || role.kind === "candidate" || isLine ? DIAMOND + PADDING : PADDING;
  const room = (right - left - margin) / (role.kind === "leads" ? BOLD : 1);
  const bar = { ...spell, left, right };

  const longer = texts.length ? texts.map((text) => `${CUT_OFF_TEXT}, ${text}`) : [CUT_OFF_TEXT];
  const withCutOff = needsCutOff ? fitting(longer, room - 3, view.measure) : "";
  if (withCutOff) return { ...bar, lines: [withCutOff], namesRole: true, namesCutOff: true };

  const text = fitting(texts, room, view.measure);
  const lines = text ? [text] : isLine ? inTwoLines(view, texts.at(-1) ?? "", right - left - DIAMOND) : [];
  return { ...bar, lines, namesRole: lines.length > 0, namesCutOff: false };
}

/**
 * Returns the words of a two-word label if each fits in `width`. Only a label without a bar has the height for this.
 * @type {(view: View, text: string, width: number) => string[]}
 */
function inTwoLines({ measure }, text, width) {
  const words = text.split(" ");
  return words.length === 2 && words.every((word) => measure(word, SIZE - 1) <= width) ? words : [];
}
