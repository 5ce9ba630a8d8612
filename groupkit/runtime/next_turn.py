"""``NextTurn``: schedules the next turn of a pump on its event loop.

A *turn* is one batch of simulated events, see ``pump.py``. At most one is scheduled: each ``plan`` method does nothing
if there is one already, so ``cancel`` it first to get an earlier one. These methods also give the ``Pace`` the wall
time at which the turn should begin. From that it finds out whether other code has blocked the event loop.
"""

from __future__ import annotations

import asyncio
from typing import Final

from groupkit.runtime.apps.context import outside_apps
from groupkit.runtime.around_turns import AroundTurns
from groupkit.runtime.pace import Pace

# An event loop that sleeps for more seconds than this may not notice an interrupt.
LONGEST_SLEEP: Final = 0.25


class NextTurn:
    """The one scheduled turn of a pump, if it has one."""

    __slots__ = ("_around", "_loop", "_pace", "handle")

    def __init__(self, around: AroundTurns, pace: Pace) -> None:
        self._around = around
        self._pace = pace
        self._loop: asyncio.AbstractEventLoop | None = None  # None before ``start_on``, and after ``stop``.
        self.handle: asyncio.Handle | None = None  # None if no turn is scheduled. A turn clears it when it begins.

    def start_on(self, loop: asyncio.AbstractEventLoop) -> None:
        """Schedules all further turns on ``loop``, and drops one that a former loop has."""
        self.cancel()
        self._loop = loop

    def stop(self) -> None:
        """Drops the scheduled turn, and schedules no further one."""
        self.cancel()
        self._loop = None

    def cancel(self) -> None:
        """Drops the scheduled turn, if there is one."""
        if self.handle is not None:
            self.handle.cancel()
            self.handle = None

    def plan_soon(self) -> None:
        """Schedules a turn after the callbacks that are ready on the event loop."""
        loop = self._loop
        if self.handle is not None or loop is None or loop.is_closed():
            return

        if not self._pace.infinite:
            self._pace.expect_turn(outside_apps(loop.time))  # The caller may be an app, which sees its peer's clock.
        self.handle = loop.call_soon(self._around.callback)

    def plan_retry(self) -> None:
        """Schedules a turn in place of one that has to yield. Its deadline stays, so the tasks' time is a delay."""
        if self.handle is None and self._loop is not None:
            self.handle = self._loop.call_soon(self._around.callback)

    def plan_for_event(self, virtual_time: float) -> None:
        """At a finite pace: schedules a turn for when an event is due, or in ``LONGEST_SLEEP`` if that is earlier."""
        if self.handle is not None or self._loop is None:
            return

        now = self._loop.time()
        event_at = max(self._pace.wall(virtual_time), now)
        wake_at = min(event_at, now + LONGEST_SLEEP)
        self._pace.expect_turn(wake_at)
        # We avoid ``call_at``, because a browser's event loop refuses a time that has just passed.
        self.handle = self._loop.call_later(wake_at - now, self._around.callback)

    def plan_idle(self) -> None:
        """Schedules a turn in ``LONGEST_SLEEP``, although no event is due."""
        if self.handle is not None or self._loop is None:
            return

        wake_at = self._loop.time() + LONGEST_SLEEP
        self._pace.expect_turn(wake_at)
        self.handle = self._loop.call_at(wake_at, self._around.idle_callback)
