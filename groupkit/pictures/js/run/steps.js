// `Steps`: the latest series of clicks on *Step*, which the arrow keys show again. The cluster itself does not go back.
// The kernel's side is widgets/groupkit_widgets/dashboard/steps.py, and update_schema.py explains the keys of a step.
//
// Several steps can have the same time, so rewinding to a time is not enough. Each step therefore keeps a copy of the
// state that it has led to. A page that is opened later has no such copies, so it gets only the last step of each time.

/** @import {Store} from "./store.js" */
/**
 * @typedef {object} Step
 * @property {number} number
 * @property {number} time
 * @property {string} clock
 * @property {string} text
 * @property {string | null} peer
 * @property {{number: number, src: string} | null} message
 * @property {number[]} described
 * @property {number[]} due
 * @property {number} serial
 * @property {any} [cluster] the state of the peers after the step
 * @property {Store["states"]["present"]} [table] the content of the *State* tab after the step
 */

const MAX_STEPS = 200;

/** @type {WeakMap<object, Steps>} */
const byStore = new WeakMap();

/** @type {(store: Store) => Steps} All views of one widget on a page share the result. */
export function stepsOf(store) {
  const steps = byStore.get(store) ?? new Steps(store);
  byStore.set(store, steps);
  return steps;
}

class Steps {
  /** @type {Step[]} */
  #list = [];
  /** @type {Step | undefined} */
  #chosen;
  #store;

  /** @param {Store} store */
  constructor(store) {
    this.#store = store;
  }

  /** @param {{k: string, step?: Step, steps?: Step[]}} message any message, after the store has read it */
  receive({ k, step, steps = [] }) {
    if (!this.#store.latest) return;

    if (k === "full") {
      const lastOfEachTime = steps.filter((one, place) => one.time !== steps[place + 1]?.time);
      this.#list = lastOfEachTime.map((one) => (one.time === this.#store.time ? this.#withState(one) : one));
      this.#chosen = undefined;
    } else if (step) {
      const before = step.number ? this.#list.slice(1 - MAX_STEPS) : [];
      this.#list = [...before, this.#withState(step)];
    }
  }

  /** @type {(step: Step) => Step} */
  #withState(step) {
    return { ...step, cluster: this.#store.latest.clone(), table: this.#store.states.present };
  }

  /** @returns {boolean} whether the clock is still paused, or waiting, at the last step */
  get isActive() {
    const { time, paused, ended } = this.#store;
    return this.#list.at(-1)?.time === time && paused && !ended;
  }

  /** @returns {Step | undefined} the step to which the user has gone back */
  get earlier() {
    return this.#chosen?.time === this.#store.viewTime && this.isActive ? this.#chosen : undefined;
  }

  /** @returns {Step | undefined} the step that the caption describes. A later fault replaces the last step's caption. */
  get shown() {
    if (this.#store.viewTime !== null) return this.earlier;
    const last = this.#list.at(-1);
    return last?.text === this.#store.caption ? last : undefined;
  }

  /** @returns {boolean} whether the arrow keys move among the steps. After any other rewind, they move in time. */
  get takesArrows() {
    return this.isActive && (this.#store.viewTime === null || this.earlier !== undefined);
  }

  /** @param {number} direction -1 shows the previous step, and 1 the next. Neither runs an event. */
  move(direction) {
    const { shown } = this.#store;
    const place = Math.max(0, this.#shownPlace() + direction);
    if (place >= this.#list.length - 1) {
      this.#chosen = undefined;
      shown.backToNow();
    } else {
      this.#chosen = this.#list[place];
      shown.stopAt(this.#chosen.time);
    }
  }

  /** @returns {number} the position of the last step that has happened in the state shown, or -1 if there is none */
  #shownPlace() {
    if (this.earlier) return this.#list.indexOf(this.earlier);
    const time = this.#store.viewTime ?? Infinity;
    return this.#list.findLastIndex((step) => step.time <= time);
  }

  // Handles a click on *Step*. In the past, it shows the next step instead of running another one.
  press() {
    if (!this.#store.isReadOnly) this.#store.sendAction({ do: "step" });
    else if (this.isActive) this.move(1);
  }

  /**
   * Removes the messages that have been delivered, unless the caption describes them, and those that a later step with
   * the same time has yet to send.
   * @template {{number: number, arrival: number}} Message
   * @param {Message[]} messages those that are in flight at the time shown
   * @returns {Message[]}
   */
  inFlight(messages) {
    const step = this.shown;
    if (!step) return messages;

    const kept = new Set([...step.due, ...step.described]);
    const isDelivered = (/** @type {Message} */ { number, arrival }) => arrival === step.time && !kept.has(number);
    const isUnsent = (/** @type {Message} */ { number }) => step === this.earlier && number > step.serial;
    return messages.filter((message) => !isDelivered(message) && !isUnsent(message));
  }
}
