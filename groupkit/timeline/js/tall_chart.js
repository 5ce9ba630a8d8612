// The layouts of the widgets CommitPlot and Leadership. Lengths are pixels.
//
// From the top: an overview if the run is crowded, the lengths of the outages, the body, the lanes, the time axis and a key.
// The body is the curve (tall_plot.js) or the rows of the peers (peer_rows.js). The dashboard's chart has to fit a given
// height, but these take the `height` that they need, so each kind of fault has its own lane. A time has the same x in both.

import { layOutKey } from "./chart_key.js";
import { OLD_LEADER, faultLanes, harmLanes, leaderLane } from "./chart_lanes.js";
import { AXIS, Chart, GUTTER, MARGIN, SPACE } from "./chart_layout.js";
import { CommitOverview, LeaderOverview } from "./chart_overview.js";
import { clamp, listNames } from "./drawing.js";
import { memberLabels, rowHeight, rowShapes, rowSigns } from "./peer_rows.js";
import { SIZE, Scale, colourOfTerm, durationText, label, line, pill } from "./shapes.js";
import { TallPlot } from "./tall_plot.js";

/** @import {Sign} from "./chart_key.js" */
/** @import {Lane, Piece} from "./chart_lanes.js" */
/** @import {Band, Bar, Content} from "./chart_layout.js" */
/** @import {Overview} from "./chart_overview.js" */
/** @import {Box} from "./peer_rows.js" */
/** @import {PeerRow} from "./peer_roles.js" */
/** @import {Measure, Shape} from "./shapes.js" */
/**
 * @typedef {object} Setting
 * @property {Content} content
 * @property {Band[]} bands
 * @property {number} low the first time that is shown
 * @property {number} high the last one
 * @property {number} election the election timeout
 * @property {number} width
 * @property {Measure} measure
 * @property {number | null} overviewFrom the first time of the overview, or null for none
 * @property {Seen} seen
 */
/** @typedef {{lanes: Map<string, Lane>, signs: Set<string>}} Seen what earlier drawings had. It stays, or the height would jump */

const WIDE = 560; // From this width on, there is a margin for the total.
const WIDE_MARGIN = 74;
const OUTAGE_LABELS = 36;
const PLOT = 224;
const LANE = 23;
const SAME_TIME = 1e-5; // Seconds. Pages get rounded times.
const FAULTS_IN_ROWS = new Set(["down", "frozen", "isolated"]); // The rows of the peers show these.

/** @returns {Seen} */
export const nothingSeen = () => ({ lanes: new Map(), signs: new Set() });

export class TallChart extends Chart {
  /**
   * @param {Setting} setting
   * @param {typeof Overview} OverviewClass
   */
  constructor({ content, bands, low, high, election, width, measure, overviewFrom, seen }, OverviewClass) {
    const right = width - (width >= WIDE ? WIDE_MARGIN : MARGIN);
    super(content, bands, new Scale(low, high, GUTTER, Math.max(GUTTER + 40, right)), measure, true, seen.lanes.has(OLD_LEADER));
    this.election = election;
    this.width = width;
    this.isWide = width >= WIDE;
    this.seen = seen;
    this.outages = this.bands.filter(({ look }) => look === "outage");
    this.waitLanes = harmLanes(this.bands, this.time).filter(({ look }) => look === "stuck");
    /** @type {Overview | null} */
    this.overview = overviewFrom === null ? null : new OverviewClass(this, bands, overviewFrom);
    /** @type {Shape[]} */
    this.key = [];
    this.height = 0;
  }

  /**
   * Gives the body and the lanes their places, below the overview. The lanes of leaders come first.
   * @type {(bodyHeight: number, lanes: Lane[]) => void}
   */
  stack(bodyHeight, lanes) {
    const known = this.seen.lanes;
    for (const [key, lane] of known) known.set(key, { ...lane, pieces: [] });
    for (const lane of lanes) known.set(lane.key ?? lane.look ?? lane.name, lane);
    const all = [...known.values()];
    this.lanes = [...all.filter(({ look }) => look === "leaders"), ...all.filter(({ look }) => look !== "leaders")];

    this.row = LANE;
    this.ceiling = this.overview?.height ?? 0;
    this.top = this.ceiling + OUTAGE_LABELS;
    this.bottom = this.top + bodyHeight;
    this.axis = this.bottom + SPACE + LANE * this.lanes.length;
  }

