// The data behind all pictures: what the kernel has sent, and the state of the cluster at any time.
//
// From the kernel: {k: "full"} everything, {k: "delta"} what is new, {k: "done"} an action was carried out,
// {k: "error"} an action was refused; any other message answers a query. To the kernel: {do: ...}.
// All of them are custom messages: synced traits get lost while a cell awaits.
// Rows are [time, kind, peer, ...details], as the recorder has them. Times are virtual seconds.

const MAX_AHEAD = 0.25; // seconds of wall time that the clock runs on without a message from the kernel
const BUSY = 900; // milliseconds without a message while time runs: the kernel is busy
const ROWS_KEPT = 20000;
const MESSAGES_KEPT = 4000;
const KEYFRAME = 250; // rows between two stored states
const ROUTINE = new Set(["timer", "progress", "stall"]); // kinds of rows that can wait for the next regular drawing

// One store for each widget, shared by all places on the page that show it.
class Store {
  constructor(model) {
    this.model = model;
    this.page = Math.random().toString(36).slice(2); // distinguishes this page from others that show the same widget
    this.meta = null;
    this.latest = null; // the newest state of the cluster
    this.time = 0; // its time
    this.shownTime = 0;
    this.heardAt = performance.now();
    this.pace = 1;
    this.paused = false;
    this.ended = "";
    this.version = 0; // goes up with everything that may change a picture
    this.viewTime = null; // the time that the pictures show, or null: now
    this.playing = 0; // how fast the past is played, in virtual per wall seconds
    this.picked = new Set(); // names of peers
    this.explained = null; // the peer that the tour speaks of
    this.pending = new Map(); // number of an action or query -> when it was sent
    this.callbacks = new Map(); // number of a query -> what to call with its answer
    this.script = []; // the user's actions as lines of Python
    this.menuPause = null;
    this.randomFaults = null; // their seed, while they are on
    this.writing = false; // whether a write that was clicked has no outcome yet
    this.error = null; // {text, time}
    this.number = 0;
    this.acknowledged = 0;
    this.reset();
    model.on("msg:custom", (message) => this.receive(message));
    model.on("comm_live_update", () => this.disconnect());
  }

  reset() {
    this.rows = [];
    this.keyframes = []; // [place in rows, state before that row]
    this.messages = []; // in order of sending
    this.longestDelay = 0; // how long the slowest delayed message takes
    this.fates = new Map(); // number of a message -> {fate, time}
    this.sentences = [];
    this.history = new History();
    this.cached = null; // the past state that was shown last
    this.older = new OlderData(this);
  }

  // -- from the kernel -------------------------------------------------------------------------------------------

  receive(message) {
    this.version += 1;
    if (message.k === "full") this.receiveAll(message);
    else if (message.k === "delta") this.receiveNews(message);
    else if (message.k === "done") {
      if (message.page === this.page) this.pending.delete(message.id);
      if (message.line) this.script.push(message.line); // the script has the actions of all pages
    } else if (message.page === this.page) {
      this.pending.delete(message.id);
      if (message.k === "error") this.error = { text: message.text, time: performance.now() };
      else this.callbacks.get(message.id)?.(message);
      if (message.last !== false) this.callbacks.delete(message.id);
    }
  }

  receiveAll(message) {
    const { wantedTime } = this.older;
    this.reset();
    this.meta = message.meta;
    this.script = [...(message.script ?? [])]; // a recorded run has none
    this.begin(message.base, message.since, message.wires);
    this.shownTime = 0;
    this.sequence = message.n;
    this.older.oldest = message.oldest ?? message.since;
    this.receiveNews(message);
    if (this.viewTime !== null) this.lookAt(wantedTime ?? this.viewTime); // loads its rows if they are older
  }

  // The state before the first row.
  begin(base, since, links) {
    this.latest = new ClusterState(this.meta.peers, this.meta);
    for (const [name, facts] of Object.entries(base)) {
      if (!this.latest.peers.has(name)) continue; // that peer has left the group
      Object.assign(this.latest.peers.get(name), facts, { lost: new Set(facts.lost) });
    }
    this.latest.apply([since, "wires", null, links]);
    this.base = this.latest.clone();
    this.history.begin(since, this.latest);
  }

