// Shows a picture on the full screen, for a lecture hall.
//
// It has the layout of a wide cell, enlarged by one CSS zoom. So lengths inside the picture stay as they are, and only the
// pointer, `getBoundingClientRect` and the pixels of a canvas need `zoomOf`.

import { h } from "./drawing.js";

const [WIDTH, HEIGHT] = [768, 432]; // the least room of the layout: on 1920 × 1080, type of 13 pixels gets 32.5

// A frame may forbid the full screen. Browsers that do not report a zoom also measure differently under it.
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
      addEventListener("resize", fit); // the window grows later
    else removeEventListener("resize", fit);
    fit();
  };
  root.requestFullscreen();
}

// For a picture that has no menu.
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
