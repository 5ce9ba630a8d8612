"""Waits that cannot end: an error where that is certain, else a hint in the log.

A wait cannot end while the clock is paused, while nothing happens in the simulated world, or while the group is in a
state that it cannot leave by itself, for instance without a majority.
"""

from __future__ import annotations

import asyncio
import logging
import threading
import warnings
import weakref
from collections.abc import Callable, Collection
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from groupkit.runtime import asyncio_internals
from groupkit.runtime.event_loop.defaults import in_script
from groupkit.runtime.futures import Wait, current_app
from groupkit.runtime.notebook.cells import waits_of_cell
from groupkit.warning_types import RepeatabilityWarning

if TYPE_CHECKING:
    from groupkit.runtime.pump import Pump

CHECK_EVERY: Final = 0.25  # s of wall time
CHECKS: Final = 8  # before a hint: about two seconds, longer than a menu of the dashboard holds the time
SETTLED: Final = 60.0  # s of virtual time: by then a group has reacted to its last fault
SETTLED_WITH_APPS: Final = 3600.0  # an app may still repair a fault, so a script waits much longer for that
_log = logging.getLogger("groupkit")


class Turn(partial[None]):
    """The callback on the event loop that runs events of a network."""


class Check(partial[None]):
    """A callback on the event loop that only checks something: if no others are planned, nothing will ever happen."""


