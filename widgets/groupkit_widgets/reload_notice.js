// Says how to continue while a peer is down because its state machine raised an exception, or after a cell has defined
// the cluster's classes again. Its button reloads the cluster. The kernel provides the text; see
// dashboard/reload_notice.py.

import { h, setData, setText } from "../../groupkit/pictures/js/base/drawing.js";
import { makeButton } from "./controls.js";

/** @import {Store} from "../../groupkit/pictures/js/run/store.js" */

const TOOLTIP = "Repeat the run with the latest code, as cluster.reload() does. This closes any fork of the dashboard";

export class ReloadNotice {
  #request = 0; // The number of this page's latest request to reload.

  /** @param {Store} store */
  constructor(store) {
    this.store = store;
    this.text = h("span", { role: "status" });
    this.button = makeButton("reload", "", () => this.#reload(), TOOLTIP);
    this.element = h("div", { class: "gk-reload-notice", hidden: true }, this.text, this.button);
  }

  get #isReloading() {
    return this.store.pending.has(this.#request);
  }

  #reload() {
    if (this.#isReloading) return;
    this.store.forkPercent = 0;
    this.store.sendAction({ do: "reload" });
    this.#request = this.store.number;
  }

  draw() {
    const { store } = this;
    const { advice, forkPercent } = store;
    const showsBug = !store.meta.explanation && store.cluster().health.has_bug;
    this.element.hidden = !advice || store.viewTime !== null || (advice.is_about_bug && !showsBug);
    setData(this.element, { offer: Boolean(advice?.has_button) });
    setText(this.text, advice?.text ?? "");

    const progress = forkPercent ? `Reloading… ${forkPercent} %` : "Reloading…";
    this.button.hidden = !advice?.has_button;
    setText(this.button, this.#isReloading ? progress : "Reload cluster");
  }
}
