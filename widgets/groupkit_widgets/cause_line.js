// The worst thing in the run, with its cause, for a pane without the chart.
// groupkit/timeline/pictures/bands.py words it.

import { clauseText } from "../../groupkit/timeline/js/chart.js";
import { h, setAttribute, setText } from "../../groupkit/timeline/js/drawing.js";

export class CauseLine {
  /** @param {any} store */
  constructor(store) {
    this.store = store;
    this.element = h("div", { class: "gk-cause", hidden: true });
  }

  /** @param {boolean} isWanted */
  draw(isWanted) {
    const { store, element } = this;
    const [lead, band] = store.history.sentence[0] ?? []; // without a band, nothing has gone wrong
    element.hidden = !isWanted || !band;
    if (!element.hidden) {
      setText(element, clauseText([lead, band], store.now()));
      setAttribute(element, "title", element.textContent);
    }
    // The logs above it get lower by as much, see panels.css.
    element.parentElement?.style.setProperty("--gk-cause", `${element.hidden ? 0 : element.offsetHeight}px`);
  }
}
