"""Notices when acknowledged commands are lost, which can happen under bonded quorum only.

Under *bonded quorum* a majority of the connected peers is enough. So both sides of a partition commit, and afterwards
the log of one side (its *history*) replaces the other. A peer therefore remembers each *submission* (the commands of
one call) that it has acknowledged, and records it as "reverted" when other entries take its place.

``RaftHost`` calls ``on_truncated`` when its log is cut, and ``check_again`` after a restart or a snapshot. Both move
submissions to ``unchecked``. ``on_committed`` moves a submission back once its entries are committed here again.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from groupkit.raft.log import Ident, Log


@dataclass(slots=True)
class AckedSubmission:
    """A submission whose client got the answer that it is committed."""

    number: int
    last: int  # index of the last command
    place: tuple[int, int, int]  # term, first index, count
    ident: Ident  # the identity of the last command: client and serial number
    lost: bool = False  # it is recorded as reverted


class Acked:
    """The acknowledged submissions of one peer, whose entries can still be lost to another history.

    ``record("command", number, outcome, details)`` is called when that happens, and when they are committed again.
    """

    __slots__ = ("_committed", "_record", "unchecked")

    def __init__(self, record: Callable[..., None]) -> None:
        self._record = record
        self._committed: list[AckedSubmission] = []
        self.unchecked: list[AckedSubmission] = []  # to be checked when this peer has committed their indexes again

    def add(self, number: int, place: tuple[int, int, int], ident: Ident) -> None:
        """Note that a client got the answer that its commands are committed."""
        _, first, count = place
        self._committed.append(AckedSubmission(number, first + count - 1, place, ident))

    def check_again(self) -> None:
        """Mark all submissions as unchecked, because the committed index begins again at 0 or at a snapshot."""
        self.unchecked += self._committed
        self._committed = []

    def on_truncated(self, first: int) -> None:
        """Record as reverted the submissions whose entries were removed, from index ``first`` on."""
        gone = [acked for acked in self._committed if acked.last >= first]
        if gone:
            self._committed = [acked for acked in self._committed if acked.last < first]
            self.unchecked += gone
        for acked in self.unchecked:
            if acked.last >= first and not acked.lost:
                self._lose(acked)

    def on_committed(self, old: int, index: int, log: Log) -> None:
        """Check the unchecked submissions up to ``index``, to which the committed index has moved from ``old``."""
        unchecked, self.unchecked = self.unchecked, []
        # The index of each newly committed entry, by its identity. ``log.entries`` begins after ``log.base``.
        newly = log.entries[max(old - log.base, 0) : max(index - log.base, 0)]
        index_of = {ident: at for at, (_, _, ident) in enumerate(newly, max(old, log.base) + 1)}
        for acked in unchecked:
            term, _, count = acked.place
            # A command that was sent to several leaders may be in the winning log, too, at another index.
            if acked.lost and acked.ident in index_of:
                acked.last = index_of[acked.ident]
                term = log.term_at(acked.last)
                acked.place = (term, acked.last - count + 1, count)
            # The submission is committed if its last index is committed and still has its term. ``known_term_at`` also
            # covers entries that a snapshot has replaced.
            if acked.last <= index and log.known_term_at(acked.last) == term:
                self._committed.append(acked)
                if acked.lost:
                    acked.lost = False
                    self._record("command", acked.number, "committed", acked.place)
                continue
            # Either its index is not committed yet, or another entry is committed there and the submission is lost. A
            # lost one stays in ``unchecked``, too, since its commands may still be committed at a later index.
            self.unchecked.append(acked)
            if acked.last <= index and not acked.lost:
                self._lose(acked)

    def _lose(self, acked: AckedSubmission) -> None:
        acked.lost = True
        self._record("command", acked.number, "reverted", ("acknowledged_then_lost", acked.last))
