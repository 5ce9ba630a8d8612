// The chart of a run, with the sentence below it. It shows the whole run up to now, or on request a close-up.
// A click, a drag or an arrow key shows the cluster as it was then. A click on a band zooms, and one on a fault offers a fork
// without it. chart_layout.js has the shapes, and groupkit/timeline/pictures/bands.py the bands and the sentence.
// A band is a period in the chart: red for an outage of the group, amber for a stuck client.
// The sentence sums up the run.
//
// The fields of the store (store.js) that decide what is shown. Times are virtual seconds.
// - `isLive`: the run may go on; false in a replay. `time` is its newest known time, and `latest` its state then.
// - `viewTime`: the past time that is shown, or null for the present. `playing` is truthy while the past is played.
// - `handleTime`: the time that the user has chosen, even if its events are not loaded yet.
// - `closeUp`: a `CloseUp`, or null for the whole run. Raising `version` asks for a new drawing.
// - `canFork`: the widget has controls and has not ended, so it can repeat the run with a change (a fork).
// - `meta.election`: the shortest election timeout. `meta.fork` has the bars and commits of a fork's original run.
// - `history.first`: where the chart begins. Before `history.start`, the page has only samples (the outline).
// - `history.group`, `history.steps`: the committed index over time, of the group and by peer.
// - `history.titled`: the leaders' bars of a protocol that has a role such as "primary" in place of "leader".
// - `history.sentence`: its clauses as [text, band or null]. "{duration}" in a text stands for the band's length.

import { Chart, FAULT_ROW, SIZE, indexAt } from "./chart_layout.js";
import { commitDetails } from "./commit_details.js";
import { CanvasPanel, clamp, formatTime, h, listNames, pointIn, setAttribute, setData, setText } from "./drawing.js";
import { healthText } from "./health_line.js";
import { firstDifference } from "./log_columns.js";
import { Menu } from "./menu.js";
import { Scale, area, durationText, label, line, measureOn, paint, range, rectangle, textsOf } from "./shapes.js";
import { entryAt } from "./state.js";

/** @import {Band, Bar, Branch, Content, Steps} from "./chart_layout.js" */
/** @import {Point, Shape} from "./shapes.js" */
/** @typedef {{span: number, end: number | null}} CloseUp the seconds up to `end`, or with null up to now */

const AIM = 4; // pixels by which a click may miss a bar, or move while the button is down
const ELECTIONS = 6; // election timeouts in a close-up of the present
const SHORTEST = 0.01; // seconds in a close-up
const MOST_FACTS = 12; // bars in the text alternative
const KEYS = "Arrow keys look back; Page keys go from outage to outage; End goes to now; plus and minus zoom; M opens the menu of the faults";

/**
 * What the chart shows, up to the time `now`. `content_of` in groupkit/timeline/figure/content.py does the same.
 * @type {(store: any, now: number) => Content}
 */
export function contentOf({ history, latest, meta: { fork } }, now) {
  /** @type {Map<string, [number, number | null][]>} where the bar of a fault is red */
  const red = new Map(history.red.map((/** @type {any[]} */ [subject, start, members, stretches]) => [`${subject} ${start} ${members}`, stretches]));
  const stopsOf = (/** @type {Bar} */ { subject, start, members }) => (red.get(`${subject} ${start} ${members}`) ?? []).map(([first, last]) => [first, last ?? now]);
  /** @type {Bar[]} */
  const bars = history.bars.map((/** @type {Bar} */ bar) => ({ ...bar, end: Math.min(bar.end, now), lasts: bar.end > now, stops: stopsOf(bar) }));
  const { group, steps: peers, falls, branches } = history;
  const diverged = branches.flatMap((/** @type {Branch} */ one) => one.peers.map(([peer, until]) => ({ peer, start: one.line[0][0], end: until ?? Infinity })));
  const absences = [...history.absences, ...diverged]; // in these periods a peer is not behind
  const original = fork.committed.length ? (fork.steps ??= stepsOfOriginal(fork)) : null;
  const lane = (/** @type {string[]} */ ...looks) => bars.filter(({ look }) => looks.includes(look));
  /** @type {(fields: any[]) => Bar} */
  const barOf = ([subject, start, end, look, term, labels]) => ({ subject, start, end: end ?? now, look, term, labels, members: [], stops: [] });
  return {
    leaders: latest.hasLeaders() ? lane("leads", "minority") : history.titled.length ? history.titled.map(barOf) : null,
    commits: peers.size ? { group, peers, original, absences, falls, branches } : null,
    faults: lane("down", "fault"),
    marks: [...lane("mark", "violation"), ...fork.marks.map(barOf).filter((/** @type {Bar} */ bar) => bar.start <= now)],
    original: fork.bars.map(barOf),
    now,
  };
}

