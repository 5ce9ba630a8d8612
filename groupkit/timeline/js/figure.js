// The figure of a run in a page: leaders, the committed index and faults on one time axis. A click, a drag or an arrow
// key shows the cluster as it was then, and a click on a fault offers a fork without it.
// groupkit/timeline/figure/__init__.py says how the figure is made.

import { indexAt, indexRange } from "./commit_lane.js";
import { clamp, formatTime, h, listNames, pointIn, setAttribute, setData, setText } from "./drawing.js";
import { Layout, NAMES, TICKS, isFault, withDuration } from "./figure_layout.js";
import { indexFolds } from "./folds.js";
import { Menu } from "./menu.js";
import { BOLD, FONT, Scale, area, line, measureOn, paint, range } from "./shapes.js";
import { entryAt } from "./state.js";
import { TimePanel, drawCursor, zoomButtons } from "./time_axis.js";

/** @import {Steps} from "./commit_lane.js" */
/** @import {Bar, Content} from "./figure_layout.js" */
/** @import {Folds} from "./folds.js" */
/** @import {Point} from "./shapes.js" */

const RIGHT = 42; // pixels beside the lanes, for the last index and the buttons that zoom
const MOST_BARS = 160; // pixels of a figure that has only bars
const LEAST_HEIGHT = 138; // pixels of any other figure, without its thin rows
const AIM = 4; // pixels by which a click may miss a bar, or move while the button is down

/**
 * What the figure shows, up to the time `now`. `content_of` in groupkit/timeline/figure/content.py does the same.
 * @param {any} store
 * @param {number} now
 * @returns {Content}
 */
export function contentOf({ history, latest, meta }, now) {
  /** @type {Bar[]} */
  const bars = history.bars.map((/** @type {Bar} */ bar) => ({ ...bar, end: Math.min(bar.end, now) }));
  const { group, steps: peers, restarts, falls, absences } = history;
  const { fork = { bars: [], committed: [], marks: [], notes: [] } } = meta;
  const original = fork.committed.length ? fork.committed : null;
  const lane = (/** @type {string[]} */ ...looks) => bars.filter(({ look }) => looks.includes(look));
  /** @type {(fields: any[]) => Bar} */
  const barOf = ([subject, start, end, look, term, labels]) => ({ subject, start, end, look, term, labels });
  return {
    leaders: latest.hasLeaders() ? lane("leads", "minority", "gap") : null,
    commits: peers.size ? { group, peers, restarts, falls, original, absences } : null,
    faults: bars.filter(isFault),
    writes: lane("wait", "failed"),
    marks: [...lane("mark", "violation"), ...fork.marks.map(barOf).filter((/** @type {Bar} */ bar) => bar.start <= now)],
    original: fork.bars.map(barOf),
    notes: fork.notes,
    now,
  };
}

/**
 * When a bar begins or ends, an index falls, or the flow of commits changes. See groupkit/timeline/figure/story.py.
 * @param {any} store
 * @returns {number[]}
 */
export function changesOf(store) {
  const { history } = store;
  const { leaders, faults, writes, marks, original } = contentOf(store, Infinity);
  const edges = [leaders ?? [], faults, writes, marks, original].flat().flatMap(({ start, end }) => [start, end]);
  return [...edges, ...history.falls.map((/** @type {{time: number}} */ fall) => fall.time), ...history.flow];
}

// All three lanes. Of a protocol that commits nothing, it shows only the bars.
export class FigurePanel extends TimePanel {
  /**
   * @param {any} store
   * @param {() => void} requestDraw
   * @param {any} axis
   */
  constructor(store, requestDraw, axis, name = "timeline") {
    const purpose = "Leaders, commits and faults over time. Arrow keys look back; plus and minus zoom; M opens the menu of the faults";
    super(store, requestDraw, axis, { class: `gk-${name}`, role: "slider", tabindex: "0", "aria-label": purpose, "aria-valuemin": "0" });
    this.store = store;
    /** @type {number[] | null} the indexes that the middle lane spans */
    this.range = null;
    this.addTip();
    this.element = h("div", { class: `gk-panel gk-figure gk-${name}-panel` }, zoomButtons(this.box, axis), this.box);
    this.box.addEventListener("keydown", (/** @type {KeyboardEvent} */ event) => this.key(event));
    this.menu = new Menu(this.element, store);
    /** @type {Layout | null} of the last drawing */
    this.layout = null;
    this.canvas.addEventListener("pointerdown", (/** @type {PointerEvent} */ event) => this.press(event));
  }

  /**
   * A press on a fault opens its menu, unless it becomes a drag.
   * @param {PointerEvent} event
   */
  press(event) {
    const bar = this.faultAt(pointIn(this.canvas, event));
    this.canvas.onpointerup = (/** @type {PointerEvent} */ { clientX }) => {
      if (bar && Math.abs(clientX - event.clientX) <= AIM) this.openMenu([bar], pointIn(this.element, event));
    };
  }

