// `ShownValues`: stores the values in `shows` over time, for the charts, and which number the user has chosen.
//
// groupkit/pictures/page/value_data.py describes the data. For the older part of a long run, it has only samples, so a
// chart that zooms in on that part requests its period again. Times are in virtual seconds.

import { firstAfter } from "../base/drawing.js";

/** @import {Store} from "./store.js" */
/** @typedef {[time: number, numbers: (number | null)[], texts: string[]]} Step Both lists are empty in a gap. */
/** @typedef {{start: number, peers: Record<string, Step[]>}} Continuation */
/** @typedef {Continuation & {numbers: [label: string, attribute: string][], names: string[], exact: number}} Data */
/** @typedef {{low: number, high: number}} Range */
/**
 * One number over time. Each peer has a value for each of the `times`, which applies until the next time and is null in
 * a gap.
 * @typedef {{label: string, attribute: string, times: number[], peers: Map<string, (number | null)[]>}} Lines
 */

const MAX_ENLARGEMENT = 2; // Samples are enlarged up to this factor before finer ones are requested.
const TIME_RESOLUTION = 1e-6;
const MAX_TIMES = 3000; // With more changes in a period, its lines are sampled.

export class ShownValues {
  /** @type {string | null} The choice on this page. */
  #chosen = null;
  /** @type {Data} */
  #data = { numbers: [], names: [], start: 0, exact: 0, peers: {} };
  /** @type {Range | null} The last request. It is not repeated, even if it has failed. */
  #requested = null;
  #isWaiting = false;
  /** @type {(Data & {end: number}) | null} The last response. */
  #detail = null;
  #subject = ""; // Identifies the run and the fields of its steps.

  /** @param {Store} store */
  constructor(store) {
    this.store = store;
  }

  /**
   * The label of the number to draw. Any other text selects the default. The kernel remembers it for a new page.
   * @returns {string | null} null if the user has not chosen yet
   */
  get chosen() {
    return this.#chosen ?? this.store.meta.curve ?? null;
  }

  /** @param {string} label */
  choose(label) {
    this.#chosen = label;
    this.store.version += 1;
    if (this.store.isLive) this.store.send({ do: "curve", label });
  }

  get numbers() {
    return this.#data.numbers;
  }

  get names() {
    return this.#data.names;
  }

  /** @param {{k: string, values?: Data | Continuation | null}} update */
  receive({ k: kind, values }) {
    if (values && "numbers" in values) this.#data = values;
    else if (kind === "full") this.#data = { numbers: [], names: [], start: 0, exact: 0, peers: {} };
    else if (values) this.#data = { ...this.#data, peers: replaced(this.#data.peers, values, Infinity) };

    const subject = [this.store.fork, this.numbers, this.names].join();
    if (subject === this.#subject) return;
    this.#subject = subject;
    this.#requested = this.#detail = null;
    this.#isWaiting = false;
  }

  /** @type {(range: Range) => Map<string, Step[]>} Returns the steps of each peer that apply in a period. */
  stepsIn({ low, high }) {
    this.#requestDetail({ low, high });
    const detail = this.#detail;
    const peers = detail
      ? replaced(this.#data.peers, detail, Math.min(detail.end, this.#data.exact))
      : this.#data.peers;
    return new Map(
      Object.entries(peers).map(([name, steps]) => [
        name,
        steps.slice(Math.max(0, firstAfter(steps, low) - 1), firstAfter(steps, high)),
      ]),
    );
  }

  /** @type {(position: number, range: Range) => Lines} Returns the lines of the number at a position in `numbers`. */
  lines(position, range) {
    const [label, attribute] = this.numbers[position];
    if (range.high < range.low) return { label, attribute, times: [], peers: new Map() }; // still to come

    const steps = this.stepsIn(range);
    const times = timesOf([...steps.values()], range);
    /** @type {Lines["peers"]} */
    const peers = new Map();
    for (const [name, own] of steps) {
      let next = 0;
      const line = times.map((time) => {
        while (next < own.length && own[next][0] <= time) next++;
        return own[next - 1]?.[1][position] ?? null;
      });
      peers.set(name, line);
    }
    return { label, attribute, times, peers };
  }

  /** @param {Range} range */
  #requestDetail({ low, high }) {
    const { store } = this;
    const { start, exact } = this.#data;
    const needed = { low: Math.max(low, start), high: Math.min(high, exact) };
    const suffices = (/** @type {Range | null} */ has) =>
      has && has.low <= needed.low && needed.high <= has.high && has.high - has.low <= MAX_ENLARGEMENT * (high - low);
    if (needed.low >= needed.high || suffices({ low: start, high: exact }) || suffices(this.#requested)) return;

    // Only a TimelinePlot keeps a cluster alive after it has ended.
    const canAnswer = store.isLive && store.model && (!store.ended || store.view);
    if (this.#isWaiting || !canAnswer) return;

    const request = (this.#requested = { low: needed.low, high: Math.min(high, store.time) });
    this.#isWaiting = true;
    store.queryInBackground(
      { do: "values", time: request.low, until: request.high },
      (/** @type {any} */ { values }) => {
        if (request !== this.#requested) return;
        this.#isWaiting = false;
        // The kernel may already have found a further number, which the next update will announce.
        const hasSameFields = values && [store.fork, values.numbers, values.names].join() === this.#subject;
        if (hasSameFields) this.#detail = { ...values, end: request.high + TIME_RESOLUTION };
      },
    );
  }
}

/**
 * Returns the steps of each peer, with those from `part.start` to `end` replaced.
 * @type {(peers: Record<string, Step[]>, part: Continuation, end: number) => Record<string, Step[]>}
 */
function replaced(peers, part, end) {
  return Object.fromEntries(
    Object.entries(peers).map(([name, steps]) => {
      const added = part.peers[name] ?? [];
      const earlier = steps.filter(([time]) => time < part.start);
      const next = firstAfter(steps, end);
      const later = steps.slice(next);
      // The replacement may consist of samples, so its last values must not outlast it.
      if (next > 0 && end < Infinity) later.unshift([end, steps[next - 1][1], steps[next - 1][2]]);
      return [name, earlier.concat(added.slice(0, firstAfter(added, end)), later)];
    }),
  );
}

/**
 * Returns both ends of the period, and the times of the changes in between. If those are too many, they are rounded up
 * to multiples of a power of two, so that a line keeps its shape while the chart scrolls.
 * @type {(peers: Step[][], range: Range) => number[]}
 */
function timesOf(peers, { low, high }) {
  let times = [...new Set(peers.flatMap((steps) => steps.map(([time]) => time)))];
  if (times.length > MAX_TIMES) {
    const interval = 2 ** Math.ceil(Math.log2((2 * (high - low)) / MAX_TIMES));
    times = [...new Set(times.map((time) => Math.ceil(time / interval) * interval))];
  }
  return [low, ...times.filter((time) => low < time && time < high).sort((a, b) => a - b), high];
}
