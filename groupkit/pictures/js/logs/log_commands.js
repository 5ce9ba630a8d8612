// The commands of different logs at one index: whether they are the same, and how to shorten them if they are not.

import { entryAt } from "../run/state.js";

/** @import {Log} from "../run/log_facts.js" */

const LONGEST_TOLD = 8; // letters of a command

/**
 * The command of each log that reaches `index`. It is undefined if the entry is too old for this page.
 * @type {(logs: Log[], index: number) => (string | undefined)[]}
 */
export const commandsAt = (logs, index) =>
  logs.filter(({ last }) => last >= index).map((log) => entryAt(log, index)?.[1]);

/**
 * The short command that all logs have at the index at which they differ, or "". Its entries differ only in colour.
 * @type {(logs: Log[], index: number) => string}
 */
export function commandWrittenTwice(logs, index) {
  const [command, ...others] = new Set(commandsAt(logs, index));
  if (!command || others.length) return "";
  return command !== "no-op" && command.length <= LONGEST_TOLD ? command : "";
}

/**
 * Shortens `text` until it `fits`, and keeps the first letter in which it differs from the most similar of `others`.
 * Returns null if no other command differs from it.
 * @type {(text: string, others: (string | undefined)[], fits: (text: string) => boolean) => string | null}
 */
export function shortenUnlike(text, others, fits) {
  const places = others.flatMap((other) => (other && other !== text ? [sharedLength(text, other)] : []));
  if (!places.length) return null;

  const place = Math.min(Math.max(...places), text.length - 1);
  for (let length = text.length; length > 1; length--) {
    // What follows the difference says most, as the 100 of "balance=100". The letters before it fill the rest.
    const start = Math.min(place, text.length - length);
    const end = start + length;
    const shown = `${start ? "…" : ""}${text.slice(start, end)}${end < text.length ? "…" : ""}`;
    if (fits(shown)) return shown;
  }
  return `${place ? "…" : ""}${text[place]}`;
}

/** @type {(one: string, other: string) => number} */
function sharedLength(one, other) {
  let length = 0;
  while (length < one.length && one[length] === other[length]) length++;
  return length;
}
