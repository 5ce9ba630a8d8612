"""The marks of discarded log entries, such as "a, d discard 2 entries, never committed".

A *mark* is a bar of the figure that shows a moment.

The peers of one side of a partition are repaired one after another. So a mark also counts the discards that follow it
within the time of an election. A discard of committed entries gets no mark: ``reverts.py`` shows what it has cost.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from groupkit.timeline.content.bars.bar import DISCARD, MARK, Bar
from groupkit.timeline.content.bars.board import Board
from groupkit.timeline.content.names import MAX_NAMES_IN_LABEL, short_name
from groupkit.timeline.sentences import counted

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row


class DiscardMarks:
    """A reader for the rows "discard", which puts marks on a ``board``. A mark collects for ``seconds``."""

    def __init__(self, board: Board, seconds: float) -> None:
        self._board, self._seconds = board, seconds
        # Of the newest mark:
        self._number: int | None = None
        self._time = -math.inf
        self._peers: set[str] = set()
        self._entries: set[tuple[int, int]] = set()  # index and term

    def take(self, row: Row) -> None:
        """Applies the next row "discard"."""
        time, _, peer, discard = row
        if any(entry.was_committed for entry in discard.entries):
            return
        if time - self._time > self._seconds:
            self._number, self._time, self._peers, self._entries = None, time, set(), set()
        self._peers.add(peer)
        self._entries.update((entry.at, entry.term) for entry in discard.entries)
        peers, entries = sorted(self._peers), counted(len(self._entries), "entry", ",")
        who = ", ".join(map(short_name, peers)) if len(peers) <= MAX_NAMES_IN_LABEL else counted(len(peers), "peer")
        discard = f"{who} {'discards' if len(peers) == 1 else 'discard'} {entries}"
        labels = (
            f"{discard}, never committed",
            f"{who} {'drops' if len(peers) == 1 else 'drop'} {len(self._entries):,} uncommitted",
            f"{len(self._entries):,} never committed",
        )
        self._number = self._board.put(self._number, Bar(DISCARD, self._time, self._time, MARK, labels=labels))
