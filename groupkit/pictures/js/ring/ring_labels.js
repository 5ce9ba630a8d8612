// The words beside the peers of the ring. What all running peers share stands once, below the ring. What stays different is
// bold, and what is broken has the colour of harm. Each block of words takes the free place around its peer that is nearest
// to its usual one.
//
// A peer (state.js) has only the fields that its protocol defines. `machine` is the state of its state machine, and
// `values` are the attributes of a user's node, both as `Fact`s. `leader` is the name of the peer that it follows. A
// candidate's `ballot` is [is it a pre-vote?, who granted, who refused].
// `cluster.health` has `leaders` (the names of those with a majority), `title` (their role if it is a word such as
// "primary", or ""), `signs` (name -> what is wrong, such as "cut off") and `removed` (the former voters).
// From the store (store.js): `clock()` is the time that is shown, and `rate` its speed in virtual seconds per wall
// second. `meta.election` is the shortest election timeout. `history.group` lists [time, committed index].
// `history.timesOutside` are the periods before a peer joins and after it leaves.

import { TAU, clamp, hasValue, label, plural, shorten } from "../base/drawing.js";
import { firstDifference, haveDiverged, recentIndex } from "../run/log_facts.js";
import { FULL_SPEED, crownOf } from "./ring_drawing.js";
import { isChanging, sidesOf, votersOf } from "../run/state.js";
import { isFocused, labelsOf, namedPeers, storyOf } from "../run/story.js";

/** @import {Values} from "./ring_values.js" */
/** @typedef {{x: number, y: number, angle: number}} Spot */
/** @typedef {{spots: Map<string, Spot>, radius: number, cx: number, cy: number, rx: number, ry: number, width: number, height: number, big: boolean, namesInside: boolean}} Ring */
/** @typedef {[left: number, top: number, right: number, bottom: number]} Box */
/** @typedef {[name: string, text: string, ...variant: number[]]} Fact values with the same text differ if their `variant` does */
/** @typedef {{text: string, look: "quiet" | "plain" | "bold" | "votes" | "harm", variant?: number[], isBallot?: boolean}} Line */

const LINE = 14; // pixels
export const MOST_WITH_FACTS = 12; // peers; with more, only the hint at a peer has its attributes
const MOST_NAMES = 26; // beside the ring
const LONGEST_NAMES = 16; // letters, of a list of peers
const MOST_ALIKE = 2; // peers with the same fault or count of votes beside them
const MOST_WITH_ROOM = 5; // peers that have room for several lines each
const MOST_WITH_TALLIES = 7; // peers; with more, the count of votes of a whole side stands below the ring
const FEW_SIGNS = 3; // so many broken peers have their word also in a crowd
const ROLES_WITH_SIGNS = new Set(["leader", "candidate", "follower", "observer", "down", "peer", "left"]); // "peer": without a role
const TOUCH = 40; // the cost of a place whose corner touches something
const DIRECTIONS = Array.from({ length: 24 }, (_, step) => (step * TAU) / 24);

// -- Which words ---------------------------------------------------------------------------------------------------

/**
 * The state of a peer's machine, and the attributes that its class shows.
 * @type {(peer: any) => Fact[]}
 */
export function factsOf(peer) {
  /** @type {Fact[]} */
  const machine = (peer.machine ?? []).map((/** @type {Fact} */ [name, ...value]) => [name || "value", ...value]);
  const drawn = (/** @type {Fact} */ [name, text]) =>
    name === "role" || (name === "term" && String(peer.term) === text);
  const isOld = (/** @type {Fact} */ [name]) => name === "vote" && peer.term > 0 && peer.leader; // its election is over
  return [...machine, ...(peer.values ?? []).filter((/** @type {Fact} */ fact) => !drawn(fact) && !isOld(fact))].slice(
    0,
    4,
  );
}

/**
 * The voters in which a peer believes, in short: "abcde". During a joint change there are two sets, the old one first.
 * @type {(peer: any, meta: any) => string[]}
 */
export function voterTexts(peer, meta) {
  const texts = votersOf(peer, meta).map((/** @type {string[]} */ names) =>
    names.join(names.every((name) => name.length === 1) ? "" : " "),
  );
  return texts.reverse().filter(Boolean);
}

/**
 * How many votes a candidate has, and how many it needs. During a joint change, in the set that lacks more.
 * @type {(peer: any, meta: any) => number[]}
 */
