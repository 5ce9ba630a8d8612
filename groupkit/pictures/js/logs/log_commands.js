// Compares the commands that different logs have at one index, and shortens them so that differences stay visible.

import { entryAt } from "../run/state.js";

/** @import {Log} from "../run/log_facts.js" */

const LONGEST_TOLD = 8; // the maximum length of a command that `commandWrittenTwice` returns, in characters

/**
 * Returns the command at `index` for each log that is long enough. An element is undefined if the entry is so old that
 * the page does not have it.
 * @type {(logs: Log[], index: number) => (string | undefined)[]}
 */
export const commandsAt = (logs, index) =>
  logs.filter(({ last }) => last >= index).map((log) => entryAt(log, index)?.[1]);

/**
 * Returns the command at `index` if it is short, is not a no-op, and is the same in all logs that reach that index.
 * Otherwise returns "".
 *
 * The caller passes the index at which the logs differ. Entries with the same command differ only in their colour
 * there.
 * @type {(logs: Log[], index: number) => string}
 */
export function commandWrittenTwice(logs, index) {
  const [command, ...others] = new Set(commandsAt(logs, index));
  if (!command || others.length) return "";
  return command !== "no-op" && command.length <= LONGEST_TOLD ? command : "";
}

/**
 * Shortens `text` until it `fits`, keeping the first character at which it differs from the most similar of `others`.
 * Returns null if none of `others` differs from it.
 * @type {(text: string, others: (string | undefined)[], fits: (text: string) => boolean) => string | null}
 */
export function shortenUnlike(text, others, fits) {
  const places = others.flatMap((other) => (other && other !== text ? [sharedLength(text, other)] : []));
  if (!places.length) return null;

  const place = Math.min(Math.max(...places), text.length - 1);
  for (let length = text.length; length > 1; length--) {
    // The characters after the difference are the most informative, like the 100 in "balance=100". Any remaining space
    // is filled with the characters before it.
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
