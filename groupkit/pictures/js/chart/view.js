// `View`: selects the bands, faults and leaders that a chart shows in a given time window. Lengths are in pixels.
//
// A view has a time scale but no vertical layout. layout.js adds that, and geometry.js defines the terms used here.

import { BOLD, SIZE, Scale, range } from "../base/shapes.js";
import { GUTTER, MARGIN } from "./geometry.js";
import { OLD_LEADER } from "./lanes.js";
import { shortNames } from "./short_names.js";

/** @import {Band, Bar, Content, Span} from "./geometry.js" */
/** @import {Measure, Period} from "../base/shapes.js" */
/** @import {PeerRow} from "../run/peer_roles.js" */
/** @import {Seen} from "./layout.js" */
/**
 * @typedef {object} Setting
 * @property {Content} content
 * @property {Band[]} bands the bands of the whole run
 * @property {number} low the start of the time window
 * @property {number} high the end of the time window
 * @property {number} election the election timeout
 * @property {number} width
 * @property {Measure} measure
 * @property {boolean} isCrowded whether the window has so many bars that the chart must omit some details
 * @property {boolean} isZoomed
 * @property {boolean} isPaused
 * @property {boolean} [isLive] false for the player of a recording
 * @property {{low: number, high: number}} [focus] the period that the heading describes, unless that is the whole window
 * @property {number} [stuckSince] when the wait began that the ring now calls stuck, if there is one
 * @property {Map<string, string | null>} [places] the place of each peer, such as its datacentre
 * @property {Seen} seen the lanes and legend entries of earlier redraws
 */

const WIDE = 560; // A chart at least this wide has a right margin for the total number of commits.
const WIDE_MARGIN = 74;
const ROW_NAME = GUTTER - 12;
const THINNEST = 2; // the minimum width of a bar
const NAMED_BAR = 12; // the width needed for a name; narrower bars of leaders without a majority are omitted

const MOST_LEADER_ROWS = 3;

export class View {
  /**
   * @param {Setting} setting
   * @param {PeerRow[]} rows the rows of the peers, if the chart has them
   */
  constructor(setting, rows = []) {
    const { content, bands, low, high, width, focus, seen, isLive = true } = setting;
    this.content = content;
    this.measure = setting.measure;
    this.focus = focus;
    this.places = setting.places ?? new Map();
    this.election = setting.election;
    this.stuckSince = setting.stuckSince;
    this.isLive = isLive;
    this.isZoomed = setting.isZoomed;
    this.isPaused = setting.isPaused;
    this.isCrowded = setting.isCrowded;

    // All charts use the same margins, so their time axes line up when they have the same width and window.
    this.width = width;
    this.isWide = width >= WIDE;
    const right = width - (this.isWide ? WIDE_MARGIN : MARGIN);
    this.time = new Scale(low, high, GUTTER, Math.max(GUTTER + 40, right));
    this.end = Math.min(high, content.now); // The run may not have reached the end of the window yet.
    this.isInFuture = low > content.now;
    this.isHeld = isLive && this.time.high < content.now; // The run has gone on, but the chart shows the past.

    this.bands = this.visible(bands);
    this.outages = this.bands.filter(({ look }) => look === "outage");
    this.waits = this.bands.filter(({ look }) => look === "stuck");
    const falls = content.commits?.falls ?? [];
    this.losses = falls.filter(([moment]) => this.time.low <= moment && moment <= this.time.high);
    this.faults = [...this.visible(content.faults), ...this.visible(content.marks)];
    // Discarded entries are harmless, so they are marked only in the period that the heading describes.
    const discardsFrom = this.isCrowded ? Infinity : (focus?.low ?? -Infinity);
    this.marks = content.marks.filter(({ subject, start }) => subject !== "discard" || start >= discardsFrom);
    // Once the lane for leaders without a majority has appeared, it stays even when its bars become narrow.
    this.leaderRows = leaderRowsOf(this, seen.lanes.has(OLD_LEADER) ? 0 : NAMED_BAR);

    const leaders = (content.leaders ?? []).map(({ leader }) => leader);
    const everyone = new Set([
      ...(content.commits?.peers.keys() ?? []),
      ...rows.flatMap(({ names }) => names),
      ...leaders,
    ]);
    this.shortNames = shortNames([...everyone], (text) => this.fitsRowName(text));
  }

  /** @param {string} text */
  fitsRowName(text) {
    return this.measure(text, SIZE + 1) * BOLD <= ROW_NAME;
  }

