// The words around the headline of a live chart that shows a part of a long run (see run/framing.js): how long ago that
// was, and the notes about problems outside that part. Times are in virtual seconds.

import { lengthOf } from "../base/shapes.js";
import { contains } from "../run/periods.js";

/** @import {Band, Bar, Content} from "./geometry.js" */
/** @import {Incident, Period} from "../run/periods.js" */

/** @type {(seconds: number, hasEnded: boolean) => string} Returns a text such as "3 min ago". */
export function ageText(seconds, hasEnded) {
  const when = hasEnded ? "before the end" : "ago";
  if (seconds < 60) return `${Math.max(1, Math.floor(seconds))} s ${when}`;
  if (seconds < 6000) return `${Math.floor(seconds / 60)} min ${when}`;
  return `${(seconds / 3600).toFixed(1)} h ${when}`;
}

/**
 * Returns the time from which the age of a period is counted. Readers take the age to be that of the event in the
 * headline, so this is the start of the longest outage, or else of the last fault, or else of the incident. A period in
 * which none of these begins is dated by its end.
 * @type {(period: Period, run: {incidents: Incident[], bands: Band[], faults: Bar[]}) => number}
 */
export function dateOf(period, { incidents, bands, faults }) {
  const { low, high } = period.focus ?? period;
  // An event at the very end belongs to the next incident.
  const beginsInside = (/** @type {{start: number}} */ { start }) => low <= start && start < high;
  const outages = bands.filter((band) => band.look === "outage" && beginsInside(band));
  const longest = outages.sort((one, other) => lengthOf(other) - lengthOf(one)).at(0);
  const lastFault = faults
    .filter(beginsInside)
    .sort((one, other) => other.start - one.start)
    .at(0);
  const incident = (period.incident ? [period.incident] : incidents).findLast(({ start }) => contains(period, start));
  return (longest ?? lastFault ?? incident)?.start ?? period.high;
}

/**
 * Splits a headline around its words `red`. During an outage, a headline that lacks such words is red as a whole.
 * @type {(text: string, red: string, isStopped: boolean) => [before: string, red: string, after: string]}
 */
export function redPartOf(text, red, isStopped) {
  const start = red ? text.indexOf(red) : -1;
  if (start >= 0) return [text.slice(0, start), red, text.slice(start + red.length)];
  return isStopped ? ["", text, ""] : [text, "", ""];
}

/**
 * Splits a text around each number that has a unit, such as "1.8 s". These are the pieces at odd indexes.
 * @type {(text: string) => string[]}
 */
export const splitAtQuantities = (text) => text.split(/(\d[\d.,]* (?:(?:[mµ]?s|min|h)(?![\w'’])|%))/);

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
  if (outage) return high < now ? "The outage is still on" : "";

  const cutShort = incidents.filter(({ is_cut_short: isCutShort }) => isCutShort);
  const harmful = faults.filter(
    ({ lasts, start }) => lasts && start <= high && cutShort.some((one) => one.start <= start && start <= one.end),
  );
  const waits = bands.filter(({ open, start }) => open && start <= high && high < now);
  const names = new Set(harmful.length ? harmful.map(({ name }) => name) : waits.map(({ note }) => note));
  return names.size ? `Still on: ${[...names].join("; ")}` : "";
}
