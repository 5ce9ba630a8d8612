"""``FirstLeader``: carries out ``Cluster(leader=...)``, by letting one peer call an election at time 0."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from groupkit.plain import short_repr
from groupkit.raft.protocol import LEADER
from groupkit.runtime.diagnostics.repeated_hints import hint_unless_repeated
from groupkit.sim.place_arguments import place_name
from groupkit.timeline.schema import FIRST_LEADER

if TYPE_CHECKING:
    from groupkit.cluster.run import Run
    from groupkit.raft.host import RaftHost
    from groupkit.sim.world import World


class FirstLeader:
    """The argument ``leader``, whose ``name`` is that of a peer or of a place.

    The constructor checks the name. Only ``start`` can check who votes, because that may depend on the peers' disks.
    """

    def __init__(self, leader: Any, peers: Sequence[str], places: Mapping[str, list[str]]) -> None:
        name = place_name(getattr(leader, "id", leader))
        if not isinstance(name, str):
            raise TypeError(f"leader must be the name of a peer or of a place, not {short_repr(leader)}")
        self.name = str(name)
        if name not in peers and name not in places:
            also = f", and the places are {', '.join(places)}" if places else ""
            raise ValueError(f"leader is {self.name!r}, but the peers are {', '.join(peers)}{also}")
        self._peers = places.get(name, [name])  # the peers that the name stands for, in the user's order

    def start(self, run: Run, hosts: Mapping[str, RaftHost]) -> None:
        """Schedule the election on a cluster that has just been built."""
        candidate = self._first_voter([name for name, host in hosts.items() if not host.node.observer])
        # This is an event, so that it comes after the faults and settings that the caller applies at time 0.
        run.world.at(0.0, hosts[candidate].timeout_now)
        run.world.watchers[_WinnerNote(run.world, hosts, self.name, candidate)] = None
        for recorder in run.recorders.values():
            recorder.meta[FIRST_LEADER] = self.name

    def _first_voter(self, voters: Sequence[str]) -> str:
        for peer in self._peers:
            if peer in voters:
                return peer
        if not self._peers:
            problem = "is an empty place"
        elif self._peers == [self.name]:
            problem = "is an observer (a learner), and observers never lead"
        else:
            problem = "has only observers (learners), and observers never lead"
        raise ValueError(f"leader={self.name!r} {problem}: pass one of the voters {', '.join(voters)}, or its place")


class _WinnerNote:
    """Watches the world until a peer leads, and shows a note if that peer is not the ``candidate``."""

    def __init__(self, world: World, hosts: Mapping[str, RaftHost], argument: str, candidate: str) -> None:
        self._world, self._hosts = world, hosts
        self._argument, self._candidate = argument, candidate

    def poll(self) -> None:
        """Called after each event."""
        leaders = [name for name, host in self._hosts.items() if host.process.alive and host.node.role == LEADER]
        if not leaders:
            return
        self._world.watchers.pop(self, None)
        if self._candidate not in leaders:
            text = (
                f"`leader={self._argument!r}` chose {self._candidate}, but {leaders[0]} has become the first leader. "
                "The chosen peer can lose because of a fault, an outdated disk, or a round trip to a majority that "
                "takes longer than `election_timeout`."
            )
            hint_unless_repeated(text, topic=f"first leader {self._argument}")

    def end(self, error: BaseException) -> None:
        """Called when the simulation ends. Nothing waits for this note."""
