// The sentence of slow motion, or why the clock stands still. While slow motion is on, it has a band: see panels.css.

import { h } from "../../groupkit/pictures/js/base/drawing.js";
import { storyOf } from "../../groupkit/pictures/js/run/story.js";

const SCALES = [1, 0.9, 0.8, 0.7]; // of the type. The band keeps its height, so a long sentence gets smaller

export class CaptionLine {
  /** @param {any} store */
  constructor(store) {
    this.store = store;
    this.element = h("p", { class: "gk-change", role: "status" });
    this.written = ""; // the parts that the element has
    this.fitted = ""; // the parts and the size for which the type was chosen
  }

  draw() {
    const { store, element } = this;
    const isPresent = store.viewTime === null && !store.ended;
    const parts = storyOf(store)?.parts ?? [isPresent ? store.caption : ""];

    const wanted = JSON.stringify(parts);
    if (wanted !== this.written) {
      const nodes = parts.map((part, place) => (place % 2 ? h("b", {}, part) : part));
      element.replaceChildren(...nodes.filter(Boolean));
      this.written = wanted;
    }
    if (store.slowPhase !== null) this.fit();
  }

  fit() {
    const { element } = this;
    const wanted = [this.written, element.clientWidth, element.clientHeight].join();
    if (wanted === this.fitted) return;

    this.fitted = wanted;
    for (const scale of SCALES) {
      element.style.setProperty("--gk-scale", String(scale));
      if (element.scrollHeight <= element.clientHeight) return;
    }
  }
}
