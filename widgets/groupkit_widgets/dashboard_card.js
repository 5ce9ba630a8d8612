// Fits the card of an outage, and the caption of a replay, into one view of a dashboard. See also dashboard_card.css.

import { h, setData } from "../../groupkit/pictures/js/base/drawing.js";
import { CardPanel } from "../../groupkit/pictures/js/card/card_panel.js";

/** @import {ChartPanel} from "../../groupkit/pictures/js/chart/panel.js" */
/** @import {Rewinding} from "./rewinding.js" */

const MIN_VISIBLE_SHARE = 0.5; // If less of the pane is on the screen, a plot shows the card itself.

export class DashboardCard extends CardPanel {
  // Whether a replay has ended, and the ring keeps its last image until the events of the current step have loaded.
  keepsRing = false;
  #hadCaptions = false; // Whether slow motion was on before the replay, so that its caption already has space.
  #isInUse = false; // Whether the last drawing had a card, a replay, or a replay's last image.

  /**
   * @param {Rewinding} rewinding
   * @param {ChartPanel} chart the chart that the card replaces
   * @param {HTMLElement} root
   */
  constructor(rewinding, chart, root) {
    const { store, openCard, player, explanation, visiblePanes } = rewinding;
    super(openCard, { player, zoomTo: (band) => chart.zoomTo(band), onDismiss: () => store.shown.backToNow() });
    this.closeButton.remove(); // Back to now closes the card.
    this.rewinding = rewinding;
    this.root = root;
    chart.offerCards(openCard);

    const attributes = { type: "button", "data-do": "next-caption", title: "Skip this caption (N)", hidden: true };
    this.next = h("button", { ...attributes, onclick: () => explanation.skipCaption() }, "Next");

    // The view lets this observe the pane in which the card appears.
    this.paneObserver = new IntersectionObserver(
      (entries) => {
        if (entries[entries.length - 1].intersectionRatio >= MIN_VISIBLE_SHARE) visiblePanes.add(this);
        else visiblePanes.delete(this);
      },
      { threshold: MIN_VISIBLE_SHARE },
    );
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    const { explanation } = this.rewinding;
    if (event.key.toLowerCase() === "n" && explanation.replay) explanation.skipCaption();
    else if (event.key === "End" && this.isOpen && !event.defaultPrevented) this.dismiss();
    else return super.key(event);

    event.preventDefault();
    return true;
  }

  draw(isCovered = false) {
    const { store, explanation } = this.rewinding;
    const isReplay = explanation.replay !== null;
    if (!isReplay) this.#hadCaptions = store.slowPhase !== null;
    if (!this.isOpen && !isReplay && !this.#isInUse) return;

    const hasReplayBegun = isReplay && this.next.hidden;
    const hasReplayEnded = !isReplay && !this.next.hidden;
    const isRingBehind = store.shown.state === "loading";
    this.keepsRing = isRingBehind && (isReplay || hasReplayEnded || this.keepsRing);
    this.#isInUse = this.isOpen || isReplay || this.keepsRing;
    this.next.hidden = !isReplay;
    setData(this.root, {
      card: this.isOpen,
      "keeps-ring": this.keepsRing,
      "lends-space": this.isOpen && isReplay && !this.#hadCaptions,
    });
    super.draw(isCovered);
    if (!this.root.matches(":focus-within")) return;

    // The user may have scrolled the ring away to read the card. In a wide dashboard, the caption may be off the screen.
    if (hasReplayBegun || hasReplayEnded) this.root.querySelector(".gk-ring")?.scrollIntoView({ block: "nearest" });
    if (hasReplayBegun) this.next.scrollIntoView({ block: "nearest" });
  }

  close() {
    this.paneObserver.disconnect();
    this.rewinding.visiblePanes.delete(this);
  }
}
