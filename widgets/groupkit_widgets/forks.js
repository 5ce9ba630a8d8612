// The line above a fork that says what it is. `forks.py` is the kernel's part.

import { h, setAttribute, setText } from "../../groupkit/timeline/js/drawing.js";
import { makeButton } from "./controls.js";

// How a fork or a replay differs from its recording. With a fork that was made by a click, it switches between the two.
export class OriginLine {
  /** @param {any} store */
  constructor(store) {
    this.store = store;
    this.text = h("span", { role: "status" });
    this.other = makeButton("original", "", () => store.sendAction({ do: store.kept ? "kept_fork" : "original" }), "The fork is kept, and waits");
    this.close = makeButton("close-fork", "Close the fork", () => store.sendAction({ do: "close_fork" }), "End the fork for good");
    this.element = h("div", { class: "gk-origin", hidden: true }, h("div", {}, this.other, this.close), this.text);
  }

  draw() {
    const { origin, fork, kept, viewTime } = this.store;
    const sentences = [kept && "This is the original.", origin, fork !== null && "Calls from cells change the hidden original."];
    setText(this.text, sentences.filter(Boolean).join(" "));
    setText(this.other, kept ? "Back to the fork" : "Back to the original");
    this.element.hidden = !this.text.textContent;
    this.other.hidden = fork === null && !kept;
    this.close.hidden = !kept;
    setAttribute(this.other.parentElement, "data-away", viewTime !== null); // in the past, the only way back is to now
  }
}
