// Says how to continue while a peer is down because its state machine raised an exception, or after a cell has defined
// the cluster's classes again. The kernel provides the text and the code; see groupkit/cluster/notebook/way_back.py.

import { h, setText } from "../../groupkit/pictures/js/base/drawing.js";
import { makeButton } from "./controls.js";

/** @import {Store} from "../../groupkit/pictures/js/run/store.js" */

export class BugNotice {
  /**
   * @param {Store} store
   * @param {(code: string) => void} showCode Shows code for a cell, and copies it to the clipboard.
   */
  constructor(store, showCode) {
    this.store = store;
    const copy = () => store.query({ do: "way_back" }, (/** @type {{text: string}} */ { text }) => showCode(text));
    this.text = h("span");
    this.link = makeButton("way-back-code", "", copy, "A cell that replaces the cluster with a replay of its run");
    this.link.className = "gk-link";
    const ending = h("span", { class: "gk-bug-ending" }, this.link, ".");
    this.element = h("p", { class: "gk-bug", role: "status", hidden: true }, this.text, " ", ending);
  }

  draw() {
    const { store } = this;
    const { advice } = store;
    const showsBug = !store.meta.explanation && store.cluster().health.has_bug;
    this.element.hidden = !advice || store.viewTime !== null || (advice.is_about_bug && !showsBug);
    setText(this.text, advice?.text ?? "");
    setText(this.link, advice?.link ?? "");
  }
}
