// Shortens the names of peers that are too long for their rows.
//
// All names are shortened together, and in the same way, so that they stay different. Alone, both "eu-west-1-db" and
// "eu-north-1-db" would become "eu-…-db". Together they become "…west…" and "…north…".

const SEPARATORS = /(?<=[-_.:/ ])|(?=[-_.:/ ])/; // It splits a name into its words and the signs between them.
const KEPT_AT_EACH_END = [4, 3, 2];

/** @type {(names: string[], fits: (text: string) => boolean) => Map<string, string>} by the full name. One that fits stays whole */
export function shortNames(names, fits) {
  const long = names.filter((name) => !fits(name));
  const whole = names.filter(fits);
  const works = (/** @type {string[]} */ texts) =>
    texts.every(fits) && new Set([...whole, ...texts]).size === names.length;

  // As a last resort, a row has the number of its peer. The tooltip has the name.
  const chosen = waysToShorten(long).find(works) ?? long.map((name) => `#${names.indexOf(name) + 1}`);
  return new Map(names.map((name) => [name, chosen[long.indexOf(name)] ?? name]));
}

/** @type {(names: string[]) => string[][]} each way has a text for each name; the best comes first */
function waysToShorten(names) {
  if (!names.length) return [];
  const byEnds = (/** @type {string[]} */ texts) =>
    KEPT_AT_EACH_END.map((kept) => texts.map((text) => ends(text, kept)));
  const words = differingParts(names.map((name) => name.split(SEPARATORS)));
  const letters = differingParts(names.map((name) => [...name]));
  return [...byEnds(names), words.marked, words.bare, letters.marked, ...byEnds(words.bare), ...byEnds(letters.bare)];
}

/** @type {(text: string, kept: number) => string} */
function ends(text, kept) {
  return text.length > 2 * kept + 1 ? `${text.slice(0, kept)}…${text.slice(-kept)}` : text;
}

/**
 * Leaves out the pieces with which all names begin or end. `marked` has "…" in their place.
 * @type {(names: string[][]) => {bare: string[], marked: string[]}}
 */
function differingParts(names) {
  const mostShared = Math.min(...names.map((pieces) => pieces.length)) - 1; // Each name keeps a piece.
  const isShared = (/** @type {number} */ place) => names.every((pieces) => pieces.at(place) === names[0].at(place));
  let [before, after] = [0, 0];
  while (before < mostShared && isShared(before)) before++;
  while (before + after < mostShared && isShared(-after - 1)) after++;

  const bare = names.map((pieces) => pieces.slice(before, pieces.length - after).join(""));
  return { bare, marked: bare.map((text) => `${before ? "…" : ""}${text}${after ? "…" : ""}`) };
}
