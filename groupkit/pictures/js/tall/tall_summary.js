// What the widgets CommitPlot and Leadership show of a crowded run, until the user enlarges a time. Lengths are pixels.
//
// Hundreds of faults with their names are a blur. So the summary has few signs, each in one colour, and names only the
// longest outage and broken safety. From the top: a few sentences, the label of that outage, the body, the outages, and the axis.

import { SPACE } from "../chart/chart_layout.js";
import { curveOf, leadersOf } from "./chart_overview.js";
import { rowName } from "./peer_rows.js";
import { BOLD, SIZE, Scale, area, dot, durationText, fitting, label, line, pill } from "../base/shapes.js";
import { TallChart } from "./tall_chart.js";
import { SAME_TIME, labelsAbove } from "./tall_outages.js";
import { indexText, totalShapes } from "./tall_plot.js";

/** @import {Sign} from "./chart_key.js" */
/** @import {Lane, Piece} from "../chart/chart_lanes.js" */
/** @import {Band} from "../chart/chart_layout.js" */
/** @import {Point, Shape} from "../base/shapes.js" */
/** @import {Setting} from "./tall_chart.js" */
/** @typedef {{start: number, end: number}} Period */

/** @type {Record<string, string>} by the `reason` of an outage */
const CAUSES = { kill: "crash", freeze: "freeze", isolate: "isolation", partition: "split", cut: "cut link" };
const OTHER_CAUSE = "other";
const COLOUR = "accent"; // As in the overview. The colour of a term would point to one leader.
const [LINE, ROW, CURVE] = [16, 28, 200];
const [LANES_TITLE, LANE] = [26, 16];
const NOTE_GAP = 16;
const TICKS_APART = 30;

/** @type {(period: Period) => number} */
const lengthOf = ({ start, end }) => end - start;

class Summary extends TallChart {
  leaderships = this.visible(this.content.leaders ?? []).filter(({ look }) => look === "leads");
  sentences = this.wrapped([this.startSentence(), this.faultSentence(), this.outageSentence()].filter(Boolean));

  get headHeight() {
    return LINE * this.sentences.length + SPACE;
  }

  faultSentence() {
    const faults = this.visible(this.content.faults);
    return faults.length ? `Faults were present ${this.shareOf(faults)} of the time.` : "";
  }

  outageSentence() {
    if (!this.outages.length) return "";
    const took = `took ${this.shareOf(this.outages)}.`;
    return this.isWide ? `Outages, in which no leader had a majority, ${took}` : `Outages ${took}`;
  }

  startSentence() {
    return this.time.low > 0 ? `The first ${Math.round(this.time.low)} s are left out.` : "";
  }

  /** @type {(sentences: string[]) => string[]} one line if it fits, or else a line for each sentence */
  wrapped(sentences) {
    const joined = sentences.join(" ");
    return joined && this.measure(joined, SIZE + 1) <= this.width ? [joined] : sentences;
  }

  /** @returns {Lane[]} the outages, by the kind of fault that began them */
  outageLanes() {
    const nameOf = (/** @type {Band} */ { reason }) => CAUSES[reason] ?? OTHER_CAUSE;
    /** @type {(outage: Band) => Piece} */
    const pieceOf = ({ start, end, open }) => ({
      start,
      end,
      lasts: open,
      tone: [open ? "red" : "band", 1, "paper"],
      texts: [],
      bars: [],
    });
    const lanes = [...Object.values(CAUSES), OTHER_CAUSE].map((name) => ({
      name,
      pieces: this.outages.filter((band) => nameOf(band) === name).map(pieceOf),
    }));
    return lanes.filter(({ pieces }) => pieces.length);
  }

  /** @param {number} bodyHeight */
  layOut(bodyHeight) {
    this.stack(bodyHeight, this.outageLanes());
    this.row = LANE;
    this.axis = this.bottom + SPACE + (this.lanes.length ? LANES_TITLE + LANE * this.lanes.length : 0);
  }

