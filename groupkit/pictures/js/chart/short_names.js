// Shortens peer names that are too long for the labels of their rows.
//
// All long names are shortened together and in the same way, so that they remain distinct. For example, shortening
// "eu-west-1-db" and "eu-north-1-db" separately could turn both into "eu-…-db". Together, they can become "…west…" and
// "…north…".

const SEPARATORS = /(?<=[-_.:/ ])|(?=[-_.:/ ])/; // Splits a name into words and the separators between them.
const KEPT_AT_EACH_END = [4, 3, 2];

/**
 * Maps each full name to the text to display. A name that already fits is unchanged.
 * @type {(names: string[], fits: (text: string) => boolean) => Map<string, string>}
 */
export function shortNames(names, fits) {
  const long = names.filter((name) => !fits(name));
  const whole = names.filter(fits);
  const works = (/** @type {string[]} */ texts) =>
    texts.every(fits) && new Set([...whole, ...texts]).size === names.length;

  // As a last resort, label the row with the peer's number. The tooltip still shows the name.
  const chosen = waysToShorten(long).find(works) ?? long.map((name) => `#${names.indexOf(name) + 1}`);
  return new Map(names.map((name) => [name, chosen[long.indexOf(name)] ?? name]));
}

/**
 * Returns the possible ways to shorten the names, best first. Each is a list with one text per name.
 * @type {(names: string[]) => string[][]}
 */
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
 * Removes the prefix and the suffix that all names share. Each name is given as a list of pieces (words or characters).
 * In `marked`, the removed parts are replaced by "…".
 * @type {(names: string[][]) => {bare: string[], marked: string[]}}
 */
function differingParts(names) {
  const mostShared = Math.min(...names.map((pieces) => pieces.length)) - 1; // Keep at least one piece of each name.
  const isShared = (/** @type {number} */ place) => names.every((pieces) => pieces.at(place) === names[0].at(place));
  let [before, after] = [0, 0];
  while (before < mostShared && isShared(before)) before++;
  while (before + after < mostShared && isShared(-after - 1)) after++;

  const bare = names.map((pieces) => pieces.slice(before, pieces.length - after).join(""));
  return { bare, marked: bare.map((text) => `${before ? "…" : ""}${text}${after ? "…" : ""}`) };
}
