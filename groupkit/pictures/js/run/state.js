// @ts-nocheck
// The state of the cluster at one time.

import { hasValue } from "../base/drawing.js";

const ENTRIES_KEPT = 200; // of each log: as many as a screen can show

// A peer has `name`, `place` (or null), `faults` and `lost` (the peers it has no bond with), and what its protocol defines:
// role, term, leader, committed, timer, ballot, progress, variables, machine (see APPLY_ROW), `values` (the attributes that a user's
// node shows, as [name, text]), `voters` and `before` (see `votersOf`), and its log: entries as [term, text] from index `base` + 1 on, and `last`, the index of the
// newest one. `terms` has where each term begins in the whole log: see `terms_as_json` in json_data.py.
export class ClusterState {
  constructor(names, { has, places } = { has: [], places: [] }) {
    this.namesLeaders = has.includes("leader"); // whether each peer says whom it follows
    this.peers = new Map(names.map((name, number) => [name, { name, place: places[number] ?? null, faults: {}, lost: new Set() }]));
    this.health = { level: "starting", head: "", rests: [], present: "", phrases: [], leaders: [], signs: {}, removed: [] }; // see groupkit/timeline/content/health.py
    this.clients = new Map(); // number -> its state, see clients.js
    this.links = new Map(); // "a>b" -> {cut, latency, loss, duplicate, reorder}: the directions that were changed
  }

  clone() {
    const copy = new ClusterState([]);
    for (const [name, peer] of this.peers) copy.peers.set(name, { ...peer, lost: new Set(peer.lost) });
    copy.links = this.links;
    copy.clients = new Map(this.clients);
    copy.health = this.health;
    copy.namesLeaders = this.namesLeaders;
    return copy;
  }

  apply(row) {
    APPLY_ROW[row[1]]?.(this, this.peers.get(row[2]), row);
  }

  // The leader of the highest term that has a majority, or null.
  leader() {
    return this.peers.get(this.health.leaders[0]) ?? null;
  }

  // Whether the protocol has leaders at all.
  hasLeaders() {
    return this.namesLeaders || [...this.peers.values()].some((peer) => peer.role === "leader");
  }

  bonded(a, b) {
    return !this.peers.get(a).lost.has(b) && !this.peers.get(b).lost.has(a);
  }

  cut(src, dst) {
    return this.links.get(`${src}>${dst}`)?.cut ?? null;
  }
}

// The voters in which a peer believes, and during a joint change also the old ones, as two lists of names.
export const votersOf = (peer, meta) => [peer.voters ?? meta.voters ?? [], peer.before ?? []];

// Whether the voters are being changed: a joint change is on, or peers believe in different sets.
export function isChanging(cluster, meta) {
  const sets = new Set([...cluster.peers.values()].filter(({ role }) => role !== "down").map((peer) => JSON.stringify(votersOf(peer, meta))));
  return sets.size > 1 || [...sets].some((set) => JSON.parse(set)[1].length > 0);
}

const setFact = (cluster, peer, [, kind, , value]) => (peer[kind] = value);

const APPLY_ROW = {
  state(cluster, peer, [, , , role, term, leader]) {
    Object.assign(peer, { role, term, leader });
    if (role !== "candidate") peer.ballot = null;
    if (role !== "leader") peer.progress = null;
    if (["leader", "down", "observer", "left"].includes(role)) peer.timer = null;
    if (role !== "down") return;
    peer.machine = [];
    if (hasValue(peer.committed)) peer.committed = 0;
  },
  // The log was cut before `start`; `skipped` new entries are left out, then come `entries`; the last one has index `last`.
  // `older`: the terms of those that are left out.
  log(cluster, peer, [, , , start, skipped, entries, last, older = []]) {
    if (!peer.terms) return; // the log of a node is recorded even if it is not drawn, such as without a `term`
    const first = start + skipped;
    const terms = peer.terms.filter(([index]) => index < start);
    if (start > peer.last + 1) terms.push([peer.last + 1, null]);
    terms.push(...older);
    for (const [place, [term, , named]] of entries.entries()) {
      const leader = named ?? undefined;
      if (terms.at(-1)?.[1] !== term || terms.at(-1)[2] !== leader) terms.push([first + place, term, leader]);
    }
    let kept = start > peer.base && !skipped ? peer.entries.slice(0, start - 1 - peer.base) : [];
    let base = kept.length ? peer.base : first - 1;
    kept = kept.concat(entries);
    if (kept.length > ENTRIES_KEPT) {
      base += kept.length - ENTRIES_KEPT;
      kept = kept.slice(-ENTRIES_KEPT);
    }
    Object.assign(peer, { base, entries: kept, last, terms: terms.slice(-ENTRIES_KEPT) });
  },
  // A snapshot has replaced all entries.
  applied(cluster, peer) {
    Object.assign(peer, { base: peer.last, entries: [], terms: [] });
  },
  bond(cluster, peer, [, , , other, up]) {
    if (up) peer.lost.delete(other);
    else peer.lost.add(other);
  },
  client(cluster, peer, [, , , number, state]) {
    cluster.clients.set(number, state);
  },
  health(cluster, peer, [, , , health]) {
    cluster.health = health;
  },
  discard: setFact, // the newest one: see `_discard_as_json` in groupkit/pictures/page/json_data.py
  faults: setFact, // those that last: verb -> label
  voters(cluster, peer, row) {
    [peer.voters, peer.before] = row.slice(3);
  },
  committed: setFact,
  values(cluster, peer, [, , , values, numbers]) {
    Object.assign(peer, { values, numbers });
  },
  timer: setFact, // [since, due, longest possible]
  ballot: setFact, // [is it a pre-vote?, who granted its vote, who refused]
  // The state of its machine, as [name, text]; of a single value without a name.
  machine(cluster, peer, [, , , machine]) {
    Object.assign(peer, { machine, machineAt: peer.committed });
  },
  progress: setFact, // of a leader: follower -> [next index to send, last index known to match]
  variables: setFact, // of a live Raft peer: see peer_state.js
  wires(cluster, peer, [, , , links]) {
    cluster.links = new Map(
      links.map(([src, dst, cut, latency = null, loss = 0, duplicate = 0, reorder = 0]) => [
        `${src}>${dst}`, { src, dst, cut, latency, loss, duplicate, reorder },
      ]),
    );
  },
};

