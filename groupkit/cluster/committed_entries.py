"""Compares what each running peer has committed with what it had committed one event earlier.

A committed entry must never change. If a cluster has the invariant ``committed_entries_equal``, its
``InvariantMonitor`` calls ``changes`` after each event, and reports the results as violations. Nodes change their logs
in place, so this module keeps copies of the entries. ``changed_entry`` in ``groupkit/invariants.py`` compares them.

A *host* runs the node of one peer: a ``RaftHost`` for groupkit's own Raft, a ``NodeHost`` for a user's class.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any

from groupkit.cluster.protocols.node_views import RaftNode, raft_host
from groupkit.invariants import ChangedEntry, changed_entry, committed_entries
from groupkit.nodes.host import NodeHost
from groupkit.nodes.messages import kept_copy

if TYPE_CHECKING:
    from groupkit.nodes.node import Nodes
    from groupkit.raft.host import RaftHost


class CommittedEntries:
    """The committed entries of each peer of one cluster, as they were after the last event."""

    def __init__(self, host_of: Callable[[str], NodeHost | RaftHost]) -> None:
        self._host_of = host_of
        # By peer: (period, copies). A *period* is (number of boots, last index in the snapshot). Copies from another
        # period are not compared: a restart may have lost the disk, and a snapshot moves the entries within the log.
        self._kept: dict[str, tuple[tuple[int, int], list[Any]]] = {}
        # By peer: ``NodeHost.handled`` at the last call. That value changes whenever a handler of the node runs.
        self._handled: dict[str, tuple[float, int]] = {}

    def changes(self, nodes: Nodes) -> Iterator[ChangedEntry]:
        """Yields the first entry of each node that has changed since the last call, and keeps the present ones."""
        for node in nodes:
            name, in_snapshot = node.id, 0
            # A ``RaftNode`` is a view of groupkit's own Raft. Only that has snapshots, which end at ``log.base``.
            host = raft_host(node) if type(node) is RaftNode else self._host_of(name)
            if not isinstance(host, NodeHost):
                in_snapshot = host.node.log.base
            elif (handled := host.handled) == self._handled.get(name):
                continue  # no handler has run, so the node is unchanged
            else:
                self._handled[name] = handled
            if change := self._compare(node, period=(host.process.boots, in_snapshot)):
                yield change

    def _compare(self, node: Any, period: tuple[int, int]) -> ChangedEntry | None:
        """Compares ``node`` with the copies from the same ``period``, and brings them up to date."""
        kept_period, kept = self._kept.get(node.id, (period, []))
        current, change = committed_entries(node), None
        if kept_period != period:
            kept = []
        elif current[: len(kept)] != kept:
            # ``change`` may still be None: for example, the commit index went back, but the log has the same entries.
            # In both cases all copies are made again, so a change is reported only once.
            change, kept = changed_entry(kept, node), []
        kept += map(kept_copy, current[len(kept) :])
        self._kept[node.id] = period, kept
        return change
