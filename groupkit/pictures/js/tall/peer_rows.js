// Draws the rows of the widget Leadership; peer_roles.js says what is in them. Lengths are pixels.
//
// Each spell is a bar with its role in words. Only a leader has the full colour of its term, and its followers have a
// tint of it. An amber fill is a fault, and an outline is a claim to lead, so one bar can show both. All bars are
// opaque, or the grey of an outage would mix with their colours.

import { clamp } from "../base/drawing.js";
import { ORDINARY_KINDS, isSameRole, roleTexts } from "../run/peer_roles.js";
import {
  BOLD,
  SIZE,
  area,
  colourOfTerm,
  fitting,
  label,
  line,
  pill,
  plainPatch,
  rectangle,
  stripes,
} from "../base/shapes.js";

/** @import {Chart} from "../chart/chart_layout.js" */
/** @import {Sign} from "./chart_key.js" */
/** @import {PeerRow, Role, Spell} from "../run/peer_roles.js" */
/** @import {Measure, Point, Shape} from "../base/shapes.js" */
/** @import {LeadershipChart} from "./tall_chart.js" */
/** @typedef {{left: number, right: number, y: number, half: number}} Box `y` is its middle, and `half` half its height */

const [LEAST_ROW, FULL_ROW] = [18, 32];
const ALL_ROWS = 320; // Rows get thinner when together they would be higher than this.
const THINNEST = 2; // A leader or a fault has at least this width, however short it was.
const LEAST_OUTLINED = 6; // A narrower bar has no room for an outline.
const DIAMOND = 14; // The words of a leader leave room for it.
const LEAST_LINE = 8; // On each side of the words of a peer that waits.
const LEAST_WORDED = 48; // A narrower bar has no room for the words "cut off".
const ALWAYS_SEEN = new Set(["leads", "down", "frozen"]);
/** @type {Role} It stands for several spells. */
const CUT_OFF = { kind: "up", leader: null, term: null, title: "", isCutOff: true };

/** @param {number} count of the rows */
export const rowHeight = (count) => clamp(Math.floor(ALL_ROWS / count), LEAST_ROW, FULL_ROW);

/** @param {number} count of the rows */
const halfOfBar = (count) => Math.min(12, Math.floor(rowHeight(count) / 2) - 2);

/** @type {(chart: LeadershipChart, rows: PeerRow[]) => Iterable<Shape>} */
export function* rowShapes(chart, rows) {
  const height = rowHeight(rows.length);
  const half = halfOfBar(rows.length);
  for (const [place, row] of rows.entries()) {
    const y = Math.round(chart.top + height * (place + 0.5));
    yield* nameShapes(chart, row, y, height, place > 0 && place === rows.length - 1);
    for (const spell of visibleSpells(chart, row))
      yield* spellShapes(chart, spell, textOn(chart, spell, row, half), y, half);
    for (const { start, role } of victoriesIn(row))
      yield* diamond(chart.time.pixel(start), y, Math.min(7, 0.7 * half), colourOf(chart, role));
  }
}

/**
 * If rows are shared, those of the peers that were cut off come first. Brackets in the margin count the peers of both parts.
 * @type {(chart: Chart, rows: PeerRow[]) => Iterable<Shape>}
 */
export function* sideBrackets({ time, top }, rows) {
  const boundary = rows.findIndex(({ spells }) => !spells.some(({ role }) => role.isCutOff));
  if (boundary < 1 || rows.every(({ names }) => names.length === 1)) return;

  const [x, height] = [Math.round(time.last) + 8.5, rowHeight(rows.length)];
  for (const [first, end] of [
    [0, boundary],
    [boundary, rows.length],
  ]) {
    const [upper, lower] = [top + height * first + 4, top + height * end - 4];
    const count = rows.slice(first, end).flatMap(({ names }) => names).length;
    const [colour, ...lines] = first
      ? ["quiet", "the", `other ${count}`]
      : ["amber_text", count > 1 ? `${count} were` : "1 was", "cut off"];
    yield line(
      [
        [x - 4, upper],
        [x, upper],
        [x, lower],
        [x - 4, lower],
      ],
      colour,
      1,
    );
    for (const [place, text] of lines.entries())
      yield label(text, x + 5, (upper + lower) / 2 + 12 * place - 6, colour, "left");
  }
}