// An entry of a peer's log as [term, text], or null if the page does not hold it.
export function entryAt(peer, index) {
  return index > peer.base && index <= peer.base + peer.entries.length ? peer.entries[index - peer.base - 1] : null;
}

// In how many directions the link between two peers is cut: 0, 1 or 2.
export function cutDirections(cluster, a, b) {
  return (cluster.cut(a, b) ? 1 : 0) + (cluster.cut(b, a) ? 1 : 0);
}

// The latency of one direction, [low, high]: as it was built, and as it is.
export const builtLatency = (meta, src, dst) => meta.latencies[`${src}>${dst}`] ?? meta.latency;
export const latencyOf = ({ links }, meta, src, dst) => links.get(`${src}>${dst}`)?.latency ?? builtLatency(meta, src, dst);

// The settings of one direction: [latency, loss, duplicate, reorder].
function settingsOf(cluster, meta, src, dst) {
  const { loss = 0, duplicate = 0, reorder = 0 } = cluster.links.get(`${src}>${dst}`) ?? {};
  return [latencyOf(cluster, meta, src, dst), loss, duplicate, reorder];
}

const usualSettingsCache = new WeakMap(); // links -> settings

// The best value that any direction has of each setting. The latency is null unless all links have got a new one.
// The most frequent value would not do: one slow peer of three has most of the links.
export function usualSettings(cluster, meta) {
  const { links, peers } = cluster;
  if (!usualSettingsCache.has(links)) {
    const ways = [...peers.keys()].flatMap((src) => [...peers.keys()].filter((dst) => dst !== src).map((dst) => [src, dst]));
    const all = ways.map((ends) => settingsOf(cluster, meta, ...ends));
    const [lowest] = all.map(([latency]) => latency).sort((a, b) => a[1] - b[1] || a[0] - b[0]);
    const asBuilt = all.filter(([latency], place) => String(latency) === String(builtLatency(meta, ...ways[place]))).length;
    const isNew = asBuilt < all.length && (!asBuilt || all.every(([latency]) => String(latency) === String(lowest)));
    usualSettingsCache.set(links, [isNew ? lowest : null, ...[1, 2, 3].map((place) => all.reduce((least, one) => Math.min(least, one[place]), Infinity))]);
  }
  return usualSettingsCache.get(links);
}

// The latency that a link has if it is not unusual: [low, high].
export function usualLatency(cluster, meta, src, dst) {
  return usualSettings(cluster, meta)[0] ?? builtLatency(meta, src, dst);
}

// The directions in which the link between two peers is unusual, each as [src, dst].
export function oddDirections(cluster, meta, a, b) {
  if (!cluster.links.size) return [];
  const [, ...others] = usualSettings(cluster, meta);
  return [[a, b], [b, a]].filter((ends) => String(settingsOf(cluster, meta, ...ends)) !== String([usualLatency(cluster, meta, ...ends), ...others]));
}

export const isOdd = (...link) => oddDirections(...link).length > 0;

// The sides of a partition or an isolation, each a list of names. Without these there is one side. A healed link joins two sides.
export function sidesOf(cluster) {
  let left = [...cluster.peers.keys()];
  if (!cluster.health.isolated && ![...cluster.links.values()].some(({ cut }) => cut === "partition")) return [left];
  const isApart = (a, b) => cluster.cut(a, b) && cluster.cut(b, a);
  const sides = [];
  while (left.length) {
    const side = new Set([left[0]]); // it grows while it is read
    for (const member of side) for (const other of left) if (!isApart(member, other)) side.add(other);
    sides.push(left.filter((name) => side.has(name)));
    left = left.filter((name) => !side.has(name));
  }
  return sides;
}

// `names` in one list for each place. Without places there is one list.
export function splitByPlace(cluster, names) {
  const places = new Map();
  for (const name of names) {
    const { place } = cluster.peers.get(name);
    places.set(place, [...(places.get(place) ?? []), name]);
  }
  return [...places.values()];
}
