// Shows the picture of a LivePlot, and keeps a copy of it in the notebook.

/**
 * Writes the picture into the notebook where the kernel cannot: after the page was loaded again, and in a box.
 * @param {any} model
 * @param {HTMLElement} el
 */
function save(model, el) {
  const cell = el.closest(".jp-Cell");
  const cells = model.widget_manager?.context?.model?.cells;
  if (!(cell instanceof HTMLElement) || !cells || model.get("_shown") * 1000 > performance.timeOrigin) return;
  const outputs = cells.get(Number(cell.dataset.windowedListIndex ?? [...(cell.parentElement?.children ?? [])].indexOf(cell)))?.outputs;
  const output = { output_type: "display_data", data: model.get("_output"), metadata: {} };
  const mark = `data-gk-still="${model.get("_uid")}"`;
  for (let place = 0; place < outputs?.length; place++) {
    if (String(outputs.get(place).data["text/html"]).includes(mark)) return outputs.set(place, output);
  }
  outputs?.add(output);
}

export default {
  /** @param {{model: any, el: HTMLElement}} view */
  render({ model, el }) {
    if (el.matches(".jupyter-widgets-disconnected")) return undefined; // the saved picture is shown instead
    const image = Object.assign(document.createElement("img"), { alt: "A plot of the cluster", className: "gk-live-plot" });
    const error = document.createElement("div");
    const style = document.createElement("style");
    image.style.maxWidth = "100%";
    error.style.color = "var(--jp-error-color1, red)";
    style.textContent = `[data-gk-still="${model.get("_uid")}"] { display: none !important; }`;
    el.append(image, error, style);
    const show = () => {
      const png = model.get("_output")["image/png"];
      error.textContent = model.get("error");
      image.hidden = !png;
      if (!png) return;
      image.src = `data:image/png;base64,${png}`;
      save(model, el);
    };
    const attached = new ResizeObserver(show); // a box gets its place in the cell after its children are drawn
    attached.observe(el);
    model.on("change:_output", show);
    model.on("change:error", show);
    show();
    return () => attached.disconnect();
  },
};