  /**
   * The bar of a fault at this point, if a fork can leave it out.
   * @param {number[]} point
   * @returns {Bar | undefined}
   */
  faultAt([x, y]) {
    if (!this.layout || !this.store.canFork) return undefined;
    const { time, faultRows, faultEdges } = this.layout;
    const bars = faultRows[faultEdges.findIndex(([top, bottom]) => top - 1 <= y && y <= bottom + 1)] ?? [];
    const within = (/** @type {number} */ miss) => bars.find(({ start, end }) => time.clipped(start) - miss <= x && x <= time.clipped(end) + miss);
    return within(0) ?? within(AIM);
  }

  /**
   * @param {Bar[]} bars of faults
   * @param {number[]} point
   */
  openMenu(bars, [x, y]) {
    if (!bars.length || !this.store.canFork) return;
    const title = bars.map(({ labels, start }) => `${labels[0]}, from ${formatTime(start)}`).join("\n");
    const items = bars.map((bar) => [`Without this${bars.length > 1 ? `: ${bar.labels[0]}` : ""}`, () => this.store.forkWithout(bar)]);
    this.menu.open(title, x, Math.max(0, y - 24 - 40 * bars.length), items); // above the bar
  }

  hasData() {
    return this.store.history.steps.size > 0 || this.store.latest.hasLeaders();
  }

  content() {
    return contentOf(this.store, this.axis.now);
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    const { store, axis } = this;
    const [earlier, later] = [-1, 1].map((way) => axis.folds.value(axis.folds.place(store.clock()) + (way * axis.span) / 50));
    if (event.key === "ArrowLeft") store.lookAt(earlier);
    else if (event.key === "ArrowRight") store.lookAt(later >= store.now() ? null : later);
    else if (event.key === "End") store.lookAt(null);
    else if (event.key === "Home") store.lookAt(store.oldest);
    else if (["m", "M", "ContextMenu"].includes(event.key)) {
      const time = store.viewTime ?? axis.now;
      this.openMenu(this.content().faults.filter(({ start, end }) => start <= time && time <= end), [axis.x(time), this.layout?.bottom ?? 0]);
    } else return;
    event.preventDefault();
  }

  /** @param {any} theme */
  draw(theme) {
    const { axis, store } = this;
    const widest = measureOn(this.canvas.getContext("2d"), theme)("0".repeat(String(store.history.group.at(-1)[1]).length), FONT);
    axis.fit(this.box.clientWidth, Math.max(NAMES + 2, widest + 28), Math.max(RIGHT, widest * BOLD + 9), changesOf(store));
    const [content, time] = [this.content(), new Scale(axis.start, axis.end, axis.left, axis.right, axis.folds)];
    const options = { keepFaults: store.isLive, mostForBars: content.commits ? undefined : 1 };
    if (!content.commits) this.box.style.height = `${Math.min(MOST_BARS, new Layout(content, time, Infinity, options).wanted) + TICKS}px`;
    const context = this.begin();
    const measure = measureOn(context, theme);
    const layout = (this.layout = new Layout(content, time, (this.height ?? 0) - TICKS, options));
    if (content.commits) this.box.style.minHeight = `${LEAST_HEIGHT + layout.strips}px`;
    this.menu.update();
    paint(context, theme, layout.foldMarks(measure));
    if (content.commits) {
      const folds = indexFolds(time.folds, (moment) => indexAt(store.history.group, moment));
      const [low, high] = this.moveRange(indexRange(content.commits, time.low, time.high, folds), folds);
      const index = new Scale(low, high, layout.bottom, layout.top, folds);
      paint(context, theme, [...layout.commits(index, measure), ...layout.indexAxis(index, measure)]);
    }
    paint(context, theme, [...layout.bars(measure), ...layout.timeAxis(measure)]);
    this.drawPresent(context, theme, layout.height);
    this.drawPointer(context, theme, layout);
    this.describe();
  }

  /**
   * While the group runs, the range of the indexes changes smoothly.
   * @param {number[]} aim
   * @param {Folds} folds
   */
  moveRange(aim, folds) {
    const part = this.store.isLive && this.store.running && !this.reducedMotion ? 0.25 : 1;
    const [low, high] = (this.range ?? aim).map((now, end) => now + (aim[end] - now) * part);
    const least = folds.value(folds.place(aim[1]) * 0.94 + folds.place(aim[0]) * 0.06); // the line of the group is never cut off
    return (this.range = [Math.min(low, least - 1), Math.max(high, least)]);
  }

  /**
   * Marks the time that the other panels show, with a handle that invites a drag.
   * @type {(context: CanvasRenderingContext2D, theme: any, height: number) => void}
   */
  drawPresent(context, theme, height) {
    const { axis, store } = this;
    drawCursor(context, axis, theme, height);
    const x = clamp(axis.x(store.viewTime ?? axis.now), axis.left, axis.right);
    /** @type {Point[]} */
    const oval = range(0, 24).map((step) => [x + 12 * Math.cos((step * Math.PI) / 12), height + 7 * Math.sin((step * Math.PI) / 12)]);
    const arrows = [-1, 1].map((way) => area([[x + 2 * way, height - 4], [x + 8 * way, height], [x + 2 * way, height + 4]], "paper"));
    paint(context, theme, [area(oval, "accent"), ...arrows]);
  }

