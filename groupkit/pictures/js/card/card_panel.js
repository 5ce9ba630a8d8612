// Draws an open card (open_card.js), and handles its buttons and keys. The dashboard, the TimelinePlot and the player of
// a recording all use this panel.
//
// If the panel has a fixed height and the steps do not fit, it first hides a long list of faults behind a link, and
// then shows only the text of the current step. It also sets `--gk-card-height` on its widget, whose CSS can then make
// space for the current step to be visible whole. Whatever still does not fit scrolls.

import { copyText } from "../base/clipboard.js";
import { formatTime, h, setAttribute, setData, setText } from "../base/drawing.js";
import { faultRow, noteRow, percentAt, phaseBars, stepParts, textNodes } from "./card_parts.js";

/** @import {Band} from "../chart/geometry.js" */
/** @import {Card, OpenCard} from "./open_card.js" */

/**
 * Plays the steps in slow motion. Only a dashboard can do this.
 * @typedef {object} Player
 * @property {boolean} isOffered
 * @property {boolean} isActive whether a replay is playing or being prepared
 * @property {number | null} unfinishedStep the index of the step that was too long to play to its end
 * @property {() => void} toggle
 * @property {(index: number) => void} playFrom
 */
/**
 * @typedef {object} Options
 * @property {(band: Band) => void} [zoomTo] enlarges a band in the chart that the card covers
 * @property {() => void} [onDismiss] is called when the user has closed the card
 * @property {Player} [player]
 */

/** @type {Record<string, number>} */
const ARROWS = { ArrowUp: -1, ArrowLeft: -1, ArrowDown: 1, ArrowRight: 1 };
const MAX_FIXED_FAULTS = 2; // Hiding so few faults behind a link would save too little space.
const SPARE_PIXELS = 3; // for borders, and for rounding
const COPY = "Copy as Markdown";
const FEEDBACK_MILLISECONDS = 2000;

/** @type {(name: string, text: string, title: string, onclick: (event: MouseEvent) => void) => HTMLButtonElement} */
const link = (name, text, title, onclick) =>
  h("button", { type: "button", class: "gk-link", "data-do": name, title, onclick }, text);

export class CardPanel {
  /** @type {Card | Band | null} What the elements show. It is the band until the card has loaded. */
  #written = null;
  #seenOpenings;
  #showsAllFaults = false; // The user has asked for the faults, although they push the steps out of view.
  #fittedSize = ""; // The size for which the panel has decided whether to collapse the steps.
  #revealed = ""; // Identifies the step that was last scrolled into view.
  #measuredWidth = 0; // The width for which `--gk-card-height` was set.
  #showsOpening = false; // The card has just been opened, and the user has not selected a step yet.

