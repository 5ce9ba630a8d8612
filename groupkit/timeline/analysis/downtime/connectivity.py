"""Describes which voters could communicate at a point in time, as a ``View``."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from operator import attrgetter
from typing import Literal, NamedTuple

from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.majority import Quorum

Absence = Literal["down", "left", "frozen", "unreachable"]  # "left" includes a voter that has not joined yet.


@dataclass(frozen=True)
class Electorate:
    """A peer's voter ``sets`` (two during joint consensus), and the peers that it can exchange messages with."""

    sets: Sequence[Sequence[str]]
    reachable: frozenset[str]

    @property
    def voters(self) -> frozenset[str]:
        """The voters of all sets."""
        return frozenset().union(*self.sets)

    @cached_property
    def is_intact(self) -> bool:
        """Whether the peer can reach all of its voters."""
        return self.voters <= self.reachable

    @cached_property
    def reachable_quorum(self) -> Quorum:
        """The ``quorum`` of the reachable peers. It is cached because thousands of views can share an electorate."""
        return self.quorum(self.reachable)

    def quorum(self, peers: Collection[str]) -> Quorum:
        """Counts the voters among ``peers``, in the set in which they have the smallest share."""
        quorums = [Quorum(sum(voter in peers for voter in voters), len(voters)) for voters in self.sets]
        return min(quorums, key=attrgetter("share"))

    def is_majority(self, peers: Collection[str]) -> bool:
        """Whether ``peers`` include a majority of each set."""
        for voters in self.sets:  # noqa: SIM110 (a loop is faster, and this runs several times for each round)
            if 2 * len(set(voters).intersection(peers)) <= len(voters):
                return False
        return True


class View(NamedTuple):
    """The state of the group from ``time`` until its next change."""

    time: float
    roles: Mapping[str, str]  # A frozen peer has the role "frozen".
    electorates: Mapping[str, Electorate]
    linked: frozenset[str]  # the voters that have working links to a majority
    connected: frozenset[str]  # those of them whose connections (*bonds*) to a majority are open, too
    held: Mapping[str, str]  # maps each peer that is, or still hears from, a leader without a majority to that leader
    best_linked: str  # the voter that can reach the largest share of its voters

    def quorum(self, peer: str) -> Quorum:
        """Counts the voters that ``peer`` can reach, including itself."""
        return self.electorates[peer].reachable_quorum

    def absence(self, voter: str, peer: str) -> Absence | None:
        """Returns why ``peer`` cannot exchange messages with ``voter``, or None if it can."""
        match self.roles.get(voter, ""):
            case "":
                return "left"
            case "down":
                return "down"
            case "frozen":
                return "frozen"
        return None if voter in self.electorates[peer].reachable else "unreachable"

    def absences(self, peer: str) -> dict[str, Absence]:
        """Returns the ``absence`` of each voter that ``peer`` cannot reach."""
        voters = sorted(self.electorates[peer].voters)
        return {voter: absence for voter in voters if (absence := self.absence(voter, peer))}


class Views:
    """The views of an interval in time order, beginning with the last one before the interval."""

    def __init__(self, views: Sequence[View]) -> None:
        self._views = views
        self._times = [view.time for view in views]
        # Whether every peer could reach all of its voters throughout, so that no vote can have been missed that way.
        self.are_intact = all(one.is_intact for view in views for one in view.electorates.values())

    def at(self, time: float) -> View:
        """Returns the view after all events at ``time``."""
        return self._views[max(0, bisect_right(self._times, time + TIME_TOLERANCE) - 1)]

    def before(self, time: float) -> View:
        """Returns the view before any event at ``time``."""
        return self._views[max(0, bisect_left(self._times, time - TIME_TOLERANCE) - 1)]

    def between(self, start: float, end: float) -> list[View]:
        """Returns the views that applied from ``start`` until just before ``end``."""
        later = self._views[
            bisect_right(self._times, start + TIME_TOLERANCE) : bisect_left(self._times, end - TIME_TOLERANCE)
        ]
        return [self.at(start), *later]
