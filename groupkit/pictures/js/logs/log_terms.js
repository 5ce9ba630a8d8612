// Finds the terms that the logs panel has to label, because the colours of terms repeat.

import { colourOfTerm } from "../base/shapes.js";

/** @import {Log} from "../run/log_facts.js" */

/**
 * Returns the terms that have the same colour as another term in these logs, or in their discarded entries.
 * @type {(logs: Log[], discarded: [index: number, term: number][]) => Set<number>}
 */
export function termsSharingColour(logs, discarded) {
  const entries = [...logs.flatMap(({ terms }) => terms), ...discarded];
  /** @type {Map<string, number[]>} */
  const byColour = new Map();
  for (const term of new Set(entries.map(([, term]) => term))) {
    if (term) byColour.set(colourOfTerm(term), [...(byColour.get(colourOfTerm(term)) ?? []), term]);
  }
  return new Set([...byColour.values()].filter((terms) => terms.length > 1).flat());
}

/** @type {(terms: number[]) => string} Labels a cell by its terms, which are in ascending order: "t6", or "t1–t6". */
export const termsLabel = (terms) => [...new Set([terms[0], terms.at(-1)])].map((term) => `t${term}`).join("–");
