// @ts-nocheck
// The panel at the right of a notebook, in JupyterLab and Notebook 7. The dashboard that was shown last stands there,
// beside the text. Elsewhere, in a narrow notebook, and in a box that the user made, a dashboard stays in its cell.

import { h, remember, remembered, setAttribute } from "../../groupkit/pictures/js/base/drawing.js";
import { NOTEBOOK } from "../../groupkit/pictures/js/frame/picture.js";

const NARROW_NOTEBOOK = 640; // pixels
const AGAIN = 2000; // milliseconds that the panel stays without a dashboard: a cell that runs again shows the next one soon
const LEAST_SIDE = 280; // pixels of the panel and
const LEAST_TEXT = 320; // of the text, when the edge is dragged

// The panel of one notebook, and all dashboards in its cells.
export class SidePanel {
  // Null where there is no place for one. `home`: where the cell shows the dashboard; it is on the page.
  static around(home) {
    const notebook = home.closest(NOTEBOOK);
    const inBox = home.parentElement.closest(".widget-container, .jp-OutputArea .jp-OutputArea");
    return notebook && !inBox ? (notebook.groupkitPanel ??= new SidePanel(notebook)) : null;
  }

  constructor(notebook) {
    this.notebook = notebook;
    this.cells = notebook.querySelector(".jp-Notebook");
    this.places = new Set();
    this.chosen = null; // the place whose dashboard is in the panel if there is room
    this.isScrollPending = false; // see `keepPlace`
    this.edge = h("div", { class: "gk-edge", role: "separator", tabindex: "0", "aria-orientation": "vertical", "aria-valuemin": "0", "aria-valuemax": "100",
      "aria-label": "Width of the panel", title: "Drag to change the width. A double click resets it",
      onpointerdown: (event) => this.drag(event), onkeydown: (event) => this.moveEdge(event), ondblclick: () => this.setWidth(null) });
    this.element = h("aside", { class: "gk-side", "aria-label": "The group" }, this.edge);
    this.setWidth(remembered("side-width"));
    this.observer = new ResizeObserver(() => notebook.querySelector(":fullscreen") || this.arrange()); // a move would end it
    this.observer.observe(notebook);
  }

  // The tab of a notebook without a width is hidden: then nothing changes.
  get hasRoom() {
    const { offsetWidth } = this.notebook;
    return offsetWidth ? offsetWidth >= NARROW_NOTEBOOK : this.element.isConnected;
  }

  add(place) {
    this.places.add(place);
    const { chosen } = this;
    const first = !chosen || chosen.closed || (chosen.over && !place.over);
    const takesPanel = first || (place.over === chosen.over && place.shownAt >= chosen.shownAt);
    if (takesPanel && !place.closed) this.chosen = place;
    this.arrange();
  }

  remove(place) {
    this.places.delete(place);
    if (this.chosen !== place) return this.arrange();
    if (this.element.isConnected) {
      place.root.inert = true; // the last picture, until the next one is here
      this.element.append(place.root);
    }
    setTimeout(() => this.empty(place), AGAIN);
  }

  // The panel closes if this dashboard is still the one for it.
  empty(place) {
    if (this.chosen !== place) return;
    this.chosen = null;
    this.arrange();
  }

  // `beside`: whether the reader wants this dashboard, and those to come, in the panel.
  choose(place, beside) {
    remember("side", beside);
    this.chosen = place;
    this.arrange();
    place.root.focus({ preventScroll: true });
  }

  // Puts each dashboard where it belongs now.
  arrange() {
    const beside = this.hasRoom && remembered("side") !== false;
    const open = beside && this.chosen !== null;
    const wanted = new Map([...this.places].map((place) => [place, this.whereOf(place, beside)]));
    if (open !== this.element.isConnected || [...wanted].some(([place, where]) => place.where !== where)) {
      this.keepPlace(() => {
        if (!open) this.element.remove();
        else if (!this.element.isConnected) this.notebook.append(this.element);
        this.notebook.toggleAttribute("data-gk-side", open);
        for (const [place, where] of wanted) if (place.where !== where) place.putInto(where);
      });
    }
    this.element.style.top = `${this.cells.offsetTop}px`;
    for (const place of this.places) place.open.hidden = place.where === "side" || !this.hasRoom;
    const clusters = new Set([...this.places].map(({ store }) => store.meta?.cluster?.id));
    for (const place of this.places) place.name.hidden = clusters.size < 2;
    for (const root of this.element.querySelectorAll(":scope > [inert]")) if (root !== this.chosen?.root) root.remove();
  }

