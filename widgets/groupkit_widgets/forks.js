// The line above a fork that says what it is. `dashboard/forks.py` is the kernel's part.
//
// A fork repeats a run (the original) up to some time, and goes on differently. The fields of the store (store.js):
// - `origin`: sentences on how the shown run differs from its recording, or "".
// - `fork`: the number of the fork that a click has put in place of the original, or null.
// - `kept`: the user has gone back to the original, and the kernel still has the fork. `fork` is null then.
// - `viewTime`: the past time that is shown, or null for the present.
// - `meta.explanation`: the button Explain is replaying the run. A replay is a fork too, but has no such line.
// - `meta.caveat`: whether `origin` contains the warning that counts can be wrong.

import { h, setAttribute, setText } from "../../groupkit/pictures/js/base/drawing.js";
import { makeButton } from "./controls.js";

// How a fork or a replay differs from its recording: one line, which opens for more. With a fork that was made by a click,
// it switches between the two.
export class OriginLine {
  /** @param {any} store */
  constructor(store) {
    this.store = store;
    this.text = h("p", { hidden: true, onclick: () => this.toggle() });
    this.line = h("button", {
      type: "button",
      class: "gk-quiet",
      "data-do": "origin",
      "aria-expanded": "false",
      "aria-live": "polite",
      onclick: () => this.toggle(),
    });
    // Asks the kernel to show the run that is hidden now. The arguments: name, text (set in `draw`), action, tooltip.
    this.other = makeButton(
      "original",
      "",
      () => store.sendAction({ do: store.kept ? "kept_fork" : "original" }),
      "The fork is kept, and waits",
    );
    this.close = makeButton(
      "close-fork",
      "Close the fork",
      () => store.sendAction({ do: "close_fork" }),
      "End the fork for good",
    );
    this.element = h(
      "div",
      { class: "gk-origin", hidden: true },
      this.line,
      h("div", {}, this.other, this.close),
      this.text,
    );
  }

  toggle(open = Boolean(this.text.hidden)) {
    this.text.hidden = !open;
    setAttribute(this.line, "aria-expanded", open);
  }

  draw() {
    const { origin, fork, kept, viewTime, meta } = this.store;
    const sentences = [
      kept && "This is the original.",
      origin,
      fork !== null && "Calls from cells change the hidden original.",
    ];
    const text = sentences.filter(Boolean).join(" ");
    if (fork !== this.fork) this.toggle(false);
    this.fork = fork;
    setText(this.text, text);
    // The line shows the first sentence of `text`, such as "A fork at 6 s, with seed 2." The warning is in a later
    // sentence and would be hidden. So with a warning, the line is "A fork at 6 s: counts can be wrong".
    setText(
      this.line,
      meta.caveat && !kept ? `${text.split(/[,.] /)[0]}: counts can be wrong` : text.split(/(?<=\.) /)[0],
    );
    setAttribute(this.line, "title", text);
    setText(this.other, kept ? "Back to the fork" : "Back to the original");
    this.element.hidden = !text || Boolean(meta.explanation);
    this.other.hidden = fork === null && !kept;
    this.close.hidden = !kept;
    // While the past is shown, controls.css hides both buttons: the user has to return to the present first.
    setAttribute(this.other.parentElement, "data-away", viewTime !== null);
  }
}
