// The form behind *Write* and *Read*. The kernel decides which fields it has, and converts and validates their texts;
// see dashboard/forms/.

import { h, setAttribute, setText } from "../../groupkit/pictures/js/base/drawing.js";

/** @import {Store} from "../../groupkit/pictures/js/run/store.js" */
/** @typedef {{name: string, value: string, placeholder: string, description: string, choices: string[], suggestions: string[]}} Field */
/** @typedef {{key: string, title: string, fields: Field[]}} Template */
/** @typedef {{request?: string, state: string, text: string, is_cut?: boolean}} Line a line of text below the fields */

/** @type {Record<string, string>} */
const MODE_NAMES = { write: "Write", strong: "Strong read", weak: "Weak read" };

export class RequestForm {
  /**
   * @param {Store} store
   * @param {() => void} requestDraw
   */
  constructor(store, requestDraw) {
    this.store = store;
    this.requestDraw = requestDraw;
    /** @type {{templates: Template[], advice: string} | null} */
    this.offer = null;
    /** @type {{text: string, field: string | null} | null} */
    this.refusal = null; // why the kernel did not submit the latest input
    /** @type {Map<string, string>} */
    this.drafts = new Map(); // what the user has typed or chosen, so that it survives a change of mode
    /** @type {{lines: Line[], shortened: string} | null} */
    this.full = null; // the whole results, and the JSON of the shortened outcomes that they replace
    this.takesFocus = false;
    this.offerRequestedFor = "";

    this.mode = h("select", { "aria-label": "Write or read", "data-do": "mode", onchange: () => this.changeMode() });
    this.kind = h("select", { "aria-label": "Kind of request", "data-do": "kind", onchange: () => this.changeKind() });
    this.kind.hidden = true;
    this.peer = h("select", { "aria-label": "Peer that receives the request", "data-do": "receiver" });
    this.inputs = h("div", { class: "gk-form-fields" });
    this.send = h("button", { type: "button", "data-do": "send" }, "Send");
    this.send.addEventListener("click", (/** @type {MouseEvent} */ event) => {
      if (event.detail < 2) this.submit(); // A double click sends one request.
    });
    this.showAll = h("button", { type: "button", class: "gk-form-more", "data-do": "show-all", hidden: true });
    this.showAll.addEventListener("click", () => this.toggleFullOutcomes());
    this.controls = h("fieldset", {}, this.mode, this.kind, this.inputs, this.peer, this.send);
    this.lines = h("div", { class: "gk-form-lines", role: "status" });
    const close = h("button", { type: "button", class: "gk-quiet", "aria-label": "Close the form" }, "×");
    close.addEventListener("click", () => this.close());
    // It is not a <form>, because a sandboxed page may not be allowed to submit one.
    const attributes = { class: "gk-form", role: "group", "aria-label": "Send a request", hidden: true };
    this.element = h("div", attributes, this.controls, close, this.lines, this.showAll);
    this.element.addEventListener("keydown", (/** @type {KeyboardEvent} */ event) => this.key(event));
    this.element.addEventListener("pointerenter", () => this.requestOffer()); // a running cell may have added requests
  }

  get isOpen() {
    return !this.element.hidden;
  }

  // Strong and weak reads have the same templates.
  get side() {
    return this.mode.value === "write" ? "write" : "read";
  }

  get template() {
    return this.offer?.templates.find(({ key }) => key === this.kind.value);
  }

  /**
   * @param {string} mode
   * @param {string} peer the peer that receives the request, or "" for the leader
   */
  open(mode, peer = "") {
    this.element.hidden = false;
    this.drawSelectors();
    this.mode.value = mode;
    this.peer.value = peer;
    this.takesFocus = true;
    this.changeMode();
  }

  close() {
    if (this.element.matches(":focus-within")) this.element.closest(".gk").focus({ preventScroll: true });
    this.element.hidden = true;
    this.requestDraw();
  }

  changeMode() {
    this.offer = this.refusal = null;
    this.offerRequestedFor = "";
    this.requestDraw();
  }

  changeKind() {
    this.drafts.set(this.side, this.kind.value);
    this.refusal = null;
    this.drawFields();
    this.requestDraw();
  }

  requestOffer() {
    const mode = this.mode.value;
    this.store.queryInBackground({ do: "form", mode }, (/** @type {any} */ offer) => {
      if (mode === this.mode.value) this.offer = offer;
    });
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    const runsCell = event.shiftKey || event.ctrlKey || event.metaKey || event.altKey;
    if (event.key !== "Enter" || runsCell || event.isComposing || !(event.target instanceof HTMLInputElement)) return;
    event.preventDefault();
    if (!event.repeat) this.submit();
  }

  submit() {
    if (!this.template) return;
    const texts = Object.fromEntries(this.fieldElements().map(({ name, value }) => [name, value]));
    const request = { do: "send", mode: this.mode.value, peer: this.peer.value, template: this.template.key, texts };
    this.drafts.set(this.side, this.template.key);
    this.refusal = this.full = null;
    // The callback runs only if the kernel refuses the input. The outcome of a request arrives with the updates.
    this.store.query(request, (/** @type {any} */ refusal) => {
      this.refusal = refusal;
      this.takesFocus = true;
    });
    this.requestOffer();
  }

  get showsFullOutcomes() {
    return this.full?.shortened === JSON.stringify(this.store.outcomes);
  }

  toggleFullOutcomes() {
    if (this.showsFullOutcomes) this.full = null;
    else {
      const shortened = JSON.stringify(this.store.outcomes);
      this.store.query({ do: "outcomes" }, (/** @type {any} */ { outcomes }) => {
        this.full = { lines: outcomes, shortened };
      });
    }
    this.requestDraw();
  }

