"""The condition of ``converged()``, and its explanation when new writes keep the peers' commit indexes apart."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, Any, Final

from groupkit.cluster.waits.changes import commit_index_of
from groupkit.raft.host import RaftHost
from groupkit.raft.protocol import LEADER

if TYPE_CHECKING:
    from groupkit.cluster.waits.changes import ClusterListener

MAX_LAP_SECONDS: Final = 2.0  # A peer that lags by more virtual seconds than this may be stuck for another reason.
MIN_LAPS: Final = 3


class Convergence:
    """Watches the peers for one call of ``converged()``.

    A *lap* ends when the slowest peer reaches the commit index that the fastest had at the start of the lap. If laps
    keep ending but the indexes are never equal, then every peer is making progress, and only new writes are to blame.
    """

    def __init__(self, changes: ClusterListener) -> None:
        self._changes = changes
        self._laps = 0
        self._lap_start = -math.inf
        self._lap_target = 0

    def check(self) -> bool:
        """Counts the laps, and returns whether the peers have converged. Call this after each change."""
        hosts = self._agreeing_hosts()
        if not hosts:
            self._laps = 0
            return False
        indexes = [commit_index_of(host) for host in hosts]
        if any(index != indexes[0] for index in indexes):
            self._count_lap(indexes)
            return False
        # A new leader does not at first know how much its predecessor committed (Raft 8).
        leaders = [host for host in hosts if isinstance(host, RaftHost) and host.node.role == LEADER]
        return all(leader.committed >= leader.node.read_floor for leader in leaders)

    def why_apart(self) -> str:
        """Returns an explanation with its remedies if new writes keep the commit indexes apart, or else ""."""
        if self._laps < MIN_LAPS or self._changes.run.world.now - self._lap_start > MAX_LAP_SECONDS:
            return ""
        text = "all peers keep committing, but new writes keep their commit indexes apart: stop the clients first"
        if any(isinstance(host, RaftHost) for host in self._changes.live_hosts()):
            return f"{text}, or await cluster[peer].group.when().online() to let one peer catch up"
        return f"{text}, or await cluster.when().holds(...) with a condition of your own"

    def _count_lap(self, indexes: list[Any]) -> None:
        # The ``committed`` of a user's node can be any value.
        if all(isinstance(index, int) for index in indexes) and min(indexes) >= self._lap_target:
            self._laps += 1
            self._lap_start, self._lap_target = self._changes.run.world.now, max(indexes)

    def _agreeing_hosts(self) -> list[Any]:
        """Returns the running, linked hosts if they all follow one of their number in the same term, or else []."""
        world = self._changes.run.world
        running = [host for host in self._changes.live_hosts() if not host.process.frozen]
        linked = []  # leaves out any peer that is cut off from all the others, because it cannot catch up
        for host in running:
            has_link = any(other is not host and world.are_linked(host.id, other.id) for other in running)
            if has_link or len(running) == 1:
                linked.append(host)
        views = [(host.node.leader, host.node.term) for host in linked]
        if not linked or any(view != views[0] for view in views):
            return []
        # Until their timers expire, the peers keep following a leader that is down or cut off.
        leader, absent = linked[0].node.leader, world.processes.keys() - {host.id for host in linked}
        return [] if leader is None or leader in absent else linked
