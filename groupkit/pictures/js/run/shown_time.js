// `ShownTime`: the time that a widget shows. All views of one widget on a page share it, as `store.shown`.
//
// It stores only what was asked for. The state, and the time that can be drawn, are derived from that and from the
// rows that the store has, so they are correct whenever an answer of the kernel arrives. Other modules call the
// transitions, and use `onMove` to hear of them. These are the states:
//
// - present: the ring shows the newest update. Entered by `backToNow`, `reset` (a cell or a fork), or playing to the
//   end.
// - loading: the ring shows a cover, or a replay's last image. Entered by choosing a time whose rows are missing, or by
//   leaving a replay.
// - rewound: the ring shows the chosen time. Entered by `rewind` (a gesture), `follow` (a link), `assign` (Python),
//   `mark` (a dashboard's card), or the kernel's answer.
// - watching: the ring shows a replay. Entered by `watch`.
//
// The time *range* of the chart is a separate choice; see framing.js. Times are in virtual seconds, and null is the
// present.

import { clamp } from "../base/drawing.js";

/** @import {Store} from "./store.js" */
/** @typedef {"present" | "loading" | "rewound" | "watching"} State */
/** @typedef {"rewind" | "backToNow" | "advance" | "follow" | "assign" | "reset"} Move The name of a transition. */

const MAX_FRAME_SECONDS = 0.25; // After a longer gap between two drawings, the playback does not jump ahead.

export class ShownTime {
  /** @type {number | null} */
  #chosen = null;
  /** @type {number | null} The time of a dashboard's card or replay, which a plot shows instead of its own. */
  #marked = null;
  #speed = 0;
  #isWatching = false;
  #cellCount = Infinity;
  #cellRequest = 0; // The ID of the last request for that count.
  #moveCount = 0;
  /** @type {((move: Move) => void)[]} */
  #listeners = [];
  #store;

  /** @param {Store} store */
  constructor(store) {
    this.#store = store;
  }

  // -- questions

  /** @returns {State} */
  get state() {
    if (this.#holdsReplay) return this.#isWatching ? "watching" : "loading";
    if (this.time === null) return "present";
    return this.time < this.#store.history.start ? "loading" : "rewound";
  }

  // The time that the user or Python has asked for. It is a plot's `time` trait, and the time to which a replay returns.
  get chosen() {
    return this.#chosen;
  }

  /**
   * The time of the handle on the axis. It is null in a replay, which the store treats as a live run. It is also null
   * until the store has reached the chosen time, which can be in the future, or unknown to a widget that is out of view.
   * @returns {number | null}
   */
  get time() {
    const store = this.#store;
    const wanted = (this.hasCellRun ? null : this.#marked) ?? this.#chosen;
    if (wanted === null || wanted > store.time || this.#holdsReplay) return null;
    return Math.max(wanted, store.oldest);
  }

  /** @returns {number | null} the time nearest to `time` for which the store has rows */
  get loadedTime() {
    return this.time === null ? null : Math.max(this.time, this.#store.history.start);
  }

  // How fast the past is being played, in virtual seconds per second of wall time.
  get speed() {
    return this.#speed;
  }

  // Increases with each move, so that a module can tell whether there has been one without keeping the time.
  get moveCount() {
    return this.#moveCount;
  }

  /** @returns {boolean} */
  get #holdsReplay() {
    return Boolean(this.#store.meta?.explanation);
  }

  /** @param {(move: Move) => void} listener */
  onMove(listener) {
    this.#listeners.push(listener);
  }

  // -- transitions by the user

  /** @param {number | null} time A playback continues from this time. */
  rewind(time) {
    const store = this.#store;
    if (!this.#holdsReplay) this.#move("rewind", time === null ? null : clamp(time, store.oldest, store.time));
    else if (time !== null) this.#move("rewind", time); // The end of a replay's chart is not the present.
  }

  /** @param {number} time */
  stopAt(time) {
    this.play(0);
    this.rewind(time);
  }

  // Unlike `rewind(null)`, this also ends a replay, and the listeners undo any temporary zoom.
  backToNow() {
    this.#move("backToNow", null);
  }

  /** @param {number} speed Plays the past, or stops if this is 0. */
  play(speed) {
    this.#speed = speed;
    this.#store.version += 1;
  }

  /** @param {number} seconds the wall time since the last drawing */
  advance(seconds) {
    if (!this.#speed || this.time === null || this.state !== "rewound") return;

    const time = this.time + Math.min(seconds, MAX_FRAME_SECONDS) * this.#speed;
    this.#move("advance", time < this.#store.time ? time : null);
  }

  // -- transitions by another widget, or by the kernel

  /** @param {number | null} time the time that the user has chosen in a linked widget */
  follow(time) {
    this.play(0);
    this.#move("follow", time);
  }

  /** @param {number | null} time the kernel's value of a plot's `time` trait */
  assign(time) {
    this.#move("assign", time);
  }

  /**
   * Shows the time of a dashboard's card or replay, without changing `chosen`, until the next move or the next cell.
   * @param {number | null} time null removes the mark
   * @param {number} cellCount the dashboard's count. Out of view, the dashboard itself does not hear of the next cell.
   */
  mark(time, cellCount) {
    this.#marked = time;
    this.#cellCount = cellCount;
    this.#afterMove();
  }

  /** @param {{time: number, cells: number}} replay The kernel has begun to send this replay in place of the run. */
  watch({ time, cells }) {
    this.#chosen = time;
    this.#cellCount = cells;
    this.#speed = 0;
    this.#isWatching = true;
  }

  // Returns to the present because a cell has run, or because the widget shows another run. Linked widgets stay.
  reset() {
    this.#move("reset", null);
  }

  /** @type {(move: Move, time: number | null) => void} */
  #move(move, time) {
    this.#chosen = time;
    this.#marked = null;
    this.#isWatching = false;
    if (time === null) this.#speed = 0;
    this.#afterMove();
    for (const listener of this.#listeners) listener(move);
  }

  #afterMove() {
    this.#moveCount += 1;
    this.#store.version += 1;
    this.#loadRows();
  }

  #loadRows() {
    if (this.state === "loading" && this.time !== null) this.#store.older.loadRows(this.time);
  }

  /** @param {{page?: string, id?: number, count?: number}} message any message, after the store has read it */
  receive({ page, id, count = Infinity }) {
    if (page === this.#store.page && id === this.#cellRequest) this.#cellCount = count;
    this.#loadRows();
  }

  // -- cells

  /** @returns {boolean} whether a cell has started since the last call of `countCells`, `mark` or `watch` */
  get hasCellRun() {
    return this.#store.cells > this.#cellCount;
  }

  // How many cells had started at that call. It is Infinity while the kernel is being asked.
  get cellCount() {
    return this.#cellCount;
  }

  // A cell that is already running must not count as new. If it blocks the kernel, the page has not heard of it yet, so
  // the kernel has to be asked. A dashboard that is out of view has not heard of the latest fault either.
  countCells() {
    const store = this.#store;
    this.#cellCount = Infinity;
    if (store.pending.has(this.#cellRequest)) return;

    store.request({ do: "cells", with_fault: !store.visible });
    this.#cellRequest = store.number;
  }
}