/**
 * Marks the points that are samples, so that the line rises evenly up to them.
 * `exact` is the period [from, to] in which the points are no samples; null stands for the whole run.
 * @type {(fork: {committed: Steps, exact: number[] | null}) => Steps}
 */
function stepsOfOriginal({ committed, exact }) {
  const [low, high] = exact ?? [-Infinity, Infinity];
  return committed.map(([time, index], place) => (place && (time <= low || time > high) ? [time, index, committed[place - 1][0]] : [time, index]));
}

/** @type {(band: Band, now: number) => Band} with an end also while it lasts */
export const bandUntil = (band, now) => (band.open ? { ...band, end: Math.max(now, band.start) } : band);

/** @type {(text: string, name: string, onclick: () => void) => HTMLElement} */
const linkButton = (text, name, onclick) => h("button", { type: "button", class: "gk-link", "data-do": name, onclick }, text);

export class ChartPanel extends CanvasPanel {
  static kind = "timeline";

  /**
   * @param {any} store
   * @param {() => void} requestDraw
   */
  constructor(store, requestDraw) {
    const attributes = { class: `gk-chart gk-${new.target.kind}`, role: "slider", tabindex: "0", "aria-valuemin": "0" };
    super(store, requestDraw, { ...attributes, "aria-label": `Leaders, commits, outages and faults over time. ${KEYS}` });
    this.store = store;
    this.detailed = false; // the whole run has the details of a close-up
    /** @type {Chart | null} at the last drawing */
    this.chart = null;
    /** @type {{time: Scale, from: number, moved: boolean} | null} a drag keeps the scale on which it began */
    this.drag = null;
    this.addTip();
    this.title = h("strong", {});
    this.heading = h("div", { class: "gk-chart-line gk-close-up", hidden: true }, this.title, linkButton("Whole run", "whole-run", () => this.show(null)));
    this.clauses = [0, 1].map((place) => {
      const [text, zoom] = [h("span", {}), linkButton("Zoom", "zoom", () => this.zoomTo(store.history.sentence[place][1]))];
      return { text, zoom, element: h("div", { class: "gk-chart-line gk-outage" }, text, zoom) };
    });
    this.element = h("div", { class: `gk-chart-panel gk-${new.target.kind}-panel` }, this.heading, this.box, ...this.clauses.map(({ element }) => element));
    this.menu = new Menu(this.element, store);
    this.box.addEventListener("keydown", (/** @type {KeyboardEvent} */ event) => this.key(event));
    this.canvas.addEventListener("pointerdown", (/** @type {PointerEvent} */ event) => this.press(event));
    this.canvas.addEventListener("pointermove", (/** @type {PointerEvent} */ event) => this.dragTo(pointIn(this.canvas, event)[0]));
    this.canvas.addEventListener("pointerup", (/** @type {PointerEvent} */ event) => this.release(event));
    this.canvas.addEventListener("lostpointercapture", () => {
      this.drag = this.pointer = null; // no tooltip until the pointer moves again
      requestDraw();
    });
  }

  // The end of the chart.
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

  // -- close-ups

  /** @param {CloseUp | null} closeUp */
  show(closeUp) {
    const focused = this.element.contains(document.activeElement);
    this.store.closeUp = closeUp;
    this.store.version += 1;
    if (focused) this.box.focus({ preventScroll: true }); // the button may go
  }

