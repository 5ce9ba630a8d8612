// The panel that shows the chart of a run below its headline. run/framing.js decides which time range it shows,
// such as the whole run, the latest incident or a *close-up* (a zoomed-in time range). A subclass builds the
// shapes, and groupkit/timeline/content/bands.py provides the bands and their text. A *band* is a period that the chart
// marks: an outage of the group, or a stuck client.
//
// Clicking, dragging or pressing an arrow key rewinds the widget to that time, which the *handle* on the time axis
// marks. Clicking a band opens its card (see card/open_card.js), or zooms in on it if there is no card. Clicking a fault
// offers to fork the run without that fault.
//
// These fields of the store (store.js) determine what is shown. Times are in virtual seconds.
// - `isLive`: whether the run may continue; false when playing a recording. `time` is the latest known time of the run,
//   and `latest` is its state at that time.
// - `shown`: owns the time that is shown (run/shown_time.js). `viewTime` is that time, or null for the present.
// - `handleTime`: the time that the user has chosen, even if its events have not been loaded yet.
// - `framing`: the user's choice of time range. Incrementing `version` requests a redraw.
// - `canFork`: whether the widget has controls and has not ended, so that it can repeat the run with a change (a fork).
// - `meta.explanation`: present while the Watch button is replaying part of the run.
// - `meta.election`: the shortest election timeout. `meta.fork`: the bars and commits of a fork's original run.
// - `history.first`: where the chart begins. Before `history.start`, the page has only samples (the *outline*).
// - `history.group`, `history.steps`: the commit index over time, for the group and for each peer.
// - `history.titled`: the leaders' bars, for a protocol that has a role such as "primary" instead of "leader".
// - `history.headline`: the headline of the whole run. period_heading.js provides those of its parts.
// - `history.sentence`: the lines of the run's summary, each as [text, band or null]. In a chart of the whole run,
//   the Zoom button zooms to the first line's band. A close-up of a recording shows the first line whose band it
//   overlaps. "{duration}" in a text is replaced with the band's length.

import { MOST_LISTED } from "./lanes.js";
import { AXIS, MARGIN, indexAt } from "./geometry.js";
import { CurveSelector } from "./curve_selector.js";
import { ExactCommits } from "./exact_commits.js";
import { HEADING_MARK_TEXT } from "./heading_mark.js";
import { PeriodHeading } from "./period_heading.js";
import { ageText, dateOf, placeOfDamage, redPartOf, splitAtQuantities, stillOnNote } from "./period_words.js";
import { describeValues } from "./value_lines.js";
import { ViewBar } from "./view_bar.js";
import { bandsIn, stretchText } from "./window_words.js";
import {
  CanvasPanel,
  clamp,
  formatTime,
  h,
  listNames,
  pointIn,
  setAttribute,
  setData,
  setText,
} from "../base/drawing.js";
import { healthText } from "../parts/health_line.js";
import { firstDifference } from "../run/log_facts.js";
import { contains } from "../run/periods.js";
import { Menu } from "../parts/menu.js";
import {
  SIZE,
  area,
  durationText,
  label,
  lengthOf,
  line,
  measureOn,
  paint,
  pill,
  rectangle,
  textsOf,
} from "../base/shapes.js";
import { entryAt } from "../run/state.js";

/** @import {Store} from "../run/store.js" */
/** @import {Band, Bar, Branch, Content, Steps} from "./geometry.js" */
/** @import {Chart} from "./layout.js" */
/** @import {OpenCard} from "../card/open_card.js" */
/** @import {Measure, Scale, Shape} from "../base/shapes.js" */
/** @import {CloseUp, Framing, ViewName} from "../run/framing.js" */
/** @import {Period} from "../run/periods.js" */

export const AIM = 4; // How many pixels a click may miss a bar by, or move while the button is down.
const ELECTIONS = 6; // The length of a close-up of the present, in election timeouts.
const SHORTEST = 0.01; // The minimum length of a close-up, in seconds.
const MOST_FACTS = 12; // The maximum number of bars in the description for screen readers.

/**
 * Returns the data that the chart shows, up to the time `now`.
 * @type {(store: Store, now: number) => Content}
 */
export function contentOf({ history, latest, meta: { fork } }, now) {
  /** @type {Bar[]} */
  const bars = history.bars.map((/** @type {Bar} */ bar) => ({
    ...bar,
    end: Math.min(bar.end, now),
    lasts: bar.end > now,
  }));
  const { group, steps: peers, falls, branches, lingering } = history;
  const diverged = branches.flatMap((/** @type {Branch} */ one) =>
    one.peers.map(([peer, until, since]) => ({ peer, start: Math.max(since, partingOf(one)), end: until ?? Infinity })),
  );
  const absences = [...history.absences, ...diverged]; // In these periods, a peer does not count as being behind.
  const original = fork.committed.length ? (fork.steps ??= stepsOfOriginal(fork)) : null;
  const lane = (/** @type {string[]} */ ...looks) => bars.filter(({ look }) => looks.includes(look));
  /** @type {(fields: any[]) => Bar} */
  const barOf = ([subject, start, end, look, term, labels, colour, leader = ""]) => ({
    subject,
    start,
    end: end ?? now,
    look,
    term,
    labels,
    colour,
    leader,
    members: [],
  });
  return {
    leaders: latest.hasLeaders() ? lane("leads", "minority") : history.titled.length ? history.titled.map(barOf) : null,
    commits: peers.size ? { group, peers, original, absences, falls, branches, lingering } : null,
    faults: lane("down", "fault"),
    marks: [
      ...lane("mark", "violation"),
      ...history.stale_reads.map((/** @type {[number, string]} */ [time, peer]) =>
        barOf(["stale", time, time, "mark", null, [`stale read at ${peer}`, "stale read"]]),
      ),
      ...fork.marks.map(barOf).filter((/** @type {Bar} */ bar) => bar.start <= now),
    ],
    original: fork.bars.map(barOf),
    first: history.first,
    now,
  };
}

