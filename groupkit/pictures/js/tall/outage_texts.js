// The wording of the labels above outages in a tall chart. The kernel supplies the facts (band.py), and tall_outages.js
// chooses a wording that fits. If the window ends during an outage, the label does not say how the outage ended.
//
// A *stall* is an outage together with the period after it in which nothing is committed because the client is still
// stuck. It gets one label that covers both parts.

import { durationText, lengthOf } from "../base/shapes.js";

/** @import {Band} from "../chart/chart_layout.js" */
/** @import {Period} from "../base/shapes.js" */
/** @import {Standstill} from "./standstills.js" */
/** @import {TallView} from "./tall_view.js" */

/** @type {(view: TallView, period: Period) => boolean} */
export const isWhole = (view, { start, end }) => view.time.low <= start && end <= view.end;

/** @param {Band} outage */
export const lengthText = (outage) => `${outage.began_earlier ? "≥ " : ""}${durationText(lengthOf(outage))}`;

/**
 * Returns alternative labels for an outage, the most detailed first. Each has one or two lines.
 * @type {(view: TallView, outage: Band) => string[][]}
 */
export function outageTexts(view, outage) {
  const extent = isWhole(view, outage) ? "" : outage.open && view.isHeld ? " so far" : " in all";
  const title = `outage ${lengthText(outage)}${extent}`;
  return [...detailsOf(view, outage).map((detail) => [title, detail]), [title]];
}

/** @type {(outage: Band, stall: Period) => string[]} Returns the two lines of a stall's label. */
export const stallText = (outage, stall) => [
  `no client write for ${durationText(lengthOf(stall))}`,
  `outage for the first ${durationText(lengthOf(outage))}`,
];

/**
 * Returns alternatives for the second line of a label, the most informative first.
 * @type {(view: TallView, outage: Band) => string[]}
 */
function detailsOf({ outages, isCrowded, end }, outage) {
  const endsHere = outage.end <= end;
  const tie =
    endsHere && outage.terms_without_winner ? `${termsText(...outage.terms_without_winner)} had no winner` : "";
  const election = endsHere && outage.ending === "elected" ? `until peer ${outage.next_leader} is elected` : "";
  const cause = outage.began_earlier ? "" : outage.why;

  // With only one or two outages, the headline already gives their causes, so the cause has a low priority here.
  if (isCrowded || outages.length > 2)
    return [cause && tie && `${cause}; ${tie}`, tie, cause, election].filter(Boolean);
  return [tie, election, outages.length > 1 ? cause : ""].filter(Boolean);
}

/** @type {(first: number, last: number) => string} */
function termsText(first, last) {
  if (first === last) return `term ${first}`;
  return `terms ${first} ${last > first + 1 ? "to" : "and"} ${last}`;
}

/**
 * Returns an outage's stall, if it lies entirely within the window and its standstill (standstills.js) is drawn.
 * @type {(view: TallView, outage: Band, standstills: Standstill[]) => (Period & {open: boolean}) | undefined}
 */
export function visibleStall(view, outage, standstills) {
  if (!outage.stall) return undefined;
  const [start, end] = outage.stall;
  const stall = { start, end: end ?? view.content.now, open: end === null };
  const isDrawn = standstills.some((standstill) => stall.start < standstill.end && standstill.start < stall.end);
  return isDrawn && isWhole(view, stall) ? stall : undefined;
}
