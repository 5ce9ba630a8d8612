"""Computes the rows of the static image of the ``Leadership`` widget. ``static_roles.py`` draws them.

In this module, a *row* is a horizontal strip of the chart, not a recorded event. It consists of *spells*: intervals
during which a peer has one role. In a large group, peers with similar histories share a row.

In the browser, ``js/run/peer_roles.js`` computes the same rows for the visible time range. A test compares the two.
"""

from __future__ import annotations

import math
from bisect import bisect_right
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from itertools import pairwise
from operator import attrgetter
from typing import Final, NamedTuple

from groupkit.timeline.content.roles import Cause, Role, RoleChange

MAX_SINGLE_ROWS: Final = 9
TOLERATED_TIMEOUTS: Final = 2  # Peers that share a row may follow different leaders for this many election timeouts.
ORDINARY_KINDS: Final = frozenset({"follows", "waits", "candidate"})


class Spell(NamedTuple):
    """An interval, in virtual seconds, during which a peer has one role.

    A crash followed by an immediate restart is represented by a "down" spell of zero length.
    """

    start: float
    end: float
    role: Role
    cause: Cause = ""  # Why the spell began. Left empty for the first spell in the chart.


class PeerRow(NamedTuple):
    """The row of one or more peers. Its spells cover the chart's time range without gaps."""

    names: list[str]
    spells: list[Spell]

    def spell_at(self, time: float) -> Spell:
        """Returns the spell that contains ``time``, which must be within the chart's time range."""
        return self.spells[bisect_right(self.spells, time, key=attrgetter("start")) - 1]


def rows_of(changes: Mapping[str, Sequence[RoleChange]], start: float, end: float, election: float) -> list[PeerRow]:
    """Returns the rows for the peers that were members at some time from ``start`` on.

    ``election`` is the election timeout, in seconds. Peers share rows only if there are more than ``MAX_SINGLE_ROWS``.
    """
    everyone = [PeerRow([name], _spells(own, start, end)) for name, own in changes.items()]
    members = [row for row in everyone if any(spell.role.kind != "absent" for spell in row.spells)]
    if len(members) <= MAX_SINGLE_ROWS:
        return members

    groups: list[tuple[list[object], list[PeerRow]]] = []
    for row in members:
        story = _story_of(row, election)
        for group_story, group in groups:
            if story == group_story and _longest_disagreement(row, group[0]) <= TOLERATED_TIMEOUTS * election:
                group.append(row)
                break
        else:
            groups.append((story, [row]))

    shared = [_shared_row(group, start, end) for _, group in groups]
    return sorted(shared, key=_place_of)


def _place_of(row: PeerRow) -> tuple[float, int, float]:
    """Returns the sort key of a row.

    Peers that were cut off together end up next to each other. Among those, rows with equally many peers are ordered by
    when they first led, so that the leaders' bars form a staircase.
    """
    first_cut_off = next((spell.start for spell in row.spells if spell.role.is_cut_off), math.inf)
    first_lead = next((spell.start for spell in row.spells if spell.role.kind == "leads"), math.inf)
    return first_cut_off, len(row.names), first_lead


def _spells(changes: Iterable[RoleChange], start: float, end: float) -> list[Spell]:
    spells = [Spell(start, end, Role("unknown"))]
    for time, role, cause in changes:
        if time <= start:
            spells = [Spell(start, end, role)]
        elif role != spells[-1].role or cause == "restarted":
            spells[-1] = spells[-1]._replace(end=time)
            if cause == "restarted":
                spells.append(Spell(time, time, Role("down")))
            spells.append(Spell(time, end, role, cause))
    return spells


def _moments_of(rows: Iterable[PeerRow]) -> list[float]:
    return sorted({spell.start for row in rows for spell in row.spells})


def _story_of(row: PeerRow, election: float) -> list[object]:
    """Returns a summary of a peer's history that must be equal for peers to share a row.

    It records when the peer was the leader, down, cut off and so on. A change of title is recorded without its time,
    because peers receive the same message at different times. A long candidacy on the majority side is also recorded
    without its time; it is included because it explains a slow election.
    """
    story: list[object] = []
    last_state, last_title = None, ""
    for start, end, role, _ in row.spells:
        state: list[object] = [role.is_cut_off]
        if role.kind not in ORDINARY_KINDS:
            state += [role.kind, role.leader]

        if state != last_state:
            story += [start, state]
        if role.title != last_title:
            story.append(role.title)
        if role.kind == "candidate" and not role.is_cut_off and end - start > election / 2:
            story.append(role.kind)
        last_state, last_title = state, role.title
    return story


def _longest_disagreement(one: PeerRow, other: PeerRow) -> float:
    """Returns the length of the longest interval during which two peers did not follow the same leader."""
    longest = current = 0.0
    for start, end in pairwise([*_moments_of([one, other]), one.spells[-1].end]):
        if _followed(one.spell_at(start).role) == _followed(other.spell_at(start).role):
            current = 0.0
        else:
            current += end - start
        longest = max(longest, current)
    return longest


def _followed(role: Role) -> str | None:
    return role.leader if role.kind == "follows" else None


def _shared_row(rows: Sequence[PeerRow], start: float, end: float) -> PeerRow:
    """Merges the rows of several peers into one, which shows their most common role at each point in time."""
    changes = []
    for time in _moments_of(rows):
        spells = [row.spell_at(time) for row in rows]
        [(role, _)] = Counter(spell.role for spell in spells).most_common(1)
        causes = (spell.cause for spell in spells if spell.start == time and spell.role == role)
        changes.append(RoleChange(time, role, next(causes, "")))
    return PeerRow([name for row in rows for name in row.names], _spells(changes, start, end))


def role_texts(role: Role) -> list[str]:
    """Returns alternative labels for a role, the most detailed first."""
    texts = _activity_texts(role)
    if not role.is_cut_off:
        return texts
    full = [f"cut off, {text}" for text in texts[:2]]
    if role.kind == "leads":
        return [*full, *texts]
    if role.kind == "believes":
        return [*full, *texts, "cut off"]
    return [*full, "cut off"]


def _activity_texts(role: Role) -> list[str]:
    kind, leader, term, title, _, short_titles = role
    match kind:
        case "leads" if title:
            return [f"{title} in term {term}", title] if term else [title]
        case "leads":
            return [f"leads term {term}", "leads"] if term else ["leads"]
        case "believes":
            full = f"still believes it leads term {term}" if term else "still believes it leads"
            return [full, "believes it leads", "no majority"]
        case "follows":
            return [f"{title}, follows {leader}", title] if title else [f"follows {leader}"]
        case "waits":
            return [title or "no leader"] if leader is None else [f"waits for peer {leader}", f"waits for {leader}"]
        case "candidate":
            return ["candidate"]
        case "absent":
            return ["not a member"]
        case "unknown":
            return ["earlier roles are not shown", "not shown"]
        case _:
            return [title or kind, *short_titles]
