// Lays out the chart as shapes. groupkit/timeline/pictures/chart.py does the same for still pictures, and has the
// explanations. A test compares both.
// A band is a period in the chart: red for an outage of the group, amber for a stuck client.
// A mark is a bar for a moment, such as a join. A fall is a moment at which the committed index went back.
//
// The `look` of a bar is its style, such as "leads" or "minority" (it leads without a majority). Its `labels` are
// alternatives, the longest first; "{duration}" in them stands for its length. A fault `lasts` if nothing has ended it
// yet. Its `stops` are the periods in which it stops the service.

import { NO_TERM, firstAfter, listNames } from "./drawing.js";
import {
  APART, AXIS, BURST_PAUSE, COMMITS_LABEL, EXPLAINED_BAR, FAULT_ROW, FEW_BANDS, FEWEST_INDEXES, FEWEST_IN_BURST, LABEL_ROW, LEADER_ROW, LEAST_BRANCH,
  LEAST_LANE, MOST_FAULT_ROWS, MOST_LABELLED, MOST_LEADER_ROWS, MOST_LISTED, NARROW_BAND, NARROW_BAR, SHORT_FAULT, SIZE, THINNEST,
} from "./measures.js";
import { BOLD, Scale, area, arrowDown, colourOfTerm, fitting, label, line, range, rectangle, textsOf, timeText, timeTicks } from "./shapes.js";

/** @import {Measure, Point, Shape} from "./shapes.js" */
/**
 * A step with `since` is a sample, and the one before it was taken then. The steps between the two are not known. They are
 * spread evenly: a level line would say that nothing was committed.
 * @typedef {[time: number, index: number, since?: number][]} Steps
 */
/** @typedef {{subject: string, start: number, end: number, look: string, term: number | null, labels: string[], members: string[], stops: Span[], lasts?: boolean}} Bar */
/** @typedef {{start: number, end: number, open: boolean, look: string, why: string, labels: string[], note: string}} Band */
/** @typedef {{group: Steps, peers: Map<string, Steps>, absences: {peer: string, start: number, end: number}[], original: Steps | null, falls: Fall[], branches: Branch[]}} Commits */
/**
 * Another history than the group's: see groupkit/timeline/analysis/branches.py. A time is null while it has not come.
 * @typedef {{shared: number, line: Steps, end: number | null, peers: [name: string, until: number | null, since: number][], moved: Span | null, instead: Steps | null}} Branch
 */
/** @typedef {{branch: Branch, first: number, indexes: number[]}} BranchLine its index in each column from `first` on */
/** @typedef {[time: number, before: number, after: number, labels: string[]]} Fall of the committed index, where writes were lost */
/** @typedef {{leaders: Bar[] | null, commits: Commits | null, faults: Bar[], marks: Bar[], original: Bar[], now: number}} Content */
/** @typedef {[left: number, right: number]} Span */
/** @typedef {{bar: Bar, row: number, text: string, x: number}} Placed */

export { FAULT_ROW, SIZE };

/** @type {(steps: Steps, time: number) => number} */
export function indexAt(steps, time) {
  const after = firstAfter(steps, time);
  const [index, next] = [steps[Math.max(0, after - 1)]?.[1] ?? 0, steps[after]];
  if (next?.[2] === undefined || time <= next[2] || next[1] < index) return index;
  return index + Math.floor(((next[1] - index) * (time - next[2])) / (next[0] - next[2]));
}

export class Chart {
  /**
   * @param {Content} content
   * @param {Band[]} bands
   * @param {Scale} time
   * @param {number} height
   * @param {Measure} measure
   */
  constructor(content, bands, time, height, measure) {
    this.content = content;
    this.time = time;
    this.measure = measure;
    this.bands = this.visible(bands);
    this.losses = (content.commits?.falls ?? []).filter(([moment]) => time.low <= moment && moment <= time.high);
    this.leaderRows = this.findLeaderRows();
    this.top = LEADER_ROW * this.leaderRows.length + LABEL_ROW;
    this.axis = height - AXIS;
    const room = Math.floor((this.axis - this.top - LEAST_LANE) / FAULT_ROW);
    this.faults = this.placeFaults(Math.max(1, Math.min(MOST_FAULT_ROWS, room)));
    this.bottom = this.axis - FAULT_ROW * rowsOf(this.faults);
  }