  receiveNews(message) {
    if (!this.latest || (message.k === "delta" && message.n !== this.sequence + 1)) {
      this.send({ do: "open" }); // a message is missing: ask for everything again
      return;
    }
    this.sequence = message.n;
    for (const row of message.rows) this.addRow(row);
    for (const finding of message.found ?? []) this.history.addFinding(finding);
    this.urgent ||= message.rows.some(([, kind]) => !ROUTINE.has(kind));
    this.addMessages(message, this.messages);
    this.older.messagesSince = message.mail ?? this.older.messagesSince;
    this.sentences.push(...message.says);
    this.time = message.t;
    this.pace = message.pace < 0 ? Infinity : message.pace;
    this.paused = message.paused;
    this.ended = message.ended;
    this.randomFaults = message.faults ?? null;
    this.writing = message.writing;
    this.heardAt = performance.now();
    this.menuPause?.update(message);
    this.trim();
    if (message.n - this.acknowledged >= 40 || message.k === "full") {
      this.acknowledged = message.n;
      this.send({ do: "ack", n: message.n });
    }
  }

  addRow(row) {
    if (row[2] !== null && !this.latest.peers.has(row[2])) return; // that peer has left the group
    if (this.rows.length % KEYFRAME === 0) this.keyframes.push([this.rows.length, this.latest.clone()]);
    this.history.add(row, this.latest);
    this.latest.apply(row);
    this.rows.push(row);
  }

  // Adds to the list `messages` those that the kernel has sent, with their delays and fates.
  addMessages({ msgs, late, fates }, messages) {
    for (const one of msgs) messages.push(readMessage(one, this.meta));
    for (const one of late) this.addDelay(one, messages);
    for (const [number, fate, time] of fates) this.fates.set(number, { fate, time });
  }

  // A message was delayed at `time`: from the place that it had reached it goes on more slowly.
  addDelay([number, time, before, after], messages) {
    const message = messages.findLast((one) => one.number === number);
    if (!message) return;
    message.delays = [...message.delays, [time, progressOf({ ...message, arrival: before }, time)]];
    message.arrival = after;
    this.longestDelay = Math.max(this.longestDelay, after - message.sent);
  }

  // Adds older rows, up to and at the time `until`. The newest state stays as it is.
  prepend({ base, wires, since, until, found = [] }, rows) {
    const { latest } = this;
    const all = [...rows, ...this.rows.filter((row) => row[0] > until)];
    this.rows = [];
    this.keyframes = [];
    this.history = new History(this.history.found);
    this.begin(base, since, wires);
    for (const finding of found) this.history.addFinding(finding);
    for (const row of all) this.addRow(row);
    this.latest = latest;
    this.cached = null;
    this.version += 1;
  }

  trim() {
    if (this.rows.length > ROWS_KEPT && this.viewTime === null) {
      const [first] = this.keyframes.find(([place]) => place >= this.rows.length - ROWS_KEPT * 0.75);
      this.rows = this.rows.slice(first);
      this.keyframes = this.keyframes.filter(([place]) => place >= first).map(([place, state]) => [place - first, state]);
      this.history.trim(this.rows[0][0]);
      this.cached = null;
    }
    if (this.messages.length > MESSAGES_KEPT) {
      for (const { number } of this.messages.splice(0, MESSAGES_KEPT / 4)) this.fates.delete(number);
      this.older.messagesSince = Math.max(this.older.messagesSince, this.messages[0].sent);
    }
    if (this.sentences.length > 600) this.sentences.splice(0, 200);
  }

  // -- to the kernel ---------------------------------------------------------------------------------------------

  send(content) {
    try {
      this.model?.send({ page: this.page, ...content });
    } catch {
      this.disconnect();
    }
  }

  // The kernel was restarted or shut down, and the cluster with it: the picture stays as it was.
  disconnect() {
    this.model = null;
    this.ended ||= "its kernel is gone, run the cell again";
    this.version += 1;
  }

  sendAction(content) {
    const id = ++this.number;
    this.pending.set(id, performance.now());
    this.version += 1;
    this.error = null;
    this.send({ ...content, id });
  }

  // Asks for something that changes nothing; `callback` gets the answer.
  query(content, callback) {
    this.sendAction(content);
    this.callbacks.set(this.number, callback);
  }

  // Calls a method of the cluster.
  call(method, ...args) {
    this.sendAction({ do: "verb", verb: method, args });
  }

  // -- time ------------------------------------------------------------------------------------------------------

