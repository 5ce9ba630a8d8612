"""The bars of writes that were committed and then reverted, under bonded quorum.

A bar goes from the submission of a write to the moment at which it was reverted. Bars that overlap are one.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from groupkit.timeline.figure.bars import REVERTED, Board, Sign
from groupkit.timeline.sentences import counted

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row


@dataclass(slots=True)
class Reverted:
    """The numbers of the ``writes`` of one bar. ``number`` is that of the bar, once it is shown."""

    start: float
    end: float
    writes: set[int]
    number: int | None = None


class Reverts:
    """A reader for the rows of ``commands()``, which puts bars on a ``board``."""

    def __init__(self, board: Board) -> None:
        self._board = board
        self._submitted: dict[int, float] = {}  # by the number of the write
        self.bars: list[Reverted] = []  # in order of time

    def take(self, row: Row) -> None:
        """Applies the next row of one of ``CALL_KINDS``."""
        time, _, _, number, event, info = row
        if event == "submitted":
            self._submitted[number] = time
        elif event == "pending":
            self._submitted[number], *_ = info
        elif event == "reverted":
            self._submitted.setdefault(number, time)
            self._add(Reverted(self._submitted[number], time, {number}))
        elif event == "committed":  # a reverted write may be in the history that has won, too
            for bar in [bar for bar in self.bars if number in bar.writes]:
                bar.writes.remove(number)
                self._show(bar)

    def _add(self, bar: Reverted) -> None:
        while self.bars and bar.start <= self.bars[-1].end:
            earlier = self.bars.pop()
            if bar.number is not None:
                self._board.withdraw(bar.number)
            earlier.start, earlier.end = min(earlier.start, bar.start), bar.end
            earlier.writes |= bar.writes
            bar = earlier
        self.bars.append(bar)
        self._show(bar)

    def _show(self, bar: Reverted) -> None:
        count = len(bar.writes)
        labels = f"{counted(count, 'write', ',')} committed, then reverted", f"{count:,} reverted"
        bar.number = self._board.put(bar.number, REVERTED, bar.start, bar.end, Sign(REVERTED, None, labels))
        if not count:
            self._board.withdraw(bar.number)
            self.bars.remove(bar)
