"""Warns about code that uses wall time where it needs virtual time.

``asyncio.sleep``, ``asyncio.wait_for`` and ``asyncio.timeout`` measure real time, and real connections and threads also
run in real time. This module detects three bugs that result from this:

1. A script sleeps at pace ``inf``. The *pace* is the number of virtual seconds per real second. At ``inf``, virtual
   time advances as fast as possible, but only while the script is awaiting a groupkit future. So nothing happens in the
   cluster during ``await asyncio.sleep(5)``. A periodic check detects this.
2. An *app* (a user coroutine on a simulated peer) waits in wall time. The code that runs apps reports this here.
3. An asyncio timeout cancels a groupkit future (a ``Wait``).

Each network has one ``WallClockWarnings``, which belongs to its ``Pump`` (see ``runtime/pump.py``).
"""

from __future__ import annotations

import asyncio
import logging
import threading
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

CHECK_EVERY: Final = 0.25  # The interval between checks for a sleeping script, in seconds of wall time.
CHECKS_BEFORE_WARNING: Final = 8  # This many consecutive checks take about two seconds.
_log = logging.getLogger("groupkit")


class WallClockWarnings:
    """Warns when the code that uses a network confuses wall time with virtual time."""

    __slots__ = ("__weakref__", "_idle_checks", "_last_time", "_loop", "_pump", "_timer", "_warned")

    def __init__(self, pump: Pump) -> None:
        self._pump = weakref.ref(pump)
        self._loop: asyncio.AbstractEventLoop | None = None  # The loop most recently passed to ``watch``.
        self._timer: asyncio.TimerHandle | None = None  # The timer for the next ``check_sleep``.
        self._last_time = -1.0  # The virtual time at the last check.
        self._idle_checks = 0  # The number of consecutive checks that have found the script idle.
        self._warned = False  # Each network issues at most one warning about an app or a timeout.

    # -- a script that sleeps at pace inf

    def watch(self, loop: asyncio.AbstractEventLoop) -> None:
        """Starts to call ``check_sleep`` periodically on ``loop``, if the code is running as a script."""
        if in_script():
            self._loop = loop
            self._plan_check(loop)

    def stop(self) -> None:
        """Stops the periodic checks when the simulation shuts down."""
        if self._timer is not None:
            self._timer.cancel()

    def _plan_check(self, loop: asyncio.AbstractEventLoop) -> None:
        self._timer = loop.call_later(CHECK_EVERY, CheckCallback(_check_sleep, weakref.ref(self), loop))

    def check_sleep(self, loop: asyncio.AbstractEventLoop) -> None:
        """Logs a warning, and stops checking, once ``CHECKS_BEFORE_WARNING`` checks in a row find the script idle.

        A script is *idle* if virtual time is not advancing, and the script is either sleeping or waiting for an app or
        a *binding* (a widget or callback that follows one of the cluster's values). Neither activity advances virtual
        time. If nothing else could ever wake the script, it gets ``RuntimeError`` instead of the warning.
        """
        pump = self._pump()
        if pump is None or pump.closed or loop is not self._loop:
            return
        now = pump.world.now
        nothing_advances_time = pump.pace.infinite and not pump.paused and not pump.waiters.awaited
        stands_still = nothing_advances_time and now == self._last_time
        self._last_time = now
        may_have_apps_or_bindings = bool(pump.world.watchers)  # Both register themselves as watchers.
        # If the loop has no callbacks or timers, the script is not sleeping. It is probably awaiting something that an
        # app or a binding would set, such as an ``asyncio.Event``.
        waits_for_apps = stands_still and may_have_apps_or_bindings and not may_have_work(loop)
        only_sleeps = stands_still and not waits_for_apps and _only_sleeps(loop)
        if waits_for_apps or only_sleeps:
            self._idle_checks += 1
        else:
            self._idle_checks = 0
        if self._idle_checks < CHECKS_BEFORE_WARNING:
            self._plan_check(loop)
            return
        others = "apps and bindings do not count" if waits_for_apps else "asyncio.sleep(...) does not count"
        text = (
            f"virtual time is stuck at {now:.3f} s: at pace inf, it advances only while your code awaits a cluster "
            f"operation, and {others}. Use await cluster.clock.sleep(seconds) instead"
        )
        if waits_for_apps and (future := _endless_wait(pump, loop)) is not None:
            future.set_exception(RuntimeError(text))
        else:
            _log.warning("%s", text)

    # -- an app that waits in wall time

    def app_sleeps(self) -> None:
        """Warns that an app is awaiting ``asyncio.sleep`` in wall time."""
        self._warn_once(
            "an app awaits asyncio.sleep(...), which counts seconds of real time: the run cannot be repeated, and may "
            "end before the app continues. Use await cluster.clock.sleep(seconds) instead, or make the cluster with "
            'app_time="virtual"'
        )

    def app_uses(self, resource: str) -> None:
        """Warns that an app with virtual timers uses a ``resource`` that runs in wall time, such as a connection."""
        self._warn_once(
            f'an app uses {resource}, which cannot be simulated: with app_time="virtual" its timeouts may end before '
            'the answer, and the run cannot be repeated. Use a plain object in its place, or app_time="real" and pace=1'
        )

    def _warn_once(self, text: str) -> None:
        if not self._warned:
            self._warned = True
            warnings.warn(text, RepeatabilityWarning, stacklevel=1)  # pytest hides the log of a passing test.

    # -- an asyncio timeout

    def check_cancellation(self, wait: Wait[Any]) -> None:
        """Logs a warning if an asyncio timeout is cancelling ``wait``, unless both clocks run at the same speed."""
        pump = self._pump()
        if pump is None or self._warned or (pump.pace.rate == 1.0 and not pump.paused):
            return
        app = current_app.get()
        timeouts_are_virtual = app is not None and app.timers is not None  # An app with ``app_time="virtual"``.
        if timeouts_are_virtual or not asyncio_internals.called_by_timeout():
            return
        self._warned = True
        _log.warning(
            "%s was cancelled at %.3f s of virtual time: asyncio.wait_for(...) and asyncio.timeout(...) count seconds "
            "of real time. Most groupkit calls accept timeout=, which is in virtual seconds",
            wait.what,
            pump.world.now,
        )


