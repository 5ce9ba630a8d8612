// The panel of the dashboard's chart, and the base classes of the TimelinePlot's panel (timeline_panel.js). They inherit
// the headline, zooming and rewinding from panel.js.
//
// A TimelinePlot shows the whole of a crowded run (see crowded_runs.js) as a summary (summary.js), in which a click
// zooms in.

import { ChartPanel, timeAt } from "./panel.js";
import { stuckSince } from "./client_lanes.js";
import { isCrowded, isCrowdedBetween, summaryStart } from "./crowded_runs.js";
import { formatTime, h, listNames, setAttribute } from "../base/drawing.js";
import { roleTexts } from "../run/peer_roles.js";
import { withValueLabels } from "../run/value_labels.js";
import { dashboardChart } from "./dashboard_chart.js";
import { nothingSeen } from "./layout.js";

/** @import {Store} from "../run/store.js" */
/** @import {Band, Content} from "./geometry.js" */
/** @import {Chart} from "./layout.js" */
/** @import {Measure} from "../base/shapes.js" */
/** @import {PeerRow} from "../run/peer_roles.js" */
/** @import {Period} from "../run/periods.js" */
/** @import {Setting} from "./view.js" */

const MAX_TOLD_SPELLS = 6; // The maximum number of spells per row in the description for screen readers.
const MAX_TOLD_NAMES = 30;

/** @type {(panel: ChartPanel, content: Content, low: number, high: number, measure: Measure) => Setting} */
function settingOf(panel, content, low, high, measure) {
  const { meta, rate, history, latest, isLive } = panel.store;
  const hasManyBars = isCrowdedBetween(history.bars, low, high);
  return {
    content,
    bands: panel.bandsUntil(content.now),
    low,
    high,
    election: meta.election,
    width: panel.box.clientWidth,
    measure,
    isCrowded: hasManyBars,
    isZoomed: panel.isZoomed && !hasManyBars,
    isPaused: !rate,
    isLive,
    focus: panel.period(content.now).focus,
    stuckSince: stuckSince(latest.clients),
    seen: nothingSeen(),
  };
}

// The chart of a dashboard or a replay. It is that of a CommitPlot, in the height that its box has.
export class DashboardPanel extends ChartPanel {
  /** @type {(content: Content, low: number, high: number, measure: Measure) => Chart} */
  layOut(content, low, high, measure) {
    const shownTime = this.store.isLive ? (this.store.shown.time ?? Infinity) : this.shownTime;
    return dashboardChart(settingOf(this, content, low, high, measure), this.box.clientHeight, shownTime);
  }
}

// The chart of a widget that shows nothing else. It takes the height that its contents need.
export class StandalonePanel extends ChartPanel {
  seen = nothingSeen();
  seenIn = ""; // The value of `layoutKey` to which `seen` applies.

  /**
   * @param {Store} store
   * @param {() => void} requestDraw
   */
  constructor(store, requestDraw) {
    super(store, requestDraw);
    this.element.classList.add("gk-standalone");
    this.hint = this.element.appendChild(h("div", { class: "gk-summary-hint" }, "Click on a time to enlarge it"));
  }

  // Whether the run has the data that this panel's summary shows.
  get canSumUp() {
    return true;
  }

  get isSummary() {
    return this.framing.state === "whole" && isCrowded(this.store.history.bars) && this.canSumUp;
  }

  // Whether to keep space reserved for the lanes and legend entries of earlier redraws.
  get keepsRoom() {
    return !this.isZoomed && !this.isSummary;
  }

  // Changes when the chart moves on to another part of the run, which need not keep the space of the earlier lanes.
  get layoutKey() {
    const { state, incidents } = this.framing;
    return state === "whole" ? state : `${state} ${(this.period().incident ?? incidents.at(-1))?.start}`;
  }

  get summaryStart() {
    return summaryStart(this.store.history.bands, this.store.history.first);
  }

