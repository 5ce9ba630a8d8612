// Stores the role of each peer over time, and groups the peers into the rows of the Leadership widget. This module does
// not deal with pixels; peer_rows.js draws the rows.
//
// groupkit/timeline/content/roles.py computes the roles, and explains each `kind`. A *spell* is an interval during
// which a peer has one role. In a large group, peers with similar histories share a row. role_rows.py applies the same
// rule to the static image.

import { MAX_ROLE_CHANGES, MAX_SINGLE_ROWS, TOLERATED_TIMEOUTS } from "../base/constants.js";
import { firstAfter } from "../base/drawing.js";

/** @typedef {{kind: string, leader: string | null, term: number | null, title: string, isCutOff: boolean, shortTitles?: string[]}} Role */
/** @typedef {[time: number, kind: string, leader: string | null, term: number | null, title: string, isCutOff: boolean, cause: string, shortTitles?: string[]]} Change */
/**
 * `cause` says why the spell began: "elected", "stepped_down", "timed_out", "restarted" or "". It is "" for the first
 * spell of a row. A "restarted" spell is preceded by a "down" spell of length zero.
 * @typedef {{start: number, end: number, role: Role, cause: string}} Spell
 */
/** @typedef {{names: string[], spells: Spell[]}} PeerRow */

export const ORDINARY_KINDS = new Set(["follows", "waits", "candidate"]);

/** @type {Role} The role before the oldest change that the page has. */
const UNKNOWN = { kind: "unknown", leader: null, term: null, title: "", isCutOff: false };
/** @type {Role} */
const DOWN = { ...UNKNOWN, kind: "down" };

/** @type {(change: Change) => Role} */
const roleOf = ([, kind, leader, term, title, isCutOff, , shortTitles]) => ({
  kind,
  leader,
  term,
  title,
  isCutOff,
  shortTitles,
});

/** @type {(one: Role, other: Role) => boolean} */
export const isSameRole = (one, other) =>
  one.kind === other.kind &&
  one.leader === other.leader &&
  one.term === other.term &&
  one.title === other.title &&
  one.isCutOff === other.isCutOff;

export class PeerRoles {
  /** @type {Map<string, Change[]>} */
  changes = new Map();

  /**
   * Adds role changes from the kernel. They replace any that the page already has for the same period.
   * @param {Record<string, Change[]>} byPeer
   */
  add(byPeer) {
    for (const [name, added] of Object.entries(byPeer)) {
      const known = this.changes.get(name) ?? [];
      const [[first], [last]] = [added[0], added[added.length - 1]];
      this.changes.set(
        name,
        known.filter(([time]) => time < first).concat(added, known.slice(firstAfter(known, last))),
      );
    }
  }

  // Drops the oldest changes, so that memory use does not grow with the length of the run.
  trim() {
    for (const [name, changes] of this.changes) this.changes.set(name, changes.slice(-MAX_ROLE_CHANGES));
  }

  /** @type {(name: string, time: number) => Role} */
  at(name, time) {
    return this.spells(name, time, time)[0].role;
  }

  /**
   * Returns a peer's spells, which cover the time from `low` to `high` without gaps.
   * @type {(name: string, low: number, high: number) => Spell[]}
   */
  spells(name, low, high) {
    const changes = this.changes.get(name) ?? [];
    const next = firstAfter(changes, low);
    const spells = [{ start: low, end: high, role: next ? roleOf(changes[next - 1]) : UNKNOWN, cause: "" }];
    for (const change of changes.slice(next, firstAfter(changes, high))) {
      const [time, , , , , , cause] = change;
      changeRole(spells, time, roleOf(change), cause);
    }
    return spells;
  }

  /**
   * Returns the rows for the peers that were members at some time between `low` and `high`. `election` is the election
   * timeout.
   * @type {(low: number, high: number, election: number) => PeerRow[]}
   */
  rows(low, high, election) {
    const everyone = [...this.changes.keys()].map((name) => ({ names: [name], spells: this.spells(name, low, high) }));
    const members = everyone.filter(({ spells }) => spells.some(({ role }) => role.kind !== "absent"));
    if (members.length <= MAX_SINGLE_ROWS) return members;

    /** @type {{story: string, rows: PeerRow[]}[]} */
    const groups = [];
    for (const row of members) {
      const story = storyOf(row, election);
      const group = groups.find(
        (other) => other.story === story && longestDisagreement(row, other.rows[0]) <= TOLERATED_TIMEOUTS * election,
      );
      if (group) group.rows.push(row);
      else groups.push({ story, rows: [row] });
    }
    return groups.map(({ rows }) => sharedRow(rows)).sort(compareRows);
  }
}

/**
 * Ends the last spell at `time`, and appends a spell with the new role. Does nothing if the role is unchanged, unless
 * the peer was restarted.
 * @type {(spells: Spell[], time: number, role: Role, cause: string) => void}
 */
function changeRole(spells, time, role, cause) {
  const last = spells[spells.length - 1];
  if (cause === "restarted") spells.push({ start: time, end: time, role: DOWN, cause: "" });
  else if (isSameRole(last.role, role)) return;

  spells.push({ start: time, end: last.end, role, cause });
  last.end = time;
}

/** @type {(row: PeerRow, time: number) => Spell} */
const spellAt = ({ spells }, time) => spells[firstAfter(spells, time, (/** @type {Spell} */ spell) => spell.start) - 1];