  /**
   * Puts the key below the axis, which completes the height. A sign that is no longer used leaves its room free.
   * @param {Sign[]} signs
   */
  addKey(signs) {
    for (const { text } of signs.filter(({ isUsed }) => isUsed)) this.seen.signs.add(text);
    const room = { left: this.isWide ? GUTTER : 0, right: this.width, top: this.axis + AXIS + SPACE };
    this.key = layOutKey(signs.filter(({ isUsed }) => isUsed), room, this.measure).shapes;
    this.height = layOutKey(signs.filter(({ text }) => this.seen.signs.has(text)), room, this.measure).bottom;
  }

  /** @type {(name: string, y: number) => Shape} in line with the indexes, or with the names of the peers */
  laneName(name, y) {
    return label(name, Math.max(this.time.first - 10, this.measure(name, SIZE)), y, "quiet", "right");
  }

  /** @type {(bars: Bar[]) => Lane[]} */
  lanesOfFaults(bars) {
    const lanes = faultLanes(bars, this.time, Infinity);
    for (const piece of lanes.flatMap(({ pieces }) => pieces)) {
      if (piece.bars.length === 1) piece.texts.unshift(...splitTexts(piece.bars[0].sides ?? []));
    }
    return lanes;
  }

  // All but the body.
  *shapes() {
    if (this.overview) yield* this.overview.shapes();
    else yield* this.lateStart();
    for (const { start, end, open } of this.outages) {
      const [left, right] = this.ends(start, end).map(Math.round);
      yield* outageShapes(left, this.top - 4, right, this.bottom, open);
    }
    yield* this.outageLabels();
    yield* this.allLanes();
    yield* this.timeAxis();
    yield* this.key;
  }

  /**
   * The one term that lies between the leader that begins at `time` and all earlier leaders, or null.
   * @type {(time: number) => number | null}
   */
  termWithoutLeader(time) {
    const leaders = this.content.leaders ?? [];
    const next = leaders.find(({ start }) => Math.abs(start - time) < SAME_TIME)?.term;
    const earlier = leaders.filter(({ start }) => start < time - SAME_TIME).map(({ term }) => term ?? 0);
    if (!next || !earlier.length || leaders.some(({ term }) => term === next - 1)) return null;
    return earlier.includes(next - 2) ? next - 1 : null;
  }

  // Each outage has its length above it, if there is room. One that lasts chooses first, and then the longest.
  *outageLabels() {
    const { time, measure } = this;
    const byImportance = this.outages.toSorted((one, other) => Number(other.open) - Number(one.open) || other.end - other.start - (one.end - one.start));
    /** @type {{x: number, half: number}[]} */
    const taken = [];
    for (const { start, end, open, began_earlier: beganEarlier } of byImportance) {
      const length = `${beganEarlier ? "≥ " : ""}${durationText(end - start)}`;
      const texts = [`outage ${length}`, length];
      const term = this.termWithoutLeader(end);
      if (term !== null) texts.unshift(`outage ${length}; nobody won term ${term}`);
      for (const text of texts) {
        const half = measure(text, SIZE) / 2;
        const x = clamp((time.clipped(start) + time.clipped(end)) / 2, time.first + half, this.width - half);
        if (taken.some((other) => Math.abs(other.x - x) < other.half + half + 8)) continue;
        taken.push({ x, half });
        yield label(text, x, this.top - 13, open ? "red" : "ink");
        break;
      }
    }
  }
}

export class CommitChart extends TallChart {
  /**
   * @param {Setting} setting
   * @param {number} shownTime the total is that of this time
   */
  constructor(setting, shownTime) {
    super(setting, CommitOverview);
    const { commits } = this.content;

    const faults = this.faults.map(asCutLinks).filter(({ look }) => look !== "violation" || !commits); // A violation stands on the curve.
    this.stack(commits ? PLOT : LANE, [...this.leaderRows.map(boldLeaderLane), ...this.lanesOfFaults(faults), ...this.waitLanes]);

    const plot = commits && new TallPlot(this, commits);
    this.body = plot?.shapes([], true, shownTime) ?? [label("This protocol has no committed index", this.time.first, this.top + LANE / 2, "quiet", "left")];
    this.tints = plot?.tints() ?? [];

    /** @type {(colour: string, width: number) => (box: Box) => Shape[]} */
    const stroke = (colour, width) => ({ left, right, y }) => [line([[left, y], [right, y]], colour, width)];
    this.addKey([
      { text: this.content.leaders ? "the group, in the colour of its leader" : "the group", isUsed: Boolean(plot), draw: stroke(colourOfTerm(null), 2.5) },
      { text: "the peers furthest behind", isUsed: Boolean(plot?.drawnLags.length), draw: stroke("amber_text", 1.3) },
      { text: "outage: no leader has a majority", isUsed: this.outages.length > 0, draw: ({ left, right, y }) => outageShapes(left, y - 6, right, y + 6, this.outages.every(({ open }) => open)) },
    ]);
  }

