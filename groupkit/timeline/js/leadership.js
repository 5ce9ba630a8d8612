// @ts-nocheck
// Who led when: one bar for each leadership, and thin bars for faults. A click or an arrow key shows the cluster as it was then.

import { drawCircle, drawCrown, formatTime, h, hasValue, label, setAttribute, termColour } from "./drawing.js";
import { leadsText } from "./state.js";
import { TimePanel, drawCursor } from "./time_axis.js";

export class LeadershipPanel extends TimePanel {
  constructor(store, requestDraw, axis) {
    super(store, requestDraw, axis, {
      class: "gk-leadership", role: "slider", tabindex: "0", "aria-label": "Leadership over time; arrow keys look back",
      "aria-valuemin": "0",
    });
    this.element = h("div", { class: "gk-panel gk-leadership-panel" }, h("div", { class: "gk-title" }, "Leadership"), this.box);
    this.box.addEventListener("keydown", (event) => this.key(event));
  }

  hasData(cluster) {
    return cluster.hasLeaders();
  }

  key(event) {
    const { store, axis } = this;
    const step = axis.span / 50;
    const time = store.clock();
    if (event.key === "ArrowLeft") store.lookAt(time - step);
    else if (event.key === "ArrowRight") store.lookAt(time + step >= store.now() ? null : time + step);
    else if (event.key === "Escape" || event.key === "End") store.lookAt(null);
    else if (event.key === "Home") store.lookAt(store.oldest);
    else return;
    event.preventDefault();
  }

  draw(theme) {
    const { axis, store } = this;
    const { history } = store;
    const context = this.begin();
    axis.fit(this.width);
    const { height } = this;
    const [top, bottom] = [10, height - 10];
    this.clipToAxis(context, 1);
    const since = axis.x(Math.max(axis.start, history.start));
    const until = axis.x(Math.min(axis.now, axis.end));
    context.fillStyle = theme.faint;
    if (store.latest.hasLeaders()) context.fillRect(since, (top + bottom) / 2, Math.max(0, until - since), 1); // no leader
    const { lanes, count } = lanesOf(history.leaderships, axis);
    const tall = (bottom - top) / count;
    for (const [leadership, lane] of lanes) this.drawBar(context, theme, leadership, top + lane * tall, tall);
    this.drawPeriods(context, history.failedElections, bottom - 3, theme.amber);
    this.drawPeriods(context, history.faulty, bottom, theme.accent);
    this.drawPeriods(context, history.downtimes, bottom + 3, theme.red);
    this.drawPeriods(context, history.cuts, bottom + 6, theme.faint);
    for (const [{ start }, lane] of lanes) {
      if (start < axis.start) continue;
      context.fillStyle = theme.gold;
      context.fillRect(axis.x(start) - 0.75, top + lane * tall, 1.5, tall - 1);
      if (!lane) drawCrown(context, theme, axis.x(start), top, 5);
    }
    for (const { time } of history.violations) if (time >= axis.start) drawViolation(context, theme, axis.x(time), height, axis.left);
    drawCursor(context, axis, theme, height);
    context.restore();
    this.describe();
  }

  drawBar(context, theme, { peer, term, start, end }, y, tall) {
    const place = this.axis.clip(start, end);
    if (!place) return;
    const width = Math.max(1.5, place[1] - place[0]);
    context.fillStyle = termColour(theme, term);
    context.fillRect(place[0], y, width, tall - 1);
    context.font = `600 ${Math.min(12, tall - 2)}px ${theme.font}`;
    const texts = hasValue(term) ? [leadsText(peer, term), `${peer} · ${term}`, `term ${term}`, String(term)] : [leadsText(peer), peer];
    const text = texts.find((one) => context.measureText(one).width + 12 < width);
    if (text && tall >= 10) label(context, text, place[0] + 7, y + tall / 2, context.font, theme.onTerm, "left");
  }

  // The text alternative.
  describe() {
    const { store } = this;
    const { leaderships, violations } = store.history;
    setAttribute(this.box, "data-leaderships", leaderships.slice(-20).map(({ peer, term }) => `${peer}:${term}`).join(" "));
    setAttribute(this.box, "data-violations", violations.map(({ time, property }) => `${property}:${time.toFixed(3)}`).join(" "));
    setAttribute(this.box, "aria-valuemax", store.time.toFixed(1));
    setAttribute(this.box, "aria-valuenow", store.clock().toFixed(1));
    setAttribute(this.box, "aria-valuetext", `${formatTime(store.clock())} ${store.cluster().leaderSentence()}`);
  }
}

// A violated safety property: a red line with a "!" at its foot.
function drawViolation(context, theme, x, height, left) {
  context.fillStyle = theme.red;
  context.fillRect(x - 1, 0, 2, height);
  const middle = Math.max(x, left + 7); // the whole "!" is visible, also at time 0
  drawCircle(context, middle, height - 8, 7, theme.red);
  label(context, "!", middle, height - 8, `700 11px ${theme.font}`, theme.paper, "center");
}

// Two leaders at the same time, as on both sides of a partition, get a lane each. Returns [leadership, lane] pairs.
function lanesOf(leaderships, axis) {
  const ends = []; // of the last leadership in each lane
  const lanes = leaderships.filter(({ start, end }) => axis.clip(start, end)).map((leadership) => {
    let lane = ends.findIndex((end) => end <= leadership.start);
    if (lane < 0) lane = ends.push(0) - 1;
    ends[lane] = leadership.end;
    return [leadership, lane];
  });
  return { lanes, count: Math.max(1, ends.length) };
}
