// `CurveSelector`: the buttons above a chart's curve, which switch it between the commits and the numbers in `shows`.

import { h, setAttribute } from "../base/drawing.js";

/** @import {Store} from "../run/store.js" */
/** @import {Chart, Content} from "./chart_layout.js" */
/** @import {Range} from "../run/shown_values.js" */

const SELECTOR_HEIGHT = 19;
const COMMITS = "";

/** @type {(content: Content) => number} Returns the pixels that a chart has to leave free above its curve. */
export const selectorHeight = ({ hasSelector }) => (hasSelector ? SELECTOR_HEIGHT : 0);

export class CurveSelector {
  element = h("div", { class: "gk-curves", role: "group", "aria-label": "What the curve shows", hidden: "" });
  /** @type {string[]} The label of each button's number, or `COMMITS`. */
  #choices = [];

  /**
   * @param {Store} store
   * @param {() => void} requestDraw
   */
  constructor(store, requestDraw) {
    this.store = store;
    this.requestDraw = requestDraw;
  }

  // The position of the chosen number, or -1 for the commits. Without commits, the default is the first number.
  get position() {
    const { values, history } = this.store;
    const position = values.numbers.findIndex(([label]) => label === values.chosen);
    return position < 0 && values.numbers.length && !history.steps.size ? 0 : position;
  }

  /** @type {(content: Content, range: Range) => void} Adds the chosen lines to the content of a chart. */
  addTo(content, { low, high }) {
    const { position, store } = this;
    content.hasSelector = store.values.numbers.length > 0;
    if (position >= 0) content.values = store.values.lines(position, { low, high: Math.min(high, content.now) });
  }

  /** @type {(chart: Chart, box: HTMLElement) => void} Updates the buttons, and positions them on the chart's box. */
  draw({ content: { hasSelector, commits, values }, selectorTop }, box) {
    this.element.hidden = !hasSelector;
    if (!hasSelector) return;

    const { numbers } = this.store.values;
    const choices = [...(commits ? [COMMITS] : []), ...numbers.map(([label]) => label)];
    if (choices.join() !== this.#choices.join()) {
      this.#choices = choices;
      // The name of a dict is written only once, as in "balances[ann]", "[bob]".
      const buttons = numbers.map(([label, attribute], position) =>
        this.#button(label, attribute === numbers[position - 1]?.[1] ? label.slice(attribute.length) : label),
      );
      this.element.replaceChildren(...(commits ? [this.#button(COMMITS, "Commits")] : []), ...buttons);
    }

    for (const [position, button] of [...this.element.children].entries())
      setAttribute(button, "aria-pressed", String(choices[position] === (values?.label ?? COMMITS)));
    setAttribute(this.element, "style", `top:${box.offsetTop + selectorTop}px`);
  }

  /** @type {(choice: string, text: string) => HTMLElement} */
  #button(choice, text) {
    const onclick = () => {
      this.store.values.chosen = choice;
      this.store.version += 1;
      this.requestDraw();
    };
    const name = choice || text;
    return h("button", { type: "button", class: "gk-link", title: name, "aria-label": name, onclick }, text);
  }
}
