"""Reconstructs the committed log of the built-in Raft, to work out how much of a lost batch was committed.

A leader replicates a long batch of commands in several parts. If the leader fails partway through, the first part may
be committed while the rest is overwritten. The only outcome recorded for the request is then "lost", so the log is
needed to tell how many of its commands were committed anyway.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any

from groupkit.timeline.schema import rows_of_kind

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row


class CommittedLog:
    """The committed entries of a group, as far as they can be reconstructed from its "log" and "committed" rows."""

    def __init__(self) -> None:
        self.committed: dict[str, int] = defaultdict(int)  # the committed index of each peer
        self.entries: dict[int, Any] = {}  # by index
        self._uncommitted: dict[str, dict[int, Any]] = defaultdict(dict)  # by peer and index

    def append(self, peer: str, first_index: int, entries: Iterable[Any]) -> None:
        """Records new entries in a peer's log."""
        self._uncommitted[peer].update(enumerate(entries, first_index))

    def commit(self, peer: str, last_index: int) -> None:
        """Records that a peer has committed its log up to ``last_index``."""
        entries = self._uncommitted[peer]
        for index in range(self.committed[peer] + 1, last_index + 1):
            if index in entries:
                self.entries.setdefault(index, entries.pop(index))
        self.committed[peer] = last_index

    def committed_part(self, term: int, first_index: int, count: int) -> int:
        """Returns how many commands at the start of a lost batch were committed.

        The arguments are the ``info`` of the request's "indexed" event.
        """
        for index in range(first_index, first_index + count - 1):  # The last command is known to be lost.
            entry_term, _, _ = self.entries.get(index, (None, None, None))
            if entry_term != term:
                return index - first_index
        return count - 1


def committed_parts(rows: Sequence[Row]) -> dict[int, int]:
    """Maps the request number of each lost batch to the number of commands at its start that were committed."""
    places: dict[int, tuple[int, int, int]] = {}  # Maps a request number to (term, first index, count).
    lost = []
    for row in rows_of_kind(rows, "command"):
        match row:
            case (_, "command", _, number, "indexed", (term, first_index, count)) if count > 1:
                places[number] = term, first_index, count
            case (_, "command", _, number, "pending", (_, _, _, (term, first_index, count))) if count > 1:
                places[number] = term, first_index, count
            case (_, "command", _, number, "lost", _) if number in places:
                lost.append(number)
    if not lost:  # The usual case, in which there is no need to read the logs.
        return {}

    log = CommittedLog()
    for row in rows:
        match row:
            case (_, "log", peer, first_index, entries, _, _):
                log.append(peer, first_index, entries)
            case (_, "committed", peer, index):
                log.commit(peer, index)
    return {number: log.committed_part(*places[number]) for number in lost}
