"""Remembers the leaders and committed entries of users' nodes, so that ``RAFT_SAFETY`` also covers crashed peers.

The invariants in ``RAFT_SAFETY`` compare only the nodes that are alive at one point in time. A Raft implementation that
persists nothing would therefore pass them, provided that all its peers crash together. To close this gap, a cluster's
``InvariantMonitor`` has a ``RaftMemory``, which compares each new leader and each newly committed entry with all
earlier ones. For groupkit's own Raft, ``raft/safety.py`` does this job.

A correct implementation must never be reported, so there are two exceptions:

- A node that is waiting for a slow disk is not inspected until the write completes, since a crash would undo its state.
- No conflicts are reported for a group once one of its disks has been wiped or has lost writes, since Raft is not safe
  on such disks.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple

from groupkit.invariants import (
    OF_RAFT,
    acts_as_leader,
    committed_entries_equal,
    leader_has_committed_entries,
    log_up_to,
    logs_differ,
    one_leader_a_term,
    raft_groups,
)
from groupkit.nodes.host import NodeHost
from groupkit.nodes.messages import kept_copy
from groupkit.plain import Names, short_repr

if TYPE_CHECKING:
    from groupkit.nodes.node import Nodes


class Conflict(NamedTuple):
    """A contradiction between the current state of ``peer`` and the past, which violates ``invariant``.

    ``at`` is the log index that is involved, or 0 if there is none.
    """

    invariant: Callable[..., Any]
    peer: str
    at: int
    why: str


class _Commit(NamedTuple):
    """The first peer that committed an entry, and that peer's term at the time."""

    peer: str
    term: Any


@dataclass(slots=True)
class _GroupPast:
    """What the peers of one group have done so far."""

    leaders: dict[Any, str] = field(default_factory=dict)  # by term
    entries: list[Any] = field(default_factory=list)  # copies of the committed entries
    commits: list[_Commit] = field(default_factory=list)  # one for each item of ``entries``


@dataclass(slots=True)
class _Seen:
    """The values that were last read from one node object. A restart creates a new node object."""

    node: Any
    handled: object = None  # ``NodeHost.handled``, which changes whenever a handler runs
    standing: object = None  # its role, term and leader
    committed: int = 0


class RaftMemory:
    """Remembers the past of the nodes on ``hosts``, and finds conflicts for the Raft invariants in ``checks``."""

    def __init__(self, hosts: Collection[NodeHost], checks: Collection[Callable[..., Any]]) -> None:
        self._checks = checks
        self._seen = {host: _Seen(host.node) for host in hosts}
        self._pasts: dict[Names, _GroupPast] = {host.peers: _GroupPast() for host in hosts}

    def conflicts(self, nodes: Nodes) -> list[Conflict]:
        """Adds the changes since the last call to the remembered past, and returns the conflicts that they cause."""
        found: list[Conflict] = []
        for host, seen in self._seen.items():
            if host.handled == seen.handled or not host.process.alive or host.id in host.world.writing:
                continue
            if seen.node is not host.node:
                seen = self._seen[host] = _Seen(host.node)
            seen.handled = host.handled
            for conflict in self._read(host.node, seen, nodes):
                if conflict.invariant in self._checks and not _has_lost_a_disk(host):
                    found.append(conflict)
        return found

    def _read(self, node: Any, seen: _Seen, nodes: Nodes) -> Iterator[Conflict]:
        """Adds the changes in ``node`` to its group's past, and yields the conflicts that they cause."""
        standing = getattr(node, "role", None), getattr(node, "term", None), getattr(node, "leader", None)
        if standing != seen.standing:
            seen.standing = standing
            past = self._pasts[node.peers]
            if (
                one_leader_a_term in self._checks
                and is_inspected(node, nodes, ("role", "term"))
                and acts_as_leader(node)
            ):
                yield from _add_leader(past, node)
            if (
                leader_has_committed_entries in self._checks
                and is_inspected(node, nodes, OF_RAFT)
                and acts_as_leader(node)
            ):
                yield from _missing_entry(past, node)
        committed = getattr(node, "committed", None)
        if isinstance(committed, int) and committed != seen.committed:
            known, seen.committed = seen.committed, committed
            reads_logs = committed_entries_equal in self._checks or leader_has_committed_entries in self._checks
            if reads_logs and is_inspected(node, nodes, OF_RAFT, ("log", "committed")):
                yield from _add_entries(self._pasts[node.peers], node, known)


def is_inspected(node: Any, nodes: Nodes, *choices: tuple[str, ...]) -> bool:
    """Whether an invariant would inspect ``node``, if it requires one of the sets of attributes in ``choices``."""
    if all(hasattr(node, name) for name in OF_RAFT):
        return True
    has_them = any(all(hasattr(node, name) for name in names) for names in choices)
    return has_them and any(member is node for group in raft_groups(nodes, *choices) for member in group)


def _add_leader(past: _GroupPast, leader: Any) -> Iterator[Conflict]:
    earlier = past.leaders.get(leader.term, leader.id)
    past.leaders[leader.term] = leader.id
    if earlier != leader.id:
        yield Conflict(one_leader_a_term, leader.id, 0, f"{leader.id} leads in term {leader.term}, as {earlier} did")


def _missing_entry(past: _GroupPast, leader: Any) -> Iterator[Conflict]:
    """Yields a conflict for the first entry that ``leader`` lacks, among those committed up to its term."""
    count = len(past.commits)
    while count and (past.commits[count - 1].term is None or past.commits[count - 1].term > leader.term):
        count -= 1
    if index := _first_difference(past.entries[:count], leader, known=0):
        entry, peer = short_repr(past.entries[index - 1]), past.commits[index - 1].peer
        why = f"{leader.id} leads in term {leader.term} without {entry}, which {peer} had committed at index {index}"
        yield Conflict(leader_has_committed_entries, leader.id, index, why)


def _add_entries(past: _GroupPast, node: Any, known: int) -> Iterator[Conflict]:
    """Adds the entries that ``node`` has committed after the index ``known``.

    Yields a conflict for the first one that differs from the entry that was previously committed at its index.
    """
    log = log_up_to(node, node.committed)
    if index := _first_difference(past.entries[: len(log)], node, known):
        before, peer = short_repr(past.entries[index - 1]), past.commits[index - 1].peer
        now = short_repr(log[index - 1])
        why = f"{node.id} has committed {now} at index {index}, where {peer} had committed {before}"
        yield Conflict(committed_entries_equal, node.id, index, why)
        del past.entries[index - 1 :], past.commits[index - 1 :]  # otherwise later peers would be reported too
    for entry in log[len(past.entries) :]:
        past.entries.append(kept_copy(entry))
        past.commits.append(_Commit(node.id, getattr(node, "term", None)))


def _first_difference(entries: list[Any], node: Any, known: int) -> int:
    """Returns the first index after ``known`` at which the log of ``node`` does not match ``entries``, or 0 if none."""
    log = log_up_to(node, len(entries))
    if log[known:] != entries[known:]:
        for index in range(known + 1, len(entries) + 1):
            if logs_differ(entries[index - 1 : index], list(log[index - 1 : index]), node):
                return index
    return 0


def _has_lost_a_disk(host: NodeHost) -> bool:
    """Whether a server in the group of ``host`` was wiped, or has lost acknowledged writes. Clients do not count."""
    for name in host.peers:
        other = host.shared.hosts[name]
        is_server = hasattr(other.node, "term") or hasattr(other.node, "log")
        if is_server and (other.was_wiped or name in host.world.lost_writes):
            return True
    return False