  // All but the commits.
  *shapes() {
    yield* this.leaderShapes();
    yield* this.bandShapes();
    yield* this.faultShapes();
    yield* this.timeAxis();
  }

  /**
   * @template {{start: number, end: number}} T
   * @param {T[]} bars
   */
  visible(bars) {
    return bars.filter(({ start, end }) => start <= this.time.high && end >= this.time.low);
  }

  /** @type {(start: number, end: number) => Span} */
  ends(start, end) {
    const left = Math.min(this.time.clipped(start), this.time.last - THINNEST);
    return [left, Math.max(left + THINNEST, this.time.clipped(end))];
  }

  /** @type {(text: string, ends: Span) => Span} */
  centred(text, ends) {
    return this.beginningAt(text, middle(ends) - this.measure(text, SIZE) / 2);
  }

  /** @type {(text: string, x: number) => Span} */
  beginningAt(text, x) {
    const width = this.measure(text, SIZE);
    const left = Math.max(this.time.first, Math.min(x, this.time.last - width));
    return [left, left + width];
  }

  // -- leaders

  /** @returns {Bar[][]} */
  findLeaderRows() {
    const { leaders, original } = this.content;
    if (!leaders) return [];
    const leading = (/** @type {Bar[]} */ bars) => this.visible(bars).filter(({ look }) => look === "leads");
    const outages = this.bands.filter(({ look }) => look === "outage");
    const bars = this.visible(withoutShortBreaks(withOutages(leaders, outages), this.time)).sort((one, other) => one.start - other.start);
    const overlap = (/** @type {Bar} */ one, /** @type {Bar} */ other) => this.time.apart(Math.max(one.start, other.start), Math.min(one.end, other.end)) > THINNEST;
    const serving = leading(bars);
    const needsBar = (/** @type {Bar} */ bar) => this.time.apart(bar.start, bar.end) > (serving.some((other) => overlap(bar, other)) ? NARROW_BAR : EXPLAINED_BAR);
    const pale = bars.filter((bar) => bar.look === "minority" && needsBar(bar));
    /** @type {Bar[][]} */
    const rows = range(0, MOST_LEADER_ROWS).map(() => []);
    for (const bar of [...serving, ...pale]) {
      const free = rows.find((row) => !row.some((other) => overlap(bar, other)));
      if (free || bar.look === "leads") (free ?? rows[rows.length - 1]).push(bar);
    }
    const [first, ...others] = rows;
    // The last two labels are the shortest, such as "a" and "term 2". They also stay without the prefix.
    const before = leading(original).map((bar) => ({ ...bar, look: "original", labels: [...bar.labels.map((text) => `original: ${text}`), ...bar.labels.slice(-2)] }));
    return [first, ...[...others, before].filter((row) => row.length)];
  }

  *leaderShapes() {
    for (const [row, bars] of this.leaderRows.entries()) {
      const top = row * LEADER_ROW;
      for (const bar of bars) {
        const [left, right] = this.ends(bar.start, bar.end);
        const own = bar.look === "leads";
        yield area(rounded(left, top, right, top + 16), colourOfTerm(bar.term ?? NO_TERM), own ? 1 : 0.25);
        const text = fitting(textsOf(bar).filter((one) => !one.includes("\n")), right - left - 4, this.measure, SIZE);
        if (text) yield label(text, (left + right) / 2, top + 8, own && bar.term !== 0 ? "on_term" : "ink", "center", SIZE);
      }
    }
  }

  // -- outages

