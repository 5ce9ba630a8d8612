// The panel of the TimelinePlot widget. It shows the peers' rows above the commit index curve, for the time range in
// the widget's `window` trait.
//
// In the other charts, zooming opens a *close-up*, which exists only in the browser and ends with the user's next
// fault. In this panel, any gesture that would open a close-up sets the window in `store.view` (run/shared_view.js)
// instead. While that window is the whole run, the panel has the same views as the other charts (run/framing.js).
//
// Dragging in the plot selects a window. Clicking an outage or the axis rewinds, as does dragging on the axis or on the
// handle's line. Clicking an outage or a stuck client also shows its card. For a crowded run (see crowded_runs.js), the
// view of the whole run is a summary.

import { clamp, formatTime, h, pointIn, setAttribute, setData, setText } from "../base/drawing.js";
import { SIZE, area, label, line, pill, rectangle } from "../base/shapes.js";
import { AIM, focusOf, linkButton, timeAt } from "./panel.js";
import { AXIS } from "./geometry.js";
import { bandsIn, laterText, stretchText } from "./window_words.js";
import { healthOf } from "../parts/health_line.js";
import { WHOLE_RUN } from "../run/shared_view.js";
import { PeerRowsPanel } from "./widget_panels.js";
import { placesOf } from "./row_places.js";
import { timelineSummary } from "./summary.js";
import { timelineChart } from "./timeline_chart.js";
import { moved, roundedIn, timeInside, windowFrom, zoomed } from "./window_moves.js";

/** @import {Store} from "../run/store.js" */
/** @import {Measure, Scale, Shape} from "../base/shapes.js" */
/** @import {Band, Content} from "./geometry.js" */
/** @import {Chart} from "./layout.js" */
/** @import {CloseUp, ViewName} from "../run/framing.js" */
/** @import {Period} from "../run/periods.js" */
/** @import {SharedView} from "../run/shared_view.js" */

const LEAST_SPAN = 1e-3; // The minimum length of the axis, in seconds.
const OPEN_FUTURE = 10; // The length of the axis, in seconds, for a window that is in the future and has no end.
const LEAST_SELECTION = 8; // A drag over fewer pixels than this counts as a click.
const MIN_ZOOM = 1.1; // A click on an outage changes a window only if that enlarges the outage by this factor.
const KEY_MOVE = 0.25; // The fraction of its length by which a key press pans the window.

export class TimelinePanel extends PeerRowsPanel {
  static kind = "plot";
  static subject = "The role of each peer, commits";
  static keys =
    "Plus and minus zoom; Shift with an arrow key moves the window; 0 resets it; square brackets go from change to change; arrow keys look back; Enter explains an outage; End goes to now";

  /** @type {"both" | "leadership" | "commits"} */
  halves = "both";
  roomForChart = () => 0; // In pixels. The widget supplies this function, which is valid once the heading is written.
  /** @type {{time: Scale, from: number, to: number} | null} The selection being dragged, and the scale it began on. */
  selection = null;
  /** @type {((band: Band) => void) | null} The widget supplies this function, because it decides where a card goes. */
  showCard = null;

  /**
   * @param {Store} store
   * @param {() => void} requestDraw
   */
  constructor(store, requestDraw) {
    super(store, requestDraw);
    this.view = /** @type {SharedView} */ (store.view);

    this.later = linkButton("", "later", () => this.chooseView("latest"));
    this.later.classList.add("gk-later");
    this.later.title = "Clear the window, and show the last change";
    this.initialButton = linkButton("Initial window", "initial-window", () => this.showInitialWindow());
    this.heading.append(this.later);

    this.advice = h("span", {});
    this.selectButton = linkButton("Select this period", "select-period", () => this.selectPeriod());
    this.selectButton.title = "Set the plot's window and timeline to the period on screen";
    this.downloadButton = linkButton("Download PNG", "download", () => {});
    const links = [this.zoomButton, this.initialButton, this.selectButton, this.downloadButton];
    this.element.append(h("div", { class: "gk-plot-foot" }, this.advice, this.hint, ...links));

    this.canvas.addEventListener("dblclick", () => this.view.reset("whole"));
    this.canvas.addEventListener("lostpointercapture", () => (this.selection = null));
  }

  // -- the window

  get hasWindow() {
    return !this.view.isWholeRun;
  }

  get layoutKey() {
    return this.hasWindow ? this.view.window.join() : super.layoutKey;
  }

