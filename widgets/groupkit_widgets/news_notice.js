// Tells the reader of a rewound plot that something has happened since the plot last showed the present.
//
// A new fault returns the dashboard to the present. A plot stays rewound, because cells read its `time`, so without
// this notice it would seem to contradict the dashboard.

import { h, setText } from "../../groupkit/pictures/js/base/drawing.js";

/** @import {Store} from "../../groupkit/pictures/js/run/store.js" */

export class NewsNotice {
  /** @type {{faults: number, time: number} | null} The state of the run when the widget last showed the present. */
  #seen = null;

  /** @param {Store} store */
  constructor(store) {
    this.store = store;
    this.element = h("div", { class: "gk-news", role: "status" });
  }

  draw() {
    const { shown, history, latest, time } = this.store;
    if (shown.time === null || !this.#seen) this.#seen = { faults: history.user_faults, time };

    // With autopause, the next action begins at exactly the time at which the clock was waiting.
    const hasNewIncident = time > this.#seen.time && history.incidents.at(-1)?.start >= this.#seen.time;
    const hasNews = history.user_faults > this.#seen.faults || hasNewIncident;
    setText(this.element, hasNews ? `Something new has happened. Now: ${latest.health.present}` : "");
  }
}
