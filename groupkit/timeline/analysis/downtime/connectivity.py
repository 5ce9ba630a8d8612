"""Describes which voters could communicate at a point in time, as a ``View``."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Collection, Mapping, Sequence
from operator import attrgetter
from typing import Any, Literal, NamedTuple

from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.majority import Quorum, reachable, voter_sets
from groupkit.timeline.analysis.state import PeerState, RunState, shown_role
from groupkit.timeline.schema import is_builtin_raft

Absence = Literal["down", "left", "frozen", "unreachable"]  # "left" includes a voter that has not joined yet.


class Electorate(NamedTuple):
    """A peer's voter ``sets`` (two during joint consensus), and the peers that it can exchange messages with."""

    sets: Sequence[Sequence[str]]
    reachable: frozenset[str]

    @property
    def voters(self) -> frozenset[str]:
        """The voters of all sets."""
        return frozenset().union(*self.sets)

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

    @property
    def best_linked(self) -> str:
        """The voter that can reach the largest share of its voters."""

        def rank(name: str) -> tuple[bool, float]:
            electorate = self.electorates[name]
            return self.roles[name] not in ("", "observer"), electorate.quorum(electorate.reachable).share

        return max(self.electorates, key=rank)

    def quorum(self, peer: str) -> Quorum:
        """Counts the voters that ``peer`` can reach, including itself."""
        return self.electorates[peer].quorum(self.electorates[peer].reachable)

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
        self.are_intact = all(one.voters <= one.reachable for view in views for one in view.electorates.values())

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


def view_of(state: RunState, time: float, meta: Mapping[str, Any]) -> View:
    """Returns the view for ``state``. ``meta`` holds the run's settings."""
    peers, has_bonds = state.peers, is_builtin_raft(meta)
    roles = {name: _role(name, peer) for name, peer in peers.items()}
    electorates = {name: Electorate(voter_sets(state, name, meta), frozenset(reachable(state, name))) for name in peers}

    def are_bonded(name: str, other: str) -> bool:
        return not has_bonds or name == other or (name in peers[other].bonds and other in peers[name].bonds)

    linked, connected = set(), set()
    for name, electorate in electorates.items():
        if roles[name] != "observer" and electorate.is_majority(electorate.reachable):
            linked.add(name)
            if electorate.is_majority({other for other in electorate.reachable if are_bonded(name, other)}):
                connected.add(name)

    held = {}
    for name, peer in peers.items():
        leader = name if roles[name] == "leader" else peer.leader or ""
        lacks_majority = roles.get(leader) == "leader" and leader not in linked
        if (
            lacks_majority
            and roles[name] != "frozen"
            and state.links.carries((leader, name))
            and are_bonded(name, leader)
        ):
            held[name] = leader
    return View(time, roles, electorates, frozenset(linked), frozenset(connected), held)


def _role(name: str, peer: PeerState) -> str:
    return "frozen" if peer.is_frozen else shown_role(name, peer.role, peer.leader)