/** @type {(text: string) => (string | HTMLElement)[]} Returns nodes that do not wrap between a number and its unit. */
const withUnbrokenUnits = (text) =>
  splitAtQuantities(text).map((piece, index) => (index % 2 ? h("span", { class: "gk-quantity" }, piece) : piece));

/**
 * Returns when a branch gets its first entry of its own. Until then, its peers are merely behind.
 * @type {(branch: Branch) => number}
 */
const partingOf = ({ line, shared }) => (line.find(([, index]) => index > shared) ?? line[0])[0];

/**
 * Returns the commit index of a fork's original run. Points that are only samples are marked, so that the line is
 * interpolated up to them. `exact` is the period [from, to] in which the points are exact, or null for the whole run.
 * @type {(fork: {committed: Steps, exact: number[] | null}) => Steps}
 */
function stepsOfOriginal({ committed, exact }) {
  const [low, high] = exact ?? [-Infinity, Infinity];
  return committed.map(([time, index], place) =>
    place && (time <= low || time > high) ? [time, index, committed[place - 1][0]] : [time, index],
  );
}

/** @type {(band: Band, now: number) => Band} Returns the band, extended to `now` if it is still in progress. */
export const bandUntil = (band, now) => (band.open ? { ...band, end: Math.max(now, band.start) } : band);

/** @type {(clause: [lead: string, band: Band | null], now: number) => string} Formats a line of `history.sentence`. */
export const clauseText = ([lead, band], now) => {
  if (!band) return lead;
  const justBegun = lead.replace(" for {duration},", ""); // such as "Outage since 2.2 s"
  return `${textsOf({ ...bandUntil(band, now), labels: [lead, justBegun] })[0]}: ${band.why}`;
};

/** @param {Band} band */
const isOngoingOutage = ({ look, open }) => look === "outage" && open;

/** @type {(bar: Bar) => string} */
const faultText = (bar) => `${textsOf(bar)[0]}, from ${formatTime(bar.start)}`;

/** @type {(text: string, name: string, onclick: () => void) => HTMLElement} */
export const linkButton = (text, name, onclick) =>
  h("button", { type: "button", class: "gk-link", "data-do": name, onclick }, text);

export class ChartPanel extends CanvasPanel {
  static kind = "timeline";
  static subject = "Leaders, commits";
  static keys =
    "Arrow keys look back; Page keys go from outage to outage; End goes to now; plus and minus zoom; square brackets go from change to change; M opens the menu of the faults";

  /**
   * @param {Store} store
   * @param {() => void} requestDraw
   */
  constructor(store, requestDraw) {
    const attributes = { class: `gk-chart gk-${new.target.kind}`, role: "slider", tabindex: "0", "aria-valuemin": "0" };
    super(store, requestDraw, {
      ...attributes,
      "aria-label": `${new.target.subject}, outages and faults over time. ${new.target.keys}`,
    });
    this.store = store;
    /** @type {Framing} */
    this.framing = store.framing;
    this.exactCommits = new ExactCommits(store);
    this.periodHeading = new PeriodHeading(store);
    /** @type {Chart | null} The chart that was last drawn. */
    this.chart = null;
    /** @type {{time: Scale, from: number, moved: boolean} | null} A drag keeps using the scale on which it began. */
    this.drag = null;
    /**
     * The last drawing without the handle, as it should appear in a downloaded image.
     * @type {{theme: any, shapes: Shape[], width: number, height: number} | null}
     */
    this.drawing = null;
    /** @type {{openCard: OpenCard, button: HTMLElement} | null} Set if a card can take the place of this chart. */
    this.cards = null;
    this.addTip();
    this.headline = h("strong", {});
    this.note = h("b", { class: "gk-chart-note" });
    this.detail = h("span", {});
    this.below = h("p", {}, this.note, this.detail);
    this.zoomButton = linkButton("Zoom", "zoom", () => (this.isZoomed ? this.show(null) : this.zoomIn()));
    this.heading = h("div", { class: "gk-heading" }, this.headline, this.zoomButton, this.below);
    this.fitted = ""; // The texts, the width and the view for which the current headline was chosen.
    this.viewBar = new ViewBar(store, requestDraw, this);
    this.selector = new CurveSelector(store);
    const parts = [this.viewBar.element, this.heading, this.selector.element, this.box];
    this.element = h("div", { class: `gk-chart-panel gk-${new.target.kind}-panel` }, ...parts);
    this.menu = new Menu(this.element, store);
    this.box.addEventListener("keydown", (/** @type {KeyboardEvent} */ event) => this.key(event));
    // After a mouse click in the bar, the chart's keys should work. A button pressed by keyboard keeps the focus.
    this.viewBar.element.addEventListener("click", (/** @type {MouseEvent} */ event) => {
      if (event.detail > 0) this.box.focus({ preventScroll: true });
    });
    this.canvas.addEventListener("pointerdown", (/** @type {PointerEvent} */ event) => this.press(event));
    this.canvas.addEventListener("pointermove", (/** @type {PointerEvent} */ event) =>
      this.dragTo(pointIn(this.canvas, event)[0]),
    );
    this.canvas.addEventListener("pointerup", (/** @type {PointerEvent} */ event) => this.release(event));
    this.canvas.addEventListener("lostpointercapture", () => {
      this.drag = this.pointer = null; // Hide the tooltip until the pointer moves again.
      requestDraw();
    });
  }

