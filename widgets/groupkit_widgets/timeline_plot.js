// The parts of a TimelinePlot around its panel: the title, the order of the heading's lines, the height, the download,
// and the scroll after Shift+Enter.

import { formatTime, h, setData, setText } from "../../groupkit/pictures/js/base/drawing.js";
import { downloadPng } from "../../groupkit/pictures/js/frame/png.js";
import { healthOf, healthText } from "../../groupkit/pictures/js/parts/health_line.js";

/** @import {TimelinePanel} from "../../groupkit/pictures/js/tall/timeline_panel.js" */

const USUAL_HEIGHT = 460; // pixels, which a laptop can show together with the next cell
const ABSOLUTE_LENGTH = /^[\d.]+[a-z]+$|^calc\([^%]*$/;

export class PlotFrame {
  /**
   * @param {TimelinePanel} panel
   * @param {HTMLElement} root of the picture
   * @param {HTMLElement} home the widget's element, to which ipywidgets gives the styles of `layout`
   * @param {() => void} requestDraw
   */
  constructor(panel, root, home, requestDraw) {
    this.panel = panel;
    this.root = root;
    this.home = home;
    this.title = h("div", { class: "gk-plot-title" });
    // `home` grows with a plot that does not fit, so another element measures the height that the user has asked for.
    this.ruler = h("div", { class: "gk-plot-ruler" });

    root.prepend(this.title, this.ruler);
    home.classList.add("gk-plot-home");
    panel.downloadButton.addEventListener("click", () => this.download());
    panel.roomForChart = () => this.roomForChart();

    // The chart takes the room that is left when the layout changes, or a line above it.
    this.layoutObserver = new MutationObserver(requestDraw);
    this.layoutObserver.observe(home, { attributeFilter: ["style"] });
    this.sizeObserver = new ResizeObserver(requestDraw);
    this.sizeObserver.observe(root);
  }

  draw() {
    const { title } = this.panel.view;
    setText(this.title, title);
    setData(this.root, { titled: Boolean(title) });
    this.placeHeadline();

    const { height } = this.home.style;
    this.ruler.style.height = ABSOLUTE_LENGTH.test(height) ? height : `${USUAL_HEIGHT}px`;
  }

  // The summary of a past window takes the place of the health line. See also timeline_plot.css.
  placeHeadline() {
    const { headline, heading, isPastWindow } = this.panel;
    setData(this.root, { heading: isPastWindow ? "window" : "health" });

    const line = isPastWindow ? this.root.querySelector(".gk-health") : heading;
    if (headline.parentElement !== line) line?.prepend(headline);
  }

  // The legend and an error stand below the plot for a while, and take nothing from it.
  roomForChart() {
    const { element, box } = this.panel;
    const bottom = element.offsetTop + element.offsetHeight + parseFloat(getComputedStyle(this.root).paddingBottom);
    return this.ruler.offsetHeight - (bottom - box.offsetHeight);
  }

  download() {
    const { store, view, headline, below, drawing, isPastWindow } = this.panel;
    if (!drawing) return;

    const title = { text: view.title, size: 16, colour: "ink", bold: true };
    const healthColour = healthOf(store).level === "stopped" ? "red" : "soft";
    const health = { text: `At ${formatTime(store.clock())}: ${healthText(store)}`, size: 12, colour: healthColour };
    const settings = { text: store.meta.settings ?? "", size: 12, colour: "soft" };
    const summary = {
      text: headline.textContent,
      size: isPastWindow && !view.title ? 16 : 13,
      colour: headline.querySelector("em") ? "red" : "ink",
      bold: true,
    };
    const detail = { text: below.offsetHeight ? below.textContent : "", size: 12, colour: "ink" };

    const heading = isPastWindow ? [title, summary, settings, detail] : [title, health, settings, summary, detail];
    downloadPng(view.title || "timeline", heading, drawing);
  }

  // Shift+Enter scrolls to the next cell before the output is there, so the output grows out of view. This brings it
  // into view, unless the reader has gone elsewhere.
  reveal() {
    const cell = this.home.closest(".jp-Cell");
    const next = cell?.nextElementSibling;
    const screen = cell?.closest(".jp-WindowedPanel-outer");
    if (!next?.matches(".jp-mod-active") || !screen || runsOtherCells(screen, cell)) return;

    const [plot, nextCell, visible] = [this.root, next, screen].map((one) => one.getBoundingClientRect());
    const readerIsHere = visible.top < nextCell.bottom && plot.top < visible.bottom;
    if (readerIsHere) this.root.scrollIntoView({ block: "nearest" });
  }

  close() {
    this.layoutObserver.disconnect();
    this.sizeObserver.disconnect();
  }
}

/** @type {(notebook: Element, cell: Element | null) => boolean} as during Run All */
const runsOtherCells = (notebook, cell) =>
  [...notebook.querySelectorAll(".jp-InputPrompt")].some(
    (prompt) => prompt.textContent.includes("*") && !cell?.contains(prompt),
  );
