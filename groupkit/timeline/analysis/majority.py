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
    """The row at ``position`` ended the majority (``lost``), or brought it back.

    Of ``voters`` peers with a vote, at most ``connected`` run and reach one peer.
    """

    position: int
    lost: bool
    connected: int
    voters: int


def event_texts(run: Recording) -> list[str]:
    """Returns the sentence of each row. If a row ends the majority or brings it back, its sentence says so."""
    texts = [sentence(row) for row in run.recorder.rows]
    for position, lost, connected, voters in majority_changes(run):
        texts[position] = with_majority(texts[position], lost, connected, voters)
    return texts


def majority_changes(run: Recording) -> Iterator[MajorityChange]:
    """Yields each loss and each return of the majority, from the first majority on. It needs named voters."""
    if not run.meta.get("voters"):
        return
    group = _Connectivity(run)
    had_majority: bool | None = None
    for position, row in enumerate(run.recorder.rows):
        if group.take(row):
            connected, voters = group.best_quorum()
            has_majority = 2 * connected > voters
            if had_majority is not None and has_majority != had_majority:
                yield MajorityChange(position, not has_majority, connected, voters)
            if has_majority or had_majority is not None:
                had_majority = has_majority


class _Connectivity:
    """A reader for the peers that run, the voters that each of them counts, and the links that are cut."""

    def __init__(self, run: Recording) -> None:
        self._first_voters: Sequence[str] = run.meta["voters"]
        self._links = Links(run.peers)
        self._members = set(run.peers if run.dropped.rows else ())  # the rows of their joining may be dropped
        self._stopped: set[str] = set()
        self._voter_sets: dict[str, list[Sequence[str]]] = {}  # by peer; two during a joint change

    def take(self, row: Row) -> bool:
        """Applies the next row. Returns whether the majority may have changed."""
        match row:
            case (_, "join", peer, *_):
                self._members.add(peer)
            case (_, "leave", peer, *_):
                self._members.discard(peer)
            case (_, "voters", peer, new_voters, old_voters):
                self._voter_sets[peer] = [voters for voters in (new_voters, old_voters) if voters]
            case (_, "fault", peer, "kill" | "freeze", _):
                self._stopped.add(peer)
            case (_, "fault", peer, "restart" | "thaw", _):
                self._stopped.discard(peer)
            case _:
                return self._links.take(row)
        return True

    def best_quorum(self) -> tuple[int, int]:
        """Returns how many of its voters the best-connected peer reaches, and how many voters it has."""
        running, cut = self._members - self._stopped, self._links.cut
        best = 0, len(self._first_voters)
        for peer in sorted(running):
            reached = {other for other in running if (peer, other) not in cut and (other, peer) not in cut}
            sets = self._voter_sets.get(peer) or [self._first_voters]
            quorum = min([(len(reached.intersection(voters)), len(voters)) for voters in sets], key=_fraction)
            best = max(best, quorum, key=_fraction)
            if _fraction(best) == 1:
                break
        return best


def _fraction(quorum: tuple[int, int]) -> float:
    connected, voters = quorum
    return connected / voters