  get running() {
    return !this.paused && !this.ended && this.pace !== Infinity && this.latest !== null;
  }

  // Milliseconds since the last message from the kernel.
  get silence() {
    return performance.now() - this.heardAt;
  }

  get busy() {
    const oldest = Math.min(...this.pending.values());
    return (this.running && this.silence > BUSY) || performance.now() - oldest > BUSY;
  }

  // The cluster's time, estimated between two messages from the kernel. It never goes back.
  now() {
    if (!this.running) return (this.shownTime = this.time);
    const ahead = (Math.min(this.silence, MAX_AHEAD * 1000) / 1000) * this.pace;
    if (this.shownTime - this.time > MAX_AHEAD * this.pace * 2) this.shownTime = this.time;
    this.shownTime = Math.max(this.shownTime, this.time + ahead);
    return this.shownTime;
  }

  // The time that the pictures show.
  clock() {
    return this.viewTime ?? this.now();
  }

  // The state of the cluster at that time.
  cluster() {
    if (this.viewTime === null) return this.latest;
    const cluster = this.clusterAt(this.viewTime);
    this.older.addVotes(cluster, this.viewTime);
    return cluster;
  }

  // How fast that time moves, in virtual per wall seconds.
  get rate() {
    if (this.viewTime !== null) return this.playing;
    return this.running ? this.pace : 0;
  }

  // The first time that can be shown.
  get oldest() {
    return Math.min(this.older.oldest, this.history.start);
  }

  // Shows the cluster as it was at `time`; null: as it is now.
  lookAt(time) {
    this.viewTime = time === null ? null : clamp(time, this.history.start, this.time);
    this.older.wantedTime = null;
    if (time !== null && time < this.history.start && this.oldest < this.history.start) this.older.loadRows(Math.max(time, this.oldest));
    if (this.viewTime === null) this.playing = 0;
    this.version += 1;
  }

  // Moves the shown time on while the past is played. `seconds` of wall time have passed.
  advance(seconds) {
    if (!this.playing || this.viewTime === null) return;
    this.viewTime += Math.min(seconds, 0.25) * this.playing;
    this.version += 1;
    if (this.viewTime >= this.time) this.lookAt(null);
  }

  clusterAt(time) {
    const place = firstAfter(this.rows, time);
    if (this.cached && this.cached.place === place && this.cached.rows === this.rows) return this.cached.cluster;
    const keyframe = this.keyframes[firstAfter(this.keyframes, place) - 1];
    const cluster = (keyframe ? keyframe[1] : this.base).clone();
    for (let next = keyframe ? keyframe[0] : 0; next < place; next++) cluster.apply(this.rows[next]);
    this.cached = { place, rows: this.rows, cluster };
    return cluster;
  }

  // The messages on their way at `time`, and those that arrived up to `trail` seconds before.
  inFlight(time, trail) {
    return findInFlight(this.viewTime === null ? this.messages : this.older.messagesAt(time), time, trail, this.longestFlight);
  }

  // Why and when a message was lost, {fate, time}, or null. An extra copy arrives like any other message.
  lossOf({ number }) {
    const found = this.fates.get(number);
    return found && found.fate !== "duplicate" ? found : null;
  }

  get longestFlight() {
    const built = [this.meta.latency, ...Object.values(this.meta.latencies)];
    let longest = Math.max(...built.map(([, high]) => high * 4), this.longestDelay);
    for (const link of this.latest.links.values()) if (link.latency) longest = Math.max(longest, link.latency[1] * 4);
    return longest;
  }
}

// Data from before what the page holds. It is loaded from the kernel when somebody looks there.
class OlderData {
  constructor(store) {
    this.store = store;
    this.oldest = Infinity; // how far back the recorder remembers
    this.wantedTime = null; // shown as soon as its rows are here
    this.pieces = [];
    this.loading = false;
    this.messagesSince = 0; // from here on the store's own messages are complete
    this.messages = null; // {low, high, messages} of a part of the past
    this.messagesFor = null; // the time for which messages are being loaded
    this.votes = null; // {low, high, rows}: votes that candidates had received, in a part of the past
    this.loadingVotes = false;
  }

  loadRows(time) {
    const { store } = this;
    this.wantedTime = time;
    if (this.loading) return;
    this.loading = true;
    this.pieces = [];
    const until = store.rows.length ? store.rows[0][0] : store.history.start;
    store.query({ do: "past", time, until }, (piece) => this.addRows(piece));
  }

