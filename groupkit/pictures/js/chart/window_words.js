// Describes a part of a run, such as the window of a TimelinePlot: what happened in it, and what has happened since. A
// `Stretch` is its time range. Times are in virtual seconds.

import { formatTime, plural } from "../base/drawing.js";
import { durationText, textsOf } from "../base/shapes.js";

/** @import {Band, Content} from "./chart_layout.js" */
/**
 * `text` goes in the headline, and `detail` is a sentence for the line below it.
 * @typedef {{kind: "damage" | "outage" | "wait" | "none", text: string, isRed: boolean, detail: string}} Finding
 */
/** @typedef {{low: number, high: number}} Stretch */

/** @param {string} text */
const capitalised = (text) => text[0].toUpperCase() + text.slice(1);

/** @type {(period: {start: number, end: number}, stretch: Stretch) => number} */
const secondsInside = ({ start, end }, { low, high }) => Math.min(end, high) - Math.max(start, low);

/**
 * Returns the bands that overlap a time range. If the clock was paused at a fault, its outage has no length yet.
 * @type {(bands: Band[], stretch: Stretch) => Band[]}
 */
export const bandsIn = (bands, stretch) =>
  bands.filter((band) => secondsInside(band, stretch) > 0 || (band.open && band.end === stretch.high));

/**
 * Formats a time range, such as "17.5 to 31.0 s", with enough digits to tell its two ends apart.
 * @type {(stretch: Stretch) => string}
 */
export function stretchText({ low, high }) {
  const digits = high > low ? Math.min(6, Math.max(1, Math.ceil(1 - Math.log10(high - low)))) : 1;
  return `${low.toFixed(digits)} to ${high.toFixed(digits)} s`;
}

/**
 * Returns what happened in a time range, the most serious finding first. Every band must have an `end`, even if it is
 * still open.
 * @type {(content: Content, bands: Band[], stretch: Stretch) => Finding[]}
 */
export function findingsIn(content, bands, stretch) {
  const inside = bandsIn(bands, stretch);
  const outages = inside.filter(({ look }) => look === "outage");
  const waits = inside.filter(({ look }) => look === "stuck");

  const findings = damageIn(content, stretch);
  if (outages.length) findings.push(outageFinding(outages, stretch));
  if (waits.length) findings.push(waitFinding(waits, stretch));
  if (findings.length || !content.leaders) return findings;

  // The time before the first leader does not count as an outage, but "no outage" would be misleading there.
  const hasLeader = content.leaders.some((bar) => secondsInside(bar, stretch) >= 0);
  return [{ kind: "none", text: hasLeader ? "no outage" : "no leader", isRed: false, detail: "" }];
}

/**
 * Returns the findings about lost writes, safety violations and diverged peers.
 * @type {(content: Content, stretch: Stretch) => Finding[]}
 */
function damageIn({ commits, marks, now }, stretch) {
  const isInside = (/** @type {number} */ time) => stretch.low <= time && time <= stretch.high;
  const findings = [];

  const fall = commits?.falls.find(([time]) => isInside(time));
  if (fall) findings.push({ text: "writes were lost", detail: `At ${formatTime(fall[0])}: ${fall[3][0]}.` });

  const violation = marks.find(({ look, start }) => look === "violation" && isInside(start));
  if (violation) {
    const detail = `At ${formatTime(violation.start)}: ${textsOf(violation)[0]}.`;
    findings.push({ text: "safety was violated", detail });
  }

  const periods = (commits?.branches ?? []).map(({ line: [[start]], end }) => ({ start, end: end ?? now }));
  if (periods.some((period) => secondsInside(period, stretch) > 0))
    findings.push({ text: "peers have diverged", detail: "They have committed different entries." });

  return findings.map((finding) => ({ ...finding, kind: "damage", isRed: true }));
}

/** @type {(outages: Band[], stretch: Stretch) => Finding} */
function outageFinding(outages, stretch) {
  const seconds = outages.reduce((sum, outage) => sum + secondsInside(outage, stretch), 0);
  const isCut = outages.some(({ start, end }) => start < stretch.low || end > stretch.high);
  const total = `${durationText(seconds)}${isCut ? " in this window" : outages.length > 1 ? " in all" : ""}`;

  const longest = longestInside(outages, stretch);
  const which = outages.length > 1 ? "The longest, from" : "From";
  return {
    kind: "outage",
    text: `${plural(outages.length, "outage")}, ${total}`,
    isRed: outages.some(({ open, end }) => open && end <= stretch.high),
    detail: `${which} ${formatTime(longest.start)}: ${longest.why}.`,
  };
}

/** @type {(waits: Band[], stretch: Stretch) => Finding} */
function waitFinding(waits, stretch) {
  const longest = longestInside(waits, stretch);
  const { noun, word, start, end, open, why } = longest;
  const lasts = open && end <= stretch.high;
  const ofOne = `a ${noun} ${lasts ? "is" : "was"} ${word}`;

  // One client's waits never overlap, so overlapping waits belong to other clients.
  const others = waits.filter((wait) => wait !== longest && wait.start < end && start < wait.end);
  const areSeveral = others.some(
    (wait) => wait.noun === noun && wait.is_failing === longest.is_failing && (wait.open || !lasts),
  );
  const text = areSeveral ? `${noun}s ${lasts ? "are" : "were"} ${word}` : ofOne;
  return { kind: "wait", text, isRed: false, detail: `${capitalised(ofOne)} from ${formatTime(start)}: ${why}.` };
}

/** @type {(bands: Band[], stretch: Stretch) => Band} */
const longestInside = (bands, stretch) =>
  bands.reduce((one, other) => (secondsInside(other, stretch) > secondsInside(one, stretch) ? other : one));

/**
 * Counts the faults and the won elections after the time `end`. Returns a text such as "Later: 2 faults, 1 election",
 * or "" if there are none.
 * @type {(content: Content, end: number) => string}
 */
export function laterText({ faults, leaders, first }, end) {
  // Count terms rather than bars, because a leader gets a new bar each time it regains its majority.
  const termOf = (/** @type {{leader: string, term: number | null}} */ bar) => `${bar.leader} ${bar.term}`;
  const terms = new Set((leaders ?? []).filter(({ start }) => start > end).map(termOf));
  for (const bar of leaders ?? []) if (bar.start <= end && bar.term !== null) terms.delete(termOf(bar));

  const faultCount = faults.filter(({ start }) => start > end).length;
  const counts = [faultCount && plural(faultCount, "fault"), terms.size && plural(terms.size, "election")];
  const text = counts.filter(Boolean).join(", ");
  return text && `Later: ${end < first ? "at least " : ""}${text}`;
}
