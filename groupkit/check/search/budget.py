"""Runs the checker's searches (one per key) in turn, with a shared budget of steps, time and memory."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable
from math import inf
from time import monotonic

from groupkit.check.monitor import WorkMonitor
from groupkit.check.search.backtracking import OrderSearch

STEPS_A_TURN = 1_000  # how many steps a search takes before the next search gets its turn


class Budget:
    """Runs searches and counts their steps, until the step, time or memory limit is reached."""

    def __init__(
        self,
        monitor: WorkMonitor,
        steps: float,
        seconds: float = inf,
        progress: Callable[[int], object] | None = None,
        spent: int = 0,
    ) -> None:
        self._monitor = monitor
        self.left = steps
        self.spent = spent
        self.is_out_of_time = False
        self._began, self._seconds = monotonic(), seconds
        self._progress = progress

    def run(self, search: OrderSearch, steps: int) -> bool | None:
        """Continues a search for about ``steps`` steps, or for the rest of the budget. Returns its outcome."""
        before = search.steps
        outcome = search.run(int(min(steps, self.left)))
        self.left -= search.steps - before
        self.spent += search.steps - before
        self._monitor.poll("Searching: {:,} steps", self.spent)
        self.is_out_of_time = monotonic() - self._began >= self._seconds
        if self._monitor.out_of_memory or self.is_out_of_time:
            self.left = 0
        if self._progress is not None:
            self._progress(self.spent)
        return outcome


def take_turns(searches: Iterable[OrderSearch], budget: Budget) -> OrderSearch | None:
    """Runs the searches in turn until one fails, all succeed, or the budget is spent.

    Returns the search that failed, or None.
    """
    waiting = deque(searches)
    while waiting:
        search = waiting.popleft()
        outcome = budget.run(search, STEPS_A_TURN)
        if outcome is False:
            return search
        if outcome is None:
            if budget.left <= 0:
                return None
            waiting.append(search)
    return None