function tallyOf(peer, meta) {
  const [, granted] = peer.ballot;
  const countsOf = (/** @type {string[]} */ names) => [
    names.filter((name) => granted.includes(name)).length,
    (names.length >> 1) + 1,
  ];
  const counts = votersOf(peer, meta)
    .filter((/** @type {string[]} */ names) => names.length)
    .map(countsOf);
  const [worst] = counts.sort((/** @type {number[]} */ a, /** @type {number[]} */ b) => a[0] - a[1] - (b[0] - b[1]));
  return worst ?? [granted.length]; // a bonded quorum names no voters
}

/**
 * "2 votes, needs 3". A pre-vote changes nothing yet, so it is quiet.
 * @type {(peer: any, meta: any) => Line}
 */
function ballotLine(peer, meta) {
  const [[isPreVote], [has, needs]] = [peer.ballot, tallyOf(peer, meta)];
  const text = `${plural(has, isPreVote ? "pre-vote" : "vote")}${needs ? `, needs ${needs}` : ""}`;
  return { text, look: isPreVote ? "plain" : "votes", isBallot: true };
}

/** @type {(store: any, peer: any) => boolean} */
export const isBehind = (store, peer) => hasValue(peer.committed) && peer.committed < recentIndex(store);

/**
 * The word for a peer that has committed less than the `furthest` one.
 * @type {(peer: any, furthest: any) => string}
 */
function lagText(peer, furthest) {
  if (haveDiverged(peer, furthest)) return "diverged";
  const conflicts = peer.entries && furthest.entries && firstDifference([peer, furthest]) !== null;
  return conflicts ? "log differs" : "behind";
}

/**
 * What more than half of `values` are, if anything.
 * @template T
 * @param {T[]} values
 */
export const usualOf = (values) =>
  values.find((one) => 2 * values.filter((other) => other === one).length > values.length);

/**
 * The names of the peers that join later than the time that is shown, or have left by then.
 * @type {(store: any) => Set<string>}
 */
function absentPeers(store) {
  const time = store.clock();
  return new Set(
    store.history.timesOutside
      .filter((/** @type {any} */ { start, end }) => start <= time && time < end)
      .map((/** @type {any} */ { peer }) => peer),
  );
}

/**
 * Whether the voters are being changed. Only members count: the others have not heard of the changes so far.
 * @type {(store: any, cluster: any) => boolean}
 */
export function votersAreChanging(store, cluster) {
  const absent = absentPeers(store);
  const members = [...cluster.peers].filter(([name, { role }]) => role !== "left" && !absent.has(name));
  return store.meta.voters?.length > 0 && isChanging({ peers: new Map(members) }, store.meta);
}

/** @type {(fact: Fact) => string} */
export const factText = ([name, text]) => `${name} = ${text}`;

/**
 * The lines `beside` each peer, by its name, and those that are `shared`. `changing`: the voters are being changed.
 * `inside`: what the circles of the peers have.
 * @type {(store: any, cluster: any, namesInside: boolean, changing: boolean, inside?: Values) => {beside: Map<string, Line[]>, shared: string[]}}
 */