  addRows(piece) {
    const { store } = this;
    if (store.older !== this) return; // everything was sent again meanwhile
    this.pieces.push(piece);
    if (!piece.last) return;
    this.loading = false;
    store.prepend(this.pieces[0], this.pieces.flatMap(({ rows }) => rows));
    const { wantedTime } = this;
    this.wantedTime = null;
    if (store.viewTime !== null && wantedTime !== null) store.lookAt(wantedTime);
  }

  messagesAt(time) {
    const { store, messages } = this;
    if (time >= this.messagesSince + store.longestFlight) return store.messages;
    if (messages && time >= messages.low && time < messages.high) return messages.messages;
    if (this.messagesFor === null) {
      this.messagesFor = time;
      store.query({ do: "mail", time }, (answer) => this.addMessages(answer));
    }
    return messages?.messages ?? [];
  }

  addMessages({ from, to, ...sent }) {
    const { store, messagesFor } = this;
    if (store.older !== this) return;
    const firstKept = store.messages[0]?.number ?? 0;
    for (const { number } of this.messages?.messages ?? []) if (number < firstKept) store.fates.delete(number);
    const messages = [];
    store.addMessages(sent, messages);
    const low = from ? Math.min(messagesFor, from + store.longestFlight) : 0;
    this.messages = { low, high: Math.max(to ?? Infinity, messagesFor + 1e-9), messages };
    this.messagesFor = null;
    store.version += 1;
  }

  // Adds to each candidate of a past state the votes that it had received by then.
  addVotes(cluster, time) {
    const { votes, store } = this;
    const inside = votes && time >= votes.low && time <= votes.high;
    const place = inside ? firstAfter(votes.rows, time) : 0;
    const unknown = [];
    for (const peer of cluster.peers.values()) {
      if (peer.role !== "candidate") continue;
      const row = inside && votes.rows.findLast((one, at) => at < place && one[2] === peer.name);
      if (row) cluster.apply(row);
      else unknown.push(peer.name);
    }
    if (!unknown.length || this.loadingVotes) return;
    this.loadingVotes = true;
    store.query({ do: "ballots", time, peers: unknown }, ({ from, to, rows }) => {
      if (store.older !== this) return;
      this.loadingVotes = false;
      this.votes = { low: from, high: to, rows };
      store.version += 1;
    });
  }
}

// -- The state of the cluster at one time --------------------------------------------------------------------------

const ENTRIES_KEPT = 200; // of each log: as many as a screen can show

// A peer has `name`, `place` (or null), `frozen` and `lost` (the peers it has no bond with), and what its protocol defines:
// role, term, leader, committed, timer, ballot, progress, machine (see APPLY_ROW), `values` (the attributes that a user's
// node shows, as [name, text]), `voters` and `before` (see `votersOf`), and its log: entries as [term, text] from index `base` + 1 on, and `last`, the index of the
// newest one.
class ClusterState {
  constructor(names, { has, places } = { has: [], places: [] }) {
    this.namesLeaders = has.includes("leader"); // whether each peer says whom it follows
    this.peers = new Map(names.map((name, number) => [name, { name, place: places[number] ?? null, frozen: false, lost: new Set() }]));
    this.links = new Map(); // "a>b" -> {cut, latency, loss, duplicate, reorder}: the directions that were changed
  }

  clone() {
    const copy = new ClusterState([]);
    for (const [name, peer] of this.peers) copy.peers.set(name, { ...peer, lost: new Set(peer.lost) });
    copy.links = this.links;
    copy.namesLeaders = this.namesLeaders;
    return copy;
  }

  apply(row) {
    APPLY_ROW[row[1]]?.(this, this.peers.get(row[2]), row);
  }

  // The leader of the highest term that a majority of the live peers follows, as in cluster.leader(). Where peers do not
  // name whom they follow, it needs no majority.
  leader() {
    const live = [...this.peers.values()].filter((peer) => peer.role !== "down");
    const followers = new Map();
    for (const { leader, term } of live) {
      if (leader) followers.set(`${term}>${leader}`, (followers.get(`${term}>${leader}`) ?? 0) + 1);
    }
    let best = null;
    for (const peer of live) {
      const count = this.namesLeaders ? followers.get(`${peer.term}>${peer.name}`) ?? 0 : live.length;
      if (peer.role === "leader" && count * 2 > live.length && (!best || peer.term > best.term)) best = peer;
    }
    return best;
  }