  /**
   * @param {OpenCard} openCard
   * @param {Options} [options]
   */
  constructor(openCard, options = {}) {
    this.openCard = openCard;
    this.options = options;
    this.#seenOpenings = openCard.openings;

    this.title = h("strong", {});
    this.when = h("span", { class: "gk-card-when" });
    this.earlier = link("earlier-outage", "‹ Earlier", "The previous outage (Page Up)", () => this.#go("earlier"));
    this.later = link("later-outage", "Later ›", "The next outage (Page Down)", () => this.#go("later"));
    this.pager = h("span", { class: "gk-card-links" }, this.earlier, this.later);
    this.copy = link("copy-card", COPY, "", () => this.#copyMarkdown());
    const zoom = options.zoomTo
      ? link("zoom-card", "Zoom", "Show this period in the chart", (event) => this.#zoom(event))
      : null;
    this.closeButton = link("close-card", "Close", "Close this explanation (Escape)", () => this.dismiss());
    const tools = h("span", { class: "gk-card-links gk-card-tools" }, zoom, this.closeButton);
    this.header = h("div", { class: "gk-card-header" }, this.title, this.when, this.pager, tools);

    this.watch = h("button", { type: "button", "data-do": "watch-card", onclick: () => options.player?.toggle() });
    this.bar = h("div", { class: "gk-card-track gk-card-phases", "aria-hidden": "true" });
    this.notice = h("span", { role: "status" });
    this.proceed = link("watch-later-step", "", "", () => options.player?.playFrom(openCard.current + 1));
    this.noticeLine = h("div", { class: "gk-card-notice" }, this.notice, " ", this.proceed);
    this.playerRow = h("div", { class: "gk-card-player" }, this.watch, this.bar, this.noticeLine);

    this.faults = h("div", {});
    this.moreFaults = link("more-faults", "", "", () => this.#toggleFaults());
    this.faultBlock = h("div", { class: "gk-card-faults" }, "Faults", h("div", {}, this.moreFaults, this.faults));

    this.cause = h("div", { class: "gk-card-cause" });
    this.alarms = h("div", {});
    this.status = h("div", { class: "gk-card-status", role: "status" });
    this.steps = h("div", { class: "gk-card-steps" });
    this.notes = h("div", { class: "gk-card-notes" });
    const content = [this.cause, this.alarms, this.status, this.playerRow, this.faultBlock, this.steps, this.notes];
    const label = "Explanation. The arrow keys move between its steps";
    this.body = h("div", { class: "gk-card-body", role: "group", "aria-label": label }, ...content, this.copy);
    this.element = h("div", { class: "gk-card", tabindex: "-1", hidden: true });
  }

  get isOpen() {
    return this.openCard.band !== null;
  }

  // Whether the user has opened a card that this panel has not drawn yet.
  get isNew() {
    return this.isOpen && this.#seenOpenings !== this.openCard.openings;
  }

  // -- user input

  /** @type {(event: KeyboardEvent) => boolean} Returns whether the card has handled the key. */
  key(event) {
    const { openCard } = this;
    const { player } = this.options;
    if (!this.isOpen || event.defaultPrevented || event.shiftKey) return false;

    const button = /** @type {Element} */ (event.target).closest("button");
    if (event.key in ARROWS && openCard.steps.length) {
      this.#select(Math.max(0, openCard.current + ARROWS[event.key]));
      if (this.steps.contains(button)) this.steps.children[openCard.current]?.focus();
    } else if (event.key === "PageUp") this.#go("earlier");
    else if (event.key === "PageDown") this.#go("later");
    else if (event.key === " " && !button && !this.element.hidden && player?.isOffered) player.toggle();
    else return false;

    event.preventDefault();
    return true;
  }

  // Stops the replay or, if there is none, closes the card. Returns whether a card was open.
  escape() {
    const { player } = this.options;
    if (!this.isOpen) return false;

    if (player?.isActive) player.toggle();
    else this.dismiss();
    return true;
  }

  dismiss() {
    this.openCard.close();
    this.options.onDismiss?.();
  }

  /** @param {number} index */
  #select(index) {
    this.#showsOpening = false;
    this.#revealed = "";
    this.openCard.select(index);
    this.#revealCurrentStep(); // Nothing is redrawn if this step was selected already.
  }

  /** @param {"earlier" | "later"} direction */
  #go(direction) {
    const band = this.openCard.neighbours[direction];
    if (band) this.openCard.openAndRewind(band);
  }

  /** @param {MouseEvent} event */
  #zoom(event) {
    if (event.detail > 1) return; // This is a double click on Explain, which was in the same position.

    const { band, card } = this.openCard;
    this.openCard.close();
    // The outage may have ended since its card was opened.
    if (band) this.options.zoomTo?.(card ? { ...band, end: card.end, open: card.is_ongoing } : band);
  }

  async #copyMarkdown() {
    const hasCopied = await copyText(this.openCard.card?.markdown ?? "", this.element);
    setText(this.copy, hasCopied ? "Copied" : "The browser did not allow copying");
    setTimeout(() => setText(this.copy, COPY), FEEDBACK_MILLISECONDS);
  }

  #toggleFaults() {
    this.#showsAllFaults = !this.#showsAllFaults;
    this.#fittedSize = "";
    this.#collapseIfLong();
  }