  *shapes() {
    yield* this.tints; // They lie behind the outages, so that each outage is one whole band.
    yield* super.shapes();
    yield* this.body;
  }
}

export class LeadershipChart extends TallChart {
  /**
   * @param {Setting} setting
   * @param {PeerRow[]} rows
   */
  constructor(setting, rows) {
    super(setting, LeaderOverview);
    this.rows = rows;

    const faults = this.faults.map(asCutLinks).filter(({ subject }) => !FAULTS_IN_ROWS.has(subject));
    const original = this.leaderRows.filter(([{ look }]) => look === "original").map(leaderLane);
    this.stack(rows.length * rowHeight(rows.length), [...original, ...this.lanesOfFaults(faults), ...this.waitLanes, ...this.lossLanes()]);
    this.addKey(rowSigns(this, rows));
  }

  /** @returns {Lane[]} */
  lossLanes() {
    /** @type {Piece[]} */
    const pieces = this.losses.map(([time, , , texts]) => ({ start: time, end: time, tone: ["red", 1, "paper", "red"], texts, bars: [] }));
    return pieces.length ? [{ name: "Lost writes", pieces }] : [];
  }

  /** @type {(y: number) => PeerRow | undefined} */
  rowAt(y) {
    return this.rows[Math.floor((y - this.top) / rowHeight(this.rows.length))];
  }

  *shapes() {
    yield* super.shapes();
    yield* rowShapes(this, this.rows);
    if (this.isWide) yield* memberLabels(this, this.rows, WIDE_MARGIN);
  }
}

/** @type {(left: number, top: number, right: number, bottom: number, lasts: boolean) => Shape[]} an opaque band with a dark cap */
function outageShapes(left, top, right, bottom, lasts) {
  const colour = lasts ? "red" : "band";
  return [pill(left, top, right, bottom, "paper", 1, 0), pill(left, top, right, bottom, colour, 0.1, 0), pill(left, top, right, top + 3, colour, 0.9, 0)];
}

/** @type {(bar: Bar) => Bar} A partly healed isolation cuts nobody off, so it counts as cut links. */
function asCutLinks(bar) {
  if (bar.subject !== "isolated" || !bar.isPartlyHealed) return bar;
  const who = listNames(bar.members, 3);
  return { ...bar, subject: "cut", labels: [`some links of ${who}`, `links of ${who}`, who] };
}

/** @type {(sides: string[][]) => string[]} a split into two sides in words, the fullest first */
function splitTexts(sides) {
  if (sides.length !== 2) return [];
  const [fewer, more] = sides.toSorted((one, other) => one.length - other.length);
  return [`${listNames(fewer, 4)} cut off from ${listNames(more, 4)}`, `${listNames(fewer, 4)} cut off`];
}

/**
 * A lane of leaders with the colours and the words that they have in Leadership.
 * @type {(bars: Bar[], row: number) => Lane}
 */
function boldLeaderLane(bars, row) {
  const { name, pieces } = leaderLane(bars, row);
  for (const [place, { look, leader, term, lasts }] of bars.entries()) {
    const piece = pieces[place];
    const [colour] = piece.tone;
    if (look === "leads") {
      piece.tone = [colour, 1, "paper"];
      if (term) piece.texts.unshift(`${leader} leads term ${term}`);
    } else if (look === "minority") {
      piece.tone = [colour, 0.15, colour, colour];
      // A text may stand beside a short bar. Its duration keeps it from seeming to describe the time there.
      const past = `${leader} believed it still led, for ${durationText(piece.end - piece.start)}`;
      piece.texts = [lasts ? `${leader} still believes it leads, but has no majority` : past, `${leader}: no majority`];
      if (bars.length > 1) { // Texts between several bars could belong to either.
        piece.tone = [colour, 0.15, colour];
        piece.texts.push(leader);
      }
    }
  }
  return { name, pieces, look: "leaders", key: bars[0].look === "leads" ? `leaders ${row}` : name };
}