  // Whether the protocol has leaders at all.
  hasLeaders() {
    return this.namesLeaders || [...this.peers.values()].some((peer) => peer.role === "leader");
  }

  // The leaders in a few words, those without a majority included.
  leaderText() {
    if (!this.hasLeaders()) return "";
    const leader = this.leader();
    const others = [...this.peers.values()].filter((peer) => peer.role === "leader" && peer !== leader);
    const all = leader ? [leader, ...others] : others;
    if (!all.length) return "no leader";
    const text = all.map(({ name, term }) => (hasValue(term) ? `${name} · term ${term}` : name)).join(" and ");
    return leader ? `♛ ${text}` : `♛ ${text}, without a majority`;
  }

  // "a leads term 3"
  leaderSentence() {
    const leader = this.leader();
    if (leader) return leadsText(leader.name, leader.term);
    return this.hasLeaders() ? "no leader" : "";
  }

  bonded(a, b) {
    return !this.peers.get(a).lost.has(b) && !this.peers.get(b).lost.has(a);
  }

  cut(src, dst) {
    return this.links.get(`${src}>${dst}`)?.cut ?? null;
  }
}

// The voters in which a peer believes, and during a joint change also the old ones, as two lists of names.
const votersOf = (peer, meta) => [peer.voters ?? meta.voters ?? [], peer.before ?? []];

// Whether the voters are being changed: a joint change is on, or peers believe in different sets.
function isChanging(cluster, meta) {
  const sets = new Set([...cluster.peers.values()].filter(({ role }) => role !== "down").map((peer) => JSON.stringify(votersOf(peer, meta))));
  return sets.size > 1 || [...sets].some((set) => JSON.parse(set)[1].length > 0);
}

const hasValue = (value) => value !== undefined && value !== null;

const leadsText = (name, term) => (hasValue(term) ? `${name} leads term ${term}` : `${name} leads`);

const setFact = (cluster, peer, [, kind, , value]) => (peer[kind] = value);

const APPLY_ROW = {
  state(cluster, peer, [, , , role, term, leader]) {
    Object.assign(peer, { role, term, leader });
    if (role !== "candidate") peer.ballot = null;
    if (role !== "leader") peer.progress = null;
    if (role === "leader" || role === "down" || role === "observer") peer.timer = null;
    if (role !== "down") return;
    peer.frozen = false;
    peer.machine = [];
    if (hasValue(peer.committed)) peer.committed = 0;
  },
  // The log was cut before `start`; `skipped` new entries are left out, then come `entries`; the last one has index `last`.
  log(cluster, peer, [, , , start, skipped, entries, , last]) {
    const first = start + skipped;
    let kept = start > peer.base && !skipped ? peer.entries.slice(0, start - 1 - peer.base) : [];
    let base = kept.length ? peer.base : first - 1;
    kept = kept.concat(entries);
    if (kept.length > ENTRIES_KEPT) {
      base += kept.length - ENTRIES_KEPT;
      kept = kept.slice(-ENTRIES_KEPT);
    }
    Object.assign(peer, { base, entries: kept, last });
  },
  bond(cluster, peer, [, , , other, up]) {
    if (up) peer.lost.delete(other);
    else peer.lost.add(other);
  },
  fault(cluster, peer, [, , , verb, rate]) {
    if (!peer) return; // of the whole network
    if (verb === "drift") peer.rate = rate;
    if (verb === "freeze") peer.frozen = true;
    if (verb === "thaw" || verb === "kill") peer.frozen = false;
  },
  voters(cluster, peer, row) {
    [peer.voters, peer.before] = row.slice(3);
  },
  committed: setFact,
  values: setFact,
  timer: setFact, // [since, due, longest possible]
  ballot: setFact, // [is it a pre-vote?, who granted its vote, who refused]
  machine: setFact, // the state of its machine, as [name, text]; of a single value without a name
  progress: setFact, // of a leader: follower -> [next index to send, last index known to match]
  wires(cluster, peer, [, , , links]) {
    cluster.links = new Map(
      links.map(([src, dst, cut, latency = null, loss = 0, duplicate = 0, reorder = 0]) => [
        `${src}>${dst}`, { src, dst, cut, latency, loss, duplicate, reorder },
      ]),
    );
  },
};