  // -- drawing

  /** @param {boolean} isCovered whether the widget shows something else in the card's place */
  draw(isCovered = false) {
    const { openCard, element, isNew } = this;
    const { band, card } = openCard;
    if (!band || isCovered) return this.#hide();

    if (element.hidden) element.append(this.header, this.body);
    element.hidden = false;
    if (isNew) this.#reset();
    if (this.#written !== (card ?? band)) this.#write(band, card);
    setText(this.status, card ? "" : openCard.source.status());

    const { earlier, later } = openCard.neighbours;
    this.pager.hidden = !earlier && !later;
    this.earlier.disabled = !earlier;
    this.later.disabled = !later;

    this.#drawPlayer();
    this.#markCurrentStep();
    this.#askForHeight();
    this.#collapseIfLong();
    this.#revealCurrentStep();
  }

  #hide() {
    const { element } = this;
    if (element.hidden) return;

    // Keep the focus in the widget, or the next key would go to the notebook.
    if (element.matches(":focus-within")) element.parentElement.closest("[tabindex]").focus({ preventScroll: true });
    element.hidden = true;
    element.replaceChildren();
    this.#revealed = "";
  }

  #reset() {
    this.#seenOpenings = this.openCard.openings;
    this.#showsAllFaults = false;
    this.#showsOpening = true;
    this.#written = null;
    this.#revealed = "";
    this.body.scrollTop = 0;
    this.element.focus({ preventScroll: true });
  }

  /** @type {(band: Band, card: Card | null) => void} */
  #write(band, card) {
    this.#written = card ?? band;
    this.#measuredWidth = 0;
    this.#fittedSize = "";

    setText(this.title, card?.title ?? (band.look === "outage" ? "Outage" : "Client outage"));
    setText(this.when, card?.when ?? `from ${formatTime(band.start)}`);
    setData(this.element, { ongoing: band.look === "outage" && (card?.is_ongoing ?? band.open) });
    this.cause.replaceChildren(...textNodes(card?.cause ?? [`Cause: ${band.why}.`]));
    this.copy.hidden = !card;

    const notes = card?.notes ?? [];
    this.alarms.replaceChildren(...notes.filter((note) => note.is_alarm).map(noteRow));
    this.notes.replaceChildren(...notes.filter((note) => !note.is_alarm).map(noteRow));
    this.bar.replaceChildren(...(card ? phaseBars(card, (index) => this.#select(index)) : []));
    this.faults.replaceChildren(...(card?.faults.map((fault) => faultRow(card, fault)) ?? []));
    this.faultBlock.hidden = !card?.faults.length;
    this.#writeSteps();
  }

  // The card of an outage in progress is rewritten often. Its buttons are reused, or they would lose clicks and focus.
  #writeSteps() {
    const { openCard, steps: list } = this;
    while (list.children.length > openCard.steps.length) list.lastChild.remove();
    for (const [index, step] of openCard.steps.entries()) {
      if (!list.children[index]) list.append(h("button", { type: "button", onclick: () => this.#select(index) }));
      const button = list.children[index];
      button.replaceChildren(...stepParts(step, index));
      button.disabled = !openCard.canSelect(index);
      button.title = button.disabled ? "The events of this step are too old to be shown" : "";
    }
  }

  #drawPlayer() {
    const { steps } = this.openCard;
    const { isOffered = false, isActive = false, unfinishedStep = null } = this.options.player ?? {};
    this.playerRow.hidden = !steps.length;
    this.watch.hidden = !isOffered && !isActive;
    setText(this.watch, isActive ? "Stop" : "Watch");
    setAttribute(this.watch, "title", isActive ? "Stop (Escape)" : "Replay from this step in slow motion (space)");
    setData(this.element, { watching: isActive });

    this.noticeLine.hidden = unfinishedStep === null;
    if (unfinishedStep === null) return;
    setText(this.notice, `Step ${unfinishedStep + 1} is too long to play in full.`);
    setText(this.proceed, `Watch from step ${unfinishedStep + 2}`);
    this.proceed.hidden = unfinishedStep + 1 === steps.length;
  }

  #markCurrentStep() {
    const { card, current, cursor } = this.openCard;
    for (const [index, button] of [...this.steps.children].entries())
      setAttribute(button, "aria-current", index === current && "step");

    const time = cursor.time();
    setData(this.bar, { cursor: current >= 0 });
    if (card && time !== null) this.bar.style.setProperty("--gk-cursor", `${percentAt(card, time)}%`);
  }

  get #firstStepBottom() {
    const first = /** @type {HTMLElement | null} */ (this.steps.firstElementChild);
    return first ? first.offsetTop + first.offsetHeight : 0;
  }

  // The height suits all steps, so that the host does not change its layout whenever another one is selected.
  #askForHeight() {
    const { element, header, playerRow, steps, faults, moreFaults } = this;
    const isOpeningHidden = !header.offsetHeight; // A dashboard hides it during a replay.
    if (isOpeningHidden || element.offsetWidth === this.#measuredWidth) return;

    this.#measuredWidth = element.offsetWidth;
    this.#fittedSize = "";
    this.cause.after(this.alarms);
    setData(steps, { collapsed: false });
    faults.hidden = faults.children.length > MAX_FIXED_FAULTS;
    moreFaults.hidden = !faults.hidden;

    const buttons = /** @type {HTMLElement[]} */ ([...steps.children]);
    const alone = buttons.map((button) => playerRow.offsetHeight + button.offsetHeight);
    const height = header.offsetHeight + Math.max(this.#firstStepBottom, ...alone) + SPARE_PIXELS;
    /** @type {HTMLElement | null} */ (element.closest(".gk"))?.style.setProperty("--gk-card-height", `${height}px`);
  }

  #collapseIfLong() {
    const { body, steps, faults, moreFaults } = this;
    const size = [body.offsetWidth, body.offsetHeight].join();
    if (size === this.#fittedSize) return;

    this.#fittedSize = size;
    const { scrollTop } = body;
    const overflows = () => steps.offsetTop + steps.offsetHeight > body.clientHeight + 1;
    this.cause.after(this.alarms);
    setData(steps, { collapsed: false });
    faults.hidden = false;
    moreFaults.hidden = true;

    if (faults.children.length > MAX_FIXED_FAULTS && overflows()) {
      faults.hidden = !this.#showsAllFaults;
      moreFaults.hidden = false;
      setText(moreFaults, faults.hidden ? `Show all ${faults.children.length}` : "Hide");
    }
    // The title reports lost writes too, so their details can make way for the first step.
    if (this.#firstStepBottom > body.clientHeight + 1) steps.after(this.alarms);
    setData(steps, { collapsed: overflows() });
    body.scrollTop = scrollTop;
  }

  // This scrolls only the card. `scrollIntoView` would scroll the notebook as well.
  #revealCurrentStep() {
    const { body, playerRow } = this;
    const { current } = this.openCard;
    const button = this.steps.children[current];
    const isPlaying = Boolean(this.options.player?.isActive);
    const wanted = [current, isPlaying, this.noticeLine.hidden, body.offsetHeight, button?.offsetHeight].join();
    if (!button || wanted === this.#revealed) return;

    this.#revealed = wanted;
    const lowest = button.offsetTop + button.offsetHeight - body.clientHeight;
    const highest = button.offsetTop - playerRow.offsetHeight;
    // With the first step, as much as possible of the opening is shown. If the two do not fit together, the opening has
    // priority until the user selects a step or starts a replay.
    const preferred = current === 0 ? 0 : body.scrollTop;
    this.#showsOpening &&= current === 0 && !isPlaying;
    body.scrollTop = this.#showsOpening ? 0 : Math.min(highest, Math.max(lowest, preferred));
  }
}
