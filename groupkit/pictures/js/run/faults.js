// The lasting faults of a peer, in its menu and on the ring. Python describes them: see groupkit/sim/verbs.py.

/** @typedef {{name: string, faults?: Record<string, string>}} Peer `faults`: verb -> label */
/** @typedef {[text: string, verb: string, ...args: unknown[]]} Call */

/** @param {Peer} peer */
export const isFrozen = ({ faults = {} }) => "freeze" in faults;

/**
 * Of the faults for which the ring has no sign of their own.
 * @param {Peer} peer
 */
export const faultLabels = ({ faults = {} }) => Object.values({ ...faults, freeze: "" }).filter(Boolean);

/**
 * Items for the menu of a peer: each fault, or its undo while it lasts. Faults with the same undo share one item.
 * @param {{meta: {menu: {verb: string, usual: boolean, cause: Call, undo?: Call}[]}, call: (verb: string, ...args: unknown[]) => void}} store
 * @param {Peer} peer
 * @param {boolean} [main] true: only the usual faults and each undo; false: only the others
 */
export function faultItems(store, { name, faults = {} }, main = undefined) {
  const items = store.meta.menu.filter(({ verb, usual, undo }) => main !== !(usual || (undo && verb in faults)));
  const calls = items.map(({ verb, cause, undo }) => (undo && verb in faults ? undo : cause));
  return [...new Map(calls.map(([text, verb, ...args]) => [text, () => store.call(verb, name, ...args)]))];
}