  /**
   * @template {Period} T
   * @param {T[]} bars
   */
  visible(bars) {
    return bars.filter(({ start, end }) => start <= this.time.high && end >= this.time.low);
  }

  /**
   * Returns the left and right pixel of a bar, widened if it would be too thin to see.
   * @type {(start: number, end: number) => Span}
   */
  ends(start, end) {
    const left = Math.min(this.time.clipped(start), this.time.last - THINNEST);
    return [left, Math.max(left + THINNEST, this.time.clipped(end))];
  }

  // Returns one time per horizontal pixel. The last is the end of the time range, or the present if that is earlier.
  columns() {
    const { time } = this;
    const count = Math.max(1, Math.ceil(time.last - time.first));
    const seconds = Math.min(time.high, this.content.now) - time.low;
    return range(0, count + 1).map((step) => time.low + (seconds * step) / count);
  }
}

/**
 * Returns the bars for each lane of leaders: first the leaders with a majority, then those without one, and then the
 * leaders of a fork's original run. A bar without a majority is kept only if it is wider than `narrowest` pixels.
 * @type {(view: View, narrowest: number) => Bar[][]}
 */
function leaderRowsOf(view, narrowest) {
  const { time, content, outages } = view;
  if (!content.leaders) return [];

  const bars = view.visible(withoutShortBreaks(withOutages(content.leaders, outages), time));
  bars.sort((one, other) => one.start - other.start);
  /** @type {(one: Bar, other: Bar) => boolean} */
  const overlap = (one, other) => time.apart(Math.max(one.start, other.start), Math.min(one.end, other.end)) > THINNEST;

  /** @type {Bar[][]} */
  const rows = range(0, MOST_LEADER_ROWS).map(() => []);
  for (const bar of bars.filter(({ look }) => look === "leads")) {
    const free = rows.find((row) => !row.some((other) => overlap(bar, other)));
    (free ?? rows[rows.length - 1]).push(bar);
  }

  const pale = bars.filter(({ look, start, end }) => look === "minority" && time.apart(start, end) > narrowest);
  const stale = pale.filter((bar, place) => !pale.slice(0, place).some((other) => overlap(bar, other)));
  const original = view.visible(content.original).filter(({ look }) => look === "leads");
  return [...rows, stale, original.map((bar) => ({ ...bar, look: "original" }))].filter((row) => row.length);
}

/**
 * Joins the bars of a leader that lost its majority too briefly for the gap to be visible. This mirrors
 * `without_short_breaks` in groupkit/pictures/figure/rows.py.
 * @type {(leaders: Bar[], time: Scale) => Bar[]}
 */
function withoutShortBreaks(leaders, time) {
  const [bars, hidden] = [/** @type {Bar[]} */ ([]), new Set()];
  /** @type {Map<string, number[]>} */
  const places = new Map();
  for (const bar of leaders) {
    const own = places.get(bar.subject) ?? [];
    places.set(bar.subject, own);
    const [before, pale] = own.slice(-2).map((index) => bars[index]);
    const resumes = bar.look === "leads" && pale?.look === "minority" && before.look === "leads";
    if (resumes && time.apart(before.end, bar.start) < THINNEST) {
      hidden.add(own.pop());
      bars[own[own.length - 1]] = { ...bar, start: before.start };
    } else {
      own.push(bars.length);
      bars.push(bar);
    }
  }
  return bars.filter((_, index) => !hidden.has(index));
}

/**
 * Corrects the leader bars for outages that were detected late. This mirrors `with_outages` in
 * groupkit/timeline/content/bars/leader_bars.py.
 * @type {(leaders: Bar[], outages: Band[]) => Bar[]}
 */
function withOutages(leaders, outages) {
  /** @type {Bar[]} */
  const bars = [];
  /** @type {Map<string, number>} */
  const pale = new Map();
  for (const bar of leaders) {
    const outage = bar.look === "leads" && outages.find(({ start, end }) => start < bar.end && bar.end <= end);
    const place = pale.get(`${bar.subject} ${bar.start}`);
    if (outage) {
      const start = Math.max(bar.start, outage.start);
      if (bar.start < start) bars.push({ ...bar, end: start });
      bars.push({ ...bar, start, look: "minority", labels: [`${bar.labels[0]} without a majority`] });
      pale.set(`${bar.subject} ${bar.end}`, bars.length - 1);
    } else if (bar.look === "minority" && place !== undefined) bars[place] = { ...bar, start: bars[place].start };
    else bars.push(bar);
  }
  return bars;
}
