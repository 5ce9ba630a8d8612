"""Finds the peers that have *diverged*, meaning that they have committed entries that are not in the group's history.

The *history* is the group's committed log. Suppose that all peers commit entries 1 to 5. After a partition, a and b
commit x and y, and then the new leader c commits z. The history is now 1 to 5 followed by z, so a and b have diverged
after index 5. They remain diverged until x is removed from their logs, even while they are down. A peer that has only
entries 1 to 4 has not diverged; it is merely behind.

With a configured set of voters, ``entries.py`` decides what the history is. With a *bonded* quorum (a majority of the
connected peers only), either side of a partition may still win. Plots then show the highest commit index as the
group's, and the peers on the other sides count as diverged.

``losses.py`` passes each recorded event (a *row*) to ``Divergences.take``, which produces derived "diverged" rows.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from groupkit.timeline.schema import KIND, PEER, TIME

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row
    from groupkit.timeline.analysis.entries import Entries, Entry
    from groupkit.timeline.analysis.writes import Writes

LOG_KINDS: Final = frozenset({"committed", "log", "leave"})  # the rows that change what a peer has committed


class Divergence(NamedTuple):
    """Describes how a peer has diverged. Peers with equal ``shared`` and ``since`` hold the same conflicting log."""

    shared: int  # the last index at which the peer's log matches the group's history
    since: float  # when the peer's first conflicting entry was first committed
    last: int  # the peer's highest committed index when the divergence was detected
    lost_at: float | None  # when the conflicting entries were replaced; None while they may still win


class Divergences:
    """Collects derived rows of the form (time, "diverged", peer, divergence).

    ``divergence`` is a ``Divergence``, or None if the peer has stopped being diverged. ``rows`` maps the ``id`` of a
    recorded row to the derived rows that it caused.
    """

    def __init__(self, entries: Entries, writes: Writes, is_bonded: bool) -> None:
        self.rows: dict[int, list[Row]] = {}
        self._entries, self._writes, self._is_bonded = entries, writes, is_bonded
        self._newest: dict[str, Entry] = {}  # by peer: the last entry that it has committed, and still holds
        # For each diverged peer: its first conflicting entry, and whether that entry has been replaced.
        self._diverged: dict[str, tuple[Entry, bool]] = {}
        self._has_conflict = False  # Stays False in most runs, which saves comparing the logs.
        self._highest: str | None = None  # under bonded quorum, the peer whose log counts as the history

    def take(self, row: Row, changed: list[Entry]) -> None:
        """Applies the next row. ``changed`` lists the entries that this row changed."""
        if row[KIND] in LOG_KINDS:
            self._follow(row)
        elif not changed:
            return
        self._has_conflict = self._has_conflict or any(map(self._is_conflict, changed))
        if self._has_conflict:
            if self._is_bonded:
                self._choose_highest()
            for name in sorted({*self._newest, *self._diverged}):
                self._judge(name, row)

    def _follow(self, row: Row) -> None:
        """Updates ``_newest`` for the peer of this row."""
        newest, peer = self._newest.pop(row[PEER], None), self._entries.peers.get(row[PEER])
        if peer is None:  # The peer has left the group.
            return
        while newest is not None and not peer.holds(newest):
            newest = newest.previous
        if row[KIND] == "committed":
            _, _, _, index = row
            if newest is None or index > newest.index:
                newest = peer.log.get(int(index), newest)
        if newest is not None:
            self._newest[peer.name] = newest

    def _is_conflict(self, entry: Entry) -> bool:
        return entry.is_replaced or (self._is_bonded and len(self._entries.at(entry.index)) > 1)

    def _choose_highest(self) -> None:
        indexes = {name: entry.index for name, entry in self._newest.items() if not entry.is_replaced}
        self._highest = max(indexes, key=lambda name: (indexes[name], name == self._highest), default=None)

    def _judge(self, name: str, cause: Row) -> None:
        """Adds a "diverged" row if the peer has diverged, rejoined the history, or changed how it diverges."""
        before, first = self._diverged.get(name), self._first_other_entry(name)
        if first is not None and before != (first, first.is_replaced):
            self._diverged[name] = first, first.is_replaced
            since = first.appended if first.committed is None else first.committed
            lost_at = first.changed if first.is_replaced else None
            divergence = Divergence(first.index - 1, since, self._newest[name].index, lost_at)
        elif first is None and before is not None:
            del self._diverged[name]
            divergence = None
        else:
            return
        self.rows.setdefault(id(cause), []).append((cause[TIME], "diverged", name, divergence))

    def _first_other_entry(self, name: str) -> Entry | None:
        """Returns the first entry in a peer's committed log that is not in the history, or None."""
        entry = self._newest.get(name)
        if entry is None or not self._is_other(entry):
            return None
        if name in self._diverged:  # Resume from the previous result, or a long partition would take quadratic time.
            known, _ = self._diverged[name]
            if self._entries.peers[name].holds(known) and self._is_other(known):
                entry = known
        while entry.previous is not None and self._is_other(entry.previous):
            entry = entry.previous
        return entry

    def _is_other(self, entry: Entry) -> bool:
        """Whether an entry is known not to be in the history."""
        entries = self._entries
        if not entries.shows_losses:
            return False
        if not entry.is_replaced:
            return self._highest is not None and entries.peers[self._highest].log.get(entry.index, entry) is not entry
        # A user-defined protocol may commit the same command at the same index in several terms, as Multi-Paxos does.
        successor, commands_of = entries.history.get(entry.index), self._writes.commands_of
        return successor is None or entry not in commands_of or commands_of.get(successor) != commands_of[entry]