  // The time at which a chart of the whole run ends.
  get now() {
    return this.store.isLive ? this.store.now() : this.store.time;
  }

  /** @type {(now: number) => Band[]} */
  bandsUntil(now) {
    return this.store.history.bands.map((/** @type {Band} */ band) => bandUntil(band, now));
  }

  get shownTime() {
    return this.store.handleTime;
  }

  // Whether the chart has a curve that can show the numbers in `shows`.
  get offersValues() {
    return true;
  }

  // -- cards

  /** @param {OpenCard} openCard Lets a click on a band open it. The Explain button reaches bands too narrow to click. */
  offerCards(openCard) {
    const button = linkButton("Explain", "open-card", () => {
      const band = openCard.shownOutage ?? openCard.latestOutage;
      if (band) openCard.openAndRewind(band);
    });
    button.title = "Explain the latest outage, or the one that you have rewound to";
    this.zoomButton.before(button);
    this.cards = { openCard, button };
  }

  /** @param {Band} band */
  hasCard(band) {
    return this.cards?.openCard.source.has(band) ?? false;
  }

  // -- the time range

  /** @type {(now?: number) => Period} Returns the time range that the chart shows. */
  period(now = this.now) {
    return this.framing.periodAt(now);
  }

  /** @type {(now: number) => boolean} Whether the chart extends to the present. */
  reaches(now) {
    return this.period(now).high >= now;
  }

  /** @param {ViewName} view */
  chooseView(view) {
    if (view !== "whole") this.leavePast();
    this.framing.choose(view);
  }

  leavePast() {
    if (this.store.shown.time !== null) this.store.shown.rewind(null);
  }

  /** @param {number} direction Shows the previous (-1) or the next (1) incident. */
  stepThroughIncidents(direction) {
    const { incidents } = this.framing;
    const { low, high, incident } = this.period();
    const next =
      direction < 0
        ? incidents.findLast(({ start }) => start < (incident?.start ?? low))
        : incidents.find(({ start }) => start > (incident?.start ?? high));
    if (next && !this.viewBar.element.hidden) this.framing.pickTime(next.start);
  }

  // -- close-ups

  get isZoomed() {
    return this.framing.isZoomed;
  }

  /** @param {CloseUp | null} closeUp */
  setCloseUp(closeUp) {
    if (closeUp) this.framing.zoomTo(closeUp);
    else this.framing.zoomOut();
  }

  /** @param {CloseUp | null} closeUp */
  show(closeUp) {
    const focused = this.element.contains(document.activeElement);
    this.setCloseUp(closeUp);
    if (focused) this.box.focus({ preventScroll: true }); // The focused button may disappear.
  }

  showAll() {
    if (this.framing.isLong) this.chooseView("whole");
    else this.show(null);
  }

  /** @type {(band: Band) => boolean} Whether clicking this band zooms in on it. */
  canZoomTo() {
    return !this.isZoomed;
  }

  /** @type {(band: Band) => number} Returns how much time a close-up of this band includes before and after it. */
  marginAround({ start, end }) {
    return Math.max(end - start, this.store.meta.election);
  }

  // Zooms in on the worst problem on screen. A held chart without one is enlarged instead.
  zoomIn() {
    const { now, store } = this;
    if (this.framing.state === "whole") return this.zoomTo(store.history.sentence[0]?.[1] ?? null);

    const { low, high } = this.period(now);
    const outages = bandsIn(this.bandsUntil(now), { low, high }).filter(({ look }) => look === "outage");
    const longest = outages.sort((one, other) => lengthOf(other) - lengthOf(one)).at(0);
    const isEnlarged = longest && lengthOf(longest) + 2 * this.marginAround(longest) < high - low;
    if (isEnlarged) this.zoomTo(longest);
    else if (high < now) this.zoom(0.5);
    else this.zoomTo(null);
  }

