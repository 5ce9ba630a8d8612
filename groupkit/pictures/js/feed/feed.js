// @ts-nocheck
// The events as sentences, the newest on top. A click on a sentence shows the cluster as it was at that time.

import { formatTime, h, setAttribute, setText, deepColour } from "../base/drawing.js";
import { VOTING, headline, mergeWrites, newestLines } from "../run/feed_lines.js";

const SENTENCES = 120;
const FEW_WRITES = 5; // so many keep lines of their own, as those from a cell or a click do
// [name, text, kinds of rows]. A filter is offered if the protocol records the first of its kinds.
const FILTERS = [
  ["votes", "elections and votes", ["vote", "election", "defeated", "state", "unseated", "rivals"]],
  ["writes", "writes and commits", ["command", "log"]],
  ["values", "attributes", ["values"]],
  ["print", "printed lines", ["print"]],
  ["faults", "faults and violations", ["fault", "violation"]],
];
const WITH_REASON = new Set(["vote", "election", "defeated", "unseated", "rivals", "violation"]); // "what: why"

export class FeedPanel {
  constructor(store, requestDraw) {
    Object.assign(this, { store, requestDraw });
    this.peer = h("select", { "aria-label": "Filter by peer", onchange: () => this.filter() }, h("option", { value: "" }, "all peers"));
    this.kind = h("select", { "aria-label": "Filter by kind", onchange: () => this.filter() }, h("option", { value: "all" }));
    this.list = h("ol", { class: "gk-sentences", "aria-live": "polite", tabindex: "0",
      "aria-label": "Events; up and down go through them, right shows the reason, Enter shows that time" });
    this.element = h("div", { class: "gk-feed-panel" },
      h("div", { class: "gk-title" }, h("b", {}, "What happened"), this.peer, this.kind), this.list);
    this.newest = null; // the newest sentence that was drawn
    this.list.addEventListener("click", (event) => this.clicked(event));
    this.list.addEventListener("keydown", (event) => this.key(event));
  }

  clicked(event) {
    const item = event.target.closest("li");
    if (event.target.closest(".gk-why")) this.showReason(item, item.dataset.open !== "yes");
    else this.lookAt(item);
  }

  key(event) {
    if (event.shiftKey || event.ctrlKey || event.altKey || event.metaKey) return; // such as Shift+Enter, which runs a cell
    const item = event.target.closest("li");
    const next = { ArrowDown: item ? item.nextElementSibling : this.list.firstElementChild, ArrowUp: item?.previousElementSibling }[event.key];
    if (event.key === "Enter") this.lookAt(item);
    else if (item && ["ArrowRight", "ArrowLeft"].includes(event.key)) this.showReason(item, event.key === "ArrowRight");
    else if (next) next.focus();
    else return;
    event.preventDefault();
    event.stopPropagation();
  }

  lookAt(item) {
    if (item) this.store.shown.rewind(Number(item.dataset.time));
  }

  showReason(item, open) {
    setAttribute(item, "data-open", open ? "yes" : "no");
    const button = item.querySelector(".gk-why");
    if (button) setAttribute(button, "aria-expanded", open);
  }

  filter() {
    this.newest = null;
    this.requestDraw();
  }

  draw(theme) {
    const { sentences, meta } = this.store;
    const names = [...this.store.everyone.peers.keys()];
    if (this.names !== JSON.stringify(names)) {
      const [peer, kind] = [this.peer.value, this.kind.value];
      [this.names, this.newest] = [JSON.stringify(names), null];
      this.peer.replaceChildren(h("option", { value: "" }, "all peers"), ...names.map((name) => h("option", { value: name, selected: name === peer }, name)));
      const filters = [["all", "everything"], ...FILTERS.filter(([, , [first]]) => meta.records.includes(first))];
      this.kind.replaceChildren(...filters.map(([value, text]) => h("option", { value, selected: value === kind }, text)));
    }
    const newest = sentences.at(-1);
    if (this.newest === newest && this.dark === theme.dark) return;
    this.newest = newest;
    this.dark = theme.dark;
    const kinds = FILTERS.find(([name]) => name === this.kind.value)?.[2];
    const wanted = mergeWrites(sentences, FEW_WRITES).filter(([, kind, peers]) =>
      kind === "omitted" || ((!this.peer.value || peers.includes(this.peer.value)) && (!kinds || kinds.includes(kind))));
    this.show(newestLines(mergeRepeated(wanted), SENTENCES).map(asEvent).reverse(), theme);
  }

