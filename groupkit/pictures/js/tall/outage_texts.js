// The words above an outage in the live plots. The kernel has found the facts (band.py), and tall_outages.js chooses the
// words that fit. A window that ends during an outage does not say how that ended.
//
// A *stall* is an outage after which the curve stays level, since the client is still stuck. It has one label for both parts.

import { durationText, lengthOf } from "../base/shapes.js";

/** @import {Band} from "../chart/chart_layout.js" */
/** @import {Period} from "../base/shapes.js" */
/** @import {Standstill} from "./standstills.js" */
/** @import {TallView} from "./tall_view.js" */

/** @type {(view: TallView, period: Period) => boolean} */
export const isWhole = (view, { start, end }) => view.time.low <= start && end <= view.end;

/** @param {Band} outage */
export const lengthText = (outage) => `${outage.began_earlier ? "≥ " : ""}${durationText(lengthOf(outage))}`;

/** @type {(view: TallView, outage: Band) => string[][]} the one or two lines of each label, the fullest first */
export function outageTexts(view, outage) {
  const title = `outage ${lengthText(outage)}${isWhole(view, outage) ? "" : " in all"}`;
  return [...detailsOf(view, outage).map((detail) => [title, detail]), [title]];
}

/** @type {(outage: Band, stall: Period) => string[]} its two lines */
export const stallText = (outage, stall) => [
  `no client write for ${durationText(lengthOf(stall))}`,
  `outage for the first ${durationText(lengthOf(outage))}`,
];

/** @type {(view: TallView, outage: Band) => string[]} the second lines of a label, the most telling first */
function detailsOf({ outages, hasOverview, end }, outage) {
  const endsHere = outage.end <= end;
  const tie =
    endsHere && outage.terms_without_winner ? `${termsText(...outage.terms_without_winner)} had no winner` : "";
  const election = endsHere && outage.ending === "elected" ? `until peer ${outage.next_leader} is elected` : "";
  const cause = outage.began_earlier ? "" : outage.why;

  // The headline has the causes of one or two outages.
  if (hasOverview || outages.length > 2)
    return [cause && tie && `${cause}; ${tie}`, tie, cause, election].filter(Boolean);
  return [tie, election, outages.length > 1 ? cause : ""].filter(Boolean);
}

/** @type {(first: number, last: number) => string} */
function termsText(first, last) {
  if (first === last) return `term ${first}`;
  return `terms ${first} ${last > first + 1 ? "to" : "and"} ${last}`;
}

/**
 * The stall of an outage, if the window has all of it, and its standstill is drawn.
 * @type {(view: TallView, outage: Band, standstills: Standstill[]) => (Period & {open: boolean}) | undefined}
 */
export function visibleStall(view, outage, standstills) {
  if (!outage.stall) return undefined;
  const [start, end] = outage.stall;
  const stall = { start, end: end ?? view.content.now, open: end === null };
  const isDrawn = standstills.some((standstill) => stall.start < standstill.end && standstill.start < stall.end);
  return isDrawn && isWhole(view, stall) ? stall : undefined;
}
