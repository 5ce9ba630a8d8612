// Chooses what the ring says about the state machines: one difference next to a peer, and one state below the ring.

import { counterOf } from "./ring_values.js";

/** @import {Store} from "../run/store.js" */
/**
 * `differenceOf` returns a peer's line, or "" if no difference is known. `lineBelow` takes the peers whose difference
 * matters to the viewer.
 * @typedef {{differenceOf: (peer: any) => string, lineBelow: (differing: any[]) => string}} MachineWords
 */

/**
 * `up` holds the running members, and `furthest` is the leader, or else the peer that has committed the most.
 * `inside` names the number that is shown inside the peers, which another difference takes precedence over.
 * @type {(store: Store, cluster: any, up: any[], furthest: any, inside?: string) => MachineWords}
 */
export function machineWords(store, cluster, up, furthest, inside) {
  const table = up.every(counterOf) ? null : store.states.shown(cluster);
  if (table?.problem === "unknown") return { differenceOf: () => "", lineBelow: () => "State: unknown at this time" };
  if (!table || table.problem) return fromShortTexts(up, furthest);

  // The table of a large state can lag behind the ring.
  const differenceAt = (/** @type {any} */ { name, committed }) => {
    const differences = table.indexes[name] === committed ? table.differences[table.variants[name]] : undefined;
    return differences?.find((difference) => difference.name !== inside) ?? differences?.[0];
  };
  return {
    differenceOf: (peer) => differenceAt(peer)?.line ?? "",
    lineBelow(differing) {
      const expected = differing.flatMap((peer) => differenceAt(peer)?.expected ?? []);
      const isCommon = !differing.length && up.every(({ name }) => name in table.variants);
      return stateLine(isCommon ? "" : table.reference, [...new Set([...expected, ...table.summary])]);
    },
  };
}

/**
 * Without a table, only the short texts of `Network.view` are known. They can hide a difference, except in a counter.
 * @type {(up: any[], furthest: any) => MachineWords}
 */
function fromShortTexts(up, furthest) {
  const textsOf = (/** @type {{machine?: string[][]}} */ { machine = [] }) =>
    machine.map(([name, text]) => `${name || "value"} = ${text}`).sort();
  const isCounter = Boolean(counterOf(furthest));
  return {
    differenceOf: (peer) =>
      isCounter && counterOf(peer) && counterOf(peer) !== counterOf(furthest) ? textsOf(peer)[0] : "",
    lineBelow: (differing) =>
      stateLine(up.length > 1 && (differing.length || !isCounter) ? furthest.name : "", textsOf(furthest)),
  };
}

/** @type {(peer: string, texts: string[]) => string} */
const stateLine = (peer, texts) => (texts.length ? `State${peer && ` at ${peer}`}: ${texts.join(", ")}` : "");