  /**
   * Zooms in on a band, with a margin on each side. If `band` is null, shows the last few election timeouts.
   * @param {Band | null} band
   */
  zoomTo(band) {
    const { election } = this.store.meta;
    if (!band) return this.show({ span: ELECTIONS * election, end: null });
    const shown = bandUntil(band, this.now);
    const { start, end } = shown;
    const margin = this.marginAround(shown);
    if (this.store.shown.speed) this.store.shown.rewind(start - margin); // Otherwise, the close-up would jump to the handle.
    this.show({ span: end - start + 2 * margin, end: end + margin });
  }

  /** @param {number} factor */
  zoom(factor) {
    const { store, framing, shownTime, now } = this;
    const period = this.period(now);
    const span = Math.max(SHORTEST, (period.high - period.low) * factor);
    const length = now - store.history.first;
    const looksBack = store.viewTime !== null || !store.isLive;
    if (framing.state === "now" && framing.isLong && !looksBack) framing.showRecent(Math.min(span, length));
    else if (span >= length) this.showAll();
    else if (looksBack) this.show({ span, end: shownTime + span / 2 });
    else if (period.high < now) this.show({ span, end: focusOf(period) + span / 2 });
    else framing.showRecent(span);
  }

  // -- user input

  /** @param {PointerEvent} event */
  press(event) {
    if (event.button !== 0 || !this.chart) return;
    this.canvas.setPointerCapture(event.pointerId);
    this.drag = { time: this.chart.time, from: pointIn(this.canvas, event)[0], moved: false };
  }

  /** @param {number} x */
  dragTo(x) {
    if (!this.drag || (!this.drag.moved && Math.abs(x - this.drag.from) <= AIM)) return;
    this.drag.moved = true;
    this.lookAt(this.drag.time, x);
  }

  /** @param {PointerEvent} event */
  release(event) {
    if (!this.drag || this.drag.moved) return;
    const [x, y] = pointIn(this.canvas, event);
    const band = this.bandAt(x, y);
    if (this.cards && band && this.hasCard(band)) return this.cards.openCard.openAndRewind(band);
    if (this.zoomAt(x, y)) return;

    this.lookAt(this.drag.time, x);
    const removable = this.faultsAt(x, y).filter((bar) => this.canLeaveOut(bar));
    if (removable.length) this.openMenu(removable, pointIn(this.element, event));
  }

  /**
   * Zooms in on the band at this point, or on the faults there if they are too many for a menu. Returns whether it
   * zoomed.
   * @type {(x: number, y: number) => boolean}
   */
  zoomAt(x, y) {
    const band = this.bandAt(x, y);
    if (band && this.canZoomTo(band)) {
      this.zoomTo(band);
      return true;
    }

    const faults = this.faultsAt(x, y);
    if (faults.length <= MOST_LISTED) return false;

    const [start, end] = [Math.min(...faults.map((bar) => bar.start)), Math.max(...faults.map((bar) => bar.end))];
    this.show({ span: Math.max(SHORTEST, (end - start) * 1.2), end: end + (end - start) * 0.1 });
    return true;
  }

  /** @type {(time: Scale, x: number) => void} */
  lookAt(time, x) {
    this.store.shown.rewind(x >= time.last - AIM && this.reaches(this.now) ? null : timeAt(time, x));
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    const { store, chart, shownTime } = this;
    if (!chart || event.ctrlKey || event.metaKey || event.altKey) return;
    const { low, high } = chart.time;
    const from = clamp(shownTime, low, high);
    const step = (high - low) / 50;
    const middles = this.bandsUntil(this.now).map(({ start, end }) => (start + end) / 2);
    if (event.key === "+" || event.key === "=") this.zoom(0.5);
    else if (event.key === "-") this.zoom(2);
    else if (!store.isLive)
      return; // The player of a recording handles the other keys, for all of its panels.
    else if (event.key === "[" || event.key === "]") this.stepThroughIncidents(event.key === "[" ? -1 : 1);
    else if (event.key === "ArrowLeft") store.shown.rewind(from - step);
    else if (event.key === "ArrowRight") store.shown.rewind(shownTime + step >= this.now ? null : shownTime + step);
    else if (event.key === "PageUp")
      store.shown.rewind(middles.findLast((time) => time < shownTime) ?? store.shown.time);
    else if (event.key === "PageDown") store.shown.rewind(middles.find((time) => time > shownTime) ?? null);
    else if (event.key === "End") store.shown.backToNow();
    else if (event.key === "Home") store.shown.rewind(store.oldest);
    else if (["m", "M", "ContextMenu"].includes(event.key)) {
      const faults = chart.content.faults.filter(
        (bar) => this.canLeaveOut(bar) && bar.start <= shownTime && Math.min(shownTime, chart.content.now) <= bar.end,
      );
      if (faults.length) this.openMenu(faults, [chart.time.clipped(shownTime), this.box.offsetTop + chart.bottom]);
    } else return;
    event.preventDefault();
  }

  /** @type {(x: number, y: number) => Band | undefined} */
  bandAt(x, y) {
    const { chart } = this;
    if (!chart || y < chart.ceiling) return undefined;
    const look = y <= chart.bottom ? "outage" : chart.laneAt(y)?.look;
    return nearest(
      chart,
      chart.bands.filter((band) => band.look === look),
      x,
    );
  }

