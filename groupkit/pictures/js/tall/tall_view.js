// What a tall chart has to show: the view of chart_view.js, with the width and the state of its panel. Lengths are pixels.

import { OLD_LEADER } from "../chart/chart_lanes.js";
import { GUTTER, MARGIN } from "../chart/chart_layout.js";
import { View } from "../chart/chart_view.js";
import { BOLD, SIZE, Scale } from "../base/shapes.js";
import { shortNames } from "./short_names.js";

/** @import {Band, Content} from "../chart/chart_layout.js" */
/** @import {PeerRow} from "../run/peer_roles.js" */
/** @import {Measure} from "../base/shapes.js" */
/** @import {Seen} from "./tall_chart.js" */
/**
 * @typedef {object} Setting
 * @property {Content} content
 * @property {Band[]} bands of the whole run
 * @property {number} low the first time that is shown
 * @property {number} high the last one
 * @property {number} election the election timeout
 * @property {number} width
 * @property {Measure} measure
 * @property {number | null} overviewFrom the first time of the overview, or null for none
 * @property {boolean} isZoomed
 * @property {boolean} isPaused
 * @property {Seen} seen of the drawing before
 */

const WIDE = 560; // From this width on, there is a margin for the total.
const WIDE_MARGIN = 74;
const ROW_NAME = GUTTER - 12;

export class TallView extends View {
  /**
   * @param {Setting} setting
   * @param {PeerRow[]} rows if the chart has them
   */
  constructor(setting, rows = []) {
    const { content, bands, low, high, election, width, measure, overviewFrom, isZoomed, isPaused, seen } = setting;
    const isWide = width >= WIDE;
    const right = width - (isWide ? WIDE_MARGIN : MARGIN);
    const time = new Scale(low, high, GUTTER, Math.max(GUTTER + 40, right)); // A time has the same x in all tall charts.
    super({ content, bands, time, measure, detailed: true, hadOldLeader: seen.lanes.has(OLD_LEADER) });

    this.end = Math.min(high, content.now); // The run may not have reached the end of the window yet.
    this.isInFuture = low > content.now;
    this.election = election;
    this.width = width;
    this.isWide = isWide;
    this.isZoomed = isZoomed;
    this.isPaused = isPaused;
    this.hasOverview = overviewFrom !== null;
    this.isCrowded = this.hasOverview && !isZoomed; // Then the chart leaves out details.
    this.marks = content.marks.filter(({ subject }) => subject !== "discard" || !this.isCrowded);
    this.waits = this.bands.filter(({ look }) => look === "stuck");

    const leaders = (content.leaders ?? []).map(({ leader }) => leader);
    const everyone = new Set([
      ...(content.commits?.peers.keys() ?? []),
      ...rows.flatMap(({ names }) => names),
      ...leaders,
    ]);
    this.shortNames = shortNames([...everyone], (text) => this.fitsRowName(text));
  }

  /** @param {string} text */
  fitsRowName(text) {
    return this.measure(text, SIZE + 1) * BOLD <= ROW_NAME;
  }
}
