// The state that a dashboard needs while it shows the past: its link to a plot, its replay, and the faults that the user
// has not seen. Like the store, this state is shared by all views of one widget on the page.

import { Explanation } from "./explanation.js";
import { DashboardLink } from "./time_link.js";

/** @import {Message} from "./explanation.js" */

/** @type {WeakMap<object, Rewinding>} */
const byStore = new WeakMap();

/** @type {(store: any) => Rewinding | undefined} Only the store of a Dashboard has this state. */
export const rewindingOf = (store) => byStore.get(store);

export class Rewinding {
  lastFault = ""; // A sentence about the newest fault or repair, including its time.
  /** @type {string | null} the same, as of the last time that the dashboard showed the present */
  seenFault = null;

  /**
   * @param {any} store
   * @param {EventTarget} target carries the events between the widgets of the page
   */
  constructor(store, target) {
    this.store = store;
    this.explanation = new Explanation(store);
    this.link = new DashboardLink(store, this.explanation, target);
    byStore.set(store, this);
  }

  // The text below the health line, or "".
  get note() {
    return this.explanation.note || (this.lastFault === this.seenFault ? "" : `Meanwhile, ${this.lastFault}`);
  }

  /** @param {Message & {last_fault?: string}} message any message, after the store has read it */
  receive(message) {
    if (!this.store.latest) return;

    this.lastFault = message.last_fault ?? this.lastFault;
    this.seenFault ??= this.lastFault; // After a reload, the first update may already be of a replay.
    this.explanation.receive(message);
    this.link.receive(message);
    this.update();
  }

  // Call this before each drawing, because the panels change the store's time directly.
  update() {
    this.explanation.update();
    this.link.update();
    if (this.explanation.chosenTime === null) this.seenFault = this.lastFault;
  }
}
