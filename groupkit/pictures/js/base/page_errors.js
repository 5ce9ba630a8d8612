// Tells the user about an exception in the page's own code. Otherwise, the widget would stay blank or stop moving, and
// would seem to be waiting for its kernel.

import { h } from "./drawing.js";

/** @type {WeakMap<object, string>} */
const firstErrors = new WeakMap(); // by store; later errors are usually consequences of the first

/**
 * Calls `action`. If it throws, the error is reported to the browser's console, and is kept for `pageErrorOf`.
 * @param {object} store
 * @param {() => void} action
 */
export function catchPageError(store, action) {
  try {
    action();
  } catch (error) {
    if (!firstErrors.has(store)) firstErrors.set(store, String(error));
    reportError(error);
  }
}

/**
 * Returns the message for the user, or "" if there has been no error.
 * @param {object} store
 */
export function pageErrorOf(store) {
  const error = firstErrors.get(store);
  if (error === undefined) return "";
  return `An error occurred in this page, so the display may be incomplete. This is a bug in groupkit, and does not affect the run. ${error}`;
}

/**
 * Adds the message to the top of `root`, if there is one and it is not there yet.
 * @param {object} store
 * @param {HTMLElement} root
 */
export function showPageError(store, root) {
  const text = pageErrorOf(store);
  if (!text || root.querySelector(".gk-page-error")) return;
  root.prepend(h("div", { class: "gk-page-error", role: "alert" }, text));
  root.dataset.theme ??= "light"; // without a theme, the root is transparent
}
