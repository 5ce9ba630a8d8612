// Shows the picture of a LivePlot, and keeps a copy of it in the notebook.

import { hideStill, pageSaves, saveStill } from "./saved.js";

export default {
  /** @param {{model: any, el: HTMLElement}} view */
  render({ model, el }) {
    if (el.matches(".jupyter-widgets-disconnected")) return undefined; // the saved picture is shown instead
    const image = Object.assign(document.createElement("img"), { alt: "A plot of the cluster", className: "gk-live-plot" });
    const error = document.createElement("div");
    const still = hideStill(model.get("_uid"));
    image.style.maxWidth = "100%";
    error.style.color = "var(--jp-error-color1, red)";
    el.append(image, error);
    const show = () => {
      const png = model.get("_output")["image/png"];
      error.textContent = model.get("error");
      image.hidden = !png;
      if (!png) return;
      image.src = `data:image/png;base64,${png}`;
      if (pageSaves(model)) saveStill(model, el, model.get("_output"));
    };
    const attached = new ResizeObserver(show); // a box gets its place in the cell after its children are drawn
    attached.observe(el);
    model.on("change:_output", show);
    model.on("change:error", show);
    show();
    return () => {
      attached.disconnect();
      still.remove();
    };
  },
};