  /**
   * Shows an outage with as much time before and after it, or without one the last seconds.
   * @param {Band | null} band
   */
  zoomTo(band) {
    const { election } = this.store.meta;
    if (!band) return this.show({ span: ELECTIONS * election, end: null });
    const { start, end } = bandUntil(band, this.now);
    const margin = Math.max(end - start, election);
    if (this.store.playing) this.store.lookAt(start - margin); // or the close-up would follow the handle at once
    this.show({ span: end - start + 2 * margin, end: end + margin });
  }

  /** @param {number} factor */
  zoom(factor) {
    const { store, shownTime } = this;
    const [low, high] = this.stretch();
    const span = Math.max(SHORTEST, (high - low) * factor);
    const looksBack = store.viewTime !== null || !store.isLive;
    if (span >= this.now - store.history.first) this.show(null);
    else if (looksBack) this.show({ span, end: shownTime + span / 2 });
    else this.show({ span, end: high < this.now ? (low + high + span) / 2 : null });
  }

  // The first and the last time in the chart. A close-up follows the handle if that leaves it.
  stretch(present = this.now) {
    const { store, shownTime } = this;
    const { first } = store.history;
    const now = Math.max(present, first + 1e-3);
    if (!store.closeUp) return [first, now];
    const { span, end } = store.closeUp;
    let high = clamp(end ?? now, Math.min(first + span, now), now);
    const handleMoved = this.drawnTime !== undefined && this.drawnTime !== shownTime && (store.viewTime !== null || !store.isLive);
    if (handleMoved && (shownTime > high || shownTime < high - span)) store.closeUp.end = high = clamp(high, shownTime, shownTime + span);
    return [Math.max(first, high - span), high];
  }