export function wordsOf(store, cluster, namesInside, changing, inside) {
  /** @type {any[]} */
  const peers = [...cluster.peers.values()];
  const { leaders, signs, title, removed } = cluster.health;
  const absent = absentPeers(store);
  const up = peers.filter(
    ({ name, role }) => role !== "down" && role !== "left" && !absent.has(name) && !removed.includes(name),
  );
  const crowd = peers.length > MOST_WITH_FACTS;
  const [sides, isSlow] = [sidesOf(cluster), store.rate < FULL_SPEED];
  const labels = new Map(Object.entries(labelsOf(store)));
  const hasWall = sides.length > 1;
  const isElection = storyOf(store) !== null && ["votes", "won"].includes(store.slowPhase);
  const hasTraffic = Object.keys(storyOf(store)?.words ?? {}).length > 0; // in a crowd, a label would stand in its way
  const first = cluster.peers.get(leaders[0]) ?? up[0];
  const furthest = leaders.length ? first : up.toSorted((one, other) => other.committed - one.committed)[0];
  const term = leaders.length ? first.term : usualOf(up.map((peer) => peer.term));
  // To compare, not to show: it has the variant too.
  const textOf = (/** @type {any} */ peer, /** @type {string} */ name) =>
    factsOf(peer)
      .find(([other]) => other === name)
      ?.join("\n");

  // Under a steady client, a running machine is nearly always one message behind that of its leader. That is no difference.
  /** @type {(peer: any, name: string) => "same" | "late" | "other"} */
  function compare(peer, name) {
    const ofMachine = peer.machine?.length > 0;
    const model =
      leaders.includes(peer.name) || !leaders.includes(peer.leader) ? first : cluster.peers.get(peer.leader);
    const usual = ofMachine && leaders.length ? textOf(model, name) : usualOf(up.map((other) => textOf(other, name)));
    if (usual === undefined ? !ofMachine : textOf(peer, name) === usual) return "same";
    if (!ofMachine || isBehind(store, peer) || peer.committed === model.committed || haveDiverged(peer, model))
      return "other";
    return "late";
  }

  // One state stands below the ring: that of the leader, or of the peer that is furthest. A peer has what differs beside it.
  const hasMachine = furthest?.machine?.length > 0;
  /** @type {(fact: Fact) => boolean} */
  const isShared = ([name]) => up.every((peer) => textOf(peer, name) === textOf(first, name));
  const shared = hasMachine ? factsOf(furthest) : up.length > 1 ? factsOf(first).filter(isShared) : [];

  /** @type {(peer: any, name: string) => boolean} */
  const differs = (peer, name) =>
    hasMachine ? textOf(peer, name) !== textOf(furthest, name) : !shared.some(([other]) => other === name);
  const unlike = up.filter((peer) => factsOf(peer).some(([name]) => differs(peer, name)));
  const showsLate = leaders.length !== 1 || (isSlow && unlike.length <= MOST_ALIKE); // otherwise they would flicker, or crowd the ring

  /** @type {(peer: any) => Line[]} */
  function factLines(peer) {
    return factsOf(peer)
      .toSorted(([a], [b]) => (hasMachine ? a.localeCompare(b) : 0))
      .flatMap(([name, text, ...variant]) => {
        const isOther = compare(peer, name) === "other";
        const isInside = inside?.isCounter && peer.committed !== furthest.committed; // at one index, a difference is news
        const isShown = !isInside && differs(peer, name) && (isOther || showsLate || !hasMachine);
        return isShown ? [{ text: factText([name, text]), look: isOther ? "bold" : "quiet", variant }] : [];
      });
  }

  /** @type {(peer: any) => Line[]} */
  function linesOf(peer) {
    const leads = leaders.includes(peer.name);
    /** @type {Line[]} */
    const lines = [];
    if (!namesInside && (peers.length <= MOST_NAMES || leads)) lines.push({ text: peer.name, look: "bold" });
    if (up.includes(peer) && (!crowd || peer === first)) {
      const role = ROLES_WITH_SIGNS.has(peer.role) ? (leads ? title : "") : peer.role;
      if (role) lines.push({ text: role, look: "quiet" });
      if (peer.role === "leader" && !leads && !signs[peer.name])
        lines.push({ text: isFocused(store) && peer.term < term ? "old leader" : "no majority", look: "quiet" });
      const isAboutIt = store.slowPhase === "notice" && namedPeers(store).has(peer.name) && !labels.has(peer.name);
      const isOvertaken = isElection && peer.ballot?.[0] && up.some((other) => other.ballot?.[0] === false); // a pre-vote, by a real one
      if (peer.ballot && !crowd && !isOvertaken && (isAboutIt || !isFocused(store)))
        lines.push(ballotLine(peer, store.meta));
      const isAsItsLeader =
        leaders.length > 1 &&
        !leads &&
        leaders.includes(peer.leader) &&
        factsOf(peer).every(([name]) => compare(peer, name) !== "other");
      const facts = factLines(peer);
      const lacksRoom = hasMachine && peers.length > MOST_WITH_ROOM && facts.length > 1;
      if (!isAsItsLeader) lines.push(...(lacksRoom ? facts.slice(0, signs[peer.name] ? 0 : 1) : facts)); // a fault explains the difference
      const isTold = peer.ballot && isElection; // the sentence has its term and its lag
      if (peer.term > 0 && peer.term !== term && !isElection && (peer.ballot ? peer.term > (term ?? 0) : isSlow))
        lines.push({ text: `term ${peer.term}`, look: "quiet" });
      if (changing)
        voterTexts(peer, store.meta).forEach((text, place) =>
          lines.push({ text: `${place ? "and" : "voters"} ${text}`, look: "quiet" }),
        );
      if (!signs[peer.name] && leaders.length < 2 && !isTold && isBehind(store, peer))
        lines.push({ text: lagText(peer, furthest), look: "quiet" });
    }
    const news = labels.get(peer.name);
    if (news && (!crowd || (labels.size <= FEW_SIGNS && !hasTraffic))) lines.unshift({ text: news, look: "bold" });
    const hasSign = peer.role === "down" || (hasWall && signs[peer.name] === "cut off"); // the cross or the wall says that
    if (signs[peer.name] && !hasSign && (!crowd || Object.keys(signs).length <= FEW_SIGNS))
      lines.push({ text: signs[peer.name], look: "harm" });
    if (absent.has(peer.name) && !crowd)
      lines.push({ text: peer.role === "left" ? "has left" : "joins later", look: "quiet" });
    else if (removed.includes(peer.name) && !crowd) lines.push({ text: "no voter", look: "quiet" });
    return lines;
  }

  const beside = new Map(peers.map((peer) => [peer.name, linesOf(peer)]));
  const showsEachTally = storyOf(store) && store.slowPhase === "votes"; // they are what that scene is about
  const tallies = showsEachTally ? [] : takeRepeated(beside, hasWall && peers.length <= MOST_WITH_TALLIES ? sides : []);
  const front = up
    .filter(({ ballot }) => crowd && ballot && !isFocused(store))
    .sort((one, other) => one.ballot[0] - other.ballot[0] || other.ballot[1].length - one.ballot[1].length);
  tallies.push(...front.slice(0, 1).map((peer) => `${peer.name}: ${ballotLine(peer, store.meta).text}`)); // a crowd has no room beside it
  const isCommon = !hasMachine || !unlike.some((peer) => isSlow || factLines(peer).length);
  const state =
    shared.length && !inside?.isCounter
      ? [`State${isCommon ? "" : ` at ${furthest.name}`}: ${shared.map(factText).sort().join(", ")}`]
      : [];
  const shareTerm = term > 0 && up.every((peer) => peer.term === term);
  const ofTerm = storyOf(store) && !leaders.length && shareTerm ? [`term ${term}`] : []; // with a leader, the health line names it
  return {
    beside,
    shared: [...ofTerm, ...tallies, ...state, ...takeEqualBlocks(beside), ...(inside?.key ? [inside.key] : [])],
  };
}