  *bandShapes() {
    const { top, bottom } = this;
    for (const band of this.bands) {
      const [left, right] = this.ends(band.start, band.end);
      if (band.look === "outage") yield area(rectangle(left, top, right, bottom), "red", right - left > NARROW_BAND ? 0.16 : 0.45);
      else yield line([[left, top], [right, top]], "amber", 2);
    }
    /** @type {Span[]} */
    const taken = [];
    yield* this.lossLabels(taken);
    for (const band of [...this.labelledBands("outage"), ...this.labelledBands("stuck")]) {
      const [ends, isRed] = [this.ends(band.start, band.end), band.look === "outage"];
      const text = textsOf(band).find((one) => this.roomAbove(one, ends, taken, isRed));
      const room = text && this.roomAbove(text, ends, taken, isRed);
      if (room) {
        taken.push(room);
        yield label(text, middle(room), top - 9, isRed ? "red" : "amber_text", "center", SIZE);
      } else if (!isRed) yield* this.labelBeside(band);
    }
  }

  /** @type {(text: string, ends: Span, taken: Span[], isRed: boolean) => Span | undefined} */
  roomAbove(text, ends, taken, isRed) {
    const rooms = [this.centred(text, ends), this.beginningAt(text, ends[1] - 1 - this.measure(text, SIZE))];
    if (!isRed && ends[0] + APART < ends[1]) rooms.push(this.beginningAt(text, ends[0] + APART));
    const free = rooms.filter((room) => isFree(room, taken));
    return free.find((room) => isRed && !this.isAbove(room, "stuck")) ?? free[0];
  }

  /** @type {(room: Span, style: string) => boolean} */
  isAbove([left, right], style) {
    const ends = this.bands.filter(({ look }) => look === style).map(({ start, end }) => this.ends(start, end));
    return ends.some(([first, last]) => first < right && left < last);
  }

  /** @param {string} style */
  labelledBands(style) {
    const bands = sortedBy(this.bands.filter(({ look }) => look === style), (band) => [-lengthOf(band)]);
    return bands.length <= FEW_BANDS ? bands : bands.filter((band) => band === bands[0] || band.open);
  }

  /** @param {Span[]} taken */
  *lossLabels(taken) {
    for (const [moment, , , texts] of this.losses.slice(0, MOST_LABELLED)) {
      for (const text of texts) {
        const width = this.measure(text, SIZE) * BOLD;
        let left = Math.max(this.time.first, Math.min(this.time.pixel(moment) + APART, this.time.last - width));
        const before = this.time.pixel(moment) - APART - width;
        const room = /** @type {Span} */ ([before, before + width]);
        const fits = before >= this.time.first && isFree(room, taken) && !this.isAbove(room, "outage") && !this.isAbove([before, middle(room)], "stuck");
        if (fits && this.isAbove([left, left + width], "stuck")) left = before;
        if (!isFree([left, left + width], taken)) continue;
        taken.push([left, left + width]);
        yield label(text, left, this.top - 9, "red", "left", SIZE, true);
        break;
      }
    }
  }

  /** @param {Band} band */
  *labelBeside(band) {
    const [text] = textsOf(band);
    const left = this.ends(band.start, band.end)[1] + 3;
    const later = this.bands.filter(({ end }) => end > band.end).map(({ start, end }) => this.ends(start, end));
    for (const { line: [[start]], end } of this.content.commits?.branches ?? []) {
      if (start <= this.time.high && (end ?? Infinity) > this.time.low) later.push(this.ends(start, end ?? Infinity));
    }
    const free = isFree([left, left + this.measure(text, SIZE)], [...later, [this.time.last, Infinity]]);
    if (free && this.bottom - this.top >= 2 * LEAST_LANE) yield label(text, left, this.top + 7, "amber_text", "left", SIZE);
  }

  // -- faults

