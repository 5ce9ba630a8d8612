// Builds the heading of a live chart that shows a part of a long run (see run/framing.js): its headline, how long ago
// that was, and the note about problems outside that part. Times are in virtual seconds.

import { ROUNDS_TO_ZERO } from "../base/constants.js";
import { durationText, lengthOf } from "../base/shapes.js";
import { contains } from "../run/periods.js";
import { bandsIn, findingsIn, stretchText } from "./window_words.js";

/** @import {Band, Content} from "./chart_layout.js" */
/** @import {Finding} from "./window_words.js" */
/** @import {Incident, Period} from "../run/periods.js" */
/**
 * `texts` are alternatives, the longest first, and `red` is the part to show in red. `time` is when that happened.
 * @typedef {{texts: string[], red: string, time: number}} Headline
 */

const MAX_NAMED_WAITS = 2; // With more waits than this, a headline counts them.

/** @type {(seconds: number, hasEnded: boolean) => string} Returns a text such as "3 min ago". */
export function ageText(seconds, hasEnded) {
  const when = hasEnded ? "before the end" : "ago";
  if (seconds < 60) return `${Math.max(1, Math.floor(seconds))} s ${when}`;
  if (seconds < 6000) return `${Math.floor(seconds / 60)} min ${when}`;
  return `${(seconds / 3600).toFixed(1)} h ${when}`;
}

/**
 * Capitalises a sentence, unless it begins with the name of a peer or of a link.
 * @type {(text: string, peers: string[]) => string}
 */
export function asSentence(text, peers) {
  const beginsWithName = peers.some((name) => text.startsWith(name) && !/\p{L}/u.test(text.charAt(name.length)));
  const beginsWithArticle = /^a (client|request|rule) /.test(text);
  return beginsWithName && !beginsWithArticle ? text : text.charAt(0).toUpperCase() + text.slice(1);
}

/**
 * Returns the headline of a period. It counts only what happened in that period.
 * @type {(content: Content, bands: Band[], period: Period) => Headline}
 */
export function periodHeadline(content, bands, period) {
  const { low, high, incident } = period;
  const [worst] = findingsIn(content, bands, period);
  if (!incident?.title || incident.start < low) {
    const range = high < content.now ? stretchText(period) : `the last ${durationText(high - low).replace(".0", "")}`;
    const texts = worst ? [`${range}: ${worst.text}`, worst.text] : [range];
    return { texts, red: worst?.isRed ? worst.text : "", time: high };
  }

  const inside = bandsIn(bands, period);
  if (worst?.kind === "outage") {
    const outages = inside.filter(({ look }) => look === "outage");
    return outageHeadline(incident, outages, worst, period);
  }

  const effect = effectText(incident, worst, inside, period);
  const texts = effect ? [`${incident.title}: ${effect}`, worst?.isRed ? effect : incident.title] : [incident.title];
  return { texts, red: worst?.isRed ? effect : "", time: incident.start };
}

/**
 * Describes the effect of an incident without an outage. `waits` are the clients' waits in its period.
 * @type {(incident: Incident, worst: Finding | undefined, waits: Band[], period: Period) => string}
 */
function effectText(incident, worst, waits, { high }) {
  if (worst?.kind === "damage") return worst.text;

  // A slowdown that goes on long after the waits is the main effect.
  const waitsEnd = Math.max(incident.start, ...waits.map(({ end }) => end));
  const isMostlySlow = waitsEnd - incident.start < (Math.min(incident.end, high) - incident.start) / 2;
  if (incident.delays_requests && (isMostlySlow || waits.length > MAX_NAMED_WAITS)) return "requests slowed down";
  if (waits.length > MAX_NAMED_WAITS) return `${waits.length} long waits`;
  return incident.is_minor && !waits.length ? "" : (worst?.text ?? "");
}

/** @type {(incident: Incident, outages: Band[], finding: Finding, period: Period) => Headline} */
function outageHeadline({ start, title, begins_with_fault: beginsWithFault }, outages, finding, { high }) {
  const last = outages[outages.length - 1];
  const length = durationText(lengthOf(last));
  const hasEnded = !last.open && last.end <= high;
  const isOngoing = last.open && last.end <= high;
  /** @type {(texts: string[], red: string, time: number) => Headline} */
  const headline = (texts, red, time) => ({ texts, red: isOngoing ? red : "", time });

  if (last.end < start) {
    const earlier = outages.length > 1 ? finding.text : `outage of ${length}`;
    return headline([`${title}. Earlier: ${earlier}`, title], "", start);
  }
  if (last.start < start) {
    const state = hasEnded ? `an outage of ${length} ended` : `the outage ${isOngoing ? "continues" : "continued"}`;
    return headline([`${title}: ${state}`, state], state, start);
  }
  if (outages.length > 1)
    return headline([`${finding.text}. The latest: ${last.why}`, finding.text], finding.text, last.start);

  let state = "an outage began";
  if (hasEnded) state = `outage of ${length}`;
  else if (isOngoing && lengthOf(last) > ROUNDS_TO_ZERO) state = `outage for ${length} so far`;
  // The incident's title is shorter than the cause, but it can replace the cause only if that fault began the outage.
  const causes = beginsWithFault && last.start === start ? [last.why, title] : [last.why];
  return headline([...causes.map((cause) => `${cause}: ${state}`), state], state, last.start);
}

/**
 * Says where the run's lost writes and safety violation are: "inside" if the period contains all of them, "outside" if
 * it does not, and "" if there are none. `headline` is that of the whole run, which always reports them first.
 * @type {(headline: {kind?: string}, content: Content, period: Period) => "inside" | "outside" | ""}
 */
export function placeOfDamage({ kind }, { commits, marks, first }, period) {
  if (kind !== "loss" && kind !== "violation") return "";

  const violations = marks.filter(({ look }) => look === "violation").map(({ start }) => start);
  const times = [...violations, ...(commits?.falls ?? []).map(([time]) => time)];
  const knowsAll = first === 0 && times.length > 0;
  return knowsAll && times.every((time) => contains(period, time)) ? "inside" : "outside";
}

/**
 * Returns the note about the problems that the chart has stopped following although they have not ended, or "".
 * @type {(content: Content, bands: Band[], incidents: Incident[], period: Period) => string}
 */
export function stillOnNote({ faults, now }, bands, incidents, { high }) {
  const outage = bands.find(({ look, open, start }) => look === "outage" && open && start <= high);
  if (outage) return high < now ? `The outage is still on, for ${durationText(lengthOf(outage))} so far` : "";

  const cutShort = incidents.filter(({ is_cut_short: isCutShort }) => isCutShort);
  const harmful = faults.filter(
    ({ lasts, start }) => lasts && start <= high && cutShort.some((one) => one.start <= start && start <= one.end),
  );
  const waits = bands.filter(({ open, start }) => open && start <= high && high < now);
  const names = new Set(harmful.length ? harmful.map(({ name }) => name) : waits.map(({ note }) => note));
  return names.size ? `Still on: ${[...names].join("; ")}` : "";
}