def _check_sleep(ref: weakref.ref[WallClockWarnings], loop: asyncio.AbstractEventLoop) -> None:
    """Calls ``check_sleep`` through a weak reference, so that the loop does not keep a forgotten network in memory."""
    checker = ref()
    if checker is not None:
        # The check reads private asyncio attributes, which a newer Python may lack. This guard turns any exception into
        # a single ``CompatibilityWarning``.
        with asyncio_internals.WALL_CLOCK:
            checker.check_sleep(loop)


def _endless_wait(pump: Pump, loop: asyncio.AbstractEventLoop) -> asyncio.Future[Any] | None:
    """Returns the future that the script awaits on an idle ``loop``, unless a thread or a connection could end it."""
    if threading.active_count() > 1 or asyncio_internals.is_connected(loop):
        return None
    future = pump.errors.creator()
    while future is not None and asyncio_internals.is_task(future):
        future = asyncio_internals.awaited_by(future)
    return future


def _only_sleeps(loop: asyncio.AbstractEventLoop) -> bool:
    """Whether a task is in ``asyncio.sleep`` or in a busy loop, and no other network is running on ``loop``."""
    if not asyncio_internals.can_inspect(loop):
        return False
    callbacks = planned_work(loop)
    has_ready_callback = bool(asyncio_internals.due_count(loop))  # As in ``while ...: await asyncio.sleep(0)``.
    sleeps = has_ready_callback or any(map(asyncio_internals.ends_sleep, callbacks))  # A longer sleep has a timer.
    # A ``TurnCallback`` runs a network's events. This network is idle, so the script may be waiting for another one.
    return sleeps and not any(isinstance(callback, TurnCallback) for callback in callbacks)
