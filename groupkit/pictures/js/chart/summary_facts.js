// Computes the statistics and sentences for the summary of a crowded run. summary.js draws them.

import { PAUSE_NAMES } from "../base/constants.js";

/** @import {Lane, Piece} from "./lanes.js" */
/** @import {Band} from "./geometry.js" */
/** @import {Period, Scale} from "../base/shapes.js" */
/** @import {View} from "./view.js" */

/** @type {Record<string, string>} Lane names, keyed by the `reason` of an outage. */
const CAUSES = { kill: "crash", ...PAUSE_NAMES, isolate: "isolation", partition: "split", cut: "cut link" };
const OTHER_CAUSE = "other";

/** @type {(view: View) => string[]} */
export function summarySentences(view) {
  const { time, outages, isWide } = view;
  const faults = view.visible(view.content.faults);
  const subject = isWide ? "Outages, in which no leader had a majority," : "Outages";

  const sentences = [];
  if (time.low > 0) sentences.push(`The first ${Math.round(time.low)} s are left out.`);
  if (faults.length) sentences.push(`Faults were present ${shareOf(faults, time)} of the time.`);
  if (outages.length) sentences.push(`${subject} took ${shareOf(outages, time)}.`);
  return sentences;
}

/**
 * Returns the percentage of the time range that the periods cover, such as "12 %". Overlaps are counted once.
 * @type {(periods: Period[], time: Scale) => string}
 */
export function shareOf(periods, { low, high }) {
  let [seconds, reached] = [0, low];
  for (const { start, end } of periods.toSorted((one, other) => one.start - other.start)) {
    seconds += Math.max(0, end - Math.max(start, reached));
    reached = Math.max(reached, end);
  }
  return `${Math.round((100 * seconds) / (high - low))} %`;
}

/** @type {(view: View) => Lane[]} Groups the outages into lanes by the kind of fault that started them. */
export function lanesByCause({ outages }) {
  /** @type {(outage: Band) => Piece} */
  const pieceOf = ({ start, end, open }) => ({
    start,
    end,
    lasts: open,
    tone: [open ? "red" : "band", 1, "paper"],
    texts: [],
    bars: [],
  });
  const lanes = [...Object.values(CAUSES), OTHER_CAUSE].map((name) => ({
    name,
    pieces: outages.filter(({ reason }) => (CAUSES[reason] ?? OTHER_CAUSE) === name).map(pieceOf),
  }));
  return lanes.filter(({ pieces }) => pieces.length);
}
