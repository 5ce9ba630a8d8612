// The panels of the CommitPlot and Leadership widgets. They inherit the headline, zooming and rewinding from chart.js,
// and get their shapes from roomy_charts.js.
//
// For a crowded run (see crowded_runs.js), they show a summary (tall_summary.js) until the user picks a time. They then
// show a window that contains it, below an overview of the whole run (chart_overview.js).

import { ChartPanel, linkButton, timeAt } from "../chart/chart.js";
import { overviewStart, windowSpan } from "./crowded_runs.js";
import { formatTime, h, listNames, pointIn, setAttribute, setText } from "../base/drawing.js";
import { roleTexts } from "../run/peer_roles.js";
import { commitChart, leadershipChart } from "./roomy_charts.js";
import { TallChart, nothingSeen } from "./tall_chart.js";
import { commitSummary, leadershipSummary } from "./tall_summary.js";

/** @import {Band, Chart, Content} from "../chart/chart_layout.js" */
/** @import {Measure} from "../base/shapes.js" */
/** @import {Setting} from "./tall_view.js" */

const MAX_TOLD_SPELLS = 6; // The maximum number of spells per row in the description for screen readers.
const MAX_TOLD_NAMES = 30;

export class TallPanel extends ChartPanel {
  seen = nothingSeen();

  /**
   * @param {any} store
   * @param {() => void} requestDraw
   */
  constructor(store, requestDraw) {
    super(store, requestDraw);
    this.element.classList.add("gk-tall");
    this.watchButton = linkButton("", "watch", () => this.show({ span: this.span ?? 0, end: null }));
    this.hint = this.element.appendChild(
      h("div", { class: "gk-summary-hint" }, "Click on a time to enlarge it, or ", this.watchButton),
    );
  }

  // Whether the run has the data that this panel's summary shows.
  get canSumUp() {
    return true;
  }

  get isSummary() {
    return this.span !== null && !this.store.closeUp && this.store.viewTime === null && this.canSumUp;
  }

  // Whether to keep space reserved for the lanes and legend entries of earlier redraws.
  get keepsRoom() {
    return !this.store.closeUp && !this.isSummary;
  }

  // The time at which the summary and the overview start.
  get overviewFrom() {
    return overviewStart(this.store.history.bands, this.store.history.first);
  }

  // The length of the window in seconds if the run is crowded, and otherwise null.
  get span() {
    const { history, time } = this.store;
    return windowSpan(history.bars.length, time - history.first);
  }

  get zoomOutText() {
    return this.span === null ? super.zoomOutText : "End zoom";
  }

  /**
   * Returns the line below the headline. These panels have enough space to add that failed requests lost no data, and
   * how many peers there are.
   *
   * For a crowded run, the cause of the longest outage or wait is omitted once it has ended, because it would seem to
   * describe the window below. The summary shows the cause of the longest outage above that outage instead.
   * @param {{kind: string, protocol: string, cause: string, notes: string, safe: string, lasts: boolean}} headline
   */
  lineBelow({ kind, protocol, cause, notes, safe, lasts }) {
    const isElsewhere = this.span !== null && ["outage", "stuck"].includes(kind) && !lasts;
    const text = isElsewhere ? notes : cause;
    const parts = [text, safe && `${safe}.`, protocol && `(${protocol.replace(/, (\d+) /, ",\u00a0$1\u00a0")})`];
    return parts
      .filter(Boolean)
      .join(" ")
      .replace(/(\d) (m?s)\b/g, "$1\u00a0$2"); // Keep each unit on the same line as its number.
  }

  stretch(present = this.now) {
    const { store, span, shownTime } = this;
    if (store.closeUp || span === null) return super.stretch(present);
    if (this.isSummary) return [this.overviewFrom, present];
    if (shownTime >= present - span) return [present - span, present];

    // Earlier windows start at multiples of `span`, so that they stay fixed while the user drags the time handle within
    // them.
    const low = Math.max(store.history.first, Math.floor(shownTime / span) * span);
    return [low, low + span];
  }

  showAll() {
    if (this.span === null) super.showAll();
    else this.show({ span: this.now - this.store.history.first, end: null });
  }

  /** @type {(content: Content, low: number, high: number, measure: Measure) => Setting} */
  setting(content, low, high, measure) {
    const { meta, rate } = this.store;
    const overviewFrom = this.span === null ? null : this.overviewFrom;
    const seen = this.keepsRoom ? this.seen : nothingSeen();
    return {
      content,
      bands: this.bandsUntil(content.now),
      low,
      high,
      election: meta.election,
      width: this.box.clientWidth,
      measure,
      overviewFrom,
      isZoomed: this.isZoomed,
      isPaused: !rate,
      seen,
    };
  }

