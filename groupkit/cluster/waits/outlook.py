"""``Outlook``: explains why an awaited future, such as that of ``leader_changed()``, will not be resolved.

Each such *wait* has an outlook. ``runtime/diagnostics/stuck_waits.py`` shows its reason as a hint, or fails a script
with it. So ``obstacle`` gives only reasons that are certain. A *host* runs Raft on one peer.

``obstacles.py`` finds most reasons, such as a lost majority, or a group that has *settled*: it is healthy and idle.
Background clients break the test for that. The pause between two writes looks idle, and a busy client may never pause.
So while clients run, the reason depends on whether their writes can end the wait, see ``Writes``.

A host is *awake* if it runs or only waits for its disk. Its *side* are the running peers that can affect it. A leader
is *steady* if all running peers will follow it until the next fault. With ``by_moving``, ``may_write_to`` also counts a
client that uses another peer now, but may switch to one of the given peers.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from typing import TYPE_CHECKING

from groupkit.cluster.client import Client, may_write_to, why_elsewhere
from groupkit.cluster.earlier_clusters import why_stale
from groupkit.cluster.waits import obstacles
from groupkit.cluster.waits.obstacles import NO_COMMIT, no_majority, side_of, steady_leader
from groupkit.raft.protocol import LEADER

if TYPE_CHECKING:
    from groupkit.cluster.run import Run
    from groupkit.raft.host import RaftHost


class Writes(Enum):
    """What the writes of clients do for a wait."""

    COMMIT = auto()  # each committed write brings its end nearer: ``committed().reaches(5)``
    APPEND = auto()  # so does each write that a leader appends: ``log().reaches(5)``
    REQUEST = auto()  # the wait is for a request of its own, which a healthy group answers
    UNKNOWN = auto()  # they may end it: ``holds(condition)``
    NOTHING = auto()  # it needs a fault or a change of the voters: ``leader_changed()``, ``reverted()``


@dataclass(frozen=True, slots=True)
class Outlook:
    """Finds the reasons why one kind of wait does not end in a Raft group, as the group is now.

    ``outcome`` says what is impossible without a majority; it is "" for a wait that needs none. The methods take the
    peer that waits as ``host``, or None for a wait of the cluster.
    """

    outcome: str
    writes: Writes

    def obstacle(self, run: Run, hosts: Sequence[RaftHost], host: RaftHost | None = None) -> str:
        """Returns the reason why the wait cannot end, or "" if it may."""
        if host is not None and (stale := why_stale(run, host.id)):  # the notebook has replaced this cluster
            return stale
        clients = run.clients.values()
        if run.changes_later():  # a planned or random fault may end any wait
            return ""
        # This comes before the test for a majority: the log of an isolated leader can grow, although nothing commits.
        if host and self.writes is Writes.APPEND and _still_appends(host, hosts, clients):
            return ""
        why = obstacles.for_peer(host, hosts, self.outcome) if host else obstacles.for_group(hosts, self.outcome)
        if why:
            return why
        return _settled(self._relevant(hosts, host), clients, self.writes) if clients else obstacles.settled(hosts)

    def likely_obstacle(self, run: Run, hosts: Sequence[RaftHost], host: RaftHost | None = None) -> str:
        """Returns why the wait will probably not end, or "". A script waits an hour before it gives up."""
        if run.changes_later():
            return ""
        if self.outcome and (why := obstacles.slow_links(hosts, self.outcome)):
            return why
        if not run.clients:
            return ""
        hosts = self._relevant(hosts, host)
        leader, names = steady_leader(hosts), {other.id for other in hosts}
        if leader is None or (self._advances and any(client.peer in names for client in run.clients.values())):
            return ""
        return f"{leader.id} leads, and nothing happens but the calls of clients. To wait longer, give timeout="

    @property
    def _advances(self) -> bool:
        """Whether each write brings the end of the wait nearer."""
        return self.writes in (Writes.COMMIT, Writes.APPEND)

    def _relevant(self, hosts: Sequence[RaftHost], host: RaftHost | None) -> Sequence[RaftHost]:
        """Returns the peers that matter. Writes on the other side of a partition do not move the log of ``host``."""
        return side_of(host, hosts) if host and self._advances else hosts


def _settled(hosts: Sequence[RaftHost], clients: Collection[Client], writes: Writes) -> str:
    """Returns the reason why the ``clients`` do not end a wait in the healthy group ``hosts``, or "" if they may."""
    leader = steady_leader(hosts)
    if leader is None or writes is Writes.REQUEST or not all(_in_step(host, leader) for host in hosts if host.awake):
        return ""
    if writes is Writes.NOTHING:
        slow_disk = any(host.process.write_time for host in hosts)  # a write may delay heartbeats and cause an election
        return "" if slow_disk else f"{leader.id} leads, and all running peers follow it: writes do not change that"
    running = [host for host in hosts if host.awake]
    names = {host.id for host in running}
    if any(may_write_to(client, names, by_moving=True) for client in clients):
        return ""
    if any(_has_writes(host, leader) for host in running):
        return ""
    idle = ", ".join(map(why_elsewhere, clients))
    return f"{leader.id} leads, and no client writes to a running peer that it reaches ({idle})"


def _still_appends(host: RaftHost, hosts: Sequence[RaftHost], clients: Collection[Client]) -> bool:
    """Whether a client's writes reach the log of ``host``. A leader without ``check_quorum`` needs no majority."""
    side = side_of(host, hosts)
    if not any(other.id == host.node.leader and other.node.role == LEADER for other in side):
        return False
    names = {other.id for other in side}
    # A client moves to the next peer when a call fails. If no side can commit, it keeps moving and comes to this side.
    all_calls_fail = bool(no_majority(hosts, NO_COMMIT))
    return any(may_write_to(client, names, by_moving=all_calls_fail) for client in clients)


def _in_step(host: RaftHost, leader: RaftHost) -> bool:
    """Whether the log of ``host`` is a beginning of the leader's log, with the same voters and no change under way."""
    node, leading = host.node, leader.node
    # ``before``: the old voters during a joint change. ``requests.admin``: open requests, such as to change the voters.
    same_voters = (node.voters, node.before) == (leading.voters, leading.before) and not host.requests.admin
    return same_voters and leading.log.known_term_at(node.log.last) == node.log.last_term


def _has_writes(host: RaftHost, leader: RaftHost) -> bool:
    """Whether ``host`` has a command that has no index yet, or has not applied the whole log of ``leader``."""
    return bool(host.requests.pending) or host.replica.applied < leader.node.log.last
