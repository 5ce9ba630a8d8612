"""Decides whether a task can still run. Virtual time passes only when none can."""

from __future__ import annotations

import asyncio
import weakref
from dataclasses import dataclass
from typing import Final

from groupkit.runtime import asyncio_internals
from groupkit.runtime.diagnostics.stuck_waits import Turn

# Tasks that never wait must not stop the world. These bounds count iterations of the event loop between two events:
MOST: Final = 20_000
FEWEST: Final = 100  # after a bound was reached; it doubles again with each event for which it was enough
LONGEST: Final = 2.0  # seconds of wall time for the iterations beyond FEWEST
HIDDEN: Final = 8  # for the callbacks between two tasks, such as those of gather, on a loop that does not show them


@dataclass(slots=True)
class _IdleMoments:
    """How often a pump has found that no task of one loop can run. Such a moment counts for all pumps that wait for
    one, or the tasks of a busy cluster would stop another cluster."""

    count: int = 0


_idle: Final[weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, _IdleMoments]] = weakref.WeakKeyDictionary()


class ReadyTasks:
    """The tasks and callbacks that are ready on an event loop, as one pump sees them."""

    __slots__ = ("_bound", "_hidden", "_idle", "_loop", "_queue", "_seen", "_since", "_spinning", "_yields")

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._queue = asyncio_internals.ready_queue(loop)
        self._idle = _idle.setdefault(loop, _IdleMoments())
        self._seen = 0  # idle moments, at the last yield
        self._yields = 0  # since the last event
        self._hidden = 0  # the last of these, in which no task was ready
        self._bound = MOST
        self._since = 0.0
        self._spinning: set[int] = set()  # the ids of tasks that have been ready ever since they reached the bound

    def go_first(self, woken: bool) -> bool:
        """Whether the pump has to yield for one more iteration. ``woken``: it knows of a task that has run or can."""
        queue = self._queue
        if queue is None and not woken:
            return False
        if (queue is None or queue or self._spinning) and not (self._yields and self._seen != self._idle.count):
            ready = asyncio_internals.ready_tasks(self._loop, Turn)
            self._spinning &= ready
            self._hidden = 0 if ready - self._spinning else self._hidden + 1
            if self._hidden <= (HIDDEN if queue is None else 0):
                return self._within_bound(ready)
            self._idle.count += 1
        self._yields = self._hidden = 0
        if self._bound < MOST:
            self._bound = min(2 * self._bound, MOST)
        return False

    def _within_bound(self, ready: set[int]) -> bool:
        self._yields += 1
        self._seen = self._idle.count
        if self._yields == FEWEST:
            self._since = self._loop.time()
        if self._yields <= FEWEST or (self._yields <= self._bound and self._loop.time() < self._since + LONGEST):
            return True
        self._spinning, self._bound, self._yields = ready - {0}, FEWEST, 0
        return False
