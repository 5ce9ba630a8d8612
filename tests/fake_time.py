"""An event loop with a simulated wall clock, which skips every wait and which a test can advance."""

from __future__ import annotations

import asyncio
import selectors
from collections.abc import Callable, Coroutine
from typing import Any


class _Selector(selectors.DefaultSelector):
    """A selector that adds its timeout to the clock instead of sleeping."""

    def __init__(self) -> None:
        super().__init__()
        self.clock = 1000.0

    def select(self, timeout: float | None = None) -> Any:
        if timeout is None:
            raise AssertionError("the loop would sleep for ever: nothing is planned on it")
        self.clock += max(timeout, 1e-6)  # As in a real loop, each iteration takes some time.
        return super().select(0)


class WallLoop(asyncio.SelectorEventLoop):
    """An event loop on the simulated clock. ``block(seconds)`` simulates a cell that computes for that long."""

    def __init__(self) -> None:
        self._wall = _Selector()
        super().__init__(self._wall)
        self._clock_resolution = 1e-9  # on Windows, timers would run up to 16 ms early

    def time(self) -> float:
        return self._wall.clock

    def block(self, seconds: float) -> None:
        self._wall.clock += seconds


def in_wall_time(main: Callable[[WallLoop], Coroutine[Any, Any, None]]) -> None:
    """Runs ``main(loop)`` on a ``WallLoop``. The test fails if anything reaches the loop's exception handler."""
    loop = WallLoop()
    complaints: list[Any] = []
    loop.set_exception_handler(lambda _, reported: complaints.append(reported))
    try:
        loop.run_until_complete(main(loop))
    finally:
        loop.close()
    assert not complaints, complaints