  // Items that stay are not touched: they do not flicker, a screen reader does not read them twice, and the focus stays.
  show(events, theme) {
    const old = new Map([...this.list.children].map((item) => [item.dataset.key, item]));
    const seen = new Map();
    const items = events.map((event) => {
      const words = `${event.time} ${event.text} ${event.count > 1}`;
      seen.set(words, (seen.get(words) ?? 0) + 1);
      const key = `${words} ${seen.get(words)}`;
      const item = old.get(key) ?? makeSentence(event, key);
      const harm = { fault: theme.amber, violation: theme.red }[event.kind];
      const colour = harm ?? (event.term ? deepColour(theme, event.term) : theme.faint);
      setAttribute(item.querySelector(".gk-dot"), "style", `background:${colour}`);
      const until = event.until > event.time ? ` until ${formatTime(event.until)}` : "";
      setText(item.querySelector("b"), event.count > 1 ? `×${event.count}${until}` : until);
      return item;
    });
    const { children } = this.list;
    const kept = new Set(items);
    for (const item of [...children]) if (!kept.has(item)) item.remove();
    items.forEach((item, place) => children[place] === item || this.list.insertBefore(item, children[place] ?? null));
  }
}

// One line: the time, what happened, and a button that shows the reason below it. A violation shows it at once.
function makeSentence({ time, text, kind, count, parts }, key) {
  const end = WITH_REASON.has(kind) ? text.indexOf(": ") : -1;
  const { what, where, why = where } = parts ?? (end < 0 ? { what: text } : { what: text.slice(0, end), why: text.slice(end + 2) });
  const open = kind === "violation";
  return h("li", { tabindex: "-1", "data-key": key, "data-time": time, "data-kind": kind, "data-open": open ? "yes" : "no" },
    h("span", { class: "gk-when" }, h("i", { class: "gk-dot", "aria-hidden": "true" }), formatTime(time)),
    h("span", { class: "gk-what", title: parts?.full ? `${text}\n${parts.full}` : text }, what), h("b", {}),
    why ? h("button", { type: "button", class: "gk-quiet gk-why", tabindex: "-1", "aria-expanded": String(open) }, where ? "where?" : "why?") : null,
    why ? h("span", { class: "gk-reason" }, count > 1 && where ? `the first at ${why}` : why) : null);
}

const asEvent = ([time, kind, , text, term, [, count = 1, until = null] = [], parts]) => ({ time, kind, text, parts, term, until, count: until === null ? 1 : count });

// Counts a sentence that is repeated. Only the other half of the same write may stand between: each is followed by its commit.
// Peers without a majority repeat their requests for votes in any order: these are counted until something else happens.
export function mergeRepeated(lines) {
  const found = [];
  const counters = new Set(); // the lines in `found` that may take repetitions
  let voting = new Map(); // sentence -> its line in `found`
  for (const line of lines) {
    const [time, kind, peers, text, term, [, count = 1, until = null] = [], parts] = line;
    if (!VOTING.has(kind) && !line[5]) voting = new Map();
    if (count !== 1 || until !== null) {
      found.push(line);
      continue;
    }
    const last = found.at(-1)?.[6];
    const isOtherHalf = parts && last && (parts.commands === last.commands || !parts.commands || !last.commands);
    const same = voting.get(text) ?? found.slice(isOtherHalf ? -2 : -1).find((one) => counters.has(one) && headline(one) === headline(line));
    if (same) same[5] = [text, same[5][1] + 1, time];
    else found.push([time, kind, peers, text, term, [text, 1, null], parts]);
    if (!same) counters.add(found.at(-1));
    if (!same && VOTING.has(kind)) voting.set(text, found.at(-1));
  }
  return found;
}
