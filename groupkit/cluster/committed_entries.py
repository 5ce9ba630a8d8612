"""Compares what each running peer has committed with what it had committed one event earlier.

The rule is ``changed_entry`` in ``groupkit/invariants.py``. A search has the node before each step. A live node is
changed in place, so a cluster has to keep copies of its committed entries.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any

from groupkit.cluster.protocols.node_views import RaftNode, raft_host
from groupkit.invariants import ChangedEntry, changed_entry, committed_entries
from groupkit.nodes.host import NodeHost, kept_copy

if TYPE_CHECKING:
    from groupkit.nodes.node import Nodes
    from groupkit.raft.host import RaftHost


class CommittedEntries:
    """The committed entries of each peer of one cluster, as they were after the last event."""

    def __init__(self, host_of: Callable[[str], NodeHost | RaftHost]) -> None:
        self._host_of = host_of
        # Both by peer:
        self._kept: dict[str, tuple[tuple[int, int], list[Any]]] = {}  # the period in which they count, and the copies
        self._handled: dict[str, tuple[float, int]] = {}  # ``NodeHost.handled`` at the last poll

    def changes(self, nodes: Nodes) -> Iterator[ChangedEntry]:
        """Yields the first entry of each node that has changed since the last call, and keeps the present ones."""
        for node in nodes:
            name, in_snapshot = node.id, 0
            host = raft_host(node) if type(node) is RaftNode else self._host_of(name)
            if not isinstance(host, NodeHost):
                in_snapshot = host.node.log.base
            elif (handled := host.handled) == self._handled.get(name):
                continue  # only a handler changes a node
            else:
                self._handled[name] = handled
            # A restart may have lost the disk, and a snapshot of groupkit's Raft moves the entries within ``log``.
            if change := self._compare(node, period=(host.process.boots, in_snapshot)):
                yield change

    def _compare(self, node: Any, period: tuple[int, int]) -> ChangedEntry | None:
        """Compares ``node`` with the copies from the same ``period``, and brings them up to date."""
        kept_in, kept = self._kept.get(node.id, (period, []))
        now, change = committed_entries(node), None
        if kept_in != period:
            kept = []
        elif now[: len(kept)] != kept:
            change, kept = changed_entry(kept, node), []
        kept += map(kept_copy, now[len(kept) :])
        self._kept[node.id] = period, kept
        return change
