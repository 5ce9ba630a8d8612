// The *State* tab: a table with a row for each value, and a column for each peer. state_layout.js arranges it.

import { clamp, h, setAttribute, setText } from "../../groupkit/pictures/js/base/drawing.js";
import { FULL_SPEED } from "../../groupkit/pictures/js/ring/ring_drawing.js";
import { layoutState } from "./state_layout.js";

/** @import {Store} from "../../groupkit/pictures/js/run/store.js" */
/** @import {Header, Line} from "./state_layout.js" */

const ROWS_IN_VIEW = 6; // This many rows need no scrolling, so a busy client need not keep reordering them.
const MIN_COLUMN_WIDTH = 40; // pixels

export class StatePanel {
  /** @param {Store} store */
  constructor(store) {
    this.store = store;
    this.summary = h("span", {});
    this.head = h("tr", {});
    this.body = h("tbody", {});
    this.table = h("table", { "aria-label": "The state of each peer" }, h("thead", {}, this.head), this.body);
    this.note = h("p", {});
    const title = h("div", { class: "gk-title" }, h("b", {}, "State"), this.summary);
    const box = h(
      "div",
      { class: "gk-state-table", tabindex: "0", role: "group", "aria-label": "State" },
      this.table,
      this.note,
    );
    this.element = h("div", { class: "gk-state-panel" }, title, box);
    /** @type {string[]} The names of the rows, as they were last drawn. */
    this.order = [];
  }

  hasData() {
    const { meta, latest } = this.store;
    if (meta.records.includes("applied")) return meta.machine !== "NoOp";
    return [...(latest?.peers.values() ?? [])].some(({ values }) => values?.length);
  }

  draw() {
    const { store } = this;
    const { summary, headers, lines, note } = layoutState(store, store.cluster());
    if (store.clients && store.rate >= FULL_SPEED && lines.length <= ROWS_IN_VIEW) {
      const position = (/** @type {Line} */ { name }) => this.order.indexOf(name);
      lines.sort((one, other) => Number(other.differs) - Number(one.differs) || position(one) - position(other));
    }
    this.order = lines.map(({ name }) => name);

    setText(this.summary, summary);
    setAttribute(this.summary, "title", summary);
    setText(this.note, note);
    this.table.hidden = !lines.length;
    setAttribute(this.table, "style", `min-width:${(headers.length + 2) * MIN_COLUMN_WIDTH}px`);
    const longestName = Math.max(0, ...this.order.map(({ length }) => length));
    const ofValues = 100 - clamp(Math.ceil(longestName / 4) * 9, 18, 40); // per cent; in steps, so that columns stay put
    const weights = headers.reduce((sum, { weight }) => sum + weight, 0);
    const inPerCent = headers.map((header) => ({ ...header, weight: (ofValues * header.weight) / weights }));
    update(this.head, [null, ...inPerCent], headerElement);
    update(this.body, lines, rowElement);
  }
}

/** @type {WeakMap<Element, string>} The data that each element shows. */
const drawn = new WeakMap();

/**
 * Gives `parent` one child for each item. Unchanged children are kept, so that tooltips and selections survive.
 * @template Item
 * @param {Element} parent
 * @param {Item[]} items
 * @param {(item: Item) => Element} create
 */
function update(parent, items, create) {
  items.forEach((item, position) => {
    const [old, data] = [parent.children[position], JSON.stringify(item)];
    if (drawn.get(old) === data) return;
    const element = create(item);
    drawn.set(element, data);
    if (old) old.replaceWith(element);
    else parent.append(element);
  });
  while (parent.children.length > items.length) parent.lastElementChild?.remove();
}

/** @type {(header: Header | null) => Element} */
const headerElement = (header) =>
  header
    ? h(
        "th",
        { scope: "col", title: header.tip, style: `width:${header.weight}%` },
        `${header.text} `,
        h("small", {}, header.note),
      )
    : h("td", {});

/** @type {(line: Line) => Element} */
function rowElement({ name, differs, cells }) {
  const values = cells.map(({ text, tip, span, isMarked }) =>
    h("td", { colspan: span, title: tip, "data-marked": isMarked }, text),
  );
  return h("tr", { "data-differs": differs }, h("th", { scope: "row" }, name), ...values);
}
