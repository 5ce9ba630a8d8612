"""Detects changes to committed log entries, by comparing each running peer with its state one event earlier.

A committed entry must never change. If a cluster has the invariant ``committed_entries_equal``, its
``InvariantMonitor`` calls ``changes`` after each event, and reports the results as violations. Nodes modify their logs
in place, so this module keeps copies of the entries. ``changed_entry`` in ``groupkit/invariants.py`` compares them.

A *host* runs the node of one peer. It is a ``RaftHost`` for groupkit's Raft, and a ``NodeHost`` for a user's class.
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
        # Maps each peer to (period, copies of its entries). A *period* is the pair (number of boots, last index in the
        # snapshot). Copies from a different period are not compared, because the peer may have lost its disk in a
        # restart, and because a snapshot shifts the positions of the entries in the log.
        self._kept: dict[str, tuple[tuple[int, int], list[Any]]] = {}
        # Maps each peer to its ``NodeHost.handled`` at the last call. That value changes whenever a handler runs.
        self._handled: dict[str, tuple[float, int]] = {}

    def changes(self, nodes: Nodes) -> Iterator[ChangedEntry]:
        """Yields each node's first committed entry that changed since the last call, if any, and updates the copies."""
        for node in nodes:
            name, in_snapshot = node.id, 0
            # A ``RaftNode`` is a view of groupkit's Raft, the only protocol with snapshots. They end at
            # ``log.snapshot_index``.
            host = raft_host(node) if type(node) is RaftNode else self._host_of(name)
            if not isinstance(host, NodeHost):
                in_snapshot = host.node.log.snapshot_index
            elif (handled := host.handled) == self._handled.get(name):
                continue  # no handler has run, so the node is unchanged
            else:
                self._handled[name] = handled
            if change := self._compare(node, period=(host.process.boots, in_snapshot)):
                yield change

    def _compare(self, node: Any, period: tuple[int, int]) -> ChangedEntry | None:
        """Compares ``node`` with the copies from the same ``period``, and then updates the copies."""
        kept_period, kept = self._kept.get(node.id, (period, []))
        current, change = committed_entries(node), None
        if kept_period != period:
            kept = []
        elif current[: len(kept)] != kept:
            # ``change`` can still be None, for example if the commit index decreased but the log kept its entries.
            # Either way, all entries are copied afresh, so that a change is reported only once.
            change, kept = changed_entry(kept, node), []
        kept += map(kept_copy, current[len(kept) :])
        self._kept[node.id] = period, kept
        return change
