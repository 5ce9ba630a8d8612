// @ts-nocheck
// Peers and links in words, for hints, menus and screen readers.

import { formatMs, hasValue, listNames } from "../base/drawing.js";
import { faultLabels, isFrozen } from "../run/faults.js";
import { latencyOf } from "../run/state.js";

// "link a – c, 40 ms"
export function linkText(cluster, meta, a, b) {
  const latency = latencyText(cluster, meta, [a], [b]);
  return `link ${a} – ${b}${latency && `, ${latency}`}`;
}

// "b: follower of a, term 2, committed 5". Leaves out what the protocol does not have.
export function peerText({ name, place, role, leader, term, committed, faults, ballot, machine = [], values = [] }) {
  if (role === "down") return `${name}: down`;
  const follows = role === "follower" ? (leader ? ` of ${leader}` : " without a leader") : "";
  const facts = [`${!role || role === "peer" ? "up" : role}${follows}${ballot ? ` (${votesText(ballot)})` : ""}`];
  if (hasValue(term)) facts.push(`term ${term}`);
  if (hasValue(committed)) facts.push(`committed ${committed}`);
  // `values` has the attributes in `shows`, which `machine` may repeat. It has no name for a machine's only attribute.
  const shows = [...values].filter(([attribute]) => attribute !== "role" && attribute !== "term");
  const isShown = ([attribute, text]) => shows.some(([name, shown]) => (attribute ? name === attribute : String(shown) === text));
  for (const [attribute, text] of machine.filter((one) => !isShown(one))) facts.push(`${attribute || "value"} ${text}`);
  if (isFrozen({ faults })) facts.push("frozen");
  facts.push(...faultLabels({ faults }));
  if (place) facts.push(`in ${place}`);
  for (const [attribute, text] of shows) facts.push(`${attribute} ${text}`);
  return `${name}: ${facts.join(", ")}`;
}

// "votes of a, b; refused by c"
function votesText([pre, granted, refused]) {
  return `${pre ? "pre-votes" : "votes"} of ${listNames(granted)}${refused.length ? `; refused by ${listNames(refused)}` : ""}`;
}

// The latency of the links between two lists of peers, in both directions: "40 ms" or "10–15 ms". Empty if all of them are cut.
export function latencyText(cluster, meta, one, other) {
  const ways = one.flatMap((a) => other.flatMap((b) => [[a, b], [b, a]])).filter((ends) => !cluster.cut(...ends));
  if (!ways.length) return "";
  const latencies = ways.map((ends) => latencyOf(cluster, meta, ...ends));
  const [low, high] = [Math.min(...latencies.map(([low]) => low)), Math.max(...latencies.map(([, high]) => high))];
  const [shortest, longest] = [low, high].map(formatMs);
  return shortest === longest ? `${longest} ms` : `${shortest}–${longest} ms`;
}