  /**
   * A line at the pointer, and the facts of that time: also those whose labels had no room.
   * @type {(context: CanvasRenderingContext2D, theme: any, layout: Layout) => void}
   */
  drawPointer(context, theme, { content, time, top, bottom, height }) {
    const [x, y] = this.pointer ?? [-1, -1];
    const fault = this.faultAt([x, y]);
    const inside = x >= time.first && x <= time.clipped(content.now) && !this.menu.element;
    this.canvas.style.cursor = fault ? "pointer" : "";
    setAttribute(this.tip, "data-open", inside ? "yes" : "no");
    if (!inside) return;
    paint(context, theme, [line([[x, 0], [x, height]], "accent", 1)]);
    const moment = this.axis.time(x);
    const bars = [...(content.leaders ?? []), ...content.faults].filter(({ start, end }) => start <= moment && moment < end);
    bars.push(...[...content.writes, ...content.marks].filter(({ start, end }) => time.pixel(start) - AIM <= x && x <= time.pixel(end) + AIM));
    const facts = [...new Set(bars.map((bar) => withDuration(bar, bar.labels[0])))].join("; ");
    const commit = content.commits ? [describeCommit(this.store, moment)] : [];
    setText(this.tip, [`${formatTime(moment)}${facts && ": "}${facts}`, ...(fault ? ["Click to try the run without this"] : commit)].join(". "));
    // It stands below or above the lane that the pointer is in.
    const below = y < (top + bottom) / 2;
    const vertical = below ? `top:${y < top ? top : y + 16}px` : `top:auto;bottom:${height + TICKS - (y > bottom ? bottom : y - 8)}px`;
    const left = clamp(x - this.tip.offsetWidth / 2, 0, Math.max(0, this.box.clientWidth - this.tip.offsetWidth));
    setAttribute(this.tip, "style", `width:max-content;left:${left}px;${vertical}`);
  }

  close() {
    this.menu.close(false);
    super.close();
  }

  // The text alternative.
  describe() {
    const { store, box } = this;
    const { leaderships, violations, steps, group } = store.history;
    const cluster = store.cluster();
    /** @type {(items: any[], text: (item: any) => string) => string} */
    const words = (items, text) => items.map(text).join(" ");
    setData(box, {
      span: Number(this.axis.span.toPrecision(3)),
      folds: words(this.axis.folds.folds, ([start, end]) => `${start.toFixed(1)}:${end.toFixed(1)}`),
      committed: words([...steps.keys()].slice(0, 100), (name) => `${name}:${cluster.peers.get(name).committed}`),
      original: store.meta.fork?.committed.at(-1)?.[1],
      leaderships: words(leaderships.slice(-20), ({ peer, term }) => `${peer}:${term}`),
      violations: words(violations, ({ time, property }) => `${property}:${time.toFixed(3)}`),
    });
    const committed = steps.size ? `, committed index ${indexAt(group, store.clock())}` : "";
    setAttribute(box, "aria-valuemax", store.time.toFixed(1));
    setAttribute(box, "aria-valuenow", store.clock().toFixed(1));
    setAttribute(box, "aria-valuetext", `${formatTime(store.clock())} ${cluster.leaderSentence()}${committed}`);
  }
}

// The figure without its middle lane.
export class LeadershipPanel extends FigurePanel {
  /**
   * @param {any} store
   * @param {() => void} requestDraw
   * @param {any} axis
   */
  constructor(store, requestDraw, axis) {
    super(store, requestDraw, axis, "leadership");
  }

  hasData() {
    return this.store.latest.hasLeaders();
  }

  /** @returns {Content} */
  content() {
    return { ...super.content(), commits: null };
  }
}

/**
 * The newest committed entry at `time`, and which peers had it when it was committed.
 * @param {any} store
 * @param {number} time
 */
function describeCommit(store, time) {
  /** @type {{group: Steps}} */
  const { group } = store.history;
  const [since, index] = group.findLast(([when]) => when <= time) ?? group[0];
  if (!index) return "Nothing is committed";
  if (since === group[0][0]) return `Index ${index} is committed`;
  const peers = [...store.clusterAt(since).peers.values()];
  const holders = peers.filter((peer) => peer.role !== "down" && peer.last >= index).map((peer) => peer.name);
  const committer = peers.find((peer) => peer.committed === index);
  const entry = committer?.entries ? entryAt(committer, index) : null;
  const what = entry ? `: ${entry[1]} of term ${entry[0]}` : "";
  return `Index ${index}${what}, committed at ${formatTime(since)}${holders.length ? `; by then it had reached ${listNames(holders)}` : ""}`;
}
