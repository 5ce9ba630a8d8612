"""Explains why an awaited future, such as ``leader_changed()``, is not going to resolve.

``runtime/diagnostics/stuck_waits.py`` logs the explanation as a hint or, in a script, raises it as an error. Because a
false alarm would fail a correct script, ``Outlook.obstacle`` reports only causes that are certain.

``obstacles.py`` detects most causes, such as a lost majority or a group that is healthy but idle. Its idleness test
does not work while background clients are running: the gap between two writes looks idle, and a busy client may leave
no gap at all. In that case, this module checks whether the clients' writes could resolve the future; see ``Writes``.

Terms used here:

- A *wait* is a groupkit future.
- A *host* runs Raft on one peer. It is *awake* if it is running or is only blocked on a disk write.
- A host's *side* of a partition is the set of awake hosts that can affect it, including itself.
- A leader is *steady* if every awake host will keep following it until the next fault.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from enum import Enum, auto
from typing import TYPE_CHECKING

from groupkit.cluster.client import SimulatedClient, may_write_to, why_elsewhere
from groupkit.cluster.notebook.earlier_clusters import why_stale
from groupkit.cluster.waits import obstacles
from groupkit.cluster.waits.obstacles import NO_COMMIT, bond_may_change, no_majority, side_of, steady_leader
from groupkit.raft.protocol import LEADER
from groupkit.runtime.notebook.waiting_note import SteadyGroup

if TYPE_CHECKING:
    from groupkit.cluster.run import Run
    from groupkit.raft.host import RaftHost


class Writes(Enum):
    """How writes from background clients affect a wait."""

    COMMIT = auto()  # Every committed write is progress: ``committed().reaches(5)``
    APPEND = auto()  # Every appended write is progress, even if it is not committed: ``log().reaches(5)``
    REQUEST = auto()  # The wait is for its own request, which a healthy group will answer: ``execute(command)``
    UNKNOWN = auto()  # Writes may or may not resolve the wait: ``holds(condition)``
    NOTHING = auto()  # Only a fault or a membership change can help: ``leader_changed()``, ``reverted()``


@dataclass(frozen=True, slots=True)
class Outlook:
    """Diagnoses why one kind of wait cannot finish, given the current state of a Raft group.

    ``outcome`` is the phrase to report if the group has lost its majority, such as "no leader can be elected". It is ""
    if the wait does not need a majority. ``writes`` says how client writes affect the wait. ``sees_bonds`` is
    true if the wait finishes when a *bond* (a connection between two peers) opens or closes.

    In the methods, ``hosts`` is the whole group. ``host`` is the peer being waited on, or None for a cluster-wide wait
    such as ``cluster.when().leader_elected()``.
    """

    outcome: str
    writes: Writes
    sees_bonds: bool = False

    def obstacle(self, run: Run, hosts: Sequence[RaftHost], host: RaftHost | None = None) -> str:
        """Returns a message explaining why the wait cannot finish, or "" if it still might."""
        if host is not None and (stale := why_stale(run, host.id)):  # the notebook has replaced this cluster
            return stale
        clients = run.clients.values()
        if run.has_scheduled_changes():  # a planned or random fault may end any wait
            return ""
        if self.sees_bonds and bond_may_change(hosts, host):
            return ""
        # Check this before checking for a majority: an isolated leader's log can grow even though nothing commits.
        if host and self.writes is Writes.APPEND and _still_appends(host, hosts, clients):
            return ""
        why = obstacles.for_peer(host, hosts, self.outcome) if host else obstacles.for_group(hosts, self.outcome)
        if why:
            return why
        return _why_settled(self._relevant(hosts, host), clients, self.writes) if clients else obstacles.settled(hosts)

    def likely_obstacle(self, run: Run, hosts: Sequence[RaftHost], host: RaftHost | None = None) -> str:
        """Returns a message explaining why the wait is unlikely to finish, or "" if no cause is found.

        Because the diagnosis may be wrong, it only fails a script after an hour of virtual time.
        """
        if run.has_scheduled_changes():
            return ""
        # A bond that has not changed within the hour is probably configured never to expire.
        if self.sees_bonds and (why := replace(self, sees_bonds=False).obstacle(run, hosts, host)):
            return why
        if self.outcome and (why := obstacles.slow_links(hosts, self.outcome)):
            return why
        if not run.clients:
            return ""
        hosts = self._relevant(hosts, host)
        leader, names = steady_leader(hosts), {other.id for other in hosts}
        if leader is None or (self._advances and any(client.peer in names for client in run.clients.values())):
            return ""
        return f"{leader.id} leads, and only the calls of clients are running. To wait longer, pass timeout="

    @property
    def _advances(self) -> bool:
        """Whether every client write counts as progress for this wait."""
        return self.writes in (Writes.COMMIT, Writes.APPEND)

    def _relevant(self, hosts: Sequence[RaftHost], host: RaftHost | None) -> Sequence[RaftHost]:
        """Returns the hosts to consider when deciding whether clients can resolve the wait.

        If the wait depends on writes reaching ``host``, only its side of a partition matters. Otherwise all hosts do.
        """
        return side_of(host, hosts) if host and self._advances else hosts


def _why_settled(hosts: Sequence[RaftHost], clients: Collection[SimulatedClient], writes: Writes) -> str:
    """Returns a message explaining why the clients' writes cannot resolve the wait, or "" if they might.

    A cause is reported only for a stable group: its leader is steady, and every awake host agrees with that leader.
    """
    leader = steady_leader(hosts)
    if leader is None or writes is Writes.REQUEST or not all(_in_step(host, leader) for host in hosts if host.awake):
        return ""
    if writes is Writes.NOTHING:
        slow_disk = any(host.process.write_time for host in hosts)  # a write may delay heartbeats and cause an election
        reason = SteadyGroup(f"{leader.id} leads, and all running peers follow it: writes do not change that")
        return "" if slow_disk else reason
    running = [host for host in hosts if host.awake]
    names = {host.id for host in running}
    # ``by_moving`` also counts clients that use another peer now but may switch to one of these peers.
    if any(may_write_to(client, names, by_moving=True) for client in clients):
        return ""
    if any(_has_unfinished_writes(host, leader) for host in running):
        return ""
    client_reasons = ", ".join(map(why_elsewhere, clients))
    return f"{leader.id} leads, and no client writes to a running peer that it reaches ({client_reasons})"


def _still_appends(host: RaftHost, hosts: Sequence[RaftHost], clients: Collection[SimulatedClient]) -> bool:
    """Whether client writes can still be appended to the log of ``host``.

    This is possible even without a majority: with ``check_quorum`` disabled, an isolated leader keeps accepting writes.
    """
    side = side_of(host, hosts)
    if not any(other.id == host.node.leader and other.node.role == LEADER for other in side):
        return False
    names = {other.id for other in side}
    # A client switches to the next peer when a request fails. If no side can commit, the client keeps switching and
    # eventually reaches this side.
    all_calls_fail = bool(no_majority(hosts, NO_COMMIT))
    return any(may_write_to(client, names, by_moving=all_calls_fail) for client in clients)


def _in_step(host: RaftHost, leader: RaftHost) -> bool:
    """Whether ``host`` agrees with ``leader`` about the log and the voters.

    The host's log must be a prefix of the leader's, and the host must have no pending request to change the voters or
    transfer leadership.
    """
    node, leader_node = host.node, leader.node
    # ``outgoing_voters`` holds the old voters during joint consensus, and is otherwise empty.
    same_voters = node.voters == leader_node.voters and node.outgoing_voters == leader_node.outgoing_voters
    same_log = leader_node.log.term_including_compacted(node.log.last_index) == node.log.last_term
    return same_voters and same_log and not host.requests.admin_queue


def _has_unfinished_writes(host: RaftHost, leader: RaftHost) -> bool:
    """Whether ``host`` holds a command that has no log index yet, or has yet to apply some of the leader's log."""
    return bool(host.requests.pending) or host.replica.applied < leader.node.log.last_index