/**
 * The name of a row. If it only counts its peers, a second line names them, as far as there is room. The tooltip has all.
 * @type {(chart: Chart, row: PeerRow, y: number, height: number, isLast: boolean) => Shape[]}
 */
function nameShapes({ time, measure }, { names }, y, height, isLast) {
  const [x, room] = [time.first - 10, time.first - 12];
  const name = rowName(names, room, measure);
  const isCounted = names.length > 1 && name !== names.join(", ");
  const lists = [names.join(", "), names.join(","), isLast ? "all others" : ""];
  const members = isCounted && height >= 2 * SIZE ? fitting(lists, x, measure, SIZE - 1) : "";
  if (!members) return [label(name, x, y, "ink", "right", SIZE + 1, true)];
  return [label(name, x, y - 6, "ink", "right", SIZE + 1, true), label(members, x, y + 7, "quiet", "right", SIZE - 1)];
}

/** @type {(names: string[], room: number, measure: Measure) => string} */
export function rowName(names, room, measure) {
  const firstThatFits = (/** @type {string[]} */ texts) =>
    fitting(texts, room / BOLD, measure, SIZE + 1) || texts[texts.length - 1];
  if (names.length > 1) return firstThatFits([names.join(", "), `${names.length} peers`]);

  const [name] = names; // Names that begin alike often differ at the end.
  return firstThatFits([name, ...[4, 3, 2].map((kept) => `${name.slice(0, kept)}…${name.slice(-kept)}`)]);
}

/**
 * The spells to draw, the shortest last so that nothing covers them. A break too short to see does not part a bar.
 * Short spells of a peer that is cut off are one bar, which has room to say so. If the chart `joinsCutOff`, long ones are, too.
 * @type {(chart: LeadershipChart, row: PeerRow) => Spell[]}
 */
function visibleSpells({ time, joinsCutOff }, { spells }) {
  /** @type {Spell[]} */
  const visible = [];
  /** @type {(spell: Spell) => boolean} */
  const canBeSeen = (spell) =>
    time.apart(spell.start, spell.end) >= 1 || ALWAYS_SEEN.has(spell.role.kind) || spell === spells.at(-1);
  /** @type {(spell: Spell) => boolean} */
  const canBeJoined = ({ start, end, role }) =>
    role.isCutOff && ORDINARY_KINDS.has(role.kind) && (joinsCutOff || time.apart(start, end) < LEAST_WORDED);
  /** @type {(last: Spell, next: Spell) => boolean} */
  const areOneCutOff = (last, next) => (last.role === CUT_OFF || canBeJoined(last)) && canBeJoined(next);

  for (const spell of spells.filter(canBeSeen)) {
    const last = visible.at(-1);
    const touches = last && time.apart(last.end, spell.start) < THINNEST;
    if (touches && isSameRole(last.role, spell.role)) last.end = spell.end;
    else if (touches && areOneCutOff(last, spell)) Object.assign(last, { end: spell.end, role: CUT_OFF });
    else visible.push({ ...spell });
  }
  return visible.sort((one, other) => other.end - other.start - (one.end - one.start));
}

/**
 * The spells that begin with a won election. The election itself takes milliseconds, so it gets a sign in place of a bar.
 * @param {PeerRow} row
 */
function victoriesIn({ spells }) {
  return spells.filter(
    ({ role }, place) => ["leads", "believes"].includes(role.kind) && spells[place - 1]?.role.kind === "candidate",
  );
}

/**
 * The spells that begin when a leader that is cut off gives up.
 * @param {PeerRow} row
 */
function stepsDownIn({ spells }) {
  return spells.filter(
    ({ role }, place) => role.kind === "waits" && role.isCutOff && spells[place - 1]?.role.kind === "believes",
  );
}

/** @type {(chart: Chart, role: Role) => string} Rival leaders of one term differ in colour. */
function colourOf({ content }, { leader, term }) {
  const bar = content.leaders?.findLast((one) => one.leader === leader && one.term === term);
  return colourOfTerm(bar?.colour ?? term);
}

/**
 * The words on a bar, the fullest first. They are those of the role, and some more for wide and for narrow bars.
 * @type {(spell: Spell, row: PeerRow, chart: LeadershipChart) => string[]}
 */
