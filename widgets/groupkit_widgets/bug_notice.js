// Says how to continue while a peer is down because its state machine raised an exception. The health line above this
// notice names the peers and the exception. groupkit/cluster/notebook/way_back.py provides the code that goes back.

import { h } from "../../groupkit/pictures/js/base/drawing.js";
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
    const button = makeButton(
      "way-back-code",
      "copy the code to go back",
      copy,
      "A replay until just before the command",
    );
    button.className = "gk-link";
    const choices = "If the machine is wrong, fix it and make a new cluster. If only the command was wrong, ";
    this.element = h("p", { class: "gk-bug", role: "status", hidden: true }, choices, button, ".");
  }

  draw() {
    const { store } = this;
    const showsPresent = store.viewTime === null && !store.meta.explanation;
    this.element.hidden = !showsPresent || Boolean(store.ended) || !store.cluster().health.has_bug;
  }
}
