// The traits `window`, `time` and `title` of a TimelinePlot, on the page. timeline_plot.py is the kernel's side.
//
// The page shows a change of the user at once, and sends it in the notice "view". The kernel has the last word: it
// answers with all three values, which an observer may have changed. Until that answer has come, the page ignores other
// values from the kernel, since they are older. So both sides end with the same values.
//
// The rewound time lives in the store, where all panels read and change it. `reportTime` notices such a change.
// A linked dashboard can also change it; see widgets/groupkit_widgets/time_link.js.
// Times are virtual seconds.

/** @typedef {[start: number, end: number | null]} TimeWindow A null end is now. With it, a negative start counts from now. */
/** @typedef {{window: TimeWindow, time: number | null, title: string}} View */

/** @type {TimeWindow} */
export const WHOLE_RUN = [0, null];

const CALM = 1500; // milliseconds without a full frame, after which it pays to load older rows again

/** @param {number} time without the noise of floats */
const rounded = (time) => Number(time.toFixed(6));

export class SharedView {
  window = WHOLE_RUN;
  title = "";
  /** @type {number | null} the trait. The store shows another time if this one has not come yet, or is too old */
  time = null;
  /** @type {number | null} the store's time when the two last agreed. Any other time there is the user's choice */
  agreedTime = null;
  /** @type {number | null} the number of the last notice, until it is answered */
  awaited = null;
  hasUnsentTime = false; // A linked dashboard has changed `time`, and the kernel has not been told yet.
  /** @type {number | null} the time of a replay in a linked dashboard. It is shown instead of `time`, but never reported */
  replayTime = null;
  /** @type {(isGesture: boolean) => void} called when the user has moved the time, or while the plot plays the past */
  onUserMove = () => {};
  exactFrom = Infinity; // From here on the history has every commit, although the store may have dropped the rows.
  /** @type {ReturnType<typeof setTimeout> | null} while it is set, no rows are loaded */
  waitForCalm = null;

  /** @param {any} store */
  constructor(store) {
    this.store = store;
  }

  get isWholeRun() {
    return this.window[0] === 0 && this.window[1] === null;
  }

  /** @returns {TimeWindow} the window that was passed to the widget's constructor */
  get initialWindow() {
    return this.store.meta.initial_window;
  }

  // Whether the user needs a button to return to the initial window. The whole run has a button of its own.
  get hasLeftInitialWindow() {
    return [this.window, WHOLE_RUN].every((window) => window.join() !== this.initialWindow.join());
  }

  /** @type {(now: number) => [start: number, end: number]} the window in times of the run; an open end is Infinity */
  endsAt(now) {
    const [start, end] = this.window;
    return [start < 0 ? Math.max(0, now + start) : start, end ?? Infinity];
  }

  /** @returns {number | null} the rewound time of the store, even if its rows are not loaded yet */
  get storeTime() {
    return this.store.viewTime === null ? null : this.store.handleTime;
  }

  // -- to the kernel

  /** @param {TimeWindow} window */
  choose([start, end]) {
    this.setWindow([rounded(start), end === null ? null : rounded(end)]);
  }

  /** @param {TimeWindow} window */
  setWindow(window) {
    this.window = window;
    this.send({ window });
    this.loadRows();
  }

  /** @param {number | null} time that the user has chosen in the plot; null is the present */
  rewind(time) {
    this.replayTime = null;
    this.store.lookAt(time);
    this.onUserMove(true);
  }

  // Returns to the whole run and the present.
  reset() {
    this.rewind(null);
    this.window = WHOLE_RUN;
    this.time = this.agreedTime = null;
    this.send({ window: this.window, time: null });
  }

  // A drag changes the time with each drawing. Only one such notice is on its way, so a slow observer gets no backlog.
  reportTime() {
    const time = this.storeTime;
    const hasMoved = time !== this.agreedTime;
    if (!(hasMoved || this.hasUnsentTime) || this.awaited !== null) return;

    if (hasMoved) this.time = time === null ? null : rounded(time);
    this.agreedTime = time;
    this.hasUnsentTime = false;
    this.send({ time: this.time });
  }

  /** @param {Partial<View>} changes */
  send(changes) {
    this.store.request({ do: "view", ...changes });
    this.awaited = this.store.number;
  }

  // -- from a linked dashboard

  /** @param {number | null} time that the user has chosen there. A plot that is out of view may not have it yet */
  follow(time) {
    this.store.playing = 0;
    this.replayTime = null;
    this.time = time === null ? null : rounded(time);
    this.hasUnsentTime = true;
    this.showTime();
    this.reportTime();
  }

  /** @param {number | null} time that its replay has reached, or null when the replay has ended */
  showReplay(time) {
    this.replayTime = time;
    if (this.storeTime === this.agreedTime) this.showTime();
  }

  // -- from the kernel

  /** @param {{k: string, view?: View, page?: string, id?: number, problem?: string}} message any, after the store has read it */
  receive({ k, view, page, id, problem }) {
    const { store } = this;
    if (!store.latest) return;

    const isAnswer = page === store.page && id === this.awaited;
    if (isAnswer && problem) store.error = { text: problem, time: performance.now() };
    if (k === "full") this.forgetRows();
    // The kernel may have lost a notice, if this page has lost frames.
    if (isAnswer || k === "full") this.awaited = null;
    if (view && this.awaited === null) Object.assign(this, view, this.hasUnsentTime && { time: this.time });

    if (this.storeTime === this.agreedTime) this.showTime();
    this.reportTime();
    this.loadRows();
  }

  // A time that has not come yet shows the present. A page that was out of view may be behind the kernel, too.
  showTime() {
    const { store } = this;
    const time = this.replayTime ?? this.time;
    const wanted = time !== null && time <= store.time ? Math.max(time, store.oldest) : null;
    if (wanted !== this.storeTime) store.lookAt(wanted);
    this.agreedTime = this.storeTime;
  }

  // -- the data of the window

  // Of the older part of a long run, the page has only samples. They are too coarse for a short window.
  get needsEveryCommit() {
    const { time, history } = this.store;
    const [start, end] = this.endsAt(time);
    return Math.min(end, time) - start < (time - history.first) / 2;
  }

  // Whether samples may replace the commits whose rows the store has dropped. If so, these count as gone from now on.
  acceptsOutline() {
    const { time, history } = this.store;
    if (this.needsEveryCommit && this.endsAt(time)[0] < history.start) return false;

    this.exactFrom = Infinity;
    return true;
  }

  // A full frame has replaced the history. While a cell advances by hours, each frame is a full one. To load the rows
  // of an old window after each of them would take longer than the run.
  forgetRows() {
    const hadRows = this.exactFrom < Infinity || this.waitForCalm !== null;
    this.exactFrom = Infinity;
    if (!hadRows) return;

    clearTimeout(this.waitForCalm ?? undefined);
    this.waitForCalm = setTimeout(() => {
      this.waitForCalm = null;
      if (this.store.latest) this.loadRows();
    }, CALM);
  }

  loadRows() {
    const { store } = this;
    const { history, older } = store;
    if (!this.needsEveryCommit || older.loading || this.waitForCalm !== null) return;

    const start = Math.max(this.endsAt(store.time)[0], store.oldest);
    if (start < Math.min(this.exactFrom, history.start)) {
      older.loadRows(start);
      older.wantedTime = null; // The handle stays where it is.
    }
    this.exactFrom = Math.min(this.exactFrom, history.start, start);
  }
}