function spellTexts({ start, end, role }, row, chart) {
  if (role === CUT_OFF) return ["cut off from the majority", "cut off"];
  if (stepsDownIn(row).some((spell) => spell.start === start))
    return ["cut off, has stepped down", "stepped down", "stepped\ndown", "cut off"];

  const texts = roleTexts(role);
  const isLast = row.spells[row.spells.length - 1].start === start;
  switch (role.kind) {
    case "leads":
      return role.term && !role.title ? texts.toSpliced(-1, 0, `leads\nterm ${role.term}`) : texts;
    case "believes":
      return [
        `${texts[0]}, but has no majority`,
        ...texts.toSpliced(texts.indexOf("no majority"), 0, "believes\nit leads"),
      ];
    case "candidate":
      if (role.isCutOff) return [texts[0], "cut off,\ntoo few votes", "too few\nvotes"];
      return isLast ? ["asks for votes, has too few", ...texts] : texts;
    case "follows":
      return role.isCutOff || role.title ? texts : [...texts, `follows\n${role.leader}`];
    case "waits":
      if (role.isCutOff || role.leader === null) return texts;
      return timesOutAt(chart, row, end)
        ? [`${texts[0]}, and times out`, "times out", "times\nout"]
        : [...texts, "waits"];
    default:
      return texts;
  }
}

/**
 * Whether a candidacy begins at this moment that can be seen, as a bar or as a victory.
 * @type {(chart: LeadershipChart, row: PeerRow, moment: number) => boolean}
 */
function timesOutAt({ knowsTimers, time }, row, moment) {
  const candidacy = row.spells.find(({ start, role }) => start === moment && role.kind === "candidate");
  if (!knowsTimers || !candidacy) return false;
  return (
    time.apart(moment, candidacy.end) >= LEAST_OUTLINED || victoriesIn(row).some(({ start }) => start === candidacy.end)
  );
}

/** @type {(chart: LeadershipChart, spell: Spell, row: PeerRow, half: number) => string} the fullest words that fit on its bar, or "" */
function textOn(chart, spell, row, half) {
  const { kind, isCutOff } = spell.role;
  const [left, right] = chart.ends(spell.start, spell.end).map(Math.round);
  const padding = kind === "waits" && !isCutOff ? 2 * LEAST_LINE : 6;
  const room = kind === "leads" ? (right - left - DIAMOND) / BOLD : right - left - padding;
  return spellTexts(spell, row, chart).find((one) => fits(one.split("\n"), room, half, chart.measure)) ?? "";
}

/** @type {(chart: Chart, spell: Spell, text: string, y: number, half: number) => Iterable<Shape>} */
function* spellShapes(chart, { start, end, role }, text, y, half) {
  const [left, right] = chart.ends(start, end).map(Math.round);
  const colour = colourOf(chart, role);
  const leads = role.kind === "leads";
  const isOnlyALine = role.kind === "waits" && !role.isCutOff;
  if (isOnlyALine && right - left < LEAST_OUTLINED) return; // It would look like dirt.

  const lines = text ? text.split("\n") : [];
  const gap = right - left > LEAST_OUTLINED && !isOnlyALine ? 1 : 0;
  if (isOnlyALine && text)
    yield* lineAround({ left, right, y, half }, Math.max(...lines.map((one) => chart.measure(one, SIZE))));
  else yield* barShapes(role, colour, { left, right: right - gap, y, half });

  if (text && role.kind === "frozen") yield* plainPatch((left + right) / 2, y, chart.measure(text, SIZE));
  for (const [place, one] of lines.entries()) {
    const middle = y + SIZE * (place - (lines.length - 1) / 2);
    yield label(one, (left + right) / 2, middle, inkOf(role, colour), "center", sizeFor(lines), leads);
  }
}

/** @param {string[]} lines */
const sizeFor = (lines) => (lines.length > 1 ? SIZE - 1 : SIZE);

/** @type {(lines: string[], width: number, half: number, measure: Measure) => boolean} */
function fits(lines, width, half, measure) {
  const isHighEnough = lines.length === 1 || SIZE * lines.length < 2 * half;
  return isHighEnough && lines.every((one) => measure(one, sizeFor(lines)) <= width);
}

/** @type {(box: Box) => Shape} */
const thinLine = ({ left, right, y }) => pill(left, y, right, y + 1, "idle", 1, 0);

/** @type {(box: Box, textWidth: number) => Shape[]} */
function lineAround(box, textWidth) {
  const length = (box.right - box.left - textWidth) / 2 - 4;
  return [thinLine({ ...box, right: box.left + length }), thinLine({ ...box, left: box.right - length })];
}

