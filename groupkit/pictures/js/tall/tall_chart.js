// The layouts of the widgets CommitPlot and Leadership. Lengths are pixels.
//
// From the top: an overview if a crowded run is enlarged, the lengths of the outages, the body, the lanes, the time axis and a key.
// The body is the curve (tall_plot.js) or the rows of the peers (peer_rows.js). tall_faults.js and tall_lanes.js have the
// lanes. The dashboard's chart has to fit a given height, but these take the `height` that they need. A time has the same
// x in both.

import { layOutKey } from "./chart_key.js";
import { OLD_LEADER, laneShapes, leaderLane } from "../chart/chart_lanes.js";
import { AXIS, Chart, GUTTER, MARGIN, SPACE } from "../chart/chart_layout.js";
import { CommitOverview, LeaderOverview } from "./chart_overview.js";
import { rowHeight, rowShapes, rowSigns, sideBrackets } from "./peer_rows.js";
import { SIZE, Scale, colourOfTerm, fitting, label, line, pill, timeTicks } from "../base/shapes.js";
import { lanesOfEvents, lanesOfFaults } from "./tall_faults.js";
import { boldLeaderLane, clientLanes, waitsOnCurve, withoutHarmless } from "./tall_lanes.js";
import { outageLabels, outageShapes } from "./tall_outages.js";
import { TallPlot, hatching } from "./tall_plot.js";

/** @import {Sign} from "./chart_key.js" */
/** @import {Lane, Piece} from "../chart/chart_lanes.js" */
/** @import {Band, Content} from "../chart/chart_layout.js" */
/** @import {Overview} from "./chart_overview.js" */
/** @import {Box} from "./peer_rows.js" */
/** @import {PeerRow} from "../run/peer_roles.js" */
/** @import {Measure, Shape} from "../base/shapes.js" */
/** @import {Standstill} from "./tall_plot.js" */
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
 * @property {boolean} isZoomed
 * @property {boolean} isPaused
 * @property {Seen} seen
 */
/** @typedef {{lanes: Map<string, Lane>, signs: Set<string>}} Seen what earlier drawings had. It stays, or the height would jump */

const WIDE = 560; // From this width on, there is a margin for the total.
const WIDE_MARGIN = 74;
const OUTAGE_LABELS = 42;
const PLOT = 224;
const [LANE, LANE_GAP] = [23, 4];
const ROOM_FOR_NAME = 24;
const LOOKS = ["leaders", "faults", "stuck", undefined]; // Of the lanes, from the top.
const NETWORK_FAULTS = new Set(["split", "cut", "isolated", "loss", "latency", "duplicate", "reorder"]);
const FAULTS_IN_ROWS = new Set(["down", "frozen"]); // The rows of the peers name these.

/** @returns {Seen} */
export const nothingSeen = () => ({ lanes: new Map(), signs: new Set() });

export class TallChart extends Chart {
  /**
   * @param {Setting} setting
   * @param {typeof Overview} [OverviewClass]
   */
  constructor(
    { content, bands, low, high, election, width, measure, overviewFrom, isZoomed, isPaused, seen },
    OverviewClass,
  ) {
    const right = width - (width >= WIDE ? WIDE_MARGIN : MARGIN);
    super(
      content,
      bands,
      new Scale(low, high, GUTTER, Math.max(GUTTER + 40, right)),
      measure,
      true,
      seen.lanes.has(OLD_LEADER),
    );
    this.election = election;
    this.width = width;
    this.isWide = width >= WIDE;
    this.seen = seen;
    this.isPaused = isPaused;
    this.outages = this.bands.filter(({ look }) => look === "outage");
    this.isCrowded = overviewFrom !== null && !isZoomed; // Then it leaves out details.
    this.marks = content.marks.filter(({ subject }) => subject !== "discard" || !this.isCrowded);
    /** @type {Overview | null} */
    this.overview = overviewFrom === null || !OverviewClass ? null : new OverviewClass(this, bands, overviewFrom);
    /** @type {Standstill[]} of the curve, if there is one */
    this.standstills = [];
    /** @type {Shape[]} */
    this.key = [];
    this.height = 0;
  }

  // Of what stands above the labels of the outages.
  get headHeight() {
    return this.overview?.height ?? 0;
  }