  *longestOutage() {
    const [longest] = this.outages.toSorted((one, other) => lengthOf(other) - lengthOf(one));
    if (!longest) return;

    const [left, right] = this.ends(longest.start, longest.end).map(Math.round);
    yield pill(left, this.top - 4, right, this.bottom, longest.open ? "red" : "band", 0.5, 0);
    const length = `${longest.began_earlier ? "≥ " : ""}${durationText(lengthOf(longest))}${longest.open ? " so far" : ""}`;
    const title = `longest outage${this.time.low > 0 ? " here" : ""}, ${length}`;
    const cause = fitting([longest.why], this.width - this.time.first, this.measure);
    yield* labelsAbove(this, longest, [title, cause].filter(Boolean));
  }

  // A red line for each violation and each loss of writes. The headline names the worst.
  *brokenSafety() {
    const violations = this.visible(this.content.marks).filter(({ look }) => look === "violation");
    for (const moment of [...violations.map(({ start }) => start), ...this.losses.map(([time]) => time)]) {
      yield line(
        [
          [this.time.pixel(moment), this.top],
          [this.time.pixel(moment), this.bottom],
        ],
        "red",
        1.5,
      );
    }
  }

  /** @returns {Sign[]} */
  harmSigns() {
    return [
      {
        text: "the current outage",
        isUsed: this.outages.some(({ open }) => open),
        draw: ({ right, y }) => [pill(right - 6, y - 5, right, y + 5, "red", 1, 0)],
      },
      {
        text: "violation or lost writes",
        isUsed: [...this.brokenSafety()].length > 0,
        draw: ({ right, y }) => [
          line(
            [
              [right - 3, y - 7],
              [right - 3, y + 7],
            ],
            "red",
            1.5,
          ),
        ],
      },
    ];
  }

  /** @type {(periods: Period[]) => string} which part of the time they cover */
  shareOf(periods) {
    const { low, high } = this.time;
    const seconds = joinedPeriods(periods).reduce((sum, { start, end }) => sum + end - Math.max(start, low), 0);
    return `${Math.round((100 * seconds) / (high - low))} %`;
  }

  /** @type {(text: string, y: number) => Shape[]} */
  inMargin(text, y) {
    return this.isWide ? [label(text, this.time.last + 9, y, "soft", "left")] : [];
  }

  /** @type {(y: number) => Iterable<Shape>} */
  *lanesTitle(y) {
    const { time, measure } = this;
    const ended = this.outages.filter(({ open }) => !open); // The headline counts only these, too.
    const title = `${ended.length > 1 ? `${ended.length} outages` : "Outages"}, by the fault that began them`;
    yield label(title, time.first, y, "ink", "left", SIZE, true);

    const kept = ended.filter((outage) => this.keepsLeader(outage)).length;
    const room = time.last - time.first - BOLD * measure(title, SIZE) - NOTE_GAP;
    const note = fitting([`In ${kept} of them, the same leader got its majority back`], room, measure);
    if (kept && note) yield label(note, time.last, y, "soft", "right");
  }

  /** @type {(outage: Band) => boolean} whether it has ended without an election */
  keepsLeader({ start, end }) {
    const before = this.leaderships.findLast((bar) => bar.start < start);
    const after = this.leaderships.find((bar) => bar.end > end + SAME_TIME);
    return before !== undefined && before.leader === after?.leader && before.term === after.term;
  }

  *allLanes() {
    const { time, lanes } = this;
    const top = this.bottom + SPACE + LANES_TITLE;
    if (lanes.length) yield* this.lanesTitle(top - 9);
    for (const [place, { name, pieces }] of lanes.entries()) {
      const y = top + LANE * (place + 0.5);
      yield* [
        this.laneName(name, y),
        line(
          [
            [time.first, y + 0.5],
            [time.last, y + 0.5],
          ],
          "grid",
          1,
        ),
      ];
      for (const {
        start,
        end,
        tone: [colour],
      } of pieces) {
        const [left, right] = this.ends(start, end);
        yield pill(left, y - 5, right, y + 5, colour, 1, 0);
      }
      const count = pieces.filter(({ lasts }) => !lasts).length;
      if (count) yield* this.inMargin(count > 1 ? `${count} times` : "once", y);
    }
  }

