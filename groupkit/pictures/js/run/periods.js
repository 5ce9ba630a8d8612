// Chooses the time range that a live chart shows for an *incident*: a series of changes without a long pause, such as a
// failover. groupkit/timeline/content/incident_views.py sets the bounds of that range, because it writes its headline.
// Times are in virtual seconds.

import { LEAD_TIMEOUTS, NOW_TIMEOUTS } from "../base/constants.js";
import { clamp } from "../base/drawing.js";

/**
 * See `Headline` in groupkit/timeline/content/headline/text.py.
 * @typedef {{texts: string[], red: string, cause: string, safe: string}} Headline
 */
/**
 * See `Incident` in groupkit/timeline/content/incidents.py.
 * @typedef {object} Incident
 * @property {number} start
 * @property {number} end
 * @property {string} title
 * @property {{start: number, hold: number | null, max_length: number, min_length: number, reach: number}} bounds
 * @property {Headline | null} headline
 * @property {boolean} heads_short_run whether it gives the headline even to a run that is shown whole
 * @property {boolean} is_late_experiment whether it makes the run too long to read whole
 * @property {boolean} [is_comparison] whether it is the period in which a fork is compared with its original
 * @property {boolean} is_busy
 * @property {boolean} is_cut_short
 */
/**
 * A time range of a chart. `incident` is the one that its headline is about, if any, and `focus` is the part of the
 * range that this headline covers, unless that is all of it.
 * @typedef {{low: number, high: number, incident?: Incident, focus?: {low: number, high: number}}} Period
 */
/**
 * The part of a run that a page has, from `first` to `now`. `election` is the election timeout.
 * @typedef {{incidents: Incident[], first: number, now: number, election: number}} Run
 */

/** @type {(period: Period, time: number) => boolean} */
export const contains = ({ low, high }, time) => low <= time && time <= high;

/**
 * Rounds the end of a held period up by less than `maxChange`, so that the reader can look up its numbers in a DataFrame.
 * @type {(time: number, maxChange: number) => number}
 */
export function roundedUp(time, maxChange) {
  const step = 10 ** Math.floor(Math.log10(maxChange));
  return Number((Math.ceil(time / step - 1e-6) * step).toFixed(9));
}

/**
 * Returns the period that shows an incident, like `Bounds.period` in Python. That of the latest incident is extended
 * towards the present.
 * @type {(incident: Incident, run: Run) => Period}
 */
export function periodOf(incident, run) {
  const { incidents, first, now } = run;
  const { start, hold, reach, max_length: maxLength, min_length: minLength } = incident.bounds;
  const end = Math.min(now, hold ?? now);
  const low = Math.min(Math.max(start, end - maxLength), end - minLength);
  const high = incident === incidents.at(-1) ? clamp(reach, end, now) : end;
  return focusedOn(incident, { low: Math.max(first, low), high }, run);
}

/** @type {(incident: Incident, period: Period, run: Run) => Period} Returns the period, headed by the incident. */
export function focusedOn(incident, { low, high }, { incidents }) {
  const next = incidents.find(({ start }) => start > incident.start);
  const end = Math.min(high, next?.start ?? high, incident.bounds.hold ?? high);
  const focus = { low: clamp(incident.start, low, high), high: Math.max(low, end) };
  return focus.low > low || focus.high < high ? { low, high, incident, focus } : { low, high, incident };
}

/**
 * Returns the period of the incident at `time`. If nothing happened then, returns a short period around that time.
 * @type {(time: number, run: Run) => Period}
 */
export function periodAround(time, run) {
  const { incidents, first, now, election } = run;
  const begun = incidents.findLast(({ start }) => start <= time);
  const next = incidents.find(({ start }) => time < start && start <= time + LEAD_TIMEOUTS * election);
  // A time just before an incident belongs to it, unless the previous one has only just ended.
  const incident = begun && time <= begun.end + LEAD_TIMEOUTS * election ? begun : (next ?? begun);
  const ofIncident = incident && periodOf(incident, run);
  if (ofIncident && contains(ofIncident, time)) return ofIncident;

  const length = NOW_TIMEOUTS * election;
  const high = clamp(roundedUp(time + length / 2, election), first + length, now);
  return { low: Math.max(first, high - length), high };
}