/**
 * If all peers on one side of a partition have the same count of votes, only the last one keeps it.
 * @type {(beside: Map<string, Line[]>, side: string[]) => void}
 */
function keepOneTally(beside, side) {
  const tallies = side.map((name) => beside.get(name)?.find(({ isBallot }) => isBallot)?.text);
  if (new Set(tallies).size > 1) return;
  for (const name of side.slice(0, -1))
    beside.set(
      name,
      (beside.get(name) ?? []).filter(({ isBallot }) => !isBallot),
    );
}

/**
 * Removes the counts of votes and the faults that stand beside many peers. Returns the counts: the health line has the faults.
 * Each of the `sides` needs its count only once.
 * @type {(beside: Map<string, Line[]>, sides: string[][]) => string[]}
 */
function takeRepeated(beside, sides) {
  /** @type {Map<string, {name: string}[]>} */
  const peersOf = new Map();
  for (const [name, lines] of beside) {
    for (const { text, look, isBallot } of lines) {
      if (look === "harm" || isBallot) peersOf.set(text, [...(peersOf.get(text) ?? []), { name }]);
    }
  }
  for (const side of sides) keepOneTally(beside, side);
  const left = [...beside.values()].flat();
  const repeated = new Map(
    [...peersOf].filter(([text]) => left.filter((line) => line.text === text).length > MOST_ALIKE),
  );
  const ballots = new Set(
    [...beside.values()]
      .flat()
      .filter(({ isBallot }) => isBallot)
      .map(({ text }) => text),
  );
  for (const [name, lines] of beside)
    beside.set(
      name,
      lines.filter(({ text }) => !repeated.has(text)),
    );
  return [...repeated]
    .filter(([text]) => ballots.has(text))
    .map(([text, some]) => `${whoText(some, beside.size)}: ${text}`);
}

