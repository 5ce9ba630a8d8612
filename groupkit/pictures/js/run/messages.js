// @ts-nocheck
// Messages on their way.

import { firstAfter } from "../base/drawing.js";
import { builtLatency } from "./state.js";

// A message that was lost when it was sent has no arrival. It is drawn as if it took as long as others.
export function readMessage([number, sent, arrival, src, dst, kind, term, good, entries, brief, isPre], meta) {
  const [low, high] = builtLatency(meta, src, dst);
  const expected = arrival ?? sent + (low + high) / 2;
  return { number, sent, arrival: expected, src, dst, kind, term, good, entries, brief, isPre: isPre || kind === "prevote", delays: [] };
}

// Which part of its way a message has covered, from 0 to 1. It moves evenly, but for the places where it was delayed.
export function progressOf({ sent, arrival, delays = [] }, time) {
  let [from, progress] = [sent, 0];
  for (const [to, reached] of [...delays, [arrival, 1]]) {
    if (time < to) return progress + ((reached - progress) * (time - from)) / (to - from);
    [from, progress] = [to, reached];
  }
  return 1;
}

// Those of `messages` (in order of sending) that are on their way at `time`, or arrived up to `trail` seconds before.
// None takes longer than `longest`. The newest come first.
export function findInFlight(messages, time, trail, longest) {
  const found = [];
  for (let place = firstAfter(messages, time, (message) => message.sent) - 1; place >= 0; place--) {
    const message = messages[place];
    if (time - message.sent > longest + trail) break;
    if (time <= message.arrival + trail) found.push(message);
  }
  return found;
}
