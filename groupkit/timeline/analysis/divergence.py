"""Finds the peers that have *diverged*: they have committed entries that are not in the group's history.

Example: all peers commit the entries 1 to 5. After a split, a and b commit x and y, and the new leader c commits z. Now
the history is 1 to 5 and z, so a and b have diverged after index 5. They stay so until their logs lose x, even if they
are down. A peer that has only the entries 1 to 4 is *behind*, and has not diverged.

With named voters, ``entries.py`` decides what the history is. Under bonded quorum either side may still win, and
pictures show the highest committed index as that of the group. There the peers of the other sides have diverged.

``losses.py`` passes each recorded event (a *row*) to ``Divergences.take``. The results are derived rows "diverged".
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
    """How a peer has diverged. Peers with equal ``shared`` and ``since`` hold the same other history."""

    shared: int  # the last index that it has in common with the group
    since: float  # when the entry after that was first committed
    last: int  # the highest index that the peer had committed when it was found
    lost_at: float | None  # when that history was replaced; None while it may still win


class Divergences:
    """Collects the ``rows`` (time, "diverged", peer, a ``Divergence`` or None), by the id of the causing row."""

    def __init__(self, entries: Entries, writes: Writes, is_bonded: bool) -> None:
        self.rows: dict[int, list[Row]] = {}
        self._entries, self._writes, self._is_bonded = entries, writes, is_bonded
        self._newest: dict[str, Entry] = {}  # by peer: the last entry that it has committed, and still holds
        self._diverged: dict[str, tuple[Entry, bool]] = {}  # by peer: its first other entry, and if that is replaced
        self._has_conflict = False  # false in most runs, whose logs then need no comparison
        self._highest: str | None = None  # under bonded quorum, the peer whose log counts as the history

    def take(self, row: Row, changed: list[Entry]) -> None:
        """Applies the next row, which has ``changed`` these entries."""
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
        if peer is None:  # it has left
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
        """Adds a row if the peer has just diverged, or has rejoined the history."""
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
        """Returns the entry at which the committed log of a peer leaves the history, or None."""
        entry = self._newest.get(name)
        if entry is None or not self._is_other(entry):
            return None
        if name in self._diverged:  # begin at the last result, or a long split would take quadratic time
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
        # A user's protocol may commit one command at one index with several terms, as Multi-Paxos does.
        successor, commands_of = entries.history.get(entry.index), self._writes.commands_of
        return successor is None or entry not in commands_of or commands_of.get(successor) != commands_of[entry]