  // -- what the user does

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
    const [fault, band] = [this.faultAt(x, y), this.store.closeUp ? undefined : this.bandAt(x, y)];
    if (fault?.look === "burst") this.show({ span: (fault.end - fault.start) * 1.2, end: fault.end + (fault.end - fault.start) * 0.1 });
    else if (band) this.zoomTo(band);
    else this.lookAt(this.drag.time, x);
    if (fault && this.canLeaveOut(fault)) this.openMenu([fault], pointIn(this.element, event));
  }

  /** @type {(time: Scale, x: number) => void} */
  lookAt(time, x) {
    const endsNow = (this.store.closeUp?.end ?? Infinity) >= this.now;
    this.store.lookAt(x >= time.last - AIM && endsNow ? null : timeAt(time, x));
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
    else if (!store.isLive) return; // a replay handles the other keys for all panels
    else if (event.key === "ArrowLeft") store.lookAt(from - step);
    else if (event.key === "ArrowRight") store.lookAt(shownTime + step >= this.now ? null : shownTime + step);
    else if (event.key === "PageUp") store.lookAt(middles.findLast((time) => time < shownTime) ?? store.viewTime);
    else if (event.key === "PageDown") store.lookAt(middles.find((time) => time > shownTime) ?? null);
    else if (event.key === "End") store.backToNow();
    else if (event.key === "Home") store.lookAt(store.oldest);
    else if (["m", "M", "ContextMenu"].includes(event.key)) {
      const faults = chart.content.faults.filter((bar) => this.canLeaveOut(bar) && bar.start <= shownTime && Math.min(shownTime, chart.content.now) <= bar.end);
      if (faults.length) this.openMenu(faults, [chart.time.clipped(shownTime), this.box.offsetTop + chart.bottom]);
    } else return;
    event.preventDefault();
  }

  /** @type {(x: number, y: number) => Band | undefined} */
  bandAt(x, y) {
    const { chart } = this;
    return chart && y >= chart.top - 16 && y <= chart.bottom ? nearest(chart, chart.bands, x) : undefined;
  }

  /** @type {(x: number, y: number) => Bar | undefined} its label counts too */
  faultAt(x, y) {
    const { chart } = this;
    if (!chart) return undefined;
    const inRow = chart.faults.filter(({ row }) => row === Math.floor((y - chart.bottom) / FAULT_ROW));
    const named = inRow.find((one) => Math.abs(one.x - x) < chart.measure(one.text, SIZE) / 2);
    return nearest(chart, inRow.map(({ bar }) => bar), x) ?? (inRow.some(({ text }) => !text) ? undefined : named?.bar);
  }

  /** @param {Bar} bar */
  canLeaveOut({ look }) {
    return this.store.canFork && (look === "down" || look === "fault");
  }

  /** @type {(bars: Bar[], point: number[]) => void} */
  openMenu(bars, [x, y]) {
    const title = bars.map((bar) => `${textsOf(bar)[0]}, from ${formatTime(bar.start)}`).join("\n");
    const items = bars.map((bar) => [`Without this${bars.length > 1 ? `: ${textsOf(bar)[0]}` : ""}`, () => this.store.forkWithout(bar)]);
    this.menu.open(title, x, Math.max(0, y - 24 - 40 * bars.length), items); // above the bar
  }

  // -- drawing

  content() {
    return contentOf(this.store, this.now);
  }

  /** @param {any} theme */
  draw(theme) {
    const { store } = this;
    const content = this.content(); // all that is drawn takes the time from it, since the clock runs on meanwhile
    const [low, high] = this.drag?.moved ? [this.drag.time.low, this.drag.time.high] : this.stretch(content.now);
    this.drawnTime = this.shownTime;
    this.writeLines(low, high, content.now);
    setData(this.element, { commits: Boolean(content.commits) });
    const context = this.begin();
    const measure = measureOn(context, theme);
    const detailed = content.commits && (this.detailed || store.closeUp);
    const left = detailed ? Math.max(measure("index", SIZE), measure("0".repeat(String(store.history.group.at(-1)[1]).length), SIZE)) + 4 : 0;
    const chart = (this.chart = new Chart(content, this.bandsUntil(content.now), new Scale(low, high, left, Math.max(left + 40, this.width ?? 0)), this.height ?? 0, measure));
    this.menu.update();
    const handle = this.handle(chart);
    const isCovered = (/** @type {Shape} */ shape) => shape.kind === "label" && shape.y > chart.axis && handle.covers(shape.x, measure(shape.text, SIZE));
    paint(context, theme, [...chart.shapes()].filter((shape) => !isCovered(shape)));
    if (content.commits) paint(context, theme, detailed ? commitDetails(chart, content.commits) : chart.commitLine(content.commits));
    paint(context, theme, handle.shapes);
    this.showTip(chart);
    this.describe(chart);
  }

  /**
   * The title of a close-up, and the sentence. A close-up needs the room of its second line.
   * @type {(low: number, high: number, now: number) => void}
   */
  writeLines(low, high, now) {
    const { closeUp, history, isLive } = this.store;
    this.heading.hidden = !closeUp;
    // Both times end in " s". Only the second keeps that unit.
    const stretch = `${formatTime(low).replace(" s", "")} to ${formatTime(high)}`;
    setText(this.title, isLive && high >= now ? `The last ${durationText(high - low)}` : `${isLive ? "Past" : "Close-up"}: ${stretch}`);
    /** @type {[string, Band | null][]} */
    const sentence = history.sentence;
    const inside = sentence.findIndex(([, band]) => band && band.start <= high && bandUntil(band, now).end >= low);
    this.clauses.forEach(({ element, text, zoom }, place) => {
      element.hidden = place >= sentence.length || (Boolean(closeUp) && place !== Math.max(0, inside));
      if (element.hidden) return;
      const [lead, band] = sentence[place];
      const { start, end } = band ? bandUntil(band, now) : { start: 0, end: now };
      setText(text, band ? `${lead.replace("{duration}", durationText(end - start))}: ${band.why}` : lead);
      setAttribute(text, "title", text.textContent);
      zoom.hidden = end < history.first || (Boolean(closeUp) && (!band || place === inside));
    });
  }

  /**
   * The handle on the time axis marks the time that the ring shows, and invites a drag. In a live run, what came later is pale.
   * @param {Chart} chart
   */
  handle({ time, axis, measure }) {
    const { store, shownTime } = this;
    const looksBack = store.viewTime !== null || !store.isLive;
    const outside = shownTime < time.low - time.unit || shownTime > time.high + time.unit;
    if (outside && (looksBack || store.closeUp) && !this.drag) return { shapes: [], covers: () => false };
    const text = looksBack ? `‹ ${formatTime(shownTime)} ›` : "‹ now";
    const [x, half] = [looksBack ? time.clipped(shownTime) : time.last, measure(text, SIZE) / 2 + 7];
    const [middle, y] = [clamp(x, half, time.last - half), axis + 11];
    /** @type {Point[]} */
    const pill = range(0, 18).map((step) => {
      const angle = ((step - (step > 8 ? 1 : 0)) * Math.PI) / 8;
      return [middle + (step > 8 ? 8 - half : half - 8) + 8 * Math.sin(angle), y - 8 * Math.cos(angle)];
    });
    const cursor = looksBack ? [area(rectangle(x, 0, time.last, axis), "paper", store.isLive ? 0.4 : 0), line([[x, 0], [x, y]], "accent", 2)] : [];
    return {
      shapes: [...cursor, area(pill, "paper"), area(pill, "accent", looksBack ? 0.6 : 0.3), label(text, middle, y, "ink", "center", SIZE)],
      covers: (/** @type {number} */ at, /** @type {number} */ width) => Math.abs(at - middle) < half + width / 2 + 3,
    };
  }

  /**
   * The tooltip has the facts of the time under the pointer: also those whose labels had no room.
   * @param {Chart} chart
   */
  showTip(chart) {
    const { time, content, axis } = chart;
    const [x, y] = this.pointer ?? [-1, 0];
    const open = x >= time.first && !this.menu.element && !this.drag;
    setAttribute(this.tip, "data-open", open ? "yes" : "no");
    const [fault, band] = open ? [this.faultAt(x, y), this.bandAt(x, y)] : [];
    const zooms = fault?.look === "burst" || (band && !this.store.closeUp);
    this.canvas.style.cursor = zooms ? "zoom-in" : fault && this.canLeaveOut(fault) ? "pointer" : "";
    if (!open) return;
    const moment = timeAt(time, x);
    const leaders = (content.leaders ?? []).filter(({ start, end }) => start <= moment && moment < end);
    let texts = [`${formatTime(moment)}${leaders.length ? `: ${factsOf(leaders)}` : ""}`, content.commits ? describeCommit(this.store, moment) : ""];
    if (y > axis) texts = ["Drag to see the group as it was"];
    else if (fault) texts = [`${factsOf([fault])}, from ${formatTime(fault.start)}`, this.canLeaveOut(fault) ? "Click to try the run without this" : ""];
    else if (band) texts = [`${formatTime(band.start)}: ${factsOf([band])}, ${band.why}`];
    setText(this.tip, [...texts, zooms ? "Click to zoom" : ""].filter(Boolean).join(". "));
    const left = clamp(x - this.tip.offsetWidth / 2, 0, Math.max(0, this.box.clientWidth - this.tip.offsetWidth));
    const top = y < axis / 2 ? y + 18 : y - 12 - this.tip.offsetHeight;
    setAttribute(this.tip, "style", `width:max-content;left:${left}px;top:${top}px`);
  }

  /**
   * The text alternative, and the facts that tests read.
   * @param {Chart} chart
   */
  describe({ content, time, bands, losses, faults, top, bottom }) {
    const { store, box } = this;
    const { leaderships, steps, group } = store.history;
    const cluster = store.cluster();
    /** @type {(items: any[], text: (item: any) => string) => string} */
    const words = (items, text) => items.map(text).join(" ");
    setData(box, {
      window: words([time.low, time.high], (moment) => moment.toFixed(3)),
      lane: words([top, bottom], (y) => y.toFixed(0)),
      committed: words([...steps.keys()].slice(0, 100), (name) => `${name}:${cluster.peers.get(name).committed}`),
      original: store.meta.fork.committed.at(-1)?.[1],
      leaderships: words(leaderships.slice(-20), ({ peer, term }) => `${peer}:${term}`),
    });
    const committed = steps.size ? `, committed index ${indexAt(group, store.clock())}` : "";
    setAttribute(box, "aria-valuemax", store.time.toFixed(1));
    setAttribute(box, "aria-valuenow", store.clock().toFixed(1));
    setAttribute(box, "aria-valuetext", `${formatTime(store.clock())} ${healthText(store)}${committed}`);
    const leaders = (content.leaders ?? []).filter(({ start, end, look }) => look === "leads" && start <= time.high && end >= time.low);
    const lost = losses.map(([start, , , labels]) => ({ start, end: start, labels }));
    const diverged = (content.commits?.branches ?? [])
      .map(({ line: [[start]], end, peers }) => ({ start, end: end ?? content.now, labels: [`${listNames(peers.map(([name]) => name))} diverged`] }))
      .filter(({ start, end }) => start <= time.high && end >= time.low);
    const seen = [...leaders, ...bands, ...diverged, ...lost, ...faults.map(({ bar }) => bar)].sort((one, other) => one.start - other.start);
    setAttribute(box, "aria-description", `From ${formatTime(time.low)} to ${formatTime(time.high)}: ${factsOf(seen.slice(-MOST_FACTS))}`);
  }

  close() {
    this.menu.close(false);
    super.close();
  }
}