class Hints:
    """Looks for waits of one network that cannot end, and for code that mistakes real time for virtual time."""

    __slots__ = (
        "__weakref__", "_cause", "_checks", "_first", "_loop", "_pump", "_seen", "_since", "_sleep_checks", "_stuck_at",
        "_threads", "_timer", "_warned",
    )  # fmt: skip

    def __init__(self, pump: Pump) -> None:
        self._pump = weakref.ref(pump)
        self._timer: asyncio.TimerHandle | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._checks: weakref.WeakKeyDictionary[Wait[Any], int] = weakref.WeakKeyDictionary()  # in a row, see ``_hint``
        self._cause: object = None  # for which they were counted
        self._sleep_checks = 0
        self._threads = weakref.WeakSet(threading.enumerate())  # older than the network
        self._seen = -1.0  # virtual time at the last check
        self._warned = False  # of the timeouts or the sleep of asyncio
        # of ``check_stuck``: the wait that began first, since when (virtual time), and the next check (wall time)
        self._first: Callable[[], Wait[Any] | None] = lambda: None
        self._since = 0.0
        self._stuck_at = 0.0

    def stop(self) -> None:
        """The simulation has ended."""
        if self._timer is not None:
            self._timer.cancel()

    def reset(self) -> None:
        """Virtual time has passed, or a new pause begins."""
        if self._cause == "paused":
            self._cause = None

    # -- waits that cannot end

    def check_paused(self) -> None:
        """The clock is paused: does anybody await something?"""
        pump = self._pump()
        if pump is None or not pump.awaited:
            return
        waits = list(pump.awaited)
        if _nothing_can_happen(pump.loop, self._threads):
            for wait in waits:
                text = f"{wait.what} cannot end, since the clock is paused: call clock.resume() before you await"
                wait.fail(RuntimeError(f"{text}. A command that was submitted stays submitted"))
            return
        way_out = "clock.resume(), clock.step() or clock.advance(seconds) lets time go on"
        self._hint(pump, "paused", ", and the clock is paused", lambda wait: way_out)

    def check_idle(self) -> None:
        """Nothing is planned in the simulated world. If nothing outside can change that, no wait will end."""
        pump = self._pump()
        if pump is None or not pump.awaited:
            return
        why = f"no message is under way, no timer is set, and no fault is planned after {pump.world.now:.3f} s"
        if _nothing_can_happen(pump.loop, self._threads):
            for wait in list(pump.awaited):
                wait.fail(RuntimeError(f"{wait.what} cannot end, since nothing more can happen: {wait.why() or why}"))
            return
        self._hint(pump, pump.world.events, ", and nothing happens any more", lambda wait: wait.why() or why)

    def check_stuck(self) -> None:
        """Events run, but they have ended no wait. Is the group in a state in which none can end?"""
        pump = self._pump()
        if pump is None or pump.loop is None or not pump.awaited:
            return
        settled = self._waited(pump) > SETTLED and pump.pace.free and not pump.world.alarms
        if settled and in_script() and _nothing_can_happen(pump.loop, self._threads):
            _fail_if_stuck(pump, "cannot end, since nothing more can happen")
        self.check_waiting()

    def check_waiting(self) -> None:
        """Events run, and some futures are still awaited. Now and then, look for a reason why they do not end."""
        pump = self._pump()
        if pump is None or pump.loop is None or not pump.awaited or pump.loop.time() < self._stuck_at:
            return
        self._stuck_at = pump.loop.time() + CHECK_EVERY
        long = pump.pace.free and bool(pump.world.watchers) and self._waited(pump) > SETTLED_WITH_APPS
        if long and in_script() and not any(wait.timed for wait in pump.awaited):
            _fail_if_stuck(pump, "has not ended within an hour of virtual time")
        otherwise = "an hour of virtual time has passed; timeout= sets a limit" if long else ""
        self._hint(pump, "stuck", "", lambda wait: wait.why() or otherwise)

    def _waited(self, pump: Pump) -> float:
        """For how many virtual seconds the oldest wait is known here."""
        first = next(iter(pump.awaited))
        if self._first() is not first:
            self._first, self._since = weakref.ref(first), pump.world.now
        return pump.world.now - self._since

    def _hint(self, pump: Pump, cause: object, state: str, reason: Callable[[Wait[Any]], str]) -> None:
        """Count one check. A cell whose wait had a ``reason`` in ``CHECKS`` checks of one ``cause`` gets a hint."""
        waits, context = waits_of_cell(pump)
        goes_on = not pump.paused and any(wait.timed for wait in waits)
        found = None if goes_on else next(((wait, why) for wait in waits if (why := reason(wait))), None)
        if found is None or cause != self._cause:
            self._cause = cause
            self._checks.clear()
        if found is not None:
            wait, why = found
            self._checks[wait] = self._checks.get(wait, 0) + 1
            if self._checks[wait] == CHECKS:
                context.run(_log.warning, "still waiting for %s%s: %s", wait.what, state, why)

    # -- real time in place of virtual time

    def watch(self, loop: asyncio.AbstractEventLoop) -> None:
        """In a script: check whether ``loop`` only sleeps. At pace ``inf``, no virtual time passes meanwhile."""
        if in_script():
            self._loop = loop
            self._timer = loop.call_later(CHECK_EVERY, Check(_check_sleep, weakref.ref(self), loop))

    def check_sleep(self, loop: asyncio.AbstractEventLoop) -> None:
        """Virtual time stands still at pace ``inf`` while a script only sleeps."""
        pump = self._pump()
        if pump is None or pump.closed or loop is not self._loop:
            return
        now = pump.world.now
        idle = pump.pace.free and not pump.paused and not pump.awaited and now == self._seen
        self._seen = now
        for_apps = idle and bool(pump.world.watchers) and not _has_callbacks(loop)
        self._sleep_checks = self._sleep_checks + 1 if for_apps or (idle and _only_sleeps(loop)) else 0
        if self._sleep_checks < CHECKS:
            self._timer = loop.call_later(CHECK_EVERY, Check(_check_sleep, weakref.ref(self), loop))
            return
        _log.warning(
            "virtual time stands still at %.3f s: at pace inf it passes only while something of the cluster is "
            "awaited, and %s. Use await cluster.clock.sleep(seconds) instead",
            now,
            "apps and bindings do not count" if for_apps else "asyncio.sleep(...) is not",
        )

    def app_sleeps(self) -> None:
        """An app awaits ``asyncio.sleep`` on the wall clock."""
        self._warn_once(
            "an app awaits asyncio.sleep(...), which counts seconds of real time: the run cannot be repeated, and may "
            "end before the app continues. Use await cluster.clock.sleep(seconds) instead, or make the cluster with "
            'app_time="virtual"'
        )

    def app_waits_outside(self, what: str) -> None:
        """An app with virtual timers uses something that takes wall time."""
        self._warn_once(
            f'an app uses {what}, which cannot be simulated: with app_time="virtual" its timeouts may end before the '
            'answer, and the run cannot be repeated. Use a plain object in its place, or app_time="real" and pace=1'
        )

    def _warn_once(self, text: str) -> None:
        if not self._warned:
            self._warned = True
            warnings.warn(text, RepeatabilityWarning, stacklevel=1)  # pytest shows no log of a test that passes

    def cancelled(self, wait: Wait[Any]) -> None:
        """``wait`` was cancelled. If a timeout of asyncio has done that, it has counted seconds of real time."""
        pump = self._pump()
        if pump is None or self._warned or (pump.pace.rate == 1.0 and not pump.paused):
            return
        app = current_app.get()
        if (app is not None and app.timers is not None) or not asyncio_internals.called_by_timeout():
            return
        self._warned = True
        _log.warning(
            "%s was cancelled at %.3f s of virtual time: asyncio.wait_for(...) and asyncio.timeout(...) count seconds "
            "of real time. Most calls of groupkit take timeout=, in virtual seconds",
            wait.what,
            pump.world.now,
        )


