// Reads an update and the size of the ring from each line of its input, draws the ring, and prints its texts.
// tests/pictures/test_ring_values.py runs it.

import { createInterface } from "node:readline";
import { LIGHT } from "../../groupkit/pictures/js/base/palette.js";
import { RingPanel } from "../../groupkit/pictures/js/ring/ring.js";
import { Store } from "../../groupkit/pictures/js/run/store.js";

const CHARACTER_WIDTH = 0.5; // as a multiple of the font size
const LEFT_OF_ANCHOR = { left: 0, center: 0.5, right: 1 }; // as a multiple of the text's width

// Returns a canvas context that only adds each text and its box to `texts`.
function recordingContext(texts) {
  const fontSize = () => Number(/([\d.]+)px/.exec(canvas.font)[1]);
  const canvas = {
    globalAlpha: 1,
    measureText: (text) => ({ width: text.length * CHARACTER_WIDTH * fontSize() }),
    fillText(text, x, y) {
      const { width } = canvas.measureText(text);
      const left = x - width * LEFT_OF_ANCHOR[canvas.textAlign];
      texts.push({ text, box: [left, y - fontSize() / 2, left + width, y + fontSize() / 2] });
    },
  };
  return new Proxy(canvas, { get: (target, name) => target[name] ?? (() => {}) });
}

const element = () => ({
  textContent: "",
  dataset: {},
  style: {},
  append() {},
  appendChild: (child) => child,
  addEventListener() {},
  getAttribute() {},
  setAttribute() {},
  removeAttribute() {},
});

globalThis.document = { createElement: element, addEventListener() {} };
globalThis.window = { matchMedia: () => ({ matches: true }), addEventListener() {} };
globalThis.matchMedia = globalThis.window.matchMedia;
globalThis.ResizeObserver = class {
  observe() {}
};

createInterface({ input: process.stdin }).on("line", (line) => {
  const { frame, width, height, hasStateTab } = JSON.parse(line);
  const store = new Store({ on() {}, send() {} });
  store.receive(frame);
  if (hasStateTab) store.states.reportTab(false);

  const texts = [];
  const panel = new RingPanel(store, () => {});
  Object.assign(panel, { width, height, begin: () => recordingContext(texts) });
  panel.draw({ ...LIGHT, font: "sans-serif" });
  const { spots, radius } = panel.ring;
  console.log(JSON.stringify({ texts, below: panel.shared.textContent, spots: Object.fromEntries(spots), radius }));
});
