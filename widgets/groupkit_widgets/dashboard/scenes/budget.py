"""The budget of slow motion: which elections and which calls are worth the viewer's time.

A group without a majority holds elections for ever, and a loop in a cell may write a thousand times. If slow motion
showed them all, the clock would stay slow. These classes only count; they know neither the cluster nor the clock.
All times are virtual seconds.
"""

from __future__ import annotations

import math
from typing import NamedTuple

WINNABLE_ELECTIONS = 2  # A full budget has so many elections whose candidate reaches a majority.
HOPELESS_ELECTIONS = 1  # It also has so many whose candidate does not.
CALM_TIMEOUTS = 5  # A group is calm when no peer has won an election for so many election timeouts.

SERIES_GAP = 5.0  # Calls of one cell that are closer to each other than this are a series.
BACKGROUND_SERIES_GAP = SERIES_GAP / 4  # A series with shorter gaps than this goes on although a new cell has begun.


class ElectionBudget:
    """Counts how many more elections are shown. A fault refills the budget, and so does a victory in a calm group."""

    def __init__(self) -> None:
        self._winnable = WINNABLE_ELECTIONS
        self._hopeless = HOPELESS_ELECTIONS
        self._calm_from = -math.inf

    @property
    def is_exhausted(self) -> bool:
        """Whether no election of either kind is left."""
        return self._winnable == 0 and self._hopeless == 0

    def allows(self, *, can_win: bool) -> bool:
        """Whether one more election is shown. ``can_win`` says whether its candidate reaches a majority."""
        if can_win:
            return self._winnable > 0
        return self._hopeless > 0

    def is_calm(self, time: float) -> bool:
        """Whether a victory at ``time`` would be the first since a fault, or the first for a long while."""
        return time >= self._calm_from

    def spend(self, *, can_win: bool) -> None:
        """Counts an election that is shown. Ask ``allows`` first."""
        if can_win:
            self._winnable -= 1
        else:
            self._hopeless -= 1

    def exhaust(self) -> None:
        """Allows no election until the budget is refilled."""
        self._winnable = 0
        self._hopeless = 0

    def note_fault(self) -> None:
        """Refills the budget, since the viewer wants to see how the group reacts to a fault."""
        self._refill()
        self._calm_from = -math.inf

    def note_victory(self, time: float, election_timeout: float) -> None:
        """Refills the budget if the group was calm. The wait for the next calm begins now."""
        if self.is_calm(time):
            self._refill()
        self._calm_from = time + CALM_TIMEOUTS * election_timeout

    def _refill(self) -> None:
        self._winnable = WINNABLE_ELECTIONS
        self._hopeless = HOPELESS_ELECTIONS


class _Call(NamedTuple):
    time: float
    cell: int
    continued_series: bool


class CallSeries:
    """Tells a single call, such as a write, from one that continues a series. Only the first of a series is shown."""

    def __init__(self) -> None:
        self._last: _Call | None = None

    def note(self, time: float, cell: int) -> bool:
        """Notes a call, and returns whether it begins a new series. ``cell`` is the notebook's execution count."""
        continues = self._is_continued_by(time, cell)
        self._last = _Call(time, cell, continued_series=continues)
        return not continues

    def _is_continued_by(self, time: float, cell: int) -> bool:
        if self._last is None:
            return False

        gap = time - self._last.time
        if cell == self._last.cell:
            return gap < SERIES_GAP
        # The call of a new cell is worth showing. But if a dense series just goes on, a background task is calling.
        return self._last.continued_series and gap < BACKGROUND_SERIES_GAP
