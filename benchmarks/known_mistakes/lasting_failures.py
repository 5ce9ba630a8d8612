"""Bugs that only prevent progress, and only while a peer stays down."""

from __future__ import annotations

from typing import Any

from benchmarks.known_mistakes.raft import Raft
from benchmarks.known_mistakes.viewstamped import Viewstamped


class WaitsForNextPrimary(Viewstamped):
    """A view change that times out is repeated, instead of moving on to the next view's primary."""

    def give_up(self) -> None:
        """Leaves only a view that has started."""
        self.enter(self.view + 1 if self.normal == self.view else self.view)


class FixedCoordinator(Raft):
    """Only one server ever starts an election."""

    def campaign(self) -> None:
        """Does nothing on the other servers."""
        if self.id == self.peers[1]:
            super().campaign()


class WaitsForAll(Raft):
    """The leader waits for all followers instead of a majority."""

    def of_majority(self, others: dict[str, Any], own: Any) -> Any:
        """Returns the value that all servers have reached."""
        return min([own, *others.values()])


NEED_A_DEAD_PEER = (WaitsForNextPrimary, FixedCoordinator, WaitsForAll)
