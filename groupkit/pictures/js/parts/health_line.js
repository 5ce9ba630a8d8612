// The health line: who leads, what is broken, and whether one more failure would stop the group.
// groupkit/timeline/content/health.py decides it. Here the verdict of the shown time is picked.
// A band is a period in the chart: an outage of the group, or a stuck client.
// The first line has the verdict's `present` in bold, and as many of its `phrases` as fit. The second one has the others,
// the warnings, and how the group differs from plain Raft. `head` and `rests` are the same as one line of text.
//
// The `level` of a verdict is "starting" (the first election, or a handover), "well", "hurt" (the group works
// despite a fault) or "stopped" (an outage, a split brain, lost writes or a violation).
// Its `leaders` are names of peers.

import { deepColour, h, setAttribute, setData, setText } from "../base/drawing.js";
import { isFocused } from "../run/story.js";

/** @import {Band} from "../chart/chart_layout.js" */
/** @typedef {[text: string, kind: "damage" | "fault" | "fine" | "warning"]} Phrase */

/**
 * The bands of the chart at the time that is shown.
 * @type {(store: any) => Band[]}
 */
const lastingBands = (store) =>
  store.history.bands.filter(
    (/** @type {Band} */ { start, end, open }) => start <= store.clock() && (open || store.clock() < end),
  );

/**
 * No row says that a client is stuck, or that the first election is overdue. That comes with the bands of the chart.
 * @type {(store: any) => {level: string, head: string, rests: string[], present: string, leader_name?: string, phrases: Phrase[]}}
 */
export function healthOf(store) {
  const [{ health }, lasting] = [store.cluster(), lastingBands(store)];
  if (health.level === "stopped" || !lasting.length) return health;
  if (lasting.some(({ look }) => look === "outage")) return { ...health, level: "stopped" };
  const { note } = lasting[lasting.length - 1];
  const rests = [...health.rests.map((/** @type {string} */ rest) => `${rest}, ${note}`), note];
  return { ...health, level: "hurt", rests, phrases: [...health.phrases, [note, "warning"]] };
}

/** @param {any} store */
export function healthText(store) {
  const { head, rests } = healthOf(store);
  return [head, ...rests.slice(0, 1)].join(", ");
}

/**
 * The verdict's warnings outlast a heal by milliseconds. Slow motion would keep them below "all 5 up" for many seconds.
 * @type {(store: any) => Phrase[]}
 */
function shownPhrases(store) {
  const { phrases } = healthOf(store);
  if (!isFocused(store) || store.broken) return phrases;
  const ofVerdict = store.cluster().health.phrases;
  return phrases.filter((phrase) => phrase[1] !== "warning" || !ofVerdict.includes(phrase));
}

export class HealthLine {
  /** @param {any} store */
  constructor(store) {
    this.store = store;
    this.head = h("strong", { class: "gk-leader" });
    this.rest = h("span", { class: "gk-trouble" });
    this.text = h("p", { role: "status" }, this.head, " ", this.rest);
    this.second = h("div", { class: "gk-warning", role: "status" });
    this.element = h("div", { class: "gk-health" }, this.text, this.second);
    this.fitted = ""; // the words and the width for which the lines were filled
  }

  /** @param {any} theme */
  draw(theme) {
    const { store } = this;
    const { level, present, leader_name: leaderName } = healthOf(store);
    const phrases = shownPhrases(store);
    const {
      health: { leaders },
      peers,
    } = store.cluster();
    setData(this.element, { level });
    this.writeHead(present, leaderName);
    setData(this.head, { leader: leaders[0] });
    // A single leader is good news also while something else is broken, unless the chart has an outage.
    const serves = leaders.length === 1 && !lastingBands(store).some(({ look }) => look === "outage");
    setAttribute(this.head, "style", serves ? `color:${deepColour(theme, peers.get(leaders[0])?.term)}` : "");
    const wanted = [present, phrases, store.meta.settings, Boolean(store.story), this.text.clientWidth].join();
    if (wanted !== this.fitted) this.fill(phrases);
    this.fitted = wanted;
    // `obstacle` says why no election or commit is possible now, or is "". It applies only while the present is shown,
    // which is when `viewTime` is null.
    setAttribute(this.text, "title", (store.viewTime === null && store.obstacle) || healthText(store));
  }

  /**
   * The name of a single leader has its own element. Without a mark, the name "a" reads as an article.
   * @type {(present: string, name?: string) => void} `name`: the leader's, if `present` begins with it
   */
  writeHead(present, name) {
    if (this.head.textContent === present) return;
    this.head.replaceChildren(
      ...(name ? [h("span", { class: "gk-name" }, name), present.slice(name.length)] : [present]),
    );
  }

  /** @param {Phrase[]} phrases */
  fill(phrases) {
    const news = phrases.filter(([, kind]) => kind !== "warning");
    const first = fillWith(this.rest, this.text, news, news, 0);
    const { settings } = this.store.meta;
    const others = phrases.slice(first).filter(([, kind]) => kind !== "fine");
    // The ring shows the faults too, but not the warnings. So all faults but one go first.
    const further = others.filter(([, kind]) => kind === "fault").slice(1);
    fillWith(
      this.second,
      this.second,
      others,
      [...others.filter((phrase) => !further.includes(phrase)), ...further],
      1,
    );
    if (settings) appendSettings(this.second, settings, this.store.story ? 1 : 2);
    setAttribute(this.second, "title", [...others.map(([text]) => text), settings].filter(Boolean).join(", "));
  }
}

/**
 * Adds the rules that are off to a `line`. If it then has more than so many `rows`, their explanations in brackets go.
 * @type {(line: HTMLElement, settings: string, rows: number) => void}
 */
function appendSettings(line, settings, rows) {
  const element = line.appendChild(h("span", { class: "gk-off" }, settings));
  const fits = line.scrollHeight < (rows + 0.5) * parseFloat(getComputedStyle(line).lineHeight);
  if (!fits) setText(element, settings.replace(/ \(.*?\)/g, ""));
}

/**
 * Writes as many phrases into `element` as fit into one row of its `line`, but at least `fewest`. Those at the end of
 * `byImportance` go first. Returns how many are left.
 * @type {(element: HTMLElement, line: HTMLElement, phrases: Phrase[], byImportance: Phrase[], fewest: number) => number}
 */
function fillWith(element, line, phrases, byImportance, fewest) {
  for (let count = phrases.length; ; count--) {
    const kept = phrases.filter((phrase) => byImportance.indexOf(phrase) < count);
    element.replaceChildren(
      ...kept.map(([text, kind], place) =>
        h("span", { "data-kind": kind }, place < count - 1 ? `${text}${kind === "warning" ? ";" : ","} ` : text),
      ),
    );
    const isOneRow = line.scrollHeight < 1.5 * parseFloat(getComputedStyle(line).lineHeight);
    if (count <= fewest || (isOneRow && line.scrollWidth <= line.clientWidth)) return count;
  }
}
