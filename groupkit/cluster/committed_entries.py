"""Compares what each running peer has committed with what it had committed one event earlier.

The rule is ``changed_entry`` in ``groupkit/invariants.py``. A search has the node before each step. A live node is
changed in place, so a cluster has to keep copies of its committed entries.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from groupkit.cluster.protocols.node_views import snapshot_index
from groupkit.invariants import ChangedEntry, changed_entry, committed_entries
from groupkit.nodes.host import kept_copy

if TYPE_CHECKING:
    from groupkit.nodes.node import Nodes
    from groupkit.sim.world import World


class CommittedEntries:
    """The committed entries of each peer of one cluster, as they were after the last event."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._kept: dict[str, tuple[Any, list[Any]]] = {}  # by peer: the period in which they count, and the copies

    def changes(self, nodes: Nodes) -> Iterator[ChangedEntry]:
        """Yields the first entry of each node that has changed since the last call, and keeps the present ones."""
        for node in nodes:
            # A restart may have lost the disk, and a snapshot of groupkit's Raft moves the entries within ``log``.
            period = self._world.processes[node.id].boots, snapshot_index(node)
            kept_in, kept = self._kept.get(node.id, (None, []))
            now = committed_entries(node)
            if kept_in == period and now == kept:  # as after most events
                continue
            if kept_in != period:
                kept = []
            elif now[: len(kept)] != kept:
                if change := changed_entry(kept, node):
                    yield change
                kept = []
            kept += map(kept_copy, now[len(kept) :])
            self._kept[node.id] = period, kept