// An entry of a peer's log as [term, text], or null if the page does not hold it.
function entryAt(peer, index) {
  return index > peer.base && index <= peer.base + peer.entries.length ? peer.entries[index - peer.base - 1] : null;
}

// In how many directions the link between two peers is cut: 0, 1 or 2.
function cutDirections(cluster, a, b) {
  return (cluster.cut(a, b) ? 1 : 0) + (cluster.cut(b, a) ? 1 : 0);
}

// The latency of one direction, [low, high]: as it was built, and as it is.
const builtLatency = (meta, src, dst) => meta.latencies[`${src}>${dst}`] ?? meta.latency;
const latencyOf = ({ links }, meta, src, dst) => links.get(`${src}>${dst}`)?.latency ?? builtLatency(meta, src, dst);

// Whether one direction has other settings than it was built with: only then the kernel has sent them.
const isChanged = ({ links }, src, dst) => hasValue(links.get(`${src}>${dst}`)?.latency);

// The settings of one direction as text that can be compared.
function settingsOf(cluster, meta, src, dst) {
  const { loss = 0, duplicate = 0, reorder = 0 } = cluster.links.get(`${src}>${dst}`) ?? {};
  return JSON.stringify([latencyOf(cluster, meta, src, dst), loss, duplicate, reorder]);
}

const usualSettingsCache = new WeakMap(); // links -> settings

// The settings that most directions have, or null if more of them are as they were built. After a new latency for all links,
// no link is unusual.
function usualSettings(cluster, meta) {
  const { links, peers } = cluster;
  if (!usualSettingsCache.has(links)) {
    const ways = [...peers.keys()].flatMap((src) => [...peers.keys()].filter((dst) => dst !== src).map((dst) => [src, dst]));
    const changed = ways.filter((ends) => isChanged(cluster, ...ends)).length;
    const count = new Map([[null, ways.length - changed]]);
    for (const ends of changed ? ways : []) {
      const settings = settingsOf(cluster, meta, ...ends);
      count.set(settings, (count.get(settings) ?? 0) + 1);
    }
    usualSettingsCache.set(links, [...count].reduce((best, one) => (one[1] > best[1] ? one : best))[0]);
  }
  return usualSettingsCache.get(links);
}

// The latency that a link has if it is not unusual: [low, high].
function usualLatency(cluster, meta, src, dst) {
  const usual = usualSettings(cluster, meta);
  return usual ? JSON.parse(usual)[0] : builtLatency(meta, src, dst);
}

// Whether the link between two peers is unusual, in either direction.
function isOdd(cluster, meta, a, b) {
  const usual = usualSettings(cluster, meta);
  return [[a, b], [b, a]].some((ends) => (usual ? settingsOf(cluster, meta, ...ends) !== usual : isChanged(cluster, ...ends)));
}

// The sides of a partition, each a list of names. Without a partition there is one side.
function sidesOf(cluster) {
  const cuts = [...cluster.links.values()].filter((link) => link.cut === "partition");
  if (!cuts.length) return [[...cluster.peers.keys()]];
  const apart = new Set(cuts.map((link) => `${link.src}>${link.dst}`));
  const sides = [];
  for (const name of cluster.peers.keys()) {
    const side = sides.find((names) => !apart.has(`${names[0]}>${name}`));
    if (side) side.push(name);
    else sides.push([name]);
  }
  return sides;
}

// `names` in one list for each place. Without places there is one list.
function splitByPlace(cluster, names) {
  const places = new Map();
  for (const name of names) {
    const { place } = cluster.peers.get(name);
    places.set(place, [...(places.get(place) ?? []), name]);
  }
  return [...places.values()];
}

// -- The run over time, for the plots ------------------------------------------------------------------------------

// What Python has found in the run (groupkit/timeline/periods.py), and what changed when.
class History {
  constructor(found = new Map()) {
    this.start = 0; // complete from here on
    this.found = found; // number -> {kind, peer, start, end, details}; `end` is Infinity while it lasts
    this.lists = new Map(); // kind -> those of this kind, until there are new ones
    this.steps = new Map(); // peer -> [[time, committed index]]
    this.stalls = []; // {time, wall}
    this.violations = []; // {time, property}
    this.changes = []; // {peer, time, text}: new values of the attributes that a user's node shows
  }