  // A window that ends in the past does not scroll, so it need not reserve space to keep its layout stable.
  get keepsRoom() {
    return !this.isSummary && !this.isPastWindow;
  }

  get offersValues() {
    return this.halves !== "leadership" && !this.isSummary;
  }

  get canSumUp() {
    if (this.halves !== "leadership" && this.selector.position >= 0) return false; // A summary has no values.

    const { leaderships, steps } = this.store.history;
    return this.halves === "commits" ? steps.size > 0 : leaderships.length > 0;
  }

  /** @param {number} now */
  reaches(now) {
    return this.hasWindow ? this.view.endsAt(now)[1] >= now : super.reaches(now);
  }

  // Whether the window ends in the past. If so, the plot omits who leads, which would describe a later time.
  get isPastWindow() {
    return this.hasWindow && !this.reaches(this.store.time);
  }

  /** @param {number} now */
  isInFuture(now) {
    return this.hasWindow && this.view.window[0] >= now;
  }

  /** @type {(now?: number) => Period} A window is clipped to the part of the run that the page has. */
  period(now = this.now) {
    if (!this.hasWindow) return super.period(now);

    const [start, end] = this.view.endsAt(now);
    if (this.isInFuture(now))
      return { low: start, high: Math.max(start + LEAST_SPAN, end < Infinity ? end : start + OPEN_FUTURE) };

    const low = Math.max(start, this.store.history.first);
    return { low, high: Math.max(low + LEAST_SPAN, Math.min(end, now)) };
  }

  /** @type {(now: number) => Period} */
  periodToDraw(now) {
    const { selection } = this;
    const period = super.periodToDraw(now);
    return selection ? { ...period, low: selection.time.low, high: selection.time.high } : period;
  }

  /** @param {ViewName} view */
  chooseView(view) {
    if (view !== "whole") this.leavePast();
    this.view.chooseView(view);
  }

  selectPeriod() {
    const { low, high } = this.period();
    this.framing.showPick(null); // A dashboard continues to show the period.
    this.view.choose(windowFrom(low, high));
    this.box.focus({ preventScroll: true }); // The button is about to be hidden.
  }

  /** @param {CloseUp | null} closeUp */
  setCloseUp(closeUp) {
    if (closeUp === null) this.view.choose(WHOLE_RUN);
    else if (closeUp.end === null) this.view.choose([-roundedIn(closeUp.span, closeUp.span), null]);
    else this.view.choose(windowFrom(closeUp.end - closeUp.span, closeUp.end));
  }

  /** @param {Band} band */
  canZoomTo(band) {
    if (!this.isZoomed) return true;

    const { low, high } = this.period();
    const span = band.end - band.start + 2 * this.marginAround(band);
    return band.look === "outage" && span * MIN_ZOOM < high - low;
  }

  showInitialWindow() {
    this.view.setWindow(this.view.initialWindow);
    this.box.focus({ preventScroll: true }); // The button is about to be hidden.
  }

  /** @param {number} factor */
  zoom(factor) {
    const { now, store, view, framing } = this;
    if (framing.state === "now" && store.viewTime === null) return super.zoom(factor);

    const period = this.period(now);
    const isRewoundHere = store.viewTime !== null && period.low <= this.shownTime && this.shownTime <= period.high;
    const followsPresent = this.hasWindow ? view.window[1] === null : period.high >= now;
    const middle = isRewoundHere ? this.shownTime : followsPresent ? null : focusOf(period);
    const window = zoomed(period, factor, middle, now);
    if (window === WHOLE_RUN) this.showAll();
    else view.choose(window);
  }

  /** @type {(x: number, y: number) => boolean} The window around a band lasts until the user returns to the present. */
  zoomAt(x, y) {
    const band = this.bandAt(x, y);
    if (!band || !this.canZoomTo(band)) return super.zoomAt(x, y);

    const margin = this.marginAround(band);
    this.view.chooseTemporarily(windowFrom(band.start - margin, band.end + margin));
    return true;
  }

  // -- user input

  /** @type {(x: number, y: number) => boolean} Whether a drag that starts here rewinds, rather than selects. */
  isOnHandle(x, y) {
    const { chart, store } = this;
    if (!chart || y < chart.ceiling || y > chart.axis + AXIS + AIM) return false;
    return y > chart.axis || (store.viewTime !== null && Math.abs(x - chart.time.pixel(this.shownTime)) <= AIM);
  }