  /** @param {number} rows */
  placeFaults(rows) {
    const visible = this.visible(this.content.faults);
    const faults = [...visible.filter((bar) => bar.lasts), ...withBursts(visible.filter((bar) => !bar.lasts), this.time.high - this.time.low, burstOf)];
    const rank = (/** @type {Bar} */ bar) => [bar.look !== "violation", !isWipe(bar), !bar.lasts, !bar.stops.length, -lengthOf(bar), Number(bar.start.toFixed(4))];
    const hasArrow = (/** @type {Bar} */ bar) => bar.look === "violation" && this.losses.some(([moment]) => Math.abs(this.time.apart(bar.start, moment)) < APART);
    const marks = this.visible(this.content.marks).filter((bar) => !hasArrow(bar));
    const discards = withBursts(marks.filter(isDiscard), this.time.high - this.time.low, burstOfDiscards);
    const ranked = sortedBy([...faults, ...marks.filter((bar) => !isDiscard(bar))], rank);
    return this.placeAll([...ranked, ...discards.toReversed()], rows);
  }

  /** @type {(bars: Bar[], rows: number) => Placed[]} */
  placeAll(bars, rows) {
    let [placed, leftOver] = this.pack(bars, rows);
    const namesLasting = rows === 1 && placed.some(({ bar }) => bar.lasts);
    if (leftOver.some(isFault) && !namesLasting) {
      [placed, leftOver] = this.pack(bars, rows - 1);
      const faults = leftOver.filter(isFault);
      const ends = this.ends(Math.min(...faults.map(({ start }) => start)), Math.max(...faults.map(({ end }) => end)));
      const noun = placed.some(({ bar }) => isFault(bar)) ? "more fault" : "fault";
      const labels = sharedLabels(sortedBy(faults, ({ start }) => [Number(start.toFixed(4))]), noun);
      const text = fitting(labels, this.time.last - this.time.first, this.measure, SIZE);
      placed.push({ bar: faults[0], row: rowsOf(placed), text, x: middle(this.centred(text, ends)) });
      leftOver = leftOver.filter((bar) => bar !== faults[0]);
    }
    const row = Math.max(0, rowsOf(placed) - 1);
    return [...placed, ...leftOver.map((bar) => ({ bar, row, text: "", x: 0 }))];
  }

  /** @type {(bars: Bar[], rows: number) => [Placed[], Bar[]]} */
  pack(bars, rows) {
    /** @type {Span[][]} */
    const taken = range(0, rows).map(() => []);
    const [placed, leftOver] = [/** @type {Placed[]} */ ([]), /** @type {Bar[]} */ ([])];
    for (const bar of bars.slice(0, MOST_LABELLED)) {
      const place = this.place(bar, taken);
      if (place) placed.push(place);
      else leftOver.push(bar);
    }
    return [placed, [...leftOver, ...bars.slice(MOST_LABELLED)]];
  }

  /** @type {(bar: Bar, taken: Span[][]) => Placed | null} */
  place(bar, taken) {
    const [left, right] = this.ends(bar.start, bar.end);
    for (const text of textsOf(bar)) {
      const [first, last] = this.beginningAt(text, left);
      /** @type {Span} */
      const needed = [Math.min(left, first), Math.max(right, last)];
      const row = last <= this.time.last + 1 ? taken.findIndex((spans) => isFree(needed, spans)) : -1;
      if (row < 0) continue;
      taken[row].push(needed);
      return { bar, row, text, x: (first + last) / 2 };
    }
    return null;
  }

  *faultShapes() {
    for (const { bar, row, text, x } of this.faults) {
      const y = this.bottom + FAULT_ROW * (row + 1) - 3.5;
      const [left, right] = this.ends(bar.start, bar.end);
      const colour = bar.look === "violation" ? "red" : bar.lasts ? "amber" : "none";
      const ink = bar.look === "violation" && !this.losses.length ? "red" : "quiet";
      if (ink === "red") yield line([[left + 1, this.top], [left + 1, this.bottom]], "red", 1.5);
      yield line([[left, y], [right, y]], colour === "none" && right - left < NARROW_BAR ? "faint" : colour, right - left > THINNEST + 1 ? 2 : 5);
      for (const [start, end] of bar.stops) {
        if (start > this.time.high || end < this.time.low) continue;
        const [first, last] = this.ends(start, end);
        yield line([[first, y], [last, y]], "red", 2);
      }
      if (text) yield label(text, x, y - 8.5, ink, "center", SIZE);
    }
  }

