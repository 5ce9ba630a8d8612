// The worst thing in the run, with its cause, for a pane without the chart.
// groupkit/timeline/content/bands.py words it.

import { clauseText } from "../../groupkit/pictures/js/chart/chart.js";
import { h, setAttribute, setText } from "../../groupkit/pictures/js/base/drawing.js";

const TWO_LINES = 32; // pixels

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
    // Slow motion tells the present. This line speaks only between its scenes, and only of what still lasts.
    const isSlowMotion = store.slowPhase !== null;
    const lasts = band?.open || store.cluster().health.level === "stopped";
    const isReplay = Boolean(store.meta.explanation); // The worst thing may not be what the replay explains.
    element.hidden = !isWanted || !band || isReplay || (isSlowMotion && (store.slowPhase !== "" || !lasts));
    if (!element.hidden) {
      setText(element, clauseText([lead, band], store.now()));
      setAttribute(element, "title", element.textContent);
    }
    // The logs above it get lower by as much, see panels.css. In slow motion its room stays free, so that no row moves.
    const height = isSlowMotion ? TWO_LINES : element.offsetHeight;
    element.parentElement?.style.setProperty("--gk-cause", `${height}px`);
  }
}
