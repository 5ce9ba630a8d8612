// Finds the latest burst of messages, such as an election or a write, so that the space-time diagram can fit it.
//
// A *stream* consists of the messages of one kind and term on one link. Heartbeats can have any name in a user's
// protocol, so they are recognised by their timing: a stream is *periodic* if it repeats evenly without new requests.
// A *burst* consists of the other messages, as far as they follow each other closely. Lengths of time are measured in
// *flights*, the time that a message takes to arrive, so that the rules work for any latency.

/** @import {Store} from "../run/store.js" */
/** @typedef {{number: number, sent: number, arrival: number, src: string, dst: string, kind: string, term: ?number, good: ?boolean, entries: number}} Message */
/** @typedef {{start: number, end: number}} Period */

const MIN_PERIODIC_FLIGHTS = 6; // A stream that repeats for less time may be a retry within a burst.
const MAX_JITTER_RATIO = 2; // between two successive gaps in a periodic stream
const MAX_GAP_FLIGHTS = 3; // A longer gap separates two bursts.
const MAX_BURST_FLIGHTS = 12; // Of a longer burst, only the end is shown. Otherwise its arrows would be too steep.
const MEASURED_MESSAGES = 10; // The slowest of this many messages determines the length of a flight.
const MIN_FLIGHT_SECONDS = 0.001;

/**
 * Returns the period that shows the latest burst, or null if there is none. A burst is also ignored if a fault follows
 * it, because the diagram would then hide the latest change.
 * @param {Store} store
 * @returns {?Period}
 */
export function latestBurst(store) {
  const actions = store.rows.filter(([, kind]) => kind === "client" || kind === "fault").map(([time]) => time);
  /** @type {Message[]} */
  const messages = store.messages.filter(({ sent }) => sent >= store.older.messagesSince);

  // Long after an election, peers give up on the old leader, and their last messages to it would hide that election.
  // A lost message therefore counts only if it closely follows a request or a fault.
  const followsAction = (/** @type {Message} */ message) =>
    actions.some((time) => time <= message.sent && message.sent - time <= MAX_BURST_FLIGHTS * flightOf([message]));
  const others = withoutPeriodic(messages, actions).filter((one) => !store.lossOf(one) || followsAction(one));
  if (!others.length) return null;

  const flight = flightOf(others);
  const end = Math.max(...others.slice(-MEASURED_MESSAGES).map(({ arrival }) => arrival));
  let start = end;
  for (const { sent, arrival } of others.reverse()) {
    if (start - arrival > MAX_GAP_FLIGHTS * flight || end - sent > MAX_BURST_FLIGHTS * flight) break;
    start = sent;
  }

  // The replies to the last messages may belong to a periodic stream, as those to Raft's log entries do.
  const period = { start: start - flight / 2, end: end + flight };
  return store.rows.some(([time, kind]) => kind === "fault" && time > period.end) ? null : period;
}

/**
 * @param {Message[]} messages
 * @param {number[]} actions the times of requests and faults
 */
function withoutPeriodic(messages, actions) {
  /** @type {Map<string, Message[]>} */
  const streams = new Map();
  for (const message of messages) {
    if (message.entries) continue; // Log entries are never mere repetition.
    const key = JSON.stringify([message.src, message.dst, message.kind, message.term, message.good]);
    const stream = streams.get(key) ?? [];
    stream.push(message);
    streams.set(key, stream);
  }
  const periodic = new Set([...streams.values()].filter((stream) => isPeriodic(stream, actions)).flat());
  return messages.filter((message) => !periodic.has(message));
}

/**
 * Whether a stream contains at least three messages at similar intervals. A user who runs the same cell three times
 * also produces such messages, so one of the intervals must be free of requests and faults.
 * @param {Message[]} stream
 * @param {number[]} actions
 */
function isPeriodic(stream, actions) {
  const times = stream.map(({ sent }) => sent);
  const minSeconds = MIN_PERIODIC_FLIGHTS * flightOf(stream);
  let evenSince = times[0];
  for (let index = 2; index < times.length; index++) {
    const [first, second, third] = times.slice(index - 2, index + 1);
    const gaps = [second - first, third - second];
    if (Math.max(...gaps) > MAX_JITTER_RATIO * Math.min(...gaps)) evenSince = second;
    else if (third - evenSince > minSeconds && !actions.some((time) => second < time && time <= third)) return true;
  }
  return false;
}

/** @param {Message[]} messages */
function flightOf(messages) {
  return Math.max(MIN_FLIGHT_SECONDS, ...messages.slice(-MEASURED_MESSAGES).map(({ sent, arrival }) => arrival - sent));
}
