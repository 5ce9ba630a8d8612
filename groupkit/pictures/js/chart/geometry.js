// Declares the geometry of a run's chart and the types of its data. Lengths are in pixels.
//
// The chart consists of a plot of the commit index (commit_line.js) above named lanes (lanes.js), on a shared time
// axis. The chart modules use these terms:
//
// - A *bar* is a labelled interval, such as a leadership or a fault. Its `look` is its style, such as "leads" or
//   "minority" (leading without a majority). Its `labels` are alternatives, longest first, in which "{duration}" is a
//   placeholder for its duration. `lasts` is true if it has not ended yet.
// - A *mark* is a bar for an instantaneous event, such as a peer joining.
// - A *band* is either an outage of the group or a *wait*, a period in which a client is stuck or failing.
// - A *fall* is a drop in the commit index, which means that writes were lost.
// - A *close-up* is a zoomed-in view, which shows more detail.

import { clamp, firstAfter } from "../base/drawing.js";
import { SIZE, label, timeText, timeTicks, vertical } from "../base/shapes.js";

/** @import {Lane} from "./lanes.js" */
/** @import {View} from "./view.js" */
/** @import {Lines} from "../run/shown_values.js" */
/** @import {Shape} from "../base/shapes.js" */
/**
 * A commit index over time.
 *
 * A step that has `since` is a sample, and `since` is the time of the previous sample. The steps between the two
 * samples are unknown. `indexAt` spreads them evenly, because a flat line would suggest that nothing was committed.
 * @typedef {[time: number, index: number, since?: number][]} Steps
 */
/**
 * See groupkit/timeline/content/bars/bar.py.
 * @typedef {object} Bar
 * @property {string} subject
 * @property {number} start
 * @property {number} end
 * @property {string} look
 * @property {number | null} term
 * @property {string[]} labels
 * @property {string[]} members
 * @property {string} leader
 * @property {number | null} [colour] the term whose colour to use instead, if another leader has this term's colour
 * @property {string} [name] for a fault: what happened and to whom, without a duration
 * @property {boolean} [lasts]
 * @property {boolean} [isPartlyHealed]
 * @property {string[][]} [sides] for a partition: the peers on each side
 * @property {string} [placeLabel] for a fault of whole places: its peers, links or sides by their names
 * @property {string} [valueLabel] for a link setting or a partition: a label with only its value
 * @property {string | null} [nameLabel] a label with only the leader's name, shortened
 */
/**
 * See groupkit/timeline/content/band.py, which explains each field.
 * @typedef {object} Band
 * @property {number} start
 * @property {number} end
 * @property {boolean} open
 * @property {string} look
 * @property {string} why
 * @property {string[]} labels
 * @property {string} note
 * @property {string} reason
 * @property {boolean} began_earlier
 * @property {"elected" | "regained" | ""} [ending] This field and the next two are only for outages.
 * @property {string} [next_leader]
 * @property {[first: number, last: number] | null} [terms_without_winner]
 * @property {string} [noun] This field and the remaining ones are only for waits.
 * @property {string} [word]
 * @property {boolean} [is_failing]
 * @property {string[]} [peers]
 * @property {boolean} [is_on_smaller_side]
 */
/**
 * The data for the plot of the commit index.
 *
 * - `absences`: periods in which a peer is not considered to be behind, for example because it has diverged.
 * - `original`: in a fork, the commit index of the original run.
 * - `lingering`: periods in which a client was still waiting after an outage, but too briefly to get a band.
 * - `isApproximate`: the period on screen has only samples so far; see exact_commits.js.
 * @typedef {{group: Steps, peers: Map<string, Steps>, absences: {peer: string, start: number, end: number}[], original: Steps | null, falls: Fall[], branches: Branch[], lingering: [start: number, end: number, wait: Band][], isApproximate?: boolean}} Commits
 */
/**
 * A history that conflicts with the group's; see groupkit/timeline/analysis/branches.py. `end` and `until` are null
 * while the branch is ongoing, or the peer is still on it.
 * @typedef {{shared: number, line: Steps, end: number | null, peers: [name: string, until: number | null, since: number][], moved: Span | null, instead: Steps | null}} Branch
 */
/**
 * A drop in the commit index, where writes were lost.
 * @typedef {[time: number, before: number, after: number, labels: string[]]} Fall
 */
/**
 * The data of a chart, from the time `first` to `now`. In a fork, `original` holds the bars of the original run.
 * If there are `values`, they are drawn instead of the commits; see curve_selector.js.
 * @typedef {{leaders: Bar[] | null, commits: Commits | null, faults: Bar[], marks: Bar[], original: Bar[], first: number, now: number, values?: Lines, hasSelector?: boolean}} Content
 */
/** @typedef {[left: number, right: number]} Span */
/**
 * The vertical positions of the parts of a chart.
 * @typedef {object} Places
 * @property {number} ceiling anything above this, such as the sentences of a summary, does not use the chart's time scale
 * @property {number} top the top of the body, which is the plot or the rows of the peers
 * @property {number} bottom the bottom of the body
 * @property {Lane[]} lanes the lanes below the body
 * @property {number} row the distance from one lane to the next
 * @property {number} axis the top of the time axis
 */

export const GUTTER = 74; // the width of the left margin, which holds the names of the lanes
export const MARGIN = 3; // the width of the right margin, which holds the dot at the end of the line
export const SPACE = 6; // the gap above and below the plot
export const AXIS = 19; // the height of the time axis

/** @type {(steps: Steps, time: number) => number} */
export function indexAt(steps, time) {
  const after = firstAfter(steps, time);
  const [index, next] = [steps[Math.max(0, after - 1)]?.[1] ?? 0, steps[after]];
  if (next?.[2] === undefined || time <= next[2] || next[1] < index) return index;
  return index + Math.floor(((next[1] - index) * (time - next[2])) / (next[0] - next[2]));
}

/** @type {(view: View, axis: number) => Iterable<Shape>} */
export function* timeAxis({ time, measure }, axis) {
  for (const tick of timeTicks(time, measure)) {
    const [x, text] = [time.pixel(tick), timeText(tick)];
    const half = measure(text, SIZE - 1) / 2;
    yield vertical(Math.round(x) + 0.5, axis, axis + 3, "idle");
    yield label(text, clamp(x, time.first + half, time.last - half), axis + 11, "quiet", "center", SIZE - 1);
  }
}

/**
 * Returns a note if the start of the run is missing from the chart. It is needed because the headline covers the whole
 * run.
 * @type {(view: View, axis: number) => Shape[]}
 */
export function lateStart({ content: { first }, time }, axis) {
  return first > 0 && time.low <= first ? [label("Start left out", 0, axis + 11, "soft", "left", SIZE - 1)] : [];
}
