// The health line: who leads, what is broken, and whether one more failure would stop the group.
// groupkit/timeline/pictures/health.py decides it. Here the verdict of the shown time is picked.
// A band is a period in the chart: red for an outage of the group, amber for a stuck client.
// A verdict has a `head` in bold, and `rests`: wordings of what follows it, of which the first that fits is shown.
//
// The `level` of a verdict is "starting" (the first election), "well", "hurt" (the group works despite a fault) or
// "stopped" (an outage, a split brain, lost writes or a violation). Its `leaders` are names of peers.

import { h, setAttribute, setData, setText } from "./drawing.js";

/** @import {Band} from "./chart_layout.js" */

/**
 * The bands of the chart at the time that is shown.
 * @type {(store: any) => Band[]}
 */
export const lastingBands = (store) => store.history.bands.filter((/** @type {Band} */ { start, end, open }) => start <= store.clock() && (open || store.clock() < end));

/**
 * No row says that a client is stuck, or that the first election is overdue. That comes with the bands of the chart.
 * @type {(store: any) => {level: string, head: string, rests: string[]}}
 */
export function healthOf(store) {
  const [{ health }, lasting] = [store.cluster(), lastingBands(store)];
  if (health.level === "stopped" || !lasting.length) return health;
  if (lasting.some(({ look }) => look === "outage")) return { ...health, level: "stopped" };
  const { note } = lasting[lasting.length - 1];
  return { ...health, level: "hurt", rests: [...health.rests.map((/** @type {string} */ rest) => `${rest}, ${note}`), note] };
}

/** @param {any} store */
export function healthText(store) {
  const { head, rests } = healthOf(store);
  return [head, ...rests.slice(0, 1)].join(", ");
}

export class HealthLine {
  /** @param {any} store */
  constructor(store) {
    this.store = store;
    this.head = h("strong", { class: "gk-leader" });
    this.rest = h("span", { class: "gk-trouble" });
    this.text = h("p", { role: "status" }, this.head, " ", this.rest);
    this.element = h("div", { class: "gk-health" }, this.text);
    this.fitted = ""; // the words and the width for which `rest` was chosen
  }

  draw() {
    const { store } = this;
    const { level, head, rests } = healthOf(store);
    setData(this.element, { level });
    setText(this.head, head);
    const wanted = [head, rests, this.text.clientWidth].join();
    // The first "" clears the text if there are no rests. If none fits, the last stays; for a stopped group that is "".
    for (const rest of wanted === this.fitted ? [] : ["", ...rests, ...(level === "stopped" ? [""] : [])]) {
      setText(this.rest, rest);
      if (rest && this.text.scrollWidth <= this.text.clientWidth) break; // the first wording that fits
    }
    this.fitted = wanted;
    const { leaders } = store.cluster().health;
    setData(this.head, { leader: leaders[0], calm: leaders.length === 1 });
    // `obstacle` says why no election or commit is possible now, or is "". It applies only while the present is shown,
    // which is when `viewTime` is null.
    setAttribute(this.text, "title", (store.viewTime === null && store.obstacle) || healthText(store));
  }
}