  /** @param {any} theme */
  draw(theme) {
    super.draw(theme);
    if (this.keepsRoom && this.chart instanceof TallChart) this.seen = this.chart.seen;
  }

  /** @type {(low: number, high: number, content: Content) => void} */
  writeHeading(low, high, content) {
    super.writeHeading(low, high, content);
    this.hint.hidden = !this.isSummary;
    setText(this.watchButton, this.isSummary ? `watch the last ${this.span} s` : "");
  }

  // Set the box's height from the chart first, because the canvas then takes its height from the box.
  begin() {
    if (this.chart instanceof TallChart) setAttribute(this.box, "style", `height:${this.chart.height}px`);
    return super.begin();
  }

  /** @param {Chart} chart */
  shapesOf(chart) {
    return [...chart.shapes()];
  }

  /**
   * Returns the time at this point in the summary or the overview, or null if the point is outside them.
   * @type {(x: number, y: number) => number | null}
   */
  overviewTime(x, y) {
    if (this.chart && this.isSummary) return timeAt(this.chart.time, x);
    const overview = this.chart instanceof TallChart && this.chart.overview;
    return overview && y < overview.height ? timeAt(overview.time, x) : null;
  }

  /**
   * Ignores bands in the summary, so that a click there always goes to the time that was clicked.
   * @type {(x: number, y: number) => Band | undefined}
   */
  bandAt(x, y) {
    return this.isSummary ? undefined : super.bandAt(x, y);
  }

  /** @param {PointerEvent} event */
  press(event) {
    const [x, y] = pointIn(this.canvas, event);
    const time = this.overviewTime(x, y);
    if (time === null) super.press(event);
    else if (event.button === 0) this.store.lookAt(time < this.store.time ? time : null);
  }

  /** @type {(chart: Chart, x: number, y: number) => string[]} */
  factsAt(chart, x, y) {
    const time = this.overviewTime(x, y);
    return time === null ? super.factsAt(chart, x, y) : [`Click to look at ${formatTime(time)}`];
  }
}

export class CommitPanel extends TallPanel {
  get canSumUp() {
    return this.store.history.steps.size > 0;
  }

  /** @type {(content: Content, low: number, high: number, measure: Measure) => Chart} */
  layOut(content, low, high, measure) {
    const setting = this.setting(content, low, high, measure);
    return this.isSummary ? commitSummary(setting) : commitChart(setting, this.store.viewTime ?? Infinity);
  }
}

export class LeadershipPanel extends TallPanel {
  static kind = "leadership";
  static subject = "The role of each peer";

  get canSumUp() {
    return this.store.history.leaderships.length > 0;
  }

  /** @type {(content: Content, low: number, high: number, measure: Measure) => Chart} */
  layOut(content, low, high, measure) {
    const { history, meta } = this.store;
    const setting = this.setting(content, low, high, measure);
    if (this.isSummary) return leadershipSummary(setting);
    const rows = history.roles.rows(low, high, meta.election);
    return leadershipChart(setting, rows);
  }

  /**
   * Returns the sentences of the tooltip. Over a row, they give the exact role of each of the row's peers.
   * @type {(chart: Chart, x: number, y: number) => string[]}
   */
  factsAt(chart, x, y) {
    const row = chart instanceof TallChart && chart.rowAt(y);
    if (!row) return super.factsAt(chart, x, y);

    const time = timeAt(chart.time, x);
    /** @type {Map<string, string[]>} */
    const namesByText = new Map();
    for (const name of row.names) {
      const [text] = roleTexts(this.store.history.roles.at(name, time));
      namesByText.set(text, [...(namesByText.get(text) ?? []), name]);
    }
    const roles = [...namesByText].map(([text, names]) => `${listNames(names, MAX_TOLD_NAMES)}: ${text}`);
    const outage = this.bandAt(x, y) ? super.factsAt(chart, x, y) : [];
    return [`At ${formatTime(time)}, ${roles.join("; ")}`, ...outage];
  }

  /** @param {Chart} chart */
  description(chart) {
    const sentences = [super.description(chart)];
    for (const { names, spells } of chart instanceof TallChart ? chart.rows : []) {
      const told = spells
        .slice(-MAX_TOLD_SPELLS)
        .map(({ start, role }) => `${roleTexts(role)[0]} from ${formatTime(start)}`);
      sentences.push(`${listNames(names, MAX_TOLD_NAMES)}: ${told.join("; ")}`);
    }
    return sentences.join(". ");
  }
}
