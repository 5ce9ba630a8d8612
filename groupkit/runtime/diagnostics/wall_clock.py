"""Warnings for code that uses wall time where it needs virtual time.

``asyncio.sleep``, ``asyncio.wait_for`` and ``asyncio.timeout`` count real seconds, and so do real connections and
threads. This module notices three mistakes with them:

1. A script sleeps at pace ``inf``. The *pace* is the number of virtual seconds in a real second. At ``inf``, virtual
   time passes as fast as possible, but only while the script awaits a future of groupkit. So during
   ``await asyncio.sleep(5)``, nothing happens in the cluster. A periodic check finds this.
2. An *app*, a user's coroutine on a simulated peer, waits in wall time. The code that runs apps reports this.
3. A timeout of asyncio cancels a future of groupkit (a ``Wait``).

Each network has one ``WallClockWarnings``. Its ``Pump`` is the object that runs the simulation on the event loop.
"""

from __future__ import annotations

import asyncio
import logging
import warnings
import weakref
from typing import TYPE_CHECKING, Any, Final

from groupkit.internal.warning_types import RepeatabilityWarning
from groupkit.runtime import asyncio_internals
from groupkit.runtime.apps.context import current_app
from groupkit.runtime.event_loop.defaults import in_script
from groupkit.runtime.event_loop.planned_callbacks import CheckCallback, TurnCallback, may_have_work, planned_work
from groupkit.runtime.futures import Wait

if TYPE_CHECKING:
    from groupkit.runtime.pump import Pump

CHECK_EVERY: Final = 0.25  # seconds of wall time between two checks whether a script only sleeps
CHECKS_BEFORE_WARNING: Final = 8  # in a row: about two seconds
_log = logging.getLogger("groupkit")