  /** @type {(x: number, y: number) => Bar[]} */
  faultsAt(x, y) {
    const { chart } = this;
    return (chart && nearest(chart, chart.laneAt(y)?.pieces ?? [], x)?.bars) ?? [];
  }

  /** @param {Bar} bar */
  canLeaveOut({ look }) {
    return this.store.canFork && (look === "down" || look === "fault");
  }

  /** @type {(bars: Bar[], point: number[]) => void} */
  openMenu(bars, [x, y]) {
    const title = bars.map(faultText).join("\n");
    const items = bars.map((bar) => [
      `Without this${bars.length > 1 ? `: ${textsOf(bar)[0]}` : ""}`,
      () => this.store.forkWithout(bar),
    ]);
    this.menu.open(title, x, Math.max(0, y - 24 - 40 * bars.length), items); // Open it above the bar.
  }

  // -- drawing

  /** @param {any} theme */
  draw(theme) {
    const { store } = this;
    const content = contentOf(store, this.now); // The clock keeps running, so all drawing uses `content.now`.
    const period = this.periodToDraw(content.now);
    const { low, high } = period;
    if (content.commits && store.isLive && this.framing.state !== "whole" && this.framing.state !== "window")
      content.commits = this.exactCommits.addTo(content.commits, period);
    if (this.offersValues) this.selector.addTo(content, period);

    this.viewBar.update();
    const hasCurve = Boolean(content.commits || content.values);
    setData(this.element, { commits: hasCurve, paused: !store.rate, shows: this.framing.state });
    this.writeHeading(period, content); // `shows` has to be set first, because it decides whether the headline wraps.
    const measure = measureOn(this.canvas.getContext("2d"), theme);
    const chart = (this.chart = this.layOut(content, low, high, measure));
    const context = this.begin();
    this.menu.update();
    this.selector.draw(chart, this.box);
    const handle = this.handle(chart);
    const isOnAxis = (/** @type {number} */ y) => chart.axis < y && y < chart.axis + AXIS;
    const isCovered = (/** @type {Shape} */ shape) =>
      shape.kind === "label" && isOnAxis(shape.y) && handle.covers(shape.x, measure(shape.text, SIZE));
    const plain = this.shapesOf(chart);
    const withHandle = [...plain.filter((shape) => !isCovered(shape)), ...handle.shapes];
    paint(context, theme, withHandle);
    this.drawing = { theme, shapes: plain, width: this.width, height: this.height };
    this.viewBar.draw(theme, content, this.bandsUntil(content.now), period);
    this.showTip(chart);
    this.describe(chart);
  }

  /** @type {(now: number) => Period} The time axis stays still during a drag. */
  periodToDraw(now) {
    const period = this.period(now);
    return this.drag?.moved ? { ...period, low: this.drag.time.low, high: this.drag.time.high } : period;
  }

  /**
   * @abstract
   * @type {(content: Content, low: number, high: number, measure: Measure) => Chart}
   */
  layOut() {
    throw new Error("A subclass must lay out the chart; see chart/widget_panels.js");
  }

  /** @type {(chart: Chart) => Shape[]} */
  shapesOf(chart) {
    return chart.shapes();
  }

  /**
   * Writes the heading: the run's headline and its cause, or for a part of the run, what happened in it and when.
   * @type {(period: Period, content: Content) => void}
   */
  writeHeading(period, content) {
    const { isZoomed } = this;
    const { state } = this.framing;
    const { texts, cause, safe } = this.store.history.headline;
    const { explanation } = this.store.meta;
    setText(this.zoomButton, isZoomed ? "Whole run" : "Zoom");
    // A live widget has its own button for the way back, and a replay cannot be zoomed.
    this.zoomButton.hidden = (isZoomed && this.store.isLive) || Boolean(explanation);
    setData(this.zoomButton, { do: isZoomed ? "whole-run" : "zoom" });
    this.heading.classList.toggle("gk-close-up", isZoomed);
    this.heading.classList.toggle("gk-comparison", Boolean(period.incident?.is_comparison));
    setData(this.below, { safe: !isZoomed && !cause && Boolean(safe) });

    this.cards?.button.toggleAttribute("hidden", Boolean(explanation) || !this.cards.openCard.latestOutage);
    if (explanation) this.writeReplayHeading(explanation);
    else if (isZoomed) this.writeCloseUpHeading(period, content);
    else if (state === "whole" && !period.incident) this.writeRunHeading(period.low, content.now);
    else this.writePeriodHeading(period, content);
    this.writeNote(period, content);

    const fullHeadline = period.incident?.headline?.texts[0] ?? (state === "whole" && !explanation ? texts[0] : "");
    setAttribute(this.heading, "title", [fullHeadline, this.below.textContent].filter(Boolean).join("\n"));
  }

  /** @param {{start: number}} explanation The run's headline is omitted, because it could be about another outage. */
  writeReplayHeading({ start }) {
    this.fitHeadline([`Replay from ${formatTime(start)}`], "");
    this.writeDetail("");
    setData(this.below, { safe: false });
  }