/** @type {(role: Role, colour: string) => string} */
function inkOf({ kind, isCutOff }, colour) {
  if (kind === "leads") return "paper";
  if (kind === "down") return "on_term";
  if (kind === "frozen") return "ink";
  if (kind === "believes") return colour;
  if (isCutOff) return "amber_text";
  return kind === "follows" ? colour : "quiet";
}

/** @type {(role: {kind: string, isCutOff?: boolean}, colour: string, box: Box) => Shape[]} */
function barShapes({ kind, isCutOff }, colour, box) {
  const { left, right, y, half } = box;
  const radius = Math.min(3, (right - left) / 3);
  /** @type {(fill: string, opacity: number, inset?: number) => Shape[]} */
  const filled = (fill, opacity, inset = 0) => {
    const bar = pill(left + inset, y - half + inset, right - inset, y + half - inset, fill, opacity, radius - inset);
    return [{ ...bar, colour: "paper", opacity: 1 }, bar];
  };
  const inside = (inset = 0) => (isCutOff ? filled("amber", 0.22, inset) : filled("paper", 1, inset));
  const isNarrow = right - left < LEAST_OUTLINED;

  switch (kind) {
    case "leads":
      return filled(colour, 1);
    case "down":
      return filled("amber", 0.8);
    case "frozen":
      return [...filled("amber", 0.3), ...stripes(left, y - half, right, y + half)];
    case "believes":
      return isNarrow ? filled(colour, 0.4) : [...filled(colour, 1), ...inside(1.5)];
    case "candidate": {
      const corners = rectangle(left + 0.5, y - half + 0.5, right - 0.5, y + half - 0.5);
      return right - left < LEAST_OUTLINED - 2 ? [] : [...inside(), line([...corners, corners[0]], "quiet", 1, true)];
    }
    case "follows":
      return isCutOff ? inside() : filled(colour, 0.11);
    case "up":
      return isCutOff ? inside() : filled("slate", 0.11);
    case "waits":
      return isCutOff ? inside() : [thinLine(box)];
    default:
      return [];
  }
}

/** @type {(x: number, y: number, radius: number, colour: string) => Shape[]} */
function diamond(x, y, radius, colour) {
  /** @type {(r: number) => Point[]} */
  const corners = (r) => [
    [x - r, y],
    [x, y - r],
    [x + r, y],
    [x, y + r],
  ];
  return [area(corners(radius + 1), colour), area(corners(radius - 1.5), "paper")];
}

/**
 * The signs of the key below the rows, for bars that are too narrow for their words.
 * @type {(chart: LeadershipChart, rows: PeerRow[]) => Sign[]}
 */
export function rowSigns(chart, rows) {
  const { time } = chart;
  const isSeen = (/** @type {Spell} */ { start, end, role }) =>
    ALWAYS_SEEN.has(role.kind) || time.apart(start, end) >= LEAST_OUTLINED;
  const roles = rows.flatMap(({ spells }) => spells.filter(isSeen)).map(({ role }) => role);
  const bareSpells = rows.flatMap((row) =>
    visibleSpells(chart, row).filter((spell) => isSeen(spell) && !textOn(chart, spell, row, halfOfBar(rows.length))),
  );
  const bareRoles = bareSpells.map(({ role }) => role);
  const colour = colourOfTerm(null);
  /** @type {(kind: string, text: string, among?: Role[]) => Sign} */
  const signOf = (kind, text, among = bareRoles) => {
    const role = among.findLast((one) => one.kind === kind);
    return {
      text,
      isUsed: Boolean(role),
      draw: (box) => barShapes({ kind }, role ? colourOf(chart, role) : colour, box),
    };
  };
  return [
    {
      text: "wins an election",
      isUsed: rows.some((row) => victoriesIn(row).length),
      draw: ({ right, y }) => diamond(right - 6, y, 5, colour),
    },
    signOf("believes", "still believes it leads", roles),
    signOf("candidate", "candidate"),
    signOf("waits", "waits for a leader"),
    signOf("down", "down"),
    signOf("frozen", "frozen: it hangs, but keeps its memory", roles),
    {
      text: "cut off from the majority",
      isUsed: bareRoles.some(({ kind, isCutOff }) => isCutOff && ORDINARY_KINDS.has(kind)),
      draw: (box) => barShapes({ kind: "waits", isCutOff: true }, colour, box),
    },
  ];
}