  /** @returns {HTMLInputElement[]} */
  fieldElements() {
    return [...this.inputs.querySelectorAll("input, select")];
  }

  draw() {
    const { store } = this;
    if (this.isOpen && (store.ended || store.hasStopped || store.meta.explanation)) this.close();
    if (!this.isOpen) return;
    const situation = `${store.fork} ${store.cells} ${store.paused}`; // a cell may have sent a new kind of request
    if (situation !== this.offerRequestedFor) this.requestOffer();
    this.offerRequestedFor = situation;

    this.controls.disabled = store.isReadOnly;
    this.drawSelectors();
    this.drawFields();
    this.send.disabled = !this.template;
    this.drawLines();
    if (this.takesFocus && this.offer) this.focus();
  }

  focus() {
    this.takesFocus = false;
    const fields = this.fieldElements();
    const invalid = fields.find(({ name }) => name === this.refusal?.field);
    const field = invalid ?? fields.find(({ value }) => !value) ?? fields[0];
    (field ?? this.send).focus({ preventScroll: true });
    field?.select?.();
  }

  drawSelectors() {
    const { meta, latest } = this.store;
    const modes = meta.form.modes.map((/** @type {string} */ mode) => [mode, MODE_NAMES[mode]]);
    const peers = meta.form.peers.map((/** @type {string} */ name) => [name, `at ${name}`]);
    setOptions(this.mode, modes);
    setOptions(this.peer, [["", latest.hasLeaders() ? "at the leader" : "at any peer"], ...peers]);
  }

  drawFields() {
    if (!this.offer) return; // the previous fields stay until the kernel responds, so that nothing jumps
    const kinds = this.offer.templates.map(({ key, title }) => [key, title]);
    setOptions(this.kind, kinds, this.drafts.get(this.side));
    this.kind.hidden = kinds.every(([key]) => key === "");

    const fields = this.template?.fields ?? [];
    const shape = [this.side, this.kind.value, fields.map(({ name, choices }) => [name, choices])];
    setChildren(this.inputs, shape, () => fields.map((field) => this.makeField(field)));
    for (const [position, input] of this.fieldElements().entries()) {
      const { name, placeholder, suggestions } = fields[position];
      setAttribute(input, "aria-invalid", name === this.refusal?.field);
      if (!input.list) continue;
      setAttribute(input, "placeholder", placeholder);
      setChildren(input.list, suggestions, () => suggestions.map((value) => h("option", { value })));
    }
  }

  /** @param {Field} field */
  makeField({ name, value, description, choices }) {
    const key = JSON.stringify([this.side, this.kind.value, name]);
    const list = h("datalist", { id: `gk-${Math.random().toString(36).slice(2)}` });
    const input = choices.length
      ? h("select", { name }, ...choices.map((choice) => h("option", { value: choice }, choice)))
      : h("input", { name, type: "text", list: list.id, autocomplete: "off", spellcheck: "false" });
    input.value = this.drafts.get(key) ?? value;
    input.addEventListener("input", () => {
      this.drafts.set(key, input.value).set(this.side, this.kind.value);
      this.refusal = null;
      this.requestDraw();
    });
    return h("label", { title: `${name}: ${description}` }, h("span", {}, name), input, list);
  }

  /** @returns {Line[]} */
  currentLines() {
    const { store, refusal, offer } = this;
    if (store.isReadOnly) return [{ state: "note", text: "This is the past. Press Back to now to send a request." }];
    if (refusal) return [{ state: "failed", text: `Not sent: ${refusal.text}` }];
    if (!offer && !this.kind.length) return [{ state: "note", text: "Waiting for the kernel…" }];
    if (offer?.advice) return [{ state: "note", text: offer.advice }];
    if (!store.outcomes.length) return [{ state: "note", text: "Press Enter to send. The result appears here." }];
    if (this.full && this.showsFullOutcomes) return this.full.lines;
    const isPaused = store.paused && !store.autopause?.waiting;
    return store.outcomes.map((/** @type {Line} */ line) =>
      line.state === "waiting" && isPaused ? { ...line, text: "waiting: the clock is paused" } : line,
    );
  }

  drawLines() {
    const lines = this.currentLines();
    const isFull = lines === this.full?.lines;
    setAttribute(this.lines, "data-full", isFull);
    this.showAll.hidden = !isFull && !lines.some((line) => line.is_cut);
    setText(this.showAll, isFull ? "Show less" : "Show all");
    setChildren(this.lines, lines, () =>
      lines.map(({ request, state, text }) =>
        h("div", { "data-outcome": state, title: text }, request ? `${request} → ` : null, h("span", {}, text)),
      ),
    );
  }
}

/** @type {WeakMap<Element, string>} */
const shownData = new WeakMap();

/**
 * Replaces the children of `element` only if `data` has changed, which preserves the focus and any open list.
 * @param {Element} element
 * @param {unknown} data
 * @param {() => Element[]} makeChildren
 */
function setChildren(element, data, makeChildren) {
  const text = JSON.stringify(data);
  if (shownData.get(element) !== text) element.replaceChildren(...makeChildren());
  shownData.set(element, text);
}

/**
 * @param {HTMLSelectElement} select
 * @param {string[][]} options the value and the text of each option
 * @param {string | null} chosen the value to select if the options change. If it is not among them, the first one is.
 */
function setOptions(select, options, chosen = select.value || null) {
  setChildren(select, options, () =>
    options.map(([value, text]) => h("option", { value, selected: value === chosen }, text)),
  );
}