/**
 * In a large ring, removes several lines that are equal beside many peers. Returns them as one text.
 * @type {(beside: Map<string, Line[]>) => string[]}
 */
function takeEqualBlocks(beside) {
  if (beside.size <= MOST_WITH_ROOM) return [];
  /** @type {Map<string, {names: string[], block: Line[]}>} */
  const groups = new Map();
  for (const [name, lines] of beside) {
    const block = lines.filter(({ text, look }) => text !== name && look !== "harm");
    const key = JSON.stringify(block);
    if (block.length > 1) groups.set(key, { names: [...(groups.get(key)?.names ?? []), name], block });
  }
  const taken = [];
  for (const { names, block } of groups.values()) {
    if (names.length <= MOST_ALIKE || taken.length) continue; // there is room for one block
    taken.push(
      `${whoText(
        names.map((name) => ({ name })),
        beside.size,
      )}: ${block.map(({ text }) => text).join(", ")}`,
    );
    for (const name of names)
      beside.set(
        name,
        (beside.get(name) ?? []).filter(({ text, look }) => text === name || look === "harm"),
      );
  }
  return taken;
}

/**
 * "all 5 peers", "a, c, d", or "19 of 25 peers".
 * @type {(some: {name: string}[], all: number) => string}
 */
function whoText(some, all) {
  if (some.length === all) return all === 2 ? "both peers" : `all ${all} peers`;
  const names = some.map(({ name }) => name).join(", ");
  return names.length <= LONGEST_NAMES ? names : `${some.length} of ${all} peers`;
}

// -- Where they stand ----------------------------------------------------------------------------------------------

/** @type {(a: Box, b: Box) => number} the area that two boxes share */
export const overlap = (a, b) =>
  Math.max(0, Math.min(a[2], b[2]) - Math.max(a[0], b[0])) * Math.max(0, Math.min(a[3], b[3]) - Math.max(a[1], b[1]));

/** @type {(x: number, y: number, width: number, height?: number) => Box} */
export const boxAround = (x, y, width, height = width) => [
  x - width / 2,
  y - height / 2,
  x + width / 2,
  y + height / 2,
];

/** @type {(a: number, b: number) => number} the angle between two directions */
const turn = (a, b) => Math.acos(Math.cos(a - b));

/** @type {(name: string, lines: Line[]) => boolean} */
export const isOnlyName = (name, lines) => lines.length === 1 && lines[0].text === name;

// The room around the ring that no peer, crown, word or client has taken yet.
export class FreeRoom {
  /**
   * @param {Ring} ring
   * @param {string[]} crowned
   * @param {Box[]} taken
   */
  constructor(ring, crowned, taken) {
    const r = ring.radius;
    this.ring = ring;
    this.bodies = new Map([...ring.spots].map(([name, { x, y }]) => [name, boxAround(x, y, 2 * r + 12)]));
    this.crowns = crowned
      .map((name) => crownOf(ring, name))
      .map(({ x, y, size }) => boxAround(x, y, 2.6 * size, 1.6 * size));
    this.taken = [...taken, ...this.crowns];
    /** @type {Box[]} those of `taken` that have text */
    this.texts = [];
  }