  // -- commits, and time

  // A time for each pixel, up to now.
  columns() {
    const { time } = this;
    const count = Math.max(1, Math.ceil(time.last - time.first));
    return range(0, count + 1).map((step) => time.low + ((Math.min(time.high, this.content.now) - time.low) * step) / count);
  }

  /** @param {Commits} commits */
  *commitLine(commits) {
    const { time, bottom } = this;
    const times = this.columns();
    const [own, other] = indexesOf(commits, times);
    const branches = branchLines(commits, times);
    const all = [...own, ...other, ...risingIndexes(branches), ...this.losses.flatMap(([, before, after]) => [before, after])];
    const low = Math.min(...all);
    const index = new Scale(low, Math.max(low + FEWEST_INDEXES, ...all), bottom - 1, this.top + 4);
    const pointsOf = (/** @type {number[]} */ indexes) => indexes.map((value, step) => /** @type {Point} */ ([time.pixel(times[step]), index.pixel(value)]));
    const points = pointsOf(own);
    if (other.some((value, step) => value !== own[step])) yield line(pointsOf(other), "quiet", 1, true);
    yield* this.branchShapes(branches, times, own, index);
    yield line(points, "ink", 1.5);
    yield* this.arrows(index);
    const [, y] = points[Math.max(0, points.length - 1 - COMMITS_LABEL)];
    if (branches.some(({ first, indexes }) => first + indexes.length >= times.length - 1 - COMMITS_LABEL)) return;
    yield label("commits", time.last - 4, bottom - y >= 16 ? y + 8 : y - 9, "quiet", "right", SIZE);
  }

  /** @type {(branches: BranchLine[], times: number[], own: number[], index: Scale) => Iterable<Shape>} */
  *branchShapes(branches, times, own, index) {
    /** @type {(indexes: number[], first: number) => Point[]} */
    const pointsOf = (indexes, first) => indexes.map((value, step) => [this.time.pixel(times[first + step]), index.pixel(value)]);
    const shown = branches.filter(({ indexes }) => index.low <= indexes[0] && indexes[0] <= index.high);
    const lines = shown.map(({ indexes, first }) => pointsOf(indexes, first));
    const taken = [...pointsOf(own, 0), ...lines.flat()];
    for (const [moment, , after] of this.losses) {
      const start = Math.min(...shown.filter(({ branch }) => branch.shared === after).map(({ branch }) => branch.line[0][0]));
      const [left, right, y] = [this.time.clipped(start), this.time.pixel(moment), index.clipped(after)];
      if (right - left < LEAST_BRANCH) continue;
      for (const x of range(Math.ceil(left), Math.ceil(right))) taken.push([x, y]);
      yield line([[left, y], [right, y]], "faint", 1, true);
    }
    for (const [number, { branch, first, indexes }] of shown.entries()) {
      yield line(lines[number], "quiet", 1.2);
      const places = [4, 5, 3, 6, 2, 7, 1].flatMap((eighth) => {
        const step = Math.floor((indexes.length * eighth) / 8);
        const [moment, isLevel] = [times[first + step], indexes[step] === branch.shared];
        const waits = (/** @type {string} */ name) => indexAt(this.content.commits?.peers.get(name) ?? [], moment) === branch.shared;
        const peers = branch.peers.filter(([name, until, since]) => (isLevel ? waits(name) : since <= moment && moment < (until ?? Infinity))).map(([name]) => name);
        if (!peers.length) return [];
        const [text, [x, y]] = [`${listNames(peers, 3)}${isLevel ? "" : " diverged"}`, lines[number][step]];
        const [width, ahead] = [this.measure(text, SIZE), indexes[step] - own[first + step]];
        if (isLevel) return ahead < 0 ? [{ rank: 1, text, width, left: x - width / 2, y: y + 8 }] : [];
        return [{ rank: ahead <= 0 ? 2 : 0, text, width, left: x - 3 - width, y: y - 8 }, { rank: ahead >= 0 ? 2 : 0, text, width, left: x + 3, y: y + 8 }];
      });
      const place = sortedBy(places, ({ rank }) => [rank]).find(({ left, width, y }) => this.isClear(left, left + width, y, taken));
      if (!place) continue;
      const { text, width, left, y } = place;
      for (const x of [left, left + width / 2, left + width]) taken.push([x, y - 5], [x, y + 5]);
      yield label(text, left, y, "quiet", "left", SIZE);
    }
    yield* this.ownerLabels(shown, times, pointsOf(own, 0), taken);
  }