class WallClockWarnings:
    """Warns when the code around one network mistakes wall time for virtual time."""

    __slots__ = ("__weakref__", "_idle_checks", "_last_time", "_loop", "_pump", "_timer", "_warned")

    def __init__(self, pump: Pump) -> None:
        self._pump = weakref.ref(pump)
        self._loop: asyncio.AbstractEventLoop | None = None  # the loop that ``watch`` was given last
        self._timer: asyncio.TimerHandle | None = None  # of the next ``check_sleep``
        self._last_time = -1.0  # the virtual time at the last check
        self._idle_checks = 0  # how many checks in a row have found the script idle
        self._warned = False  # of an app or a timeout: a network gets only one such warning

    # -- a script that sleeps at pace inf

    def watch(self, loop: asyncio.AbstractEventLoop) -> None:
        """In a script: calls ``check_sleep`` periodically on ``loop``."""
        if in_script():
            self._loop = loop
            self._plan_check(loop)

    def stop(self) -> None:
        """Stops the periodic checks, at the end of the simulation."""
        if self._timer is not None:
            self._timer.cancel()

    def _plan_check(self, loop: asyncio.AbstractEventLoop) -> None:
        self._timer = loop.call_later(CHECK_EVERY, CheckCallback(_check_sleep, weakref.ref(self), loop))

    def check_sleep(self, loop: asyncio.AbstractEventLoop) -> None:
        """Logs a warning if the script was idle at ``CHECKS_BEFORE_WARNING`` checks in a row. Then the checks end.

        A script is idle if virtual time stands still, and the script either sleeps or waits for an app or a *binding*
        (a widget or a callback that follows a value of the cluster). Neither of these makes virtual time pass.
        """
        pump = self._pump()
        if pump is None or pump.closed or loop is not self._loop:
            return
        now = pump.world.now
        nothing_advances_time = pump.pace.infinite and not pump.paused and not pump.waiters.awaited
        stands_still = nothing_advances_time and now == self._last_time
        self._last_time = now
        may_have_apps_or_bindings = bool(pump.world.watchers)  # both register there
        # If the loop has no callback and no timer, the script does not sleep. It probably awaits something that an app
        # or a binding would set, such as an ``asyncio.Event``.
        waits_for_apps = stands_still and may_have_apps_or_bindings and not may_have_work(loop)
        only_sleeps = stands_still and not waits_for_apps and _only_sleeps(loop)
        if waits_for_apps or only_sleeps:
            self._idle_checks += 1
        else:
            self._idle_checks = 0
        if self._idle_checks < CHECKS_BEFORE_WARNING:
            self._plan_check(loop)
            return
        _log.warning(
            "virtual time stands still at %.3f s: at pace inf it passes only while something of the cluster is "
            "awaited, and %s. Use await cluster.clock.sleep(seconds) instead",
            now,
            # Both texts continue the sentence: the sleep "is not" something of the cluster.
            "apps and bindings do not count" if waits_for_apps else "asyncio.sleep(...) is not",
        )

    # -- an app that waits in wall time

    def app_sleeps(self) -> None:
        """Warns that an app awaits ``asyncio.sleep`` on the wall clock."""
        self._warn_once(
            "an app awaits asyncio.sleep(...), which counts seconds of real time: the run cannot be repeated, and may "
            "end before the app continues. Use await cluster.clock.sleep(seconds) instead, or make the cluster with "
            'app_time="virtual"'
        )

    def app_uses(self, resource: str) -> None:
        """Warns that an app with virtual timers uses a ``resource`` that takes wall time, such as a connection."""
        self._warn_once(
            f'an app uses {resource}, which cannot be simulated: with app_time="virtual" its timeouts may end before '
            'the answer, and the run cannot be repeated. Use a plain object in its place, or app_time="real" and pace=1'
        )

    def _warn_once(self, text: str) -> None:
        if not self._warned:
            self._warned = True
            warnings.warn(text, RepeatabilityWarning, stacklevel=1)  # pytest shows no log of a test that passes

    # -- a timeout of asyncio

    def check_cancellation(self, wait: Wait[Any]) -> None:
        """Logs a warning if a timeout of asyncio is cancelling ``wait``, unless both clocks run at the same speed."""
        pump = self._pump()
        if pump is None or self._warned or (pump.pace.rate == 1.0 and not pump.paused):
            return
        app = current_app.get()
        timeouts_are_virtual = app is not None and app.timers is not None  # an app with ``app_time="virtual"``
        if timeouts_are_virtual or not asyncio_internals.called_by_timeout():
            return
        self._warned = True
        _log.warning(
            "%s was cancelled at %.3f s of virtual time: asyncio.wait_for(...) and asyncio.timeout(...) count seconds "
            "of real time. Most calls of groupkit take timeout=, in virtual seconds",
            wait.what,
            pump.world.now,
        )


def _check_sleep(ref: weakref.ref[WallClockWarnings], loop: asyncio.AbstractEventLoop) -> None:
    """Calls ``check_sleep``. The reference is weak, so that the loop does not keep a forgotten network in memory."""
    checker = ref()
    if checker is not None:
        # The check reads private attributes of asyncio, which a new Python may lack. This guard turns any exception
        # into one ``CompatibilityWarning``.
        with asyncio_internals.WALL_CLOCK:
            checker.check_sleep(loop)


def _only_sleeps(loop: asyncio.AbstractEventLoop) -> bool:
    """Whether tasks are in ``asyncio.sleep`` or in a busy loop, and no other network runs on ``loop``."""
    if not asyncio_internals.can_inspect(loop):
        return False
    callbacks = planned_work(loop)
    has_ready_callback = bool(asyncio_internals.due_count(loop))  # as in ``while ...: await asyncio.sleep(0)``
    sleeps = has_ready_callback or any(map(asyncio_internals.ends_sleep, callbacks))  # the timer of a longer sleep
    # A ``TurnCallback`` runs the events of a network. This network stands still, so the script may wait for another.
    return sleeps and not any(isinstance(callback, TurnCallback) for callback in callbacks)
