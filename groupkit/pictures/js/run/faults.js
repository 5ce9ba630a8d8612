// Provides the labels and menu items for a peer's ongoing faults. A *verb* is the name of a fault or a repair, such as
// "freeze". The verbs are described in groupkit/sim/verbs.py.

import { PAUSE_NAMES } from "../base/constants.js";

/** @typedef {{name: string, faults?: Record<string, string>}} Peer `faults` maps each verb to its label. */
/** @typedef {[text: string, verb: string, ...args: unknown[]]} Call */

/** @type {(verb: string) => boolean} */
const pauses = (verb) => verb in PAUSE_NAMES;

/** @param {Peer} peer */
export const isFrozen = ({ faults = {} }) => Object.keys(faults).some(pauses);

/**
 * Returns the labels of a peer's faults, except for a pause, which has its own symbol in the ring.
 * @param {Peer} peer
 */
export const faultLabels = ({ faults = {} }) =>
  Object.keys(faults)
    .filter((verb) => faults[verb] && !pauses(verb))
    .map((verb) => faults[verb]);

/**
 * Returns the items for a peer's menu, as [text, callback]. Each fault has an item that causes it or, while the fault
 * is active, undoes it. Faults that are undone in the same way share one item.
 * @param {{meta: {menu: {verb: string, usual: boolean, cause: Call, undo?: Call}[]}, call: (verb: string, ...args: unknown[]) => void}} store
 * @param {Peer} peer
 * @param {boolean} [main] true for only the `usual` faults and the undo items, false for only the others. By default,
 *   all items are returned.
 */
export function faultItems(store, { name, faults = {} }, main = undefined) {
  const items = store.meta.menu.filter(({ verb, usual, undo }) => main !== !(usual || (undo && verb in faults)));
  const calls = items.map(({ verb, cause, undo }) => (undo && verb in faults ? undo : cause));
  return [...new Map(calls.map(([text, verb, ...args]) => [text, () => store.call(verb, name, ...args)]))];
}