  /** @param {PointerEvent} event */
  press(event) {
    const { chart } = this;
    if (event.button !== 0 || !chart) return;

    const [x, y] = pointIn(this.canvas, event);
    this.canvas.setPointerCapture(event.pointerId);
    if (this.isOnHandle(x, y)) this.drag = { time: chart.time, from: x, moved: false };
    else this.selection = { time: chart.time, from: x, to: x };
  }

  /** @param {number} x */
  dragTo(x) {
    if (this.selection) this.selection.to = x;
    else super.dragTo(x);
  }

  /** @param {PointerEvent} event */
  release(event) {
    const { selection } = this;
    const [x, y] = pointIn(this.canvas, event);
    if (!selection) {
      super.release(event);
      if (this.drag?.moved === false) this.explain(this.bandAt(x, y)); // The handle's line can cover a narrow outage.
      return;
    }

    this.selection = null;
    const selected = selectedStretch(selection);
    if (selected) this.view.choose(windowFrom(selected.low, selected.high));
    else this.click(timeAt(selection.time, x), x, y);
  }

  /** @type {(time: number, x: number, y: number) => void} */
  click(time, x, y) {
    const band = this.bandAt(x, y);
    this.zoomAt(x, y);
    if (band?.look === "outage") this.store.shown.rewind(timeInside(band, time));
    this.explain(band);
  }

  hasCard() {
    return this.showCard !== null && Boolean(this.store.model);
  }

  /** @param {Band | undefined} band */
  explain(band) {
    if (band && this.hasCard()) this.showCard?.(band);
  }

  // The last outage that has begun by the time that the plot shows.
  get lastBegunOutage() {
    return this.bandsUntil(this.now).findLast(({ look, start }) => look === "outage" && start <= this.shownTime);
  }

  /** @type {(time: Scale, x: number) => void} */
  lookAt(time, x) {
    const isNow = x >= time.last - AIM && this.reaches(this.now);
    const moment = roundedIn(timeAt(time, x), (time.high - time.low) / 10);
    this.store.shown.rewind(isNow || moment > this.now ? null : moment);
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    if (event.ctrlKey || event.metaKey || event.altKey) return;

    const { low, high } = this.period();
    const direction = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (event.key === "0") this.view.reset("whole");
    else if (event.key === "Enter" && !event.shiftKey) this.explain(this.lastBegunOutage);
    else if (!(event.shiftKey && direction)) return super.key(event);
    else if (this.hasWindow) this.view.choose(moved({ low, high }, direction * KEY_MOVE, this.now));
    event.preventDefault();
  }

  // -- drawing

  /** @type {(content: Content, low: number, high: number, measure: Measure) => Chart} */
  layOut(content, low, high, measure) {
    const { shown } = this.store;
    const setting = this.setting(content, low, high, measure);
    const options = { show: this.halves, height: this.roomForChart() };
    if (this.isSummary) return timelineSummary(setting, options);

    const rows = this.updateRows(content, low, high);
    return timelineChart(
      { ...setting, places: placesOf(this.store) },
      { ...options, rows, shownTime: shown.time ?? Infinity },
    );
  }

  /** @param {Chart} chart */
  shapesOf(chart) {
    const selected = this.selection && selectedStretch(this.selection);
    return [...super.shapesOf(chart), ...(selected ? selectionShapes(chart, selected) : [])];
  }

  /** @type {(period: Period, content: Content) => void} */
  writeHeading(period, content) {
    const { state } = this.framing;
    const isFollowed = state !== "whole" && state !== "window";
    this.advice.hidden = this.isSummary;
    const hasOutage = bandsIn(this.bandsUntil(content.now), period).some(({ look }) => look === "outage");
    setText(this.advice, adviceText(hasOutage, this.hasWindow));
    this.selectButton.hidden = !isFollowed;
    setData(this.element, { zoomed: this.isZoomed });
    setText(this.later, this.laterChanges(content));
    this.later.hidden = !this.later.textContent;
    this.initialButton.hidden = !this.view.hasLeftInitialWindow;
    super.writeHeading(period, content);
  }

  /** @type {(content: Content) => string} Describes the changes after the end of the window, or returns "". */
  laterChanges(content) {
    const [, end] = this.view.endsAt(content.now);
    const latest = this.framing.incidents.at(-1);
    const other = latest && latest.start > end ? `Later: ${latest.title || "an outage"}` : "";
    const text = laterText(content, end) || other;
    return text && `${text} ›`;
  }

  get furtherNote() {
    return this.view.forkingDashboards.size ? "This is the original run, not the dashboard's fork" : "";
  }

