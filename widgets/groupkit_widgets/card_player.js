// Implements Watch on a dashboard's card: the slow-motion replay (explanation.js) from one of the card's steps.

import { clamp } from "../../groupkit/pictures/js/base/drawing.js";

/** @import {Player} from "../../groupkit/pictures/js/card/card_panel.js" */
/** @import {OpenCard} from "../../groupkit/pictures/js/card/open_card.js" */
/** @import {Explanation, Replay} from "./explanation.js" */

/** @implements {Player} */
export class CardPlayer {
  /** @type {{index: number, time: number | null} | null} The step at which a replay stopped early, and its instant. */
  #unfinished = null;

  /**
   * @param {OpenCard} openCard
   * @param {Explanation} explanation
   */
  constructor(openCard, explanation) {
    this.openCard = openCard;
    this.explanation = explanation;
    explanation.onFinish = (replay) => this.#finish(replay);
  }

  get isOffered() {
    return this.openCard.band?.look === "outage" && this.explanation.isPossible;
  }

  get isActive() {
    return Boolean(this.explanation.replay || this.explanation.preparation);
  }

  get unfinishedStep() {
    return this.#unfinished?.index ?? null;
  }

  // The time that determines the current step. The lead-in of a replay counts as the first step, and its last captions
  // as the last step.
  get time() {
    const { store, card } = this.openCard;
    return this.explanation.isPlaying && card ? clamp(store.time, card.start, card.end) : store.shown.chosen;
  }

  // Starts the replay at the current step, or stops it there.
  toggle() {
    const { openCard } = this;
    const { shown } = openCard.store;
    const index = Math.max(0, openCard.current);
    if (!this.isActive) this.playFrom(index);
    else if (openCard.canSelect(index)) openCard.select(index);
    else shown.rewind(shown.chosen);
  }

  /** @param {number} index */
  playFrom(index) {
    const { openCard } = this;
    if (!this.isOffered || this.isActive || !(index in openCard.steps)) return;

    if (index !== openCard.current) openCard.select(index);
    this.explanation.start({ steps: openCard.steps.map(({ start, end }) => [start, end]), first_step: index });
  }

  // Removes the notice about an unfinished step once the user has moved on.
  update() {
    if (!this.#unfinished) return;
    if (this.isActive || !this.openCard.card || this.time !== this.#unfinished.time) this.#unfinished = null;
  }

  /** @param {Replay} replay It has ended by itself, so the dashboard stays at the step that it reached. */
  #finish({ last_step: index, is_cut_short: isCutShort }) {
    if (index === null) return;
    this.openCard.select(index);
    if (isCutShort) this.#unfinished = { index, time: this.time };
  }
}
