"""The committed entries of groupkit's Raft, and which commands of a lost call are among them.

A leader sends a long batch in parts. If it fails in between, the first part may be committed, and the rest overwritten.
The call then has only one row, "lost". The log shows how many of its commands are committed all the same.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any

from groupkit.timeline.schema import rows_of_kind

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row


class CommittedLog:
    """The committed entries of a group, as far as its rows "log" and "committed" show them."""

    def __init__(self) -> None:
        self.committed: dict[str, int] = defaultdict(int)  # the committed index of each peer
        self.entries: dict[int, Any] = {}  # by index
        self._uncommitted: dict[str, dict[int, Any]] = defaultdict(dict)  # by peer and index

    def append(self, peer: str, first_index: int, entries: Iterable[Any]) -> None:
        """Note new entries in the log of a peer."""
        self._uncommitted[peer].update(enumerate(entries, first_index))

    def commit(self, peer: str, last_index: int) -> None:
        """Note that a peer has committed its log up to ``last_index``."""
        entries = self._uncommitted[peer]
        for index in range(self.committed[peer] + 1, last_index + 1):
            if index in entries:
                self.entries.setdefault(index, entries.pop(index))
        self.committed[peer] = last_index

    def committed_part(self, term: int, first_index: int, count: int) -> int:
        """Returns how many of the first commands of a lost call are committed. The arguments are its "indexed" info."""
        for index in range(first_index, first_index + count - 1):  # the last one is lost in any case
            entry_term, _, _ = self.entries.get(index, (None, None, None))
            if entry_term != term:
                return index - first_index
        return count - 1


def committed_parts(rows: Sequence[Row]) -> dict[int, int]:
    """Returns, by the number of each lost call of several commands, how many of its first commands are committed."""
    places: dict[int, tuple[int, int, int]] = {}  # by number: the term, the first index and the count
    lost = []
    for row in rows_of_kind(rows, "command"):
        match row:
            case (_, "command", _, number, "indexed", (term, first_index, count)) if count > 1:
                places[number] = term, first_index, count
            case (_, "command", _, number, "pending", (_, _, _, (term, first_index, count))) if count > 1:
                places[number] = term, first_index, count
            case (_, "command", _, number, "lost", _) if number in places:
                lost.append(number)
    if not lost:  # as in most runs, whose logs need not be read
        return {}

    log = CommittedLog()
    for row in rows:
        match row:
            case (_, "log", peer, first_index, entries, _, _):
                log.append(peer, first_index, entries)
            case (_, "committed", peer, index):
                log.commit(peer, index)
    return {number: log.committed_part(*places[number]) for number in lost}
