"""Detects when acknowledged commands are lost under bonded quorum.

Under *bonded quorum* (``bonded.py``), a majority of the connected peers is enough to commit. Both sides of a network
partition can therefore commit, and when it heals, one side's log (its *history*) replaces the other's. So each peer
remembers the *submissions* (the commands from one call) that it has acknowledged to its clients, and records a
submission as "reverted" if other entries replace it.

``on_truncated`` is called when the peer's log is truncated, and ``check_again`` when the peer crashes or a snapshot
replaces committed entries. Both move submissions to ``unchecked``. ``on_committed`` moves a submission back once this
peer has committed its entries again.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from groupkit.raft.log import Ident, Log


@dataclass(slots=True)
class AckedSubmission:
    """A submission whose client was told that it is committed."""

    number: int
    last: int  # index of the last command
    place: tuple[int, int, int]  # term, first index, count
    ident: Ident  # the identity of the last command: client and serial number
    lost: bool = False  # whether it is currently recorded as reverted


class Acked:
    """One peer's acknowledged submissions, whose entries could still be replaced by those of another history.

    ``record("command", number, outcome, details)`` is called when a submission is lost in this way, and also if it is
    later committed again.
    """

    __slots__ = ("_committed", "_record", "unchecked")

    def __init__(self, record: Callable[..., None]) -> None:
        self._record = record
        self._committed: list[AckedSubmission] = []
        self.unchecked: list[AckedSubmission] = []  # to be checked when this peer has committed their indexes again

    def add(self, number: int, place: tuple[int, int, int], ident: Ident) -> None:
        """Remember a submission whose client has been told that it is committed."""
        _, first, count = place
        self._committed.append(AckedSubmission(number, first + count - 1, place, ident))

    def check_again(self) -> None:
        """Mark all submissions as unchecked, because the commit index restarts from 0 or from a snapshot."""
        self.unchecked += self._committed
        self._committed = []

    def on_truncated(self, first: int) -> None:
        """Record submissions as reverted if they had entries at index ``first`` or later, which have been removed."""
        gone = [acked for acked in self._committed if acked.last >= first]
        if gone:
            self._committed = [acked for acked in self._committed if acked.last < first]
            self.unchecked += gone
        for acked in self.unchecked:
            if acked.last >= first and not acked.lost:
                self._lose(acked)

    def on_committed(self, old: int, index: int, log: Log) -> None:
        """Check the unchecked submissions, now that the commit index has advanced from ``old`` to ``index``."""
        unchecked, self.unchecked = self.unchecked, []
        # Map the identity of each newly committed entry to its index. ``log.entries`` starts after ``log.base``.
        newly = log.entries[max(old - log.base, 0) : max(index - log.base, 0)]
        index_of = {ident: at for at, (_, _, ident) in enumerate(newly, max(old, log.base) + 1)}
        for acked in unchecked:
            term, _, count = acked.place
            # A command that was sent to several leaders may also be in the winning log, at a different index.
            if acked.lost and acked.ident in index_of:
                acked.last = index_of[acked.ident]
                term = log.term_at(acked.last)
                acked.place = (term, acked.last - count + 1, count)
            # The submission is committed if its last index is committed and the entry there has the expected term.
            # ``known_term_at`` also covers entries that a snapshot has replaced.
            if acked.last <= index and log.known_term_at(acked.last) == term:
                self._committed.append(acked)
                if acked.lost:
                    acked.lost = False
                    self._record("command", acked.number, "committed", acked.place)
                continue
            # Either its index is not committed yet, or a different entry is committed there and the submission is lost.
            # Even a lost submission stays in ``unchecked``, since its commands may yet be committed at a later index.
            self.unchecked.append(acked)
            if acked.last <= index and not acked.lost:
                self._lose(acked)

    def _lose(self, acked: AckedSubmission) -> None:
        acked.lost = True
        self._record("command", acked.number, "reverted", ("acknowledged_then_lost", acked.last))
