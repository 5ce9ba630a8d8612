// The words above an outage in the live plots. tall_outages.js chooses those that fit.
//
// A *stall* is an outage after which the curve stays level, since the client is still stuck. It has one label for both parts.

import { indexAt } from "../chart/chart_layout.js";
import { durationText, lengthOf } from "../base/shapes.js";

/** @import {Band, Bar} from "../chart/chart_layout.js" */
/** @import {Period} from "../base/shapes.js" */
/** @import {Standstill} from "./standstills.js" */
/** @import {TallView} from "./tall_view.js" */

export const SAME_TIME = 1e-5; // Seconds. Pages get rounded times.
const LATEST_START = 0.2; // Of the outage. A client may be between two calls when that begins.
const TOUCHING = 4; // Pixels. A standstill begins at most so far after its outage.

/** @param {Band} outage */
export const lengthText = (outage) => `${outage.began_earlier ? "≥ " : ""}${durationText(lengthOf(outage))}`;

/** @type {(view: TallView, outage: Band) => string[][]} the one or two lines of each label, the fullest first */
export function outageTexts(view, outage) {
  const title = `outage ${lengthText(outage)}${outage.start < view.time.low ? " in all" : ""}`;
  return [...detailsOf(view, outage).map((detail) => [title, detail]), [title]];
}

/** @type {(outage: Band, stall: Period) => string[]} its two lines */
export const stallText = (outage, stall) => [
  `no client write for ${durationText(lengthOf(stall))}`,
  `outage for the first ${durationText(lengthOf(outage))}`,
];

/** @type {(view: TallView, outage: Band) => string[]} the second lines of a label, the most telling first */
function detailsOf({ outages, hasOverview, content }, outage) {
  const leaders = content.leaders ?? [];
  const winner = winnerAfter(leaders, outage);
  const terms = winner ? termsWithoutLeader(leaders, winner) : "";
  const tie = terms && `${terms} had no winner`;
  const election = winner ? `until peer ${winner.leader} is elected` : "";
  const cause = outage.began_earlier ? "" : outage.why;

  // The headline has the causes of one or two outages.
  if (hasOverview || outages.length > 2)
    return [cause && tie && `${cause}; ${tie}`, tie, cause, election].filter(Boolean);
  return [tie, election, outages.length > 1 ? cause : ""].filter(Boolean);
}

/** @type {(leaders: Bar[], outage: Band) => Bar | undefined} the leader whose election has ended the outage */
function winnerAfter(leaders, { end }) {
  const next = leaders.find(({ start, look }) => look === "leads" && Math.abs(start - end) < SAME_TIME);
  const isElected = next?.term && !leaders.some(({ start, term }) => term === next.term && start < next.start);
  return isElected ? next : undefined;
}

/**
 * Names the terms between the leader `next` and the one before it, or is "" if there are none.
 * @type {(leaders: Bar[], next: Bar) => string}
 */
function termsWithoutLeader(leaders, next) {
  const earlier = leaders.filter(({ start }) => start < next.start).map(({ term }) => term ?? 0);
  if (!next.term || !earlier.length) return "";

  const [first, last] = [Math.max(...earlier) + 1, next.term - 1];
  if (first > last || leaders.some(({ term }) => term !== null && first <= term && term <= last)) return "";
  if (first === last) return `term ${first}`;
  return `terms ${first} ${last > first + 1 ? "to" : "and"} ${last}`;
}

/**
 * This outage and the wait of a client as one band, if the curve stays level through both, and no other outage is in it.
 * @type {(view: TallView, outage: Band, standstills: Standstill[]) => Band | undefined}
 */
export function stallAfter({ time, outages, content }, outage, standstills) {
  /** @type {(one: number, other: number) => boolean} */
  const touch = (one, other) => Math.abs(time.apart(one, other)) < TOUCHING;
  const standstill = standstills.find(({ start }) => touch(start, outage.end));
  if (!standstill) return undefined;

  const { wait } = standstill;
  const isWhole = !wait.began_earlier && outage.start >= time.low && touch(standstill.end, wait.end);
  const beginsWithOutage = Math.abs(wait.start - outage.start) < LATEST_START * lengthOf(outage);
  const isAlone = !outages.some((other) => other !== outage && other.start < wait.end && wait.start < other.end);
  const group = content.commits?.group ?? [];
  const isLevel = indexAt(group, wait.start) === indexAt(group, outage.end - time.unit); // A user's protocol may commit in an outage.
  if (!(isWhole && beginsWithOutage && isAlone && isLevel)) return undefined;
  return { ...wait, start: Math.min(wait.start, outage.start) };
}