  /** @type {(period: Period, content: Content) => void} */
  writeCloseUpHeading(period, content) {
    const { low, high } = period;
    const { now } = content;
    if (this.store.isLive) {
      const when = high >= now ? `Last ${durationText(high - low)}` : this.ageOf(period, content) || "Past";
      return this.writeHeadlineOf(period, when);
    }

    // Both times end in " s". Keep the unit only on the second.
    this.fitHeadline([`Close-up: ${formatTime(low).replace(" s", "")} to ${formatTime(high)}`], "");
    /** @type {[string, Band | null][]} */
    const sentence = this.store.history.sentence;
    const inside = sentence.find(([, band]) => band && band.start <= high && bandUntil(band, now).end >= low);
    this.writeDetail(inside ? clauseText(inside, now) : "");
  }

  /** @type {(period: Period, content: Content) => void} */
  writePeriodHeading(period, content) {
    this.writeHeadlineOf(period, period.high < content.now ? this.ageOf(period, content) : "");
  }

  /**
   * Shows the kernel's headline of a period, or only its times if there is none yet. `when` goes in the badge.
   * @type {(period: Period, when: string) => void}
   */
  writeHeadlineOf(period, when) {
    const { texts = [stretchText(period)], red = "", cause = "", safe = "" } = this.periodHeading.of(period) ?? {};
    const stillSafe = this.store.history.headline.red ? "" : safe; // Writes may have been lost since it was written.
    this.fitHeadline(texts, red, when === texts[0] ? "" : when, this.isStoppedAt(period.high));
    this.writeDetail(this.lineBelow({ cause, safe: stillSafe }));
    setData(this.below, { safe: !cause && Boolean(stillSafe) });
  }

  /** @type {(low: number, now: number) => void} */
  writeRunHeading(low, now) {
    const { history, isLive, viewTime } = this.store;
    const { texts, red } = history.headline;
    // The ring shows an earlier time than the headline describes.
    const isEarlier = isLive ? viewTime !== null : this.shownTime < now;
    const isPart = isEarlier || low > history.first;
    this.fitHeadline(
      texts.map((/** @type {string} */ text) => (isPart ? `Whole run · ${text}` : text)),
      red,
      "",
      this.isStoppedAt(now),
    );
    this.writeDetail(this.lineBelow(history.headline));
  }

  /** @param {number} end Whether a period that ends then is about an outage that is still in progress. */
  isStoppedAt(end) {
    const { isLive, time, history } = this.store;
    return isLive && end >= time && history.bands.some(isOngoingOutage);
  }

  /** @type {(period: Period, content: Content) => void} Unlike the rest of its line, a note is always visible. */
  writeNote(period, content) {
    const { isLive, meta, history } = this.store;
    const { state, incidents } = this.framing;
    const showsPart = isLive && state !== "whole" && !meta.explanation;
    const isFollowed = showsPart && !this.isZoomed;
    const place = showsPart ? placeOfDamage(history.headline, content, period.focus ?? period) : "";
    const damage = place === "outside" ? `Whole run: ${history.headline.texts.at(-1)}` : "";
    const stillOn = isFollowed ? stillOnNote(content, this.bandsUntil(content.now), incidents, period) : "";

    const notes = [damage, stillOn, this.furtherNote].filter(Boolean);
    setText(this.note, notes.map((text) => `${text}. `).join(""));
    const isAlarm = damage || (stillOn && history.bands.some(isOngoingOutage));
    setData(this.below, { note: isAlarm ? "alarm" : notes.length ? "warning" : "" });
  }

  get furtherNote() {
    return "";
  }

  /** @type {(period: Period, content: Content) => string} Returns how long ago a period was, if the run is long. */
  ageOf(period, { now, faults }) {
    const time = dateOf(period, { incidents: this.framing.incidents, bands: this.bandsUntil(now), faults });
    return this.framing.isLong ? ageText(now - time, Boolean(this.store.ended)) : "";
  }

  /** @param {string} text the line below the headline */
  writeDetail(text) {
    if (this.detail.textContent !== text) this.detail.replaceChildren(...withUnbrokenUnits(text));
  }

  /** @param {{cause?: string, safe: string, notes?: string}} headline */
  lineBelow({ cause, safe }) {
    return cause || safe;
  }

  /**
   * Shows the first of the texts that fits, or the last if none does. The substring `red` is highlighted in red, and
   * `age` is shown in a badge before the text. `isStopped` says whether the period ends in an ongoing outage.
   * @type {(texts: string[], red: string, age?: string, isStopped?: boolean) => void}
   */
  fitHeadline(texts, red, age = "", isStopped = false) {
    const { headline } = this;
    const wanted = [texts, red, age, isStopped, headline.clientWidth, this.framing.state].join();
    if (wanted === this.fitted) return;
    this.fitted = wanted;
    const badge = age ? [h("span", { class: "gk-age" }, age), " "] : [];
    setData(headline, { overflows: false });
    for (const text of texts.length ? texts : [""]) {
      const [before, alarm, after] = redPartOf(text, red, isStopped);
      const inRed = alarm ? [h("em", {}, ...withUnbrokenUnits(alarm))] : [];
      headline.replaceChildren(...badge, ...withUnbrokenUnits(before), ...inRed, ...withUnbrokenUnits(after));
      const hasHiddenLine = headline.scrollHeight > headline.clientHeight + SIZE / 2;
      if (headline.scrollWidth <= headline.clientWidth && !hasHiddenLine) return;
    }
    setData(headline, { overflows: true });
  }