// The chart without the commits.
export class LeadershipPanel extends ChartPanel {
  static kind = "leadership";

  /** @returns {Content} */
  content() {
    return { ...super.content(), commits: null };
  }
}

/** @type {(time: Scale, x: number) => number} */
const timeAt = (time, x) => clamp(time.low + (x - time.first) * time.unit, time.low, time.high);

/**
 * The bar or band at `x`, or one that is close to it.
 * @template {{start: number, end: number}} T
 * @param {Chart} chart
 * @param {T[]} bars
 * @param {number} x
 */
function nearest(chart, bars, x) {
  const within = (/** @type {number} */ miss) => bars.find(({ start, end }) => chart.ends(start, end)[0] - miss <= x && x <= chart.ends(start, end)[1] + miss);
  return within(0) ?? within(AIM);
}

/** @param {{start: number, end: number, labels: string[]}[]} bars */
const factsOf = (bars) => [...new Set(bars.map((bar) => textsOf(bar)[0]))].join("; ");

/**
 * The newest committed entry at `time`, and which peers had it when it was committed.
 * @param {any} store
 * @param {number} time
 */
export function describeCommit(store, time) {
  /** @type {{group: Steps}} */
  const { group } = store.history;
  const [since, index] = group.findLast(([when]) => when <= time) ?? group[0];
  if (time < store.history.start) return `About index ${indexAt(group, time)} is committed`; // from the outline
  if (!index) return "Nothing is committed";
  if (since <= store.history.start) return `Index ${index} is committed`;
  const peers = [...store.clusterAt(since).peers.values()];
  /** @type {Branch[]} */
  const branches = store.history.branches;
  const others = branches.filter(({ line, moved }) => (moved?.[1] ?? line[0][0]) <= since).flatMap((one) => one.peers);
  const hasDiverged = (/** @type {any} */ peer) => others.some(([name, until, from]) => name === peer.name && from <= since && since < (until ?? Infinity));
  const committer = peers.find((peer) => peer.committed === index && !hasDiverged(peer));
  const hasEntry = (/** @type {any} */ peer) => peer.last >= index && (firstDifference([peer, committer]) ?? Infinity) > index;
  const holders = committer?.entries ? peers.filter((peer) => peer.role !== "down" && hasEntry(peer)).map((peer) => peer.name) : [];
  const entry = committer?.entries ? entryAt(committer, index) : null;
  const what = entry ? `: ${entry[1]} of term ${entry[0]}` : "";
  return `Index ${index}${what}, committed at ${formatTime(since)}${holders.length ? `; by then it had reached ${listNames(holders)}` : ""}`;
}
