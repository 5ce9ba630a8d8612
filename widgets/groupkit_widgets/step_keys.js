// After a click on *Step*, ← and → move among the steps, whichever tab is open. With Shift, these keys keep their
// other meanings, such as scrolling the logs.

import { stepsOf } from "../../groupkit/pictures/js/run/steps.js";

/** @import {Store} from "../../groupkit/pictures/js/run/store.js" */

/** @type {Record<string, number | undefined>} */
const DIRECTIONS = { ArrowLeft: -1, ArrowRight: 1 };
// A click does not focus a tab, so a focused tab means that the user is choosing one by keyboard.
const WITH_OWN_ARROWS = "input, select, textarea, .gk-menu, .gk-tabs";

/** @type {(root: HTMLElement, store: Store) => void} */
export function listenForStepKeys(root, store) {
  /** @param {KeyboardEvent} event */
  function onKey(event) {
    const direction = DIRECTIONS[event.key];
    const hasModifier = event.shiftKey || event.ctrlKey || event.metaKey || event.altKey;
    if (!direction || hasModifier || !stepsOf(store).takesArrows) return;
    if (event.target instanceof Element && event.target.closest(WITH_OWN_ARROWS)) return;

    stepsOf(store).move(direction);
    event.preventDefault();
    event.stopPropagation();
  }

  root.addEventListener("keydown", onKey, { capture: true });
}