/**
 * Orders rows so that peers that were cut off at the same time are adjacent. Rows that tie are ordered by their number
 * of peers, and then by when they first led, so that the leaders' bars form a staircase.
 * @type {(one: PeerRow, other: PeerRow) => number}
 */
function compareRows(one, other) {
  /** @type {(test: (role: Role) => boolean) => number} */
  const byFirst = (test) => {
    const [own, others] = [one, other].map(
      ({ spells }) => spells.find(({ role }) => test(role))?.start ?? Number.MAX_VALUE,
    );
    return own - others;
  };
  return (
    byFirst((role) => role.isCutOff) ||
    one.names.length - other.names.length ||
    byFirst((role) => role.kind === "leads")
  );
}

/** @type {(rows: PeerRow[]) => number[]} Returns the times at which a spell begins in any of the rows. */
function momentsOf(rows) {
  const starts = rows.flatMap(({ spells }) => spells).map(({ start }) => start);
  return [...new Set(starts)].sort((a, b) => a - b);
}

/**
 * Returns a key that must be equal for peers to share a row. It records when the peer was leading, down, cut off and so
 * on.
 *
 * Changes of title are recorded without their time, because peers receive the same message at different times. The same
 * goes for a long candidacy of a peer that is not cut off, which is included because it explains a slow election.
 * @type {(row: PeerRow, election: number) => string}
 */
function storyOf({ spells }, election) {
  const story = [];
  let [lastState, lastTitle] = ["", ""];
  for (const { start, end, role } of spells) {
    const state = ORDINARY_KINDS.has(role.kind) ? `${role.isCutOff}` : `${role.isCutOff} ${role.kind} ${role.leader}`;
    if (state !== lastState) story.push(start, state);
    if (role.title !== lastTitle) story.push(role.title);
    if (role.kind === "candidate" && !role.isCutOff && end - start > election / 2) story.push(role.kind);
    [lastState, lastTitle] = [state, role.title];
  }
  return JSON.stringify(story);
}

/**
 * Returns the length of the longest period in which two peers did not follow the same leader.
 * @type {(one: PeerRow, other: PeerRow) => number}
 */
function longestDisagreement(one, other) {
  const followed = (/** @type {Role} */ role) => (role.kind === "follows" ? role.leader : null);
  const moments = [...momentsOf([one, other]), one.spells[one.spells.length - 1].end];
  let [longest, current] = [0, 0];
  for (const [place, start] of moments.slice(0, -1).entries()) {
    if (followed(spellAt(one, start).role) === followed(spellAt(other, start).role)) current = 0;
    else current += moments[place + 1] - start;
    longest = Math.max(longest, current);
  }
  return longest;
}

/**
 * Combines the rows of several peers into one. At each time, it has the most common role among them.
 * @type {(rows: PeerRow[]) => PeerRow}
 */
function sharedRow(rows) {
  const [start, ...later] = momentsOf(rows);
  const { end } = rows[0].spells[rows[0].spells.length - 1];
  const roleAt = (/** @type {number} */ time) => mostCommon(rows.map((row) => spellAt(row, time).role));
  const spells = [{ start, end, role: roleAt(start), cause: "" }];
  for (const time of later) {
    const role = roleAt(time);
    const begun = rows
      .map((row) => spellAt(row, time))
      .find((spell) => spell.start === time && isSameRole(spell.role, role));
    changeRole(spells, time, role, begun?.cause ?? "");
  }
  return { names: rows.flatMap(({ names }) => names), spells };
}

/** @param {Role[]} roles */
function mostCommon(roles) {
  /** @type {{role: Role, count: number}[]} */
  const tallies = [];
  for (const role of roles) {
    const tally = tallies.find((other) => isSameRole(other.role, role));
    if (tally) tally.count += 1;
    else tallies.push({ role, count: 1 });
  }
  return tallies.sort((one, other) => other.count - one.count)[0].role;
}

/**
 * Returns alternative labels for a role, the most detailed first.
 * @type {(role: Role) => string[]}
 */
export function roleTexts(role) {
  const texts = activityTexts(role);
  if (!role.isCutOff) return texts;
  const full = texts.slice(0, 2).map((text) => `cut off, ${text}`);
  if (role.kind === "leads") return [...full, ...texts];
  if (role.kind === "believes") return [...full, ...texts, "cut off"];
  return [...full, "cut off"];
}

/** @type {(role: Role) => string[]} */
function activityTexts({ kind, leader, term, title, shortTitles = [] }) {
  switch (kind) {
    case "leads":
      if (title) return term ? [`${title} in term ${term}`, title] : [title];
      return term ? [`leads term ${term}`, "leads"] : ["leads"];
    case "believes":
      return [
        term ? `still believes it leads term ${term}` : "still believes it leads",
        "believes it leads",
        "no majority",
      ];
    case "follows":
      return title ? [`${title}, follows ${leader}`, title] : [`follows ${leader}`];
    case "waits":
      return leader === null ? [title || "no leader"] : [`waits for peer ${leader}`, `waits for ${leader}`];
    case "candidate":
      return ["candidate"];
    case "absent":
      return ["not a member"];
    case "unknown":
      return ["earlier roles are not shown", "not shown"];
    default:
      return [title || kind, ...shortTitles];
  }
}