  /** @type {(period: Period, content: Content) => void} */
  writeCloseUpHeading(period, content) {
    const age = this.isPastWindow ? this.ageOf(period, content) : "";
    const missing = this.missingData(period, content);
    if (missing) {
      this.fitHeadline(missing.texts, "", age);
      this.writeDetail(missing.detail);
    } else this.writeHeadlineOf(period, age || (this.isPastWindow ? stretchText(period) : ""));

    if (this.isPastWindow && this.store.viewTime !== null) {
      this.writeDetail(rewoundText(this.store));
      setData(this.below, { safe: false });
    }
  }

  /**
   * Returns the heading for a window that the plot cannot draw in full, or null if it can.
   * @type {(period: Period, content: Content) => {texts: string[], detail: string} | null}
   */
  missingData({ low, high }, content) {
    const stretch = stretchText({ low, high });
    if (this.isInFuture(content.now))
      return { texts: [`${stretch}: still to come`], detail: `The run has reached ${formatTime(content.now)}.` };
    if (this.view.endsAt(content.now)[1] < content.first) {
      const detail = `The data begins at ${formatTime(content.first)}.`;
      return { texts: ["The window is older than the plot's data"], detail };
    }
    if (low < this.summaryStart) {
      const detail = `Outages before ${formatTime(this.summaryStart)} are not marked. Use .timeline to list them.`;
      return { texts: [stretch], detail };
    }
    return null;
  }

  /** @param {Chart} chart */
  showTip(chart) {
    super.showTip(chart);
    if (this.selection) setAttribute(this.tip, "data-open", "no");
    if (!this.pointer || this.isOnHandle(this.pointer[0], this.pointer[1])) return;

    const isOnOutage = this.bandAt(this.pointer[0], this.pointer[1])?.look === "outage";
    this.canvas.style.cursor ||= isOnOutage ? "pointer" : "crosshair";
  }

  /** @type {(chart: Chart, x: number, y: number) => string[]} */
  factsAt(chart, x, y) {
    const isEmpty = this.isInFuture(chart.content.now) && y >= chart.ceiling;
    return isEmpty ? ["The run has not reached this time yet"] : super.factsAt(chart, x, y);
  }
}

/** @type {(hasOutage: boolean, hasWindow: boolean) => string} Returns the hint below the plot. */
export function adviceText(hasOutage, hasWindow) {
  if (!hasOutage) return hasWindow ? "Double-click to reset" : "Drag to select a period";
  return `Click an outage to explain it, ${hasWindow ? "double-click to reset" : "drag to select"}`;
}

/**
 * Describes the cluster at the time to which the plot is rewound. Warnings are omitted: with them, the line would often
 * wrap, and the chart would jump during a drag.
 * @type {(store: Store) => string}
 */
function rewoundText(store) {
  const time = `At ${formatTime(store.handleTime)}`;
  if (store.shown.state === "loading") return `${time}: loading older events`;

  const { present, phrases } = healthOf(store);
  const facts = phrases.filter(([, kind]) => kind !== "warning").map(([text]) => text);
  return `${time}: ${[present, ...facts].join(", ")}`;
}

/**
 * Returns the selected time range, or null if the drag was short enough to count as a click.
 * @type {(selection: {time: Scale, from: number, to: number}) => {low: number, high: number} | null}
 */
function selectedStretch({ time, from, to }) {
  const [low, high] = [Math.min(from, to), Math.max(from, to)].map((x) => timeAt(time, x));
  return time.apart(low, high) >= LEAST_SELECTION ? { low, high } : null;
}

/**
 * Returns the shapes that mark a selection. The rest of the chart is faded, so that the selection keeps its colours.
 * The selected time range is shown on the axis.
 * @type {(chart: Chart, selected: {low: number, high: number}) => Shape[]}
 */
function selectionShapes({ time, ceiling, axis, measure }, { low, high }) {
  const [left, right] = [time.clipped(low), time.clipped(high)];
  const frame = rectangle(left, ceiling + 1, right, axis);

  const text = stretchText({ low, high });
  const half = measure(text, SIZE) / 2 + 6;
  const middle = clamp((left + right) / 2, half, time.last - half);
  return [
    area(rectangle(time.first, ceiling, left, axis + AXIS), "paper", 0.6),
    area(rectangle(right, ceiling, time.last, axis + AXIS), "paper", 0.6),
    line([...frame, frame[0]], "accent", 1.5),
    pill(middle - half, axis + 2, middle + half, axis + AXIS, "ink"),
    label(text, middle, axis + 11, "paper"),
  ];
}
