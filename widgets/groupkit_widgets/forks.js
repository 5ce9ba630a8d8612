// "Try another future", and the line above a fork that says what it is. `forks.py` is the kernel's part.

import { h, setText } from "../../groupkit/timeline/js/drawing.js";

export class ForkButton {
  /** @param {any} store */
  constructor(store) {
    this.store = store;
    const title = "Continue from this moment in a fork: the commands go on, the later faults do not. The original is not changed";
    this.element = h("button", { type: "button", "data-do": "fork", hidden: true, title, onclick: () => store.tryAnotherFuture() }, "Try another future");
  }

  draw() {
    this.element.hidden = !this.store.canFork;
  }
}

// How a fork or a replay differs from its recording. A fork that was made by a click has the way back.
export class OriginLine {
  /** @param {any} store */
  constructor(store) {
    this.store = store;
    this.text = h("span", { role: "status" });
    const title = "Close this fork, and show the cluster of the cells";
    this.back = h("button", { type: "button", "data-do": "original", title, onclick: () => store.sendAction({ do: "original" }) }, "Back to the original");
    this.element = h("div", { class: "gk-origin", hidden: true }, this.text, this.back);
  }

  draw() {
    const { origin, fork } = this.store;
    setText(this.text, origin);
    this.element.hidden = !origin;
    this.back.hidden = fork === null;
  }
}
