// Holds the kernel's comparison of the peers' states, for the *State* tab. Updates carry the table of the
// present, and that of a past time is requested. See widgets/groupkit_widgets/dashboard/states/.

import { firstAfter } from "../base/drawing.js";
import { stepsOf } from "./steps.js";

/** @import {Store} from "./store.js" */
/**
 * `texts` and `tips` describe the different values in a row. `cells` has the position of each variant's value in them.
 * @typedef {{name: string, cells: number[], texts: string[], tips: string[]}} Row
 */
/**
 * Peers with equal states have the same *variant*. Variant 0 is that of `reference`, which has committed the most.
 * @typedef {object} Table
 * @property {number} time
 * @property {undefined} [problem]
 * @property {string} reference
 * @property {Record<string, number>} variants By peer. A peer is missing if it is down or its state is unknown.
 * @property {Record<string, number | null>} indexes The commit index of each running peer.
 * @property {Row[]} [rows] In the present, these are sent only while the *State* tab is open.
 * @property {boolean} [more] Whether further rows were left out.
 * @property {boolean} [partial] Whether the table has only the `shows` of a state machine.
 * @property {string[]} [omitted] The attributes that were not compared, because they are private or unreadable.
 */
/** @typedef {{time: number, problem: "down" | "empty" | "large" | "unknown" | "unread"}} NoTable */

const CHANGING_KINDS = new Set(["state", "committed", "applied", "values"]);
const RETRY_AFTER = 5000; // milliseconds without a response
const REST_FACTOR = 3; // After a response, the next request waits this many times as long as the last one took.
const MAX_REST = 2000; // milliseconds

/** @type {(cluster: any) => any[]} */
export const runningPeers = ({ peers }) => [...peers.values()].filter(({ role }) => role !== "down" && role !== "left");

export class StateTables {
  /** @param {Store} store */
  constructor(store) {
    this.store = store;
    /** @type {Table | NoTable | null} */
    this.present = null;
    /** @type {Table | NoTable | null} The past table that arrived last. */
    this.past = null;
    this.nextRequestAt = 0;
    /** @type {boolean | null} What the kernel was last told about the *State* tab. */
    this.isTabOpen = null;
  }

  // Whether the widget has a *State* tab. A ring on its own and a recording have none.
  get hasTab() {
    return this.isTabOpen !== null;
  }

  /** @param {boolean} open */
  reportTab(open) {
    const wasOpen = this.isTabOpen;
    this.isTabOpen = open;
    if (open !== wasOpen) this.store.send({ do: "state_tab", open });
  }

  /**
   * Returns the table for the time being shown, or null while it is loading. A saved run never has one.
   * @param {any} cluster
   * @returns {Table | NoTable | null}
   */
  shown(cluster) {
    const { viewTime: time, ended } = this.store;
    if (time === null || !this.present) return this.present;
    const ofStep = stepsOf(this.store).earlier?.table;
    if (ofStep) return ofStep;
    if (!this.isValid(time) && !ended) this.request(cluster, time);
    if (this.isValid(time)) return this.past;
    return ended ? { time, problem: "unknown" } : null;
  }

  /** @param {number} time */
  isValid(time) {
    const { rows } = this.store;
    if (!this.past) return false;
    if (this.past.time < this.store.history.start) return this.past.time === time;
    const [start, end] = [time, this.past.time].map((one) => firstAfter(rows, one)).sort((a, b) => a - b);
    return !rows.slice(start, end).some(([, kind]) => CHANGING_KINDS.has(kind));
  }

  /**
   * @param {any} cluster
   * @param {number} time
   */
  request(cluster, time) {
    const began = performance.now();
    if (began < this.nextRequestAt) return;
    this.nextRequestAt = began + RETRY_AFTER;
    const leads = (/** @type {any} */ peer) => Number(peer.role === "leader");
    const indexes = runningPeers(cluster)
      .sort((one, other) => other.committed - one.committed || leads(other) - leads(one))
      .map(({ name, committed }) => [name, committed ?? null]);
    this.store.queryInBackground({ do: "state", time, indexes }, (/** @type {{table: Table | null}} */ { table }) => {
      const rest = Math.min(REST_FACTOR * (performance.now() - began), MAX_REST);
      this.past = table ?? { time, problem: "unknown" };
      this.nextRequestAt = performance.now() + rest;
      setTimeout(() => (this.store.version += 1), rest); // The next drawing asks again if the user has moved on.
    });
  }
}