  whereOf(place, beside) {
    if (beside && place === this.chosen) return "side";
    return beside && !place.over ? "line" : "cell";
  }

  // The text gets another width or height: the reader's cell stays where it is, or else the first one in view.
  keepPlace(change) {
    const scroller = this.cells.querySelector(".jp-WindowedPanel-outer") ?? this.cells;
    const view = scroller.getBoundingClientRect();
    const topOf = (cell) => cell.getBoundingClientRect().top;
    const visible = [...scroller.querySelectorAll(".jp-Cell")].filter((cell) => topOf(cell) < view.bottom && cell.getBoundingClientRect().bottom > view.top);
    const cell = visible.find((one) => one.matches(".jp-mod-active")) ?? visible[0];
    const before = cell && topOf(cell);
    change();
    if (!cell || this.isScrollPending) return;
    const scrollBack = () => {
      this.isScrollPending = false;
      if (cell.offsetParent) scroller.scrollTop += topOf(cell) - before;
    };
    // With `windowingMode: "full"`, JupyterLab positions the cells itself, and scrolls during the next frame to make up
    // for those above the window. Scrolling before that would count their change twice.
    this.isScrollPending = cell.parentElement.style.position === "absolute";
    if (this.isScrollPending) requestAnimationFrame(() => setTimeout(scrollBack));
    else scrollBack();
  }

  // -- its width ---------------------------------------------------------------------------------------------------

  // `part` of the notebook's width, in percent; null: as at first.
  setWidth(part) {
    const width = Number(part) ? `clamp(${LEAST_SIDE}px, ${Number(part)}%, calc(100% - ${LEAST_TEXT}px))` : null;
    if (width) this.notebook.style.setProperty("--gk-side", width);
    else this.notebook.style.removeProperty("--gk-side");
    setAttribute(this.edge, "aria-valuenow", Math.round(this.part));
    remember("side-width", width && part);
  }

  get part() {
    return (this.element.offsetWidth / this.notebook.offsetWidth) * 100 || 42;
  }

  drag(event) {
    const { edge, notebook } = this;
    event.preventDefault();
    edge.setPointerCapture(event.pointerId);
    edge.onpointermove = ({ clientX }) => {
      const { right, width } = notebook.getBoundingClientRect();
      this.keepPlace(() => this.setWidth(((right - clientX) / width) * 100));
    };
    edge.onpointerup = edge.onpointercancel = () => (edge.onpointermove = null);
  }

  moveEdge(event) {
    const step = { ArrowLeft: 2, ArrowRight: -2 }[event.key];
    if (!step) return;
    this.keepPlace(() => this.setWidth(this.part + step));
    event.preventDefault();
    event.stopPropagation();
  }
}

// Where one dashboard stands: in the panel ("side"), in its cell ("cell"), or only as a button in its cell ("line").
export class Place {
  // `shownAt`: when its cell has shown it. A picture that `hasMenu` offers there to leave the panel.
  constructor(panel, { root, store, hasMenu = false }, home, shownAt) {
    Object.assign(this, { panel, root, store, home, shownAt });
    this.where = "cell";
    this.open = h("button", { type: "button", class: "gk-to-side", "data-do": "to-side", onclick: () => panel.choose(this, true) }, "Show the group beside the text");
    this.leave = h("button", { type: "button", class: "gk-quiet gk-to-cell", "data-do": "to-cell", hidden: hasMenu, title: "Show the group in its cell", "aria-label": "Show the group in its cell", onclick: () => panel.choose(this, false) }, "×");
    this.name = h("div", { class: "gk-title gk-cluster-name" }, store.meta?.cluster?.name ?? "");
    this.home.prepend(this.open);
    panel.add(this);
  }

  // Whether its cluster has ended.
  get over() {
    return Boolean(this.store.ended);
  }

  get closed() {
    return this.store.ended.endsWith("was closed");
  }

  putInto(where) {
    this.where = where;
    if (where === "side") this.panel.element.append(this.root);
    else if (where === "cell") this.home.append(this.root);
    else this.root.remove();
    if (where === "side") this.root.prepend(this.leave, this.name);
    else for (const element of [this.leave, this.name]) element.remove();
  }

  // Called when the cluster has ended. If it was closed by a call, the last picture goes back into its cell.
  ended() {
    this.root.toggleAttribute("data-closed", this.closed);
    if (this.closed) setTimeout(() => this.panel.empty(this), AGAIN);
  }

  close() {
    this.panel.remove(this);
  }
}
