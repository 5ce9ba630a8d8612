"""Creates the marks for discarded log entries, such as "a, d discard 2 entries, never committed".

A *mark* is a bar that shows a point in time.

After a partition, the logs of the peers on one side are repaired one after another. A mark therefore also includes the
discards that follow within one election timeout. Discarding committed entries does not create a mark; ``reverts.py``
shows the resulting loss instead.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from groupkit.internal.wording import counted
from groupkit.timeline.content.bars.bar import DISCARD, MARK, Bar
from groupkit.timeline.content.bars.board import Board
from groupkit.timeline.content.names import MAX_NAMES_IN_LABEL, short_name

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row


class DiscardMarks:
    """Reads "discard" rows and adds marks to ``board``.

    A discard that occurs at most ``seconds`` after the most recent mark is included in that mark.
    """

    def __init__(self, board: Board, seconds: float) -> None:
        self._board, self._seconds = board, seconds
        self.rows: list[Row] = []  # All discards of uncommitted entries.
        # The state of the most recent mark:
        self._number: int | None = None
        self._time = -math.inf
        self._peers: set[str] = set()
        self._entries: set[tuple[int, int]] = set()  # index and term

    def take(self, row: Row) -> None:
        """Applies the next "discard" row."""
        time, _, peer, discard = row
        if any(entry.was_committed for entry in discard.entries):
            return
        self.rows.append(row)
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
