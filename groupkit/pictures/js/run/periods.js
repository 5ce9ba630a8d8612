// Chooses the time range that a live chart shows for an *incident*: a series of changes without a long pause, such as a
// failover. groupkit/timeline/content/incidents.py finds the incidents, and this module decides only what fits.
//
// The chart follows the present during an incident and for a short while after it. It then *holds* that range. Times
// are in virtual seconds.

import { FOLLOWED_TIMEOUTS, QUIET_TIMEOUTS } from "../base/constants.js";
import { clamp } from "../base/drawing.js";

/**
 * See `Incident` in groupkit/timeline/content/incidents.py.
 * @typedef {object} Incident
 * @property {number} start
 * @property {number} end
 * @property {string} title
 * @property {number[]} causes
 * @property {boolean} begins_with_fault
 * @property {boolean} is_busy
 * @property {boolean} is_minor
 * @property {boolean} delays_requests
 * @property {boolean} is_cut_short
 */
/**
 * A time range of a chart. `incident` is the one that its headline is about, if any.
 * @typedef {{low: number, high: number, incident?: Incident}} Period
 */
/**
 * The part of a run that a page has, from `first` to `now`. `election` is the election timeout.
 * @typedef {{incidents: Incident[], first: number, now: number, election: number}} Run
 */

// Lengths of time, in election timeouts.
export const RECENT_TIMEOUTS = 15; // The usual length of the view Now, and the maximum for a busy incident.
const LEAD_TIMEOUTS = 2; // The margin before an incident.
const MIN_TIMEOUTS = 10;
// A period may be this long to show a fault together with its repair, or a failover together with a later write.
const WITH_CAUSE_TIMEOUTS = 60;

const MIN_TAIL_SHARE = 1 / 8; // In such a long period, this margin keeps the latest change away from the edge.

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
 * Returns the period that shows an incident, together with the earlier changes that fit. What fits is measured from
 * where the chart will hold, rather than from the present, so that nothing drops out while the chart is following.
 * @type {(incident: Incident, run: Run) => Period}
 */
export function periodOf(incident, run) {
  const { first, now, election } = run;
  const earliest = Math.min(incident.start, ...earlierStarts(incident, run));
  const tail = Math.max(QUIET_TIMEOUTS * election, MIN_TAIL_SHARE * (incident.start - earliest));
  const high = Math.min(now, roundedUp(incident.end + tail, election));

  // The start of a long incident has to scroll out of the chart.
  const longest = (incident.is_busy ? RECENT_TIMEOUTS : FOLLOWED_TIMEOUTS + LEAD_TIMEOUTS) * election;
  const wanted = earliest - LEAD_TIMEOUTS * election;
  const start = earliest < incident.start ? wanted : Math.max(wanted, high - longest);
  const low = Math.max(first, Math.min(start, high - MIN_TIMEOUTS * election));

  const major = run.incidents.findLast((one) => !one.is_minor && low <= one.start && one.start <= incident.start);
  return { low, high, incident: incident.is_minor ? (major ?? incident) : incident };
}

/**
 * Returns the start of everything before an incident that fits into its period.
 * @type {(incident: Incident, run: Run) => number[]}
 */
function earlierStarts(incident, { incidents, election }) {
  if (incident.is_busy) return [];

  const stop = incident.end + QUIET_TIMEOUTS * election;
  const earlier = incidents.filter(({ start }) => start < incident.start);
  const neighbours = earlier.filter(({ is_busy: isBusy }) => !isBusy).map(({ start }) => start);
  const lastMajor = earlier.findLast(({ is_minor: isMinor }) => !isMinor);
  const causes = incident.is_minor && lastMajor && !lastMajor.is_busy ? [lastMajor.start] : incident.causes;
  return [
    ...neighbours.filter((start) => stop - start <= FOLLOWED_TIMEOUTS * election),
    ...causes.filter((start) => stop - start <= WITH_CAUSE_TIMEOUTS * election),
  ];
}

/**
 * Returns the period of the incident at `time`. If nothing happened then, returns a short period around that time.
 * @type {(time: number, run: Run) => Period}
 */
export function periodAround(time, run) {
  const { incidents, first, now, election } = run;
  const incident = incidents.findLast(({ start }) => start - LEAD_TIMEOUTS * election <= time);
  const ofIncident = incident && periodOf(incident, run);
  if (ofIncident && contains(ofIncident, time)) return ofIncident;

  const length = RECENT_TIMEOUTS * election;
  const high = clamp(roundedUp(time + length / 2, election), first + length, now);
  return { low: Math.max(first, high - length), high };
}