  /**
   * Gives the body and the lanes their places. From the top, the lanes have the leaders, the faults,
   * and then what followed from these. While the chart moves, an empty lane keeps its place.
   * @type {(bodyHeight: number, lanes: Lane[]) => void}
   */
  stack(bodyHeight, lanes) {
    const known = this.seen.lanes;
    for (const [key, lane] of known) known.set(key, { ...lane, pieces: [] });
    for (const lane of lanes) known.set(lane.key ?? lane.look ?? lane.name, lane);
    const all = [...known.values()].filter(({ pieces }) => pieces.length || !this.isPaused);
    this.lanes = all.toSorted((one, other) => LOOKS.indexOf(one.look) - LOOKS.indexOf(other.look));

    this.row = LANE;
    this.ceiling = this.headHeight;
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
    const spare = LANE * (this.seen.lanes.size - this.lanes.length);
    this.key = layOutKey(
      signs.filter(({ isUsed }) => isUsed),
      room,
      this.measure,
    ).shapes;
    this.height =
      layOutKey(
        signs.filter(({ text }) => this.seen.signs.has(text)),
        room,
        this.measure,
      ).bottom + spare;
  }

  /** @type {(name: string, y: number) => Shape} in line with the indexes, or with the names of the peers */
  laneName(name, y) {
    return label(name, Math.max(this.time.first - 10, this.measure(name, SIZE)), y, "quiet", "right");
  }

  /** @returns {Generator<Shape, void, any>} An empty lane only keeps its room. */
  *allLanes() {
    for (const tick of this.overview ? timeTicks(this.time, this.measure) : []) {
      // Many lanes part the body from the axis.
      const x = Math.round(this.time.pixel(tick)) + 0.5;
      yield line(
        [
          [x, this.bottom],
          [x, this.axis],
        ],
        "grid",
        1,
      );
    }
    for (const [place, lane] of this.lanes.entries()) {
      const top = this.bottom + SPACE + place * LANE;
      if (lane.pieces.length) yield* laneShapes(this, lane, top, top + LANE - LANE_GAP);
    }
  }

  // All but the body.
  *shapes() {
    if (this.overview) yield* this.overview.shapes();
    else yield* this.lateStart();
    for (const { start, end, open } of this.outages) {
      const [left, right] = this.ends(start, end).map(Math.round);
      yield* outageShapes(left, this.top - 4, right, this.bottom, open);
    }
    yield* outageLabels(this, this.standstills);
    yield* this.allLanes();
    yield* this.timeAxis();
    yield* this.key;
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
    this.waits = waitsOnCurve(this);

    const marks = this.marks.filter(({ look }) => look !== "violation" || !commits); // A violation stands on the curve.
    const leaders = this.leaderRows.map((bars) => withoutHarmless(bars, this)).filter((bars) => bars.length);
    const leaderLanes = leaders.map((bars, row) => boldLeaderLane(bars, row, this.time));
    this.stack(commits ? PLOT : LANE, [
      ...leaderLanes,
      ...lanesOfFaults(this.content.faults, this, "Faults"),
      ...clientLanes(this.waits, this),
      ...lanesOfEvents(marks, this),
    ]);

    /** @type {TallPlot | null} */
    const plot = commits && new TallPlot(this, commits);
    this.body = plot?.shapes([], true, shownTime) ?? [
      label("This protocol has no committed index", this.time.first, this.top + LANE / 2, "quiet", "left"),
    ];
    /** @type {Standstill[]} */
    this.standstills = [...(plot?.standstills() ?? [])];
    this.tints = plot?.tints() ?? [];

    const newestColours = leaderLanes[0]?.pieces.slice(-2).map(({ tone: [colour] }) => colour) ?? [colourOfTerm(null)];
    this.addKey([
      {
        text: this.content.leaders ? "committed, in the leader's colour" : "committed entries",
        isUsed: Boolean(plot),
        draw: (box) => stroke(box, newestColours, 2.5),
      },
      {
        text: "peers that are behind",
        isUsed: Boolean(plot?.drawnLags.length),
        draw: (box) => stroke(box, ["amber_text"], 1.3),
      },
      {
        text: "client stuck",
        isUsed: this.standstills.length > 0,
        draw: ({ left, right, y }) => hatching(left, y - 6, right, y + 6),
      },
      {
        text: "outage: no leader has a majority",
        isUsed: this.outages.length > 0,
        draw: ({ left, right, y }) =>
          outageShapes(
            left,
            y - 6,
            right,
            y + 6,
            this.outages.every(({ open }) => open),
          ),
      },
    ]);
  }

