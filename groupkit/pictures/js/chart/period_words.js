// The words around the headline of a live chart that shows a part of a long run (see run/framing.js): how long ago that
// was, and the notes about problems outside that part. Times are in virtual seconds.

import { contains } from "../run/periods.js";

/** @import {Band, Content} from "./chart_layout.js" */
/** @import {Incident, Period} from "../run/periods.js" */

/** @type {(seconds: number, hasEnded: boolean) => string} Returns a text such as "3 min ago". */
export function ageText(seconds, hasEnded) {
  const when = hasEnded ? "before the end" : "ago";
  if (seconds < 60) return `${Math.max(1, Math.floor(seconds))} s ${when}`;
  if (seconds < 6000) return `${Math.floor(seconds / 60)} min ${when}`;
  return `${(seconds / 3600).toFixed(1)} h ${when}`;
}

/**
 * Returns the time from which the age of a period is counted: the start of its incident, or else its own end. A zoom
 * therefore gives an incident the same age as the view that it came from.
 * @type {(period: Period, incidents: Incident[]) => number}
 */
export function dateOf(period, incidents) {
  const candidates = period.incident ? [period.incident] : incidents;
  return candidates.findLast(({ start }) => contains(period, start))?.start ?? period.high;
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
  if (outage) return high < now ? "The outage is still on" : "";

  const cutShort = incidents.filter(({ is_cut_short: isCutShort }) => isCutShort);
  const harmful = faults.filter(
    ({ lasts, start }) => lasts && start <= high && cutShort.some((one) => one.start <= start && start <= one.end),
  );
  const waits = bands.filter(({ open, start }) => open && start <= high && high < now);
  const names = new Set(harmful.length ? harmful.map(({ name }) => name) : waits.map(({ note }) => note));
  return names.size ? `Still on: ${[...names].join("; ")}` : "";
}
