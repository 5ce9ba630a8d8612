// Shows a widget in full-screen mode, for example in a lecture hall.
//
// The widget keeps the layout that it has in a wide notebook cell, and is enlarged with a single CSS zoom. Lengths
// inside the widget therefore do not change. Only pointer coordinates, `getBoundingClientRect` and canvas pixels have
// to be corrected with `zoomOf` (drawing.js).

import { h } from "./drawing.js";

// The minimum size of the layout, in pixels. On a 1920 × 1080 screen the zoom is 2.5, so 13 px text becomes 32.5 px.
const [WIDTH, HEIGHT] = [768, 432];

// Whether full-screen mode is available. An iframe may forbid it. Browsers that lack `currentCSSZoom` are excluded too,
// because they measure zoomed elements differently.
export const hasFullScreen = () => document.fullscreenEnabled && "currentCSSZoom" in document.body;

/** @param {HTMLElement} root */
export const isFullScreen = (root) => root.matches(":fullscreen");

/** @param {HTMLElement} root */
export function toggleFullScreen(root) {
  if (isFullScreen(root)) {
    document.exitFullscreen();
    return;
  }
  const fit = () =>
    root.style.setProperty("--gk-zoom", String(Math.max(1, Math.min(innerWidth / WIDTH, innerHeight / HEIGHT))));
  root.onfullscreenchange = () => {
    if (isFullScreen(root))
      addEventListener("resize", fit); // the window is resized later
    else removeEventListener("resize", fit);
    fit();
  };
  root.requestFullscreen();
}

// Creates a full-screen button, for a widget that has no menu.
export function fullScreenButton() {
  const button = h("button", {
    type: "button",
    class: "gk-quiet gk-enlarge",
    title: "Full screen",
    "aria-label": "Full screen",
    hidden: !hasFullScreen(),
  });
  button.onclick = () => toggleFullScreen(button.closest(".gk"));
  return button;
}