  /** @type {(lines: BranchLine[], times: number[], group: Point[], taken: Point[]) => Iterable<Shape>} */
  *ownerLabels(lines, times, group, taken) {
    if (!this.content.commits) return;
    for (const [text, columns] of owners(this.content.commits, lines, times)) {
      const width = this.measure(text, SIZE);
      const place = columns.map((column) => [group[column][0] - 3 - width, group[column][1] - 9]).find(([x, y]) => this.isClear(x, x + width, y, taken));
      if (!place) continue;
      const [left, y] = place;
      for (const x of [left, left + width / 2, left + width]) taken.push([x, y - 5], [x, y + 5]);
      yield label(text, left, y, "ink", "left", SIZE);
    }
  }

  /** @type {(left: number, right: number, y: number, points: Point[]) => boolean} */
  isClear(left, right, y, points) {
    if (left < this.time.first || right > this.time.last - COMMITS_LABEL || y <= this.top + 5 || y >= this.bottom - 5) return false;
    const arrows = this.losses.map(([moment]) => [this.time.pixel(moment), y]);
    return ![...points, ...arrows].some(([x, other]) => left - 1.5 < x && x < right + 1.5 && Math.abs(other - y) < 6.5);
  }

  /** @type {(index: Scale) => Shape[]} */
  arrows(index) {
    return this.losses.flatMap(([moment, before, after]) => arrowDown(this.time.pixel(moment), index.pixel(before), index.pixel(after)));
  }

  *timeAxis() {
    const { time, axis } = this;
    yield line([[time.first, axis + 1], [time.last, axis + 1]], "grid", 1);
    for (const tick of timeTicks(time, this.measure)) {
      const [x, text] = [time.pixel(tick), timeText(tick)];
      yield line([[x, axis + 1], [x, axis + 4]], "faint", 1);
      yield label(text, middle(this.centred(text, [x, x])), axis + 12, "quiet", "center", SIZE);
    }
  }
}

/**
 * The committed index of the group at these times, and that of a fork's original as far as it goes.
 * @type {(commits: Commits, times: number[]) => [own: number[], original: number[]]}
 */
export function indexesOf({ group, original, branches }, times) {
  const known = original ? times.filter((time) => time <= original[original.length - 1][0]) : [];
  const own = times.map((time) => indexAt(group, time));
  for (const { moved, instead } of branches) {
    if (!moved || !instead) continue;
    for (const [step, time] of times.entries()) if (moved[0] <= time && time < moved[1]) own[step] = Math.min(own[step], indexAt(instead, time));
  }
  return [own, known.map((time) => indexAt(original ?? [], time))];
}

/**
 * See `branch_lines` in groupkit/timeline/figure/commit_lane.py.
 * @type {(commits: Commits, times: number[]) => BranchLine[]}
 */
export function branchLines({ branches }, times) {
  return branches.flatMap((branch) => {
    const during = times.filter((time) => branch.line[0][0] <= time && time < (branch.end ?? Infinity));
    if (during.length < LEAST_BRANCH) return [];
    const [first, indexes] = [times.indexOf(during[0]), during.map((time) => indexAt(branch.line, time))];
    if (branch.moved && first) indexes[0] = branch.shared;
    return [{ branch, first, indexes }];
  });
}

/** @type {(lines: BranchLine[]) => number[]} those that need room. A level line, such as that of a dead peer, may be far away */
export const risingIndexes = (lines) => lines.flatMap(({ indexes }) => (indexes[0] < indexes[indexes.length - 1] ? indexes : []));

