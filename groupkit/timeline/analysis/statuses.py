"""Computes the status of each peer over time, for ``Timeline.status``.

A peer that restarts has a commit index of 0 until it hears from a leader, even though the entries are still in its log.
Those entries should not count as lag. Each status therefore includes a second index, ``reached``, which is the peer's
commit index or, if higher, its commit index before the crash, capped at the end of its log (see ``PeerState``).
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any, Final

from groupkit.timeline.analysis.state import INDEX_KINDS, GroupIndex, PeerState
from groupkit.timeline.analysis.steps import Steps
from groupkit.timeline.schema import KIND, PEER, TIME

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row

STATUS_KINDS: Final = frozenset({*INDEX_KINDS, "log", "online"})
FIELDS: Final = ("time", "role", "leader", "online", "term", "log", "committed", "reached")
NOT_RUNNING: Final = (None, False, None, None, None, None)  # the fields after the role


class PeerStatuses:
    """Collects a peer's status after each recorded event (row). The role is None while the peer is not in the group."""

    def __init__(self, start: float) -> None:
        # A flat list of the ``FIELDS`` of each status. One tuple per status would keep the garbage collector busy.
        self._values: list[Any] = [start, None, *NOT_RUNNING]
        self._start = start
        self._peer = PeerState()
        self._is_unknown = False  # true while ``reached`` is unknown, because older rows were dropped

    def take(self, row: Row) -> None:
        """Applies the next row about this peer."""
        time, peer = row[TIME], self._peer
        if row[KIND] == "log":  # Only the end of the log is needed, not its entries.
            _, _, _, _, _, _, last = row
            peer.end_log(last)
        else:
            peer.take(row)
        # A "reached" row supplies the index from the whole run. ``Timeline.last`` adds one when it cuts off rows.
        if row[KIND] == "reached":
            self._is_unknown = False
        elif self._is_unknown or (time == self._start != 0 and row[KIND] == "state"):
            # If ``_start`` is not 0, older rows were dropped, and a "state" row at that time summarises them. A peer
            # that has entries but no commit index may have just restarted, and no row says what it had committed
            # before. ``reached`` is therefore unknown until the peer commits something, or its log is empty.
            self._is_unknown = peer.reached == 0 < peer.log.last
        if peer.role in ("", "down"):
            status: tuple[Any, ...] = (time, peer.role or None, *NOT_RUNNING)
        else:
            reached = None if self._is_unknown else peer.reached
            status = (time, peer.role, peer.leader, peer.online, peer.term, peer.log.last, peer.committed, reached)
        self._values.extend(status)

    def columns(self) -> dict[str, list[Any]]:
        """Returns a list of values for each of the ``FIELDS``. If statuses have the same time, the last one applies."""
        return {field: self._values[position :: len(FIELDS)] for position, field in enumerate(FIELDS)}


def statuses_of(rows: Iterable[Row], peers: Sequence[str], start: float) -> tuple[dict[str, PeerStatuses], Steps]:
    """Returns the statuses of each peer, and the group's commit index. ``rows`` must include the derived rows."""
    by_peer = {name: PeerStatuses(start) for name in peers}
    group, line = GroupIndex(), Steps([start], [0])
    for row in rows:
        if row[KIND] in STATUS_KINDS and (row[PEER] in by_peer or row[PEER] is None):
            if row[PEER] is not None:
                by_peer[row[PEER]].take(row)
            group.take(row)
            if group.index != line.values[-1]:
                line.times.append(row[TIME])
                line.values.append(group.index)
    return by_peer, line
