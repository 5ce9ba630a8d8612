"""When a recorded Raft group lost its majority, and when it regained it.

A group has a majority while some running peer has whole links with a majority of the voters that it believes in. This
follows from the rows about faults and voters, so nothing more is recorded, and old files have it too.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from groupkit.timeline.analysis.links import Links
from groupkit.timeline.sentences import sentence, with_majority

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row
    from groupkit.timeline.recording import Recording


class MajorityChange(NamedTuple):
    """The row at ``place`` ended the majority (``lost``) or brought it back. Of ``voters`` peers with a vote, at most
    ``connected`` run and reach one peer."""

    place: int
    lost: bool
    connected: int
    voters: int


def event_texts(run: Recording) -> list[str]:
    """The sentence of each row. That of a row which ends the majority, or brings it back, says so."""
    texts = [sentence(row) for row in run.recorder.rows]
    for place, lost, connected, voters in majority_changes(run):
        texts[place] = with_majority(texts[place], lost, connected, voters)
    return texts


def majority_changes(run: Recording) -> Iterator[MajorityChange]:
    """Each loss of the majority, and each return. There are none without named voters, or before the first majority."""
    if not run.meta.get("voters"):
        return
    group = _Group(run)
    had_majority: bool | None = None
    for place, row in enumerate(run.recorder.rows):
        if group.take(row):
            connected, voters = group.best_quorum()
            has_majority = 2 * connected > voters
            if had_majority is not None and has_majority != had_majority:
                yield MajorityChange(place, not has_majority, connected, voters)
            if has_majority or had_majority is not None:
                had_majority = has_majority


class _Group:
    """Who runs, who believes in which voters, and which links are cut."""

    def __init__(self, run: Recording) -> None:
        self._first_voters: Sequence[str] = run.meta["voters"]
        self._links = Links(run.peers)
        self._members = set(run.peers if run.dropped.rows else ())  # the rows of their joining may be dropped
        self._stopped: set[str] = set()
        self._beliefs: dict[str, list[Sequence[str]]] = {}  # two sets of voters during a joint change

    def take(self, row: Row) -> bool:
        """Apply the next row; returns whether the majority may have changed."""
        match row:
            case (_, "join", peer, *_):
                self._members.add(peer)
            case (_, "leave", peer, *_):
                self._members.discard(peer)
            case (_, "voters", peer, now, before):
                self._beliefs[peer] = [voters for voters in (now, before) if voters]
            case (_, "fault", peer, "kill" | "freeze", _):
                self._stopped.add(peer)
            case (_, "fault", peer, "restart" | "thaw", _):
                self._stopped.discard(peer)
            case _:
                return self._links.take(row)
        return True

    def best_quorum(self) -> tuple[int, int]:
        """For the peer that is nearest to a majority: how many of its voters it reaches, and how many there are."""
        running, cut = self._members - self._stopped, self._links.cut
        best = 0, len(self._first_voters)
        for peer in sorted(running):
            reached = {other for other in running if (peer, other) not in cut and (other, peer) not in cut}
            sets = self._beliefs.get(peer) or [self._first_voters]
            quorum = min([(len(reached.intersection(voters)), len(voters)) for voters in sets], key=_fraction)
            best = max(best, quorum, key=_fraction)
            if _fraction(best) == 1:
                break
        return best


def _fraction(quorum: tuple[int, int]) -> float:
    connected, voters = quorum
    return connected / voters