/**
 * See `owners` in groupkit/timeline/figure/commit_lane.py.
 * @type {(commits: Commits, lines: BranchLine[], times: number[]) => Iterable<[text: string, columns: number[]]>}
 */
function* owners(commits, lines, times) {
  const falls = commits.falls.filter(([moment]) => times[0] <= moment && moment <= times[times.length - 1]);
  const [own] = falls.length ? indexesOf(commits, times) : [[]];
  let last = 0;
  for (const [moment, , after] of sortedBy(falls, ([time, before]) => [time, before])) {
    const first = last;
    last = times.findIndex((time) => time >= moment);
    if (lines.filter(({ branch, indexes }) => branch.shared === after && indexes[0] < indexes[indexes.length - 1]).length === 1) continue;
    /** @type {Map<string, {peers: string[], columns: number[]}>} */
    const sides = new Map();
    for (const column of range(first, last).filter((step) => own[step] > after)) {
      const peers = sideBeyond(commits, after, times[column]);
      const side = sides.get(String(peers)) ?? { peers, columns: [] };
      side.columns.push(column);
      if (peers.length) sides.set(String(peers), side);
    }
    for (const { peers, columns } of sides.values()) {
      if (columns.length >= COMMITS_LABEL / 2) yield [listNames(peers, 3), [5, 6, 7, 4, 3].map((eighth) => columns[Math.floor((columns.length * eighth) / 8)])];
    }
  }
}

/** @type {(commits: Commits, index: number, time: number) => string[]} */
function sideBeyond({ peers, absences, branches }, index, time) {
  const present = [...peers].filter(([name]) => !absences.some(({ peer, start, end }) => peer === name && start <= time && time < end));
  const side = present.filter(([, steps]) => indexAt(steps, time) > index).map(([name]) => name);
  const hasOthers = side.length < present.length || branches.some(({ line: [[start]], end }) => start <= time && time < (end ?? Infinity));
  return hasOthers ? side.sort() : [];
}

/**
 * See `without_short_breaks` in groupkit/timeline/figure/bars.py.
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
    const resumes = bar.look === "leads" && pale?.look === "minority" && before.labels[0] === bar.labels[0];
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
 * See `with_outages` in groupkit/timeline/figure/bars.py.
 * @type {(leaders: Bar[], outages: Band[]) => Bar[]}
 */
function withOutages(leaders, outages) {
  /** @type {Bar[]} */
  const bars = [];
  /** @type {Map<string, number>} */
  const pale = new Map();
  for (const bar of leaders) {
    const [outage, place] = [outages.find(({ end }) => end >= bar.end), pale.get(`${bar.subject} ${bar.start}`)];
    if (bar.look === "leads" && outage && bar.start <= outage.start && outage.start < bar.end) {
      // The labels are ["a leads term 2", ..., "a", "term 2"], or without a term ["a leads", ..., "a"].
      const name = bar.labels[bar.labels.length - (bar.term ? 2 : 1)];
      const labels = [`${bar.labels[0]} without a majority`, `${name}: no majority`, name];
      bars.push({ ...bar, end: outage.start }, { ...bar, start: outage.start, look: "minority", labels });
      pale.set(`${bar.subject} ${bar.end}`, bars.length - 1);
    } else if (bar.look === "minority" && place !== undefined) bars[place] = { ...bar, start: bars[place].start };
    else bars.push(bar);
  }
  return bars;
}

/**
 * See `with_bursts` in groupkit/timeline/figure/bursts.py.
 * @type {(faults: Bar[], span: number, merge: (chain: Bar[]) => Bar) => Bar[]}
 */
function withBursts(faults, span, merge) {
  const [bars, chains] = [/** @type {Bar[]} */ ([]), /** @type {Bar[][]} */ ([])];
  let reached = -Infinity;
  for (const bar of faults.toSorted((one, other) => one.start - other.start)) {
    if (bar.end - bar.start >= SHORT_FAULT * span) {
      bars.push(bar);
      continue;
    }
    if (bar.start - reached > BURST_PAUSE * span) chains.push([]);
    chains[chains.length - 1].push(bar);
    reached = Math.max(reached, bar.end);
  }
  return [...bars, ...chains.flatMap((chain) => (chain.length >= FEWEST_IN_BURST ? [merge(chain)] : chain))];
}

