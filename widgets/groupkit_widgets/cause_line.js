// The worst thing in the run, with its cause: the first line of the chart's sentence, for a pane without the chart.
// groupkit/timeline/pictures/bands.py words it.

import { bandUntil } from "../../groupkit/timeline/js/chart.js";
import { h, setAttribute, setText } from "../../groupkit/timeline/js/drawing.js";
import { durationText } from "../../groupkit/timeline/js/shapes.js";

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
      const { start, end } = bandUntil(band, store.now());
      setText(element, `${lead.replace("{duration}", durationText(end - start))}: ${band.why}`);
      setAttribute(element, "title", element.textContent);
    }
    // The logs above it get lower by as much, see panels.css.
    element.parentElement?.style.setProperty("--gk-cause", `${element.hidden ? 0 : element.offsetHeight}px`);
  }
}
