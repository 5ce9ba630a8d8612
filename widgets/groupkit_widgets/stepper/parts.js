// Builds parts of the Stepper widget's interface: the icons, the row for each peer, and the space-time diagram.

import { h, zoomOf } from "../../../groupkit/pictures/js/base/drawing.js";

/** @import { Entry, Peer, Value, View } from "./types.js" */

/** @type {Record<string, string>} */
const ICONS = {
  open: "M2 4l4 4 4-4",
  state: "M4.5 3l3 3-3 3",
  message: "M1 2.5h10v7H1zM1 3l5 3.5L11 3",
  timer: "M6 1a5 5 0 1 0 .01 0M6 3v3l2 1.5",
  request: "M6 1a2.2 2.2 0 1 0 .01 0M1.5 11a4.5 4 0 0 1 9 0z",
  answer: "M1.5 6.5l3 3 6-7",
  refusal: "M6 1a5 5 0 1 0 .01 0M2.5 9.5l7-7",
  lost: "M2.5 2.5l7 7m0-7l-7 7",
  print: "M1.5 3h9m-9 3h9m-9 3h5",
  error: "M6 1l5 10H1zM6 5v2.5m0 1.5v.2",
};

/**
 * @param {string} inside SVG markup, in which the kernel has escaped all text
 * @param {Record<string, string | number>} attributes
 */
function svg(inside, attributes) {
  // As a safeguard against unescaped text, parse the markup in a separate document, where scripts do not run. Then keep
  // only known SVG elements that have no event handlers.
  const element = new DOMParser().parseFromString(`<svg>${inside}</svg>`, "text/html").getElementsByTagName("svg")[0];
  for (const part of element.querySelectorAll("*")) {
    const isShape = part.matches("svg, g, path, line, rect, circle, marker, text, title");
    if (!isShape || part.getAttributeNames().some((name) => name.startsWith("on"))) part.remove();
  }
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
  return element;
}

/** @param {string} kind the kind of an effect or of a choice */
export const icon = (kind) =>
  svg(`<path d="${ICONS[kind] ?? ICONS.state}"/>`, { class: "gk-icon", viewBox: "0 0 12 12", "aria-hidden": "true" });

/**
 * Returns the row for one peer. A Raft peer shows its role, term and log, and clicking the role reveals its other
 * attributes.
 * @param {Peer} peer
 * @param {View} view
 * @param {HTMLElement[]} buttons
 * @param {Set<string>} opened the names of the peers whose attributes are expanded; a click updates this set
 */
export function peerRow({ name, token, role, term, acted, log, values }, { peers, folded }, buttons, opened) {
  const longest = Math.max(1, ...peers.map((peer) => peer.log?.length ?? 0));
  const cells = log ? Array.from({ length: longest }, (_, place) => cell(log[place], folded + place + 1)) : [];
  if (log && folded)
    cells.unshift(
      h("div", { "data-entry": "folded", title: `all logs are equal up to index ${folded}` }, `…${folded}`),
    );
  const toggle = (/** @type {any} */ { currentTarget }) => {
    if (!opened.delete(name)) opened.add(name);
    currentTarget.setAttribute("aria-expanded", String(opened.has(name)));
    reveal(currentTarget.closest(".gk-rows"), currentTarget.closest(".gk-row"));
  };
  const opens = {
    type: "button",
    "aria-expanded": String(opened.has(name)),
    title: `The other attributes of ${name}`,
    onclick: toggle,
  };
  const folds = log && term !== null && values.length > 0;
  const head = folds
    ? h("button", { class: "gk-role", ...opens }, role, icon("open"))
    : h("div", { class: "gk-role" }, role);
  return h(
    "div",
    { class: "gk-row", "data-name": name, "data-role": role, "data-acted": acted },
    h("strong", {}, name),
    svg(token, {
      class: "gk-token",
      viewBox: "-12 -12 24 24",
      role: "img",
      "aria-label": term === null ? name : `term ${term}`,
    }),
    h("div", { class: "gk-values" }, role ? head : null, ...values.map(attribute)),
    h("div", { class: "gk-cells" }, ...cells),
    h("div", { class: "gk-crashes" }, ...buttons),
  );
}

/** @param {Value} what */
function attribute({ name, value, before }) {
  const changed = value !== before;
  // For a Raft peer, the kernel sends None as "–".
  const old = changed && before !== "–" ? [h("span", {}, ` (was ${before})`)] : [];
  return h("div", { "data-changed": changed }, h("span", {}, name), ` ${value}`, ...old);
}

/**
 * @param {Entry | undefined} entry
 * @param {number} index
 */
function cell(entry, index) {
  if (!entry) return h("div", { "data-entry": "missing", title: `the log has no entry at index ${index}` });
  const state = entry.committed ? "committed" : "not committed";
  const title = `index ${index}, term ${entry.term}: ${entry.text} (${state})`;
  return h(
    "div",
    { class: entry.colour, "data-entry": state, title },
    h("span", {}, entry.text === "no-op" ? "–" : entry.label),
  );
}

/**
 * Returns two elements: the peer names, which stay in view during scrolling, and the diagram next to them.
 * @param {View} view
 */
export function diagramOf({ peers, diagram: { svg: inside, lane, width, height } }) {
  return [
    h("div", { style: `line-height: ${lane}px; height: ${height}px` }, ...peers.map(({ name }) => h("div", {}, name))),
    svg(inside, { style: `flex: 1 0 ${width}px; height: ${height}px` }),
  ];
}

/**
 * Scrolls `box` so that `part` is visible, without scrolling any of the elements around `box`.
 * @param {HTMLElement} box
 * @param {Element | null} part
 */
export function reveal(box, part) {
  if (!part) return;
  const [outer, inner] = [box.getBoundingClientRect(), part.getBoundingClientRect()];
  if (inner.top < outer.top || inner.bottom > outer.bottom) box.scrollTop += (inner.top - outer.top) / zoomOf(box);
}