  // Words for the gaps in the lane of the leaders. The time before the first leader is no outage, so it has no band.
  *gapsBetweenLeaders() {
    const {
      time,
      outages,
      content: { leaders, first },
    } = this;
    if (this.lanes[0]?.look !== "leaders") return;

    const gaps = outages.map(({ start, end }) => ({ start, end, texts: ["no working leader", "none"] }));
    const firstStart = leaders?.find(({ look }) => look === "leads")?.start ?? 0;
    if (!first && !outages.some(({ start }) => start < firstStart))
      gaps.push({ start: 0, end: firstStart, texts: ["no leader yet", "none yet"] });

    const top = this.bottom + SPACE;
    for (const { start, end, texts } of gaps.filter((gap) =>
      this.lanes[0].pieces.every((piece) => leavesFree(piece, gap, time)),
    )) {
      const [left, right] = [time.clipped(start), time.clipped(end)];
      const text = fitting(texts, right - left - 4, this.measure);
      if (text)
        yield* [
          pill(left, top, right - 1, top + LANE - LANE_GAP, "paper"),
          label(text, (left + right) / 2, top + (LANE - LANE_GAP) / 2, "quiet"),
        ];
    }
  }

  *shapes() {
    yield* this.tints; // They lie behind the outages, so that each outage is one whole band.
    yield* super.shapes();
    yield* this.gapsBetweenLeaders();
    yield* this.body;
  }
}

export class LeadershipChart extends TallChart {
  /**
   * @param {Setting} setting
   * @param {PeerRow[]} rows
   * @param {boolean} knowsTimers The peers of a user's protocol may stand for election without a timeout.
   */
  constructor(setting, rows, knowsTimers) {
    super(setting, LeaderOverview);
    this.rows = rows;
    this.knowsTimers = knowsTimers;

    // A large group is busy enough without the lost elections of the peers that are cut off.
    const hasSplitBrain = rows.some(({ spells }) => spells.some(({ role }) => role.isCutOff && role.kind === "leads"));
    this.joinsCutOff = rows.some(({ names }) => names.length > 1) && !hasSplitBrain && !setting.isZoomed;

    const faults = this.content.faults.filter(({ subject }) => !FAULTS_IN_ROWS.has(subject));
    const marks = this.marks.filter(({ subject }) => subject !== "discard" || setting.isZoomed); // It is about the logs, not the roles.
    const original = this.leaderRows.filter(([{ look }]) => look === "original").map(leaderLane);
    const waits = this.bands.filter(({ look }) => look === "stuck");
    // "Faults" would seem to lack those in the rows.
    const name = faults.every(({ subject }) => NETWORK_FAULTS.has(subject)) ? "Network" : "Other faults";
    const lanes = [
      ...original,
      ...lanesOfFaults(faults, this, name),
      ...clientLanes(waits, this),
      ...lanesOfEvents(marks, this),
      ...this.lossLanes(),
    ];
    this.stack(rows.length * rowHeight(rows.length), lanes);
    this.addKey(rowSigns(this, rows));
  }

  /** @returns {Lane[]} */
  lossLanes() {
    /** @type {Piece[]} */
    const pieces = this.losses.map(([time, , , texts]) => ({
      start: time,
      end: time,
      tone: ["red", 1, "paper", "red"],
      texts,
      bars: [],
    }));
    return pieces.length ? [{ name: "Lost writes", pieces }] : [];
  }

  /** @type {(y: number) => PeerRow | undefined} */
  rowAt(y) {
    return this.rows[Math.floor((y - this.top) / rowHeight(this.rows.length))];
  }

  *shapes() {
    yield* super.shapes();
    yield* rowShapes(this, this.rows);
    if (this.isWide) yield* sideBrackets(this, this.rows);
  }
}

/**
 * Whether a leader's bar leaves a gap free for words. The name of a narrow one stands beside it.
 * @type {(piece: Piece, gap: {start: number, end: number}, time: Scale) => boolean}
 */
function leavesFree({ start, end, tone: [, , , inkBeside] }, gap, time) {
  if (inkBeside) return time.apart(end, gap.start) > ROOM_FOR_NAME || time.apart(gap.end, start) > ROOM_FOR_NAME;
  const middle = (gap.start + gap.end) / 2;
  return end <= middle || middle <= start;
}

/** @type {(box: Box, colours: string[], width: number) => Shape[]} a line with a part in each colour */
function stroke({ left, right, y }, colours, width) {
  const length = (right - left) / colours.length;
  return colours.map((colour, place) =>
    line(
      [
        [left + place * length, y],
        [left + (place + 1) * length, y],
      ],
      colour,
      width,
    ),
  );
}
