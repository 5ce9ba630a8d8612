// Compares the commands that different logs have at one index, and shortens them so that differences stay visible.

import { entryAt } from "../run/state.js";

/** @import {Log} from "../run/log_facts.js" */
/** @typedef {{full: string, preferred: string, words: string[]}} Command See `CommandTexts` in command_labels.py. */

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
 * Returns the texts of the users' commands in these logs and their discarded entries, by the full text.
 * @type {(logs: (Log & {discard?: {entries: any[][]}})[]) => Map<string, Command>}
 */
export function commandsIn(logs) {
  /** @type {Map<string, Command>} */
  const commands = new Map();
  for (const { entries, discard } of logs) {
    for (const [, full, , , labels] of [...entries, ...(discard?.entries.map((entry) => entry.slice(1)) ?? [])]) {
      if (labels && !commands.has(full)) commands.set(full, { full, preferred: labels[0], words: labels.slice(1) });
    }
  }
  return commands;
}

/** @type {(command: Command) => Command} */
export const withoutName = ({ full, words: [, ...words] }) => ({ full, preferred: words.join(" "), words });

/**
 * Returns a label that `fits`, by the rule of `command_label` in timeline/command_labels.py. Among the labels that
 * distinguish `own` from its `rivals`, it prefers fields that also fit for its `neighbours` in the log and vary among
 * them, so that similar commands show the same fields.
 * @type {(own: Command, rivals: Command[], neighbours: Command[], fits: (text: string) => boolean) => string}
 */
export function fitLabel(own, rivals, neighbours, fits) {
  const others = rivals.filter(({ full }) => full !== own.full);
  if (fits(own.preferred) && others.every(({ preferred }) => preferred !== own.preferred)) return own.preferred;

  /** @type {(textOf: (command: Command) => string) => string} */
  const shortened = (textOf) =>
    fits(textOf(own)) ? textOf(own) : (shortenUnlike(textOf(own), others.map(textOf), fits) ?? textOf(own));
  if (!own.words.length || others.some(({ words }) => words.join("\n") === own.words.join("\n")))
    return shortened(({ full }) => full);

  const choices = [];
  for (let start = 0; start < own.words.length; start++) {
    for (let end = start + 1; end <= own.words.length; end++) {
      const textOf = (/** @type {Command} */ { words }) => words.slice(start, end).join(" ");
      const toldApart = others.filter((one) => textOf(one) !== textOf(own)).length;
      const [isShort, alike] = [fits(textOf(own)), neighbours.map(textOf)];
      const variety = isShort ? new Set(alike.filter(fits)).size : 0;
      const merits = [toldApart, Number(isShort), variety, end - start, Number(start > 0)];
      if (isShort || end === start + 1) choices.push({ textOf, merits });
      if (!isShort) break;
    }
  }
  choices.sort((one, other) => other.merits.map((merit, rank) => merit - one.merits[rank]).find(Boolean) ?? 0);
  return shortened(choices[0].textOf);
}

/**
 * Returns the result that a client had received for an entry by `time`, or "". See `RowWriter` in json_data.py.
 * @type {(rows: any[][], time: number, index: number, term: number) => string}
 */
export function resultOf(rows, time, index, term) {
  const isWanted = (/** @type {any[]} */ [at, kind, , ofIndex, ofTerm]) =>
    kind === "result" && ofIndex === index && ofTerm === term && at <= time;
  const results = rows.filter(isWanted);
  // Two leaders of one term can commit different entries at the same index.
  return results.length === 1 ? results[0].at(-1) : "";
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