  /**
   * Returns the draggable handle on the time axis, which marks the time that the ring shows. In a live run, the part of
   * the chart after that time is faded.
   * @param {Chart} chart
   */
  handle({ content, time, ceiling, axis, measure }) {
    const { store } = this;
    const looksBack = store.viewTime !== null || !store.isLive;
    const shownTime = looksBack ? this.shownTime : content.now; // The clock has advanced since the chart was laid out.
    const outside = shownTime < time.low - time.unit || shownTime > time.high + time.unit;
    if (outside && !this.drag) return { shapes: [], covers: () => false };
    const text = looksBack ? `‹ ${formatTime(shownTime)} ›` : store.meta.explanation ? "‹ replay" : "‹ now";
    const [x, half] = [looksBack ? time.clipped(shownTime) : time.last + MARGIN, measure(text, SIZE) / 2 + 5];
    const [middle, y] = [clamp(x, half, time.last + MARGIN - half), axis + 11];
    const knob = (/** @type {string} */ colour, /** @type {number} */ opacity) =>
      pill(middle - half, y - 7, middle + half, y + 7, colour, opacity, 7);
    const cursor = looksBack
      ? [
          area(rectangle(x, ceiling, time.last + MARGIN, axis), "paper", store.isLive ? 0.4 : 0),
          line(
            [
              [x, ceiling],
              [x, y],
            ],
            "accent",
            2,
          ),
        ]
      : [];
    return {
      shapes: [
        ...cursor,
        knob("paper", 1),
        looksBack ? knob("accent", 0.6) : knob("slate", 0.14),
        label(text, middle, y, "ink", "center", SIZE - 1),
      ],
      covers: (/** @type {number} */ at, /** @type {number} */ width) => Math.abs(at - middle) < half + width / 2 + 3,
    };
  }

  /**
   * Updates the tooltip, which describes what is under the pointer, even if there was no space for its label.
   * @param {Chart} chart
   */
  showTip(chart) {
    const { time, axis } = chart;
    const [x, y] = this.pointer ?? [-1, 0];
    const open = x >= time.first && !this.menu.element && !this.drag;
    setAttribute(this.tip, "data-open", open ? "yes" : "no");
    const [faults, band] = open ? [this.faultsAt(x, y), this.bandAt(x, y)] : [[]];
    const explains = band && this.hasCard(band);
    const [fault, zooms] = [faults.at(0), faults.length > MOST_LISTED || (band && !explains && this.canZoomTo(band))];
    this.canvas.style.cursor = zooms ? "zoom-in" : explains || (fault && this.canLeaveOut(fault)) ? "pointer" : "";
    if (!open) return;
    const advice = explains ? "Click to explain" : zooms ? "Click to zoom" : "";
    setText(this.tip, [...this.factsAt(chart, x, y), advice].filter(Boolean).join(". "));
    const left = clamp(x - this.tip.offsetWidth / 2, 0, Math.max(0, this.box.clientWidth - this.tip.offsetWidth));
    const top = y < axis / 2 ? y + 18 : y - 12 - this.tip.offsetHeight;
    setAttribute(this.tip, "style", `width:max-content;left:${left}px;top:${top}px`);
  }

  /** @type {(chart: Chart, x: number, y: number) => string[]} Returns the sentences of the tooltip at a point. */
  factsAt({ time, content, axis, view }, x, y) {
    const moment = timeAt(time, x);
    const ofMark = view.focus && contains(view.focus, moment) ? HEADING_MARK_TEXT : "";
    if (y > axis) return [ofMark, "Drag to see the group as it was"];

    const faults = this.faultsAt(x, y);
    if (faults.length > MOST_LISTED) return [`${faults.length} faults and events, from ${formatTime(faults[0].start)}`];
    if (faults.length)
      return [faults.map(faultText).join("; "), this.canLeaveOut(faults[0]) ? "Click to try the run without this" : ""];

    const band = this.bandAt(x, y);
    if (band) return [`${formatTime(band.start)}: ${factsOf([band])}, ${band.why}`];

    const leaders = (content.leaders ?? []).filter(({ start, end }) => start <= moment && moment < end);
    return [
      `${formatTime(moment)}${leaders.length ? `: ${factsOf(leaders)}` : ""}`,
      content.values ? describeValues(content.values, moment) : "",
      content.commits && !content.values ? describeCommit(this.store, moment) : "",
      ofMark,
    ];
  }