  /**
   * Returns the line below the headline. These panels have enough space to add that failed requests lost no data.
   *
   * For a crowded run, the cause of the longest outage or wait is omitted once it has ended, because it would seem to
   * describe the window below. The summary shows the cause of the longest outage above that outage instead.
   * @param {{kind?: string, cause?: string, notes?: string, safe: string, lasts?: boolean}} headline
   */
  lineBelow({ kind = "", cause, notes, safe, lasts }) {
    const isElsewhere = isCrowded(this.store.history.bars) && ["outage", "stuck"].includes(kind) && !lasts;
    const text = isElsewhere ? notes : cause;
    return [text, safe && `${safe}.`]
      .filter(Boolean)
      .join(" ")
      .replace(/(\d) (m?s)\b/g, "$1\u00a0$2"); // Keep each unit on the same line as its number.
  }

  /** @type {(now?: number) => Period} */
  period(now = this.now) {
    return this.isSummary ? { low: this.summaryStart, high: now } : super.period(now);
  }

  /** @type {(content: Content, low: number, high: number, measure: Measure) => Setting} */
  setting(content, low, high, measure) {
    const { layoutKey } = this;
    if (layoutKey !== this.seenIn) [this.seen, this.seenIn] = [nothingSeen(), layoutKey];
    return { ...settingOf(this, content, low, high, measure), seen: this.keepsRoom ? this.seen : nothingSeen() };
  }

  /** @param {any} theme */
  draw(theme) {
    super.draw(theme);
    if (this.keepsRoom && this.chart) this.seen = this.chart.seen;
  }

  /** @type {(period: Period, content: Content) => void} */
  writeHeading(period, content) {
    super.writeHeading(period, content);
    this.hint.hidden = !this.isSummary;
  }

  // Set the box's height from the chart first, because the canvas then takes its height from the box.
  begin() {
    if (this.chart) setAttribute(this.box, "style", `height:${this.chart.height}px`);
    return super.begin();
  }

  /**
   * Ignores bands in the summary, so that a click there always goes to the time that was clicked.
   * @type {(x: number, y: number) => Band | undefined}
   */
  bandAt(x, y) {
    return this.isSummary ? undefined : super.bandAt(x, y);
  }

  /** @type {(x: number, y: number) => boolean} */
  zoomAt(x, y) {
    if (!this.chart || !this.isSummary) return super.zoomAt(x, y);

    const { low, high } = this.framing.periodAround(timeAt(this.chart.time, x));
    this.show({ span: high - low, end: high });
    return true;
  }

  /** @type {(chart: Chart, x: number, y: number) => string[]} */
  factsAt(chart, x, y) {
    return this.isSummary ? [`Click to look at ${formatTime(timeAt(chart.time, x))}`] : super.factsAt(chart, x, y);
  }
}

// A chart that can have a row for each peer.
export class PeerRowsPanel extends StandalonePanel {
  roles = this.store.history.roles; // as they were last drawn

  /** @type {(content: Content, low: number, high: number) => PeerRow[]} Returns the rows of the peers. */
  updateRows(content, low, high) {
    const { history, meta, values } = this.store;
    this.roles = withValueLabels(history.roles, values, { low, high }, content.values?.attribute);
    return this.roles.rows(low, high, meta.election);
  }

  /**
   * Returns the sentences of the tooltip. Over a row, they give the exact role of each of the row's peers.
   * @type {(chart: Chart, x: number, y: number) => string[]}
   */
  factsAt(chart, x, y) {
    const row = chart.rowAt(y);
    if (!row) return super.factsAt(chart, x, y);

    const time = timeAt(chart.time, x);
    /** @type {Map<string, string[]>} */
    const namesByText = new Map();
    for (const name of row.names) {
      const [text] = roleTexts(this.roles.at(name, time));
      namesByText.set(text, [...(namesByText.get(text) ?? []), name]);
    }
    const roles = [...namesByText].map(([text, names]) => `${listNames(names, MAX_TOLD_NAMES)}: ${text}`);
    const outage = this.bandAt(x, y) ? super.factsAt(chart, x, y) : [];
    return [`At ${formatTime(time)}, ${roles.join("; ")}`, ...outage];
  }

  /** @param {Chart} chart */
  description(chart) {
    const sentences = [super.description(chart)];
    for (const { names, spells } of chart?.rows ?? []) {
      const told = spells
        .slice(-MAX_TOLD_SPELLS)
        .map(({ start, role }) => `${roleTexts(role)[0]} from ${formatTime(start)}`);
      sentences.push(`${listNames(names, MAX_TOLD_NAMES)}: ${told.join("; ")}`);
    }
    return sentences.join(". ");
  }
}
