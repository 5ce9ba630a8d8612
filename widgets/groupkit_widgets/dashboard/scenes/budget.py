"""The limits on how many elections and requests slow motion shows.

A group without a majority holds elections for ever, and a loop in a cell may write a thousand times. If slow motion
showed all of these, the clock would stay slow. The classes in this module only count, and have no access to the cluster
or the clock. All times are in virtual seconds.
"""

from __future__ import annotations

import math
from typing import NamedTuple

FULL_BUDGET = {True: 2, False: 1}  # The number of elections, keyed by whether the candidate can reach a majority.
CALM_TIMEOUTS = 5  # A group is calm once no peer has won an election for this many election timeouts.

SERIES_GAP = 5.0  # Requests from one cell form a series if they are less than this far apart.
BACKGROUND_SERIES_GAP = SERIES_GAP / 4  # A series with shorter gaps than this continues into a new cell.


class ElectionBudget:
    """Counts how many more elections may be shown. A fault or a victory in a calm group refills the budget."""

    def __init__(self) -> None:
        self._left = dict(FULL_BUDGET)
        self._calm_from = -math.inf

    @property
    def is_exhausted(self) -> bool:
        """Whether no election of either kind is left."""
        return not any(self._left.values())

    def allows(self, *, can_win: bool) -> bool:
        """Whether another election may be shown. ``can_win`` says whether its candidate can reach a majority."""
        return self._left[can_win] > 0

    def is_calm(self, time: float) -> bool:
        """Whether a victory at ``time`` would be the first since a fault, or the first for a long time."""
        return time >= self._calm_from

    def spend(self, *, can_win: bool) -> None:
        """Counts an election that is being shown. Call ``allows`` first."""
        self._left[can_win] -= 1

    def exhaust(self) -> None:
        """Allows no election until the budget is refilled."""
        self._left = dict.fromkeys(self._left, 0)

    def note_fault(self) -> None:
        """Refills the budget, since the viewer wants to see how the group reacts to a fault."""
        self._left = dict(FULL_BUDGET)
        self._calm_from = -math.inf

    def note_victory(self, time: float, election_timeout: float) -> None:
        """Refills the budget if the group was calm, and restarts the wait until it counts as calm again."""
        if self.is_calm(time):
            self._left = dict(FULL_BUDGET)
        self._calm_from = time + CALM_TIMEOUTS * election_timeout


class _Call(NamedTuple):
    time: float
    cell: int
    continued_series: bool


class CallSeries:
    """Distinguishes a single request from one that continues a series. Only the first of a series is shown."""

    def __init__(self) -> None:
        self._last: _Call | None = None

    def note(self, time: float, cell: int) -> bool:
        """Records a request, and returns whether it begins a new series. ``cell`` is the notebook's execution count."""
        continues = self._is_continued_by(time, cell)
        self._last = _Call(time, cell, continued_series=continues)
        return not continues

    def _is_continued_by(self, time: float, cell: int) -> bool:
        if self._last is None:
            return False

        gap = time - self._last.time
        if cell == self._last.cell:
            return gap < SERIES_GAP
        # A request from a new cell is worth showing, unless a dense series continues: that is a background task.
        return self._last.continued_series and gap < BACKGROUND_SERIES_GAP