  /** @returns {Iterable<Shape>} */
  body() {
    return [];
  }

  *shapes() {
    for (const [place, text] of this.sentences.entries())
      yield label(text, 0, LINE * (place + 0.5), "ink", "left", SIZE + 1);
    yield* this.longestOutage();
    yield* this.body();
    yield* this.brokenSafety();
    yield* this.allLanes();
    yield* this.timeAxis();
    yield* this.key;
  }
}

export class CommitSummary extends Summary {
  /** @param {Setting} setting */
  constructor(setting) {
    super(setting);
    this.layOut(CURVE);
    this.addKey(this.harmSigns());
  }

  *body() {
    const {
      time,
      top,
      bottom,
      content: { commits },
    } = this;
    if (!commits) return;

    for (const { start, end } of this.outages) {
      const [left, right] = this.ends(start, end);
      yield pill(left, top, right, bottom, "band", 0.1, 0);
    }

    const indexes = curveOf(commits, time);
    const [least, most, total] = [Math.min(...indexes), Math.max(...indexes), indexes[indexes.length - 1]];
    const index = new Scale(least, Math.max(most, least + 1), bottom - 4, top + 16);
    yield* [
      label("Committed", time.first - 10, top - 18, "soft", "right"),
      label("index", time.first - 10, top - 6, "soft", "right"),
    ];
    for (const tick of index.ticks(TICKS_APART, 1)) {
      const y = Math.round(index.pixel(tick)) + 0.5;
      yield* [
        label(indexText(tick), time.first - 10, y, "quiet", "right"),
        line(
          [
            [time.first, y],
            [time.last, y],
          ],
          "grid",
          1,
        ),
      ];
    }

    /** @type {Point[]} */
    const points = indexes.map((value, column) => [time.first + column, index.pixel(value)]);
    yield area([[time.first, index.first], ...points, [time.last, index.first]], COLOUR, 0.06);
    yield* [line(points, COLOUR, 2.5), ...dot(time.last, index.pixel(total), 2.5, COLOUR)];
    if (this.isWide) yield* totalShapes(total, time.last + 9, index.pixel(total));
    else yield label(`${indexText(total)} committed in all`, time.first + 4, top + 6, "ink", "left", SIZE, true);
  }
}

export class LeadershipSummary extends Summary {
  /** @param {Setting} setting */
  constructor(setting) {
    super(setting);
    this.rows = leadersOf(this.leaderships);
    this.layOut(ROW * this.rows.length);
    this.addKey([
      { text: "the peer leads", isUsed: true, draw: ({ left, right, y }) => [pill(left, y - 5, right, y + 5, COLOUR)] },
      ...this.harmSigns(),
    ]);
  }

  *body() {
    const { time, measure } = this;
    yield label("Leader", time.first - 10, this.top - 6, "soft", "right");
    for (const [place, names] of this.rows.entries()) {
      const y = this.top + ROW * (place + 0.5);
      const bars = this.leaderships.filter(({ leader }) => names.includes(leader));
      yield label(rowName(names, time.first - 12, measure), time.first - 10, y, "ink", "right", SIZE + 1, true);
      yield line(
        [
          [time.first, y + 0.5],
          [time.last, y + 0.5],
        ],
        "grid",
        1,
      );
      for (const { start, end } of bars) {
        const [left, right] = this.ends(start, end);
        yield pill(left, y - 8, right, y + 8, COLOUR, 1, 0);
      }
      yield* this.inMargin(`led ${this.shareOf(bars)}`, y);
    }
  }
}

/** @type {(periods: Period[]) => Period[]} the times that any of them covers */
function joinedPeriods(periods) {
  /** @type {Period[]} */
  const joined = [];
  for (const { start, end } of periods.toSorted((one, other) => one.start - other.start)) {
    const last = joined.at(-1);
    if (last && start <= last.end) last.end = Math.max(last.end, end);
    else joined.push({ start, end });
  }
  return joined;
}