  /**
   * Sets the attributes for screen readers, and the data attributes that tests read.
   * @param {Chart} chart
   */
  describe(chart) {
    const { time, lanes, top, bottom, axis } = chart;
    const { store, box } = this;
    const { leaderships, steps, group } = store.history;
    const cluster = store.cluster();
    /** @type {(items: any[], text: (item: any) => string) => string} */
    const words = (items, text) => items.map(text).join(" ");
    setData(box, {
      window: words([time.low, time.high], (moment) => moment.toFixed(3)),
      lane: words([top, bottom], (y) => y.toFixed(0)),
      axis: axis.toFixed(0),
      lanes: lanes.map(({ name }) => name).join(", "),
      committed: words([...steps.keys()].slice(0, 100), (name) => `${name}:${cluster.peers.get(name).committed}`),
      original: store.meta.fork.committed.at(-1)?.[1],
      leaderships: words(leaderships.slice(-20), ({ peer, term }) => `${peer}:${term}`),
    });
    const committed = steps.size ? `, commit index ${indexAt(group, store.clock())}` : "";
    const { values } = chart.content;
    const hasShownTime = time.low <= store.clock() && (store.viewTime ?? chart.content.now) <= time.high;
    const shown = values && hasShownTime ? `, ${describeValues(values, store.clock())}` : "";
    setAttribute(box, "aria-valuemax", store.time.toFixed(1));
    setAttribute(box, "aria-valuenow", store.clock().toFixed(1));
    setAttribute(box, "aria-valuetext", `${formatTime(store.clock())} ${healthText(store)}${committed}${shown}`);
    setAttribute(box, "aria-description", this.description(chart));
  }

  /** @type {(chart: Chart) => string} Describes the chart in words. */
  description({ content, time, bands, losses, faults }) {
    const leaders = (content.leaders ?? []).filter(
      ({ start, end, look }) => look === "leads" && start <= time.high && end >= time.low,
    );
    const lost = losses.map(([start, , , labels]) => ({ start, end: start, labels }));
    const diverged = (content.commits?.branches ?? [])
      .map(({ line: [[start]], end, peers }) => ({
        start,
        end: end ?? content.now,
        labels: [`${listNames(peers.map(([name]) => name))} diverged`],
      }))
      .filter(({ start, end }) => start <= time.high && end >= time.low);
    const seen = [...leaders, ...bands, ...diverged, ...lost, ...faults].sort((one, other) => one.start - other.start);
    return `From ${formatTime(time.low)} to ${formatTime(time.high)}: ${factsOf(seen.slice(-MOST_FACTS))}`;
  }

  close() {
    this.menu.close(false);
    this.viewBar.close();
    super.close();
  }
}

/**
 * Returns the time to zoom in on in a held period: the start of its incident, because its middle may be empty.
 * @param {Period} period
 */
export const focusOf = ({ low, high, incident }) =>
  incident && incident.start >= low ? incident.start : (low + high) / 2;

/** @type {(time: Scale, x: number) => number} */
export const timeAt = (time, x) => clamp(time.low + (x - time.first) * time.unit, time.low, time.high);

/**
 * Returns the bar or band at `x`, or otherwise one that is within `AIM` pixels of it.
 * @template {{start: number, end: number}} T
 * @param {Chart} chart
 * @param {T[]} bars
 * @param {number} x
 */
function nearest(chart, bars, x) {
  const within = (/** @type {number} */ miss) =>
    bars.find(({ start, end }) => chart.ends(start, end)[0] - miss <= x && x <= chart.ends(start, end)[1] + miss);
  return within(0) ?? within(AIM);
}

/** @param {{start: number, end: number, labels: string[]}[]} bars */
const factsOf = (bars) => [...new Set(bars.map((bar) => textsOf(bar)[0]))].join("; ");

/**
 * Describes the latest committed entry at `time`, including which peers had it when it was committed.
 * @param {Store} store
 * @param {number} time
 */
export function describeCommit(store, time) {
  /** @type {{group: Steps}} */
  const { group } = store.history;
  const [since, index] = group.findLast(([when]) => when <= time) ?? group[0];
  // Only samples are available for this time.
  if (time < store.history.start) return `About index ${indexAt(group, time)} is committed`;
  if (!index) return "Nothing is committed";
  if (since <= store.history.start) return `Index ${index} is committed`;
  const peers = [...store.clusterAt(since).peers.values()];
  /** @type {Branch[]} */
  const branches = store.history.branches;
  const others = branches.filter(({ line, moved }) => (moved?.[1] ?? line[0][0]) <= since).flatMap((one) => one.peers);
  const hasDiverged = (/** @type {any} */ peer) =>
    others.some(([name, until, from]) => name === peer.name && from <= since && since < (until ?? Infinity));
  const committer = peers.find((peer) => peer.committed === index && !hasDiverged(peer));
  const hasEntry = (/** @type {any} */ peer) =>
    peer.last >= index && (firstDifference([peer, committer]) ?? Infinity) > index;
  const holders = committer?.entries
    ? peers.filter((peer) => peer.role !== "down" && hasEntry(peer)).map((peer) => peer.name)
    : [];
  const entry = committer?.entries ? entryAt(committer, index) : null;
  const what = entry ? `: ${entry[1]} of term ${entry[0]}` : "";
  return `Index ${index}${what}, committed at ${formatTime(since)}${holders.length ? `; by then it had reached ${listNames(holders)}` : ""}`;
}
