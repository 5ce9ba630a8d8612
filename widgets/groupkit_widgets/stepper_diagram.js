// The space-time diagram of the dashboard, with steps in place of seconds.

import { SpaceTimePanel } from "../../groupkit/timeline/js/spacetime.js";
import { TimeAxis } from "../../groupkit/timeline/js/time_axis.js";

/** @import { Message, View } from "./stepper_types.js" */

const MARGIN = 0.4; // steps before the first one, and behind the last one
const NAMED = 2; // of the newest changes the text is written

/** What the diagram reads of a store. */
class Steps {
  viewTime = null;
  oldest = -MARGIN;
  longestFlight = Infinity;
  place = 0;

  now() {
    return this.place + MARGIN;
  }

  lookAt() {}

  /** @param {View} view */
  read({ place, peers, messages, changes, crashes }) {
    this.place = place;
    this.latest = { peers: new Map(peers.map((peer) => [peer.name, peer])) };
    this.messages = messages;
    const downtimes = crashes.map(({ peer, step, restarts }) => ({ peer, start: restarts ? step - MARGIN : step, end: restarts ? step : Infinity }));
    this.history = { start: -MARGIN, changes: changes.toReversed().map((one, age) => (age < NAMED ? one : { ...one, text: "" })), downtimes };
  }
}

class StepAxis extends TimeAxis {
  followPace() {
    this.span = Math.min(Math.max(this.store.place, 6), 24) + 2 * MARGIN;
  }

  ticks() {
    const every = Math.ceil(this.span / 13);
    const steps = Array.from({ length: this.store.place }, (_, place) => place + 1);
    return steps.filter((step) => step >= Number(this.start) && step % every === 0).map((step) => [this.x(step), String(step)]);
  }
}

export class Diagram extends SpaceTimePanel {
  /** @param {() => void} requestDraw */
  constructor(requestDraw) {
    const steps = new Steps();
    super(steps, requestDraw, new StepAxis(steps));
    this.steps = steps;
    for (const name of ["click", "keydown"]) this.element.addEventListener(name, requestDraw); // it may have zoomed
  }

  /**
   * A message that has not arrived ends between two lines, half a line before its receiver.
   * @param {Message} message
   */
  wayOf({ src, dst, sent, ended, lost }) {
    const lines = [...(this.lanes?.values() ?? [])];
    const [from, to] = [src, dst].map((name) => this.lanes?.get(name) ?? 0);
    const short = ended === null || lost ? (Math.sign(to - from) * (lines[1] - lines[0])) / 2 : 0;
    return [this.axis.x(sent), from, this.axis.x(ended ?? this.steps.now()), to - short, lost];
  }

  /**
   * A message on its way is dashed.
   * @param {CanvasRenderingContext2D} context
   * @param {unknown} theme
   * @param {Message} message
   * @param {number} count
   */
  drawArrow(context, theme, message, count) {
    context.setLineDash(message.ended === null ? [3, 3] : []);
    super.drawArrow(context, theme, message, count);
    context.setLineDash([]);
  }
}