  /**
   * Takes a box of this size, `far` pixels from the edge of a peer, as near to the direction `wanted` as there is room.
   * `withLine`: the way from the box to the peer must be free too, and only in a large ring it may stand among the links.
   * Returns null if each place costs more than `most`. With `readable`, a place on other text or beyond the edge is none.
   * @type {(name: string, width: number, height: number, far: number, wanted: number, options?: {withLine?: boolean, most?: number, readable?: boolean}) => Box | null}
   */
  take(name, width, height, far, wanted, { withLine = false, most = Infinity, readable = false } = {}) {
    const { ring } = this;
    const { x, y } = /** @type {Spot} */ (ring.spots.get(name));
    const peers = [...this.bodies].filter(([other]) => other !== name).map(([, box]) => box);
    const others = [...this.taken, ...peers];
    let best = { cost: most, boxes: /** @type {Box[]} */ ([]) };
    for (const angle of [wanted, ...DIRECTIONS]) {
      const [cos, sin, out] = [Math.cos(angle), Math.sin(angle), ring.radius + far];
      const [midX, midY] = [
        x + cos * out + (clamp(cos * 2, -1, 1) * width) / 2,
        y + sin * out + (clamp(sin * 1.2, -1, 1) * height) / 2,
      ];
      const way = withLine
        ? [0.45, 0.6, 0.75].map((part) => boxAround(x + (midX - x) * part, y + (midY - y) * part, 14))
        : [];
      const boxes = [boxAround(midX, midY, width, height), ...way];
      const outside = width * height - overlap(boxes[0], [8, 0, ring.width - 8, ring.height]);
      if (readable && (outside > TOUCH || this.texts.some((text) => overlap(boxes[0], text) > 0))) continue;
      const amongLinks =
        Math.hypot((midX - ring.cx) / ring.rx, (midY - ring.cy) / ring.ry) < 0.95 && ring.spots.size > 2;
      let cost =
        3 * outside + (amongLinks ? (withLine && ring.spots.size <= 8 ? 1e5 : 400) : 0) + 12 * turn(angle, wanted);
      for (const box of boxes) for (const other of others) cost += 3 * overlap(box, other);
      if (withLine) cost += 12 * peers.reduce((hidden, peer) => hidden + overlap(boxes[0], peer), outside); // it would not be seen whole
      if (cost < best.cost - 1e-6) best = { cost, boxes };
      if (cost < 1e-3) break;
    }
    this.taken.push(...best.boxes);
    this.texts.push(...best.boxes.slice(0, 1));
    return best.boxes[0] ?? null;
  }

  /** @param {Box} box of a text whose place is fixed */
  reserve(box) {
    this.taken.push(box);
    this.texts.push(box);
  }
}

/**
 * The lines stand level with their peer where they can, since a panel has more width than height. `aside`: more pixels
 * between them and the peer. In a crowd, a name alone is left out if it has no room: the hint has it.
 * @type {(context: CanvasRenderingContext2D, room: FreeRoom, theme: any, name: string, lines: Line[], aside: number) => void}
 */
export function drawWords(context, room, theme, name, lines, aside) {
  if (!lines.length) return;
  const { ring } = room;
  const { x, angle } = /** @type {Spot} */ (ring.spots.get(name));
  const colours = { quiet: theme.faint, plain: theme.ink, bold: theme.ink, votes: theme.ink, harm: theme.harmInk };
  const set = lines.flatMap(({ text, look }) => {
    const font = (context.font = `${look === "votes" ? "600 13" : look === "bold" ? "600 11" : "11"}px ${theme.font}`);
    // In a narrow panel, "2 votes, needs 3" breaks after the comma.
    const wraps = look !== "bold" && context.measureText(text).width > ring.width * 0.15;
    return (wraps ? text.split(/(?<=,) /) : [text]).map((part) => {
      const shown = shorten(context, part, ring.width * 0.3);
      return { shown, font, look, colour: colours[look], width: context.measureText(shown.replace(/\d/g, "0")).width }; // or it would tremble
    });
  });
  const wanted = ring.spots.size > 8 ? angle : Math.cos(angle) < -0.1 ? Math.PI : 0;
  const most = !ring.big && isOnlyName(name, lines) ? TOUCH : Infinity;
  const take = (/** @type {boolean} */ readable) =>
    room.take(
      name,
      Math.max(...set.map(({ width }) => width)),
      set.length * LINE,
      (ring.big ? 12 : 6) + aside,
      wanted,
      { most, readable },
    );
  let box = take(ring.spots.size > MOST_WITH_ROOM || aside > 0);
  // Without a free place, the last lines go, but not a fault. The hint at the peer has them all.
  while (!box && set.length > 1) {
    set.splice(
      set.findLastIndex(({ look }) => look !== "harm"),
      1,
    );
    box = take(true);
  }
  box ??= take(false);
  if (!box) return;
  const inwards = Math.max(0, 4 - box[0]) - Math.max(0, box[2] + 4 - ring.width); // the edge would cut a digit off
  const [left, top, right] = [box[0] + inwards, box[1], box[2] + inwards];
  const [at, align] = left > x ? [left, "left"] : right < x ? [right, "right"] : [(left + right) / 2, "center"];
  set.forEach(({ shown, font, colour }, row) =>
    label(context, shown, at, top + LINE * (row + 0.5) + 0.5, font, colour, align, theme.card),
  );
}