/** @type {(faults: Bar[]) => Bar} */
function burstOf(faults) {
  const members = faults.flatMap((bar) => bar.members);
  const stops = [...new Map(faults.flatMap((bar) => bar.stops).map((stop) => [String(stop), stop])).values()].sort((a, b) => a[0] - b[0] || a[1] - b[1]);
  const end = Math.max(...faults.map((bar) => bar.end));
  return { subject: "burst", start: faults[0].start, end, look: "burst", term: null, labels: sharedLabels(faults, "short fault"), members, stops };
}

/**
 * See `shared_labels` in groupkit/timeline/figure/bursts.py.
 * @type {(faults: Bar[], noun: string) => string[]}
 */
function sharedLabels(faults, noun) {
  const phrases = new Map();
  for (const { labels } of faults) {
    const text = labels.find((one) => !one.includes("{duration}"));
    phrases.set(text, (phrases.get(text) ?? 0) + 1);
  }
  const kinds = [...new Set(faults.map(({ labels }) => labels.at(-1)))].sort();
  const count = faults.reduce((sum, { members }) => sum + (members.length || 1), 0);
  const counted = (/** @type {string} */ word) => `${count.toLocaleString("en")} ${word}${count === 1 ? "" : "s"}`;
  const labels = [];
  if (phrases.size <= MOST_LISTED) labels.push([...phrases].map(([text, times]) => (times > 1 ? `${text} ${times.toLocaleString("en")} times` : text)).join("; "));
  if (kinds.length <= MOST_LISTED) labels.push(`${counted(noun)}: ${kinds.join(", ")}`);
  return [...labels, counted(noun), counted("fault")];
}

/** @type {(marks: Bar[]) => Bar} */
function burstOfDiscards(marks) {
  const count = marks.length.toLocaleString("en");
  return { ...marks[0], end: marks[marks.length - 1].end, look: "burst", labels: [`uncommitted entries discarded ${count} times`, `${count} discards`] };
}

/** @type {(bar: Bar) => boolean} */
const isDiscard = ({ subject }) => subject === "discard";

/** @type {(bar: Bar) => boolean} */
const isWipe = ({ subject }) => subject === "fault"; // only a restart with an empty disk has this subject

/** @type {(bar: Bar) => boolean} */
const isFault = (bar) => bar.members.length > 0 || isWipe(bar);

/** @type {(span: Span) => number} */
const middle = ([left, right]) => (left + right) / 2;

/** @type {(bar: {start: number, end: number}) => number} rounded, since a page gets rounded times */
const lengthOf = ({ start, end }) => Number((end - start).toFixed(4));

/** @type {(placed: Placed[]) => number} */
const rowsOf = (placed) => Math.max(0, ...placed.map(({ row }) => row + 1));

/** @type {(span: Span, taken: Span[]) => boolean} */
const isFree = ([left, right], taken) => taken.every(([first, last]) => right + APART <= first || last + APART <= left);

/**
 * Sorts as Python does with a tuple for a key.
 * @template T
 * @param {T[]} items
 * @param {(item: T) => (number | boolean)[]} keyOf
 */
function sortedBy(items, keyOf) {
  const keyed = items.map((item) => ({ item, key: keyOf(item).map(Number) }));
  return keyed.sort((a, b) => a.key.map((part, place) => part - b.key[place]).find(Boolean) ?? 0).map(({ item }) => item);
}

/** @type {(left: number, top: number, right: number, bottom: number) => Point[]} */
function rounded(left, top, right, bottom) {
  const cut = Math.min(1.5, (right - left) / 4);
  return [[left, top + cut], [left + cut, top], [right - cut, top], [right, top + cut], [right, bottom - cut], [right - cut, bottom], [left + cut, bottom], [left, bottom - cut]];
}
