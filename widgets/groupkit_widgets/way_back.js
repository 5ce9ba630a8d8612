// The one button with which the user leaves the past or a zoom. It is always at the top right of the ring or of a plot.

import { h, setAttribute, setText } from "../../groupkit/pictures/js/base/drawing.js";
import { WHOLE_RUN } from "../../groupkit/pictures/js/run/shared_view.js";

/** @import {Store} from "../../groupkit/pictures/js/run/store.js" */
/** @typedef {{text: string, tooltip: string, go: () => void, isPast?: boolean}} WayBack */

/**
 * Returns what the button says and does, or null if there is nothing to leave. A plot's window needs a click of its
 * own, because cells read it: returning to the present must not discard it.
 * @type {(store: Store) => WayBack | null}
 */
export function wayBackOf({ shown, framing, view }) {
  if (shown.state !== "present" || framing.hasPickedPast || view?.replacedWindow)
    return { text: "Back to now", tooltip: "Leave the past (End)", go: () => shown.backToNow(), isPast: true };
  if (view && !view.isWholeRun)
    return { text: "Clear window", tooltip: "Clear the selected time range", go: () => view.choose(WHOLE_RUN) };
  if (framing.isZoomed) return { text: "End zoom", tooltip: "Zoom out (Escape)", go: () => framing.zoomOut() };
  return null;
}

export class WayBackButton {
  /** @param {Store} store */
  constructor(store) {
    this.store = store;
    /** @param {MouseEvent} event The second half of a double click on Back to now must not clear the window. */
    const onclick = (event) => event.detail <= 1 && wayBackOf(store)?.go();
    this.button = h("button", { type: "button", "data-do": "live", hidden: true, onclick });
    this.element = h("div", { class: "gk-way-back" }, this.button);
  }

  draw() {
    const wayBack = wayBackOf(this.store);
    this.button.hidden = !wayBack;
    setAttribute(this.button, "data-past", Boolean(wayBack?.isPast));
    setText(this.button, wayBack?.text ?? "");
    setAttribute(this.button, "title", wayBack?.tooltip ?? "");
  }
}
