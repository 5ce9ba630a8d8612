// Loads whom each peer of the built-in Raft had voted for at a past time, when a peer's menu needs it. The kernel's side
// is widgets/groupkit_widgets/dashboard/past_votes.py.

import { firstAfter } from "../base/drawing.js";

/** @import {Store} from "./store.js" */
/** @typedef {{until: number, peers: Record<string, [time: number, text: string | null][]>}} Answer */

export class PastVotes {
  /** @type {Answer | null} */
  #answer = null;
  #isLoading = false;

  /** @param {Store} store */
  constructor(store) {
    this.store = store;
  }

  /**
   * Returns a peer's `votedFor` as text, or null if it is unknown or has not been loaded yet.
   * @type {(name: string, time: number) => string | null}
   */
  at(name, time) {
    const { store } = this;
    if (this.#answer && time <= this.#answer.until) {
      const changes = this.#answer.peers[name] ?? [];
      return changes[firstAfter(changes, time) - 1]?.[1] ?? null;
    }
    if (this.#isLoading || store.ended || !store.isLive) return null;

    this.#isLoading = true;
    const until = store.time;
    store.query({ do: "votes" }, (/** @type {Answer} */ { peers }) => {
      this.#answer = { until, peers };
      this.#isLoading = false;
    });
    return null;
  }
}