  // `cluster` is the state before the first row.
  begin(time, cluster) {
    this.start = time;
    for (const peer of cluster.peers.values()) if (hasValue(peer.committed)) this.steps.set(peer.name, [[time, peer.committed]]);
  }

  // `cluster` is the state just before the row.
  add([time, kind, name, ...details], cluster) {
    if (kind === "committed") this.addCommitted(time, name, details[0]);
    else if (kind === "stall") this.stalls.push({ time, wall: details[0] });
    else if (kind === "violation") this.violations.push({ time, property: details[0] });
    else if (kind === "values") this.addChanges(time, cluster.peers.get(name), details[0]);
  }

  // A finding is new, or has ended.
  addFinding([number, kind, peer, start, end, ...details]) {
    this.found.set(number, { kind, peer, start, end: end ?? Infinity, details });
    this.lists.clear();
  }

  listOf(kind) {
    if (!this.lists.has(kind)) {
      const list = [...this.found.values()].filter((one) => one.kind === kind && one.end >= this.start);
      this.lists.set(kind, list.map(({ details: [first, second], ...one }) => ({ ...one, term: first, from: first, to: second, time: one.start })));
    }
    return this.lists.get(kind);
  }

  get leaderships() {
    return this.listOf("leader");
  }

  get downtimes() {
    return this.listOf("down");
  }

  // At least one link is cut.
  get cuts() {
    return this.listOf("cut");
  }

  // Elections without a winner.
  get failedElections() {
    return this.listOf("failed").filter(({ start, end }) => start < end);
  }

  // Committed indexes that went back.
  get reverted() {
    return this.listOf("reverted");
  }

  addCommitted(time, name, index) {
    if (!this.steps.has(name)) this.steps.set(name, [[this.start, 0]]);
    const steps = this.steps.get(name);
    if (steps.at(-1)[1] === index) return;
    if (steps.at(-1)[0] === time && steps.length > 1) steps[steps.length - 1] = [time, index];
    else steps.push([time, index]);
  }

  addChanges(time, { name, values }, now) {
    const before = new Map(values);
    const changed = now.filter(([attribute, text]) => before.has(attribute) && before.get(attribute) !== text);
    if (changed.length) this.changes.push({ peer: name, time, text: changed.map(([, text]) => text).join(", ") });
  }

  // Removes what ended before `time`.
  trim(time) {
    this.start = Math.max(this.start, time);
    for (const [number, { end }] of this.found) if (end < time) this.found.delete(number);
    this.lists.clear();
    for (const name of ["stalls", "violations", "changes"]) this[name] = this[name].filter((one) => one.time >= time);
    for (const [name, steps] of this.steps) {
      const place = firstAfter(steps, time) - 1;
      if (place > 0) this.steps.set(name, steps.slice(place));
    }
  }

  committedAt(name, time) {
    const steps = this.steps.get(name) ?? [];
    return steps[firstAfter(steps, time) - 1]?.[1] ?? 0;
  }
}

// -- Messages ------------------------------------------------------------------------------------------------------

// A message that was lost when it was sent has no arrival. It is drawn as if it took as long as others.
function readMessage([number, sent, arrival, src, dst, kind, term, good, entries, brief], meta) {
  const [low, high] = builtLatency(meta, src, dst);
  const expected = arrival ?? sent + (low + high) / 2;
  return { number, sent, arrival: expected, src, dst, kind, term, good, entries, brief, delays: [] };
}

// Which part of its way a message has covered, from 0 to 1. It moves evenly, but for the places where it was delayed.
function progressOf({ sent, arrival, delays = [] }, time) {
  let [from, progress] = [sent, 0];
  for (const [to, reached] of [...delays, [arrival, 1]]) {
    if (time < to) return progress + ((reached - progress) * (time - from)) / (to - from);
    [from, progress] = [to, reached];
  }
  return 1;
}

// Those of `messages` (in order of sending) that are on their way at `time`, or arrived up to `trail` seconds before.
// None takes longer than `longest`. The newest come first.
function findInFlight(messages, time, trail, longest) {
  const found = [];
  for (let place = firstAfter(messages, time, (message) => message.sent) - 1; place >= 0; place--) {
    const message = messages[place];
    if (time - message.sent > longest + trail) break;
    if (time <= message.arrival + trail) found.push(message);
  }
  return found;
}