def _fail_if_stuck(pump: Pump, text: str) -> None:
    """If each awaited future has a reason why it cannot end, all raise their reasons."""
    if all(wait.stuck() for wait in pump.awaited):
        for wait in list(pump.awaited):
            wait.fail(RuntimeError(f"{wait.what} {text}: {wait.why()}"))


def _check_sleep(hints: weakref.ref[Hints], loop: asyncio.AbstractEventLoop) -> None:
    """The event loop keeps this until its time: it must not keep a forgotten network in memory."""
    there = hints()
    if there is not None:
        there.check_sleep(loop)


# -- what an event loop is going to do


def _callbacks(loop: Any) -> list[Callable[..., object]]:
    """What ``loop`` is going to call, without groupkit's own checks."""
    return [callback for callback in asyncio_internals.planned_callbacks(loop) if not isinstance(callback, Check)]


def _has_callbacks(loop: Any) -> bool:
    """Whether ``loop`` is going to call something. True if it is not one of asyncio's own loops."""
    return not asyncio_internals.can_inspect(loop) or bool(_callbacks(loop))


def nothing_left(loop: Any) -> bool:
    """Whether ``loop``, which does not run, has nothing that could act when it runs again: it is as good as a new one.
    False if it is not one of asyncio's own loops."""
    if _has_callbacks(loop) or asyncio_internals.is_connected(loop):
        return False
    return not (asyncio_internals.needs_shutdown(loop) or asyncio.all_tasks(loop))


def _nothing_can_happen(loop: Any, older: Collection[threading.Thread]) -> bool:
    """Whether ``loop`` has no callback, no connection and no signal handler, and no other thread can act.

    Threads that are ``older`` than the network do not know it; but a task may wait for one of them. False if it is not
    one of asyncio's own loops.
    """
    if _has_callbacks(loop) or asyncio_internals.is_connected(loop):
        return False
    others = [thread for thread in threading.enumerate() if thread is not threading.current_thread()]
    if any(thread not in older for thread in others):
        return False
    return not others or all(_awaits_network(asyncio_internals.awaited_by(task)) for task in asyncio.all_tasks(loop))


def _awaits_network(future: Any) -> bool:
    """Whether a task that awaits ``future`` awaits only futures of groupkit, or other tasks."""
    return all(isinstance(one, Wait) or asyncio_internals.is_task(one) for one in asyncio_internals.parts_of(future))


def _only_sleeps(loop: Any) -> bool:
    """Whether tasks are in ``asyncio.sleep`` or in a busy loop, and no other network runs on ``loop``."""
    if not asyncio_internals.can_inspect(loop):
        return False
    callbacks = _callbacks(loop)
    sleeps = bool(asyncio_internals.due_count(loop)) or any(map(asyncio_internals.ends_sleep, callbacks))
    return sleeps and not any(isinstance(callback, Turn) for callback in callbacks)
