"""Waits that cannot end: an error where that is certain, else a hint in the log.

A *wait* is a future of groupkit, such as that of ``leader_elected()``. The *pump* runs the simulation's events in
batches, called *turns*, and calls one of the ``check_`` methods after a turn. A wait cannot end in three cases:

- ``check_paused``: the clock is paused.
- ``check_idle``: the simulated world has no event left.
- ``check_stuck`` and ``check_waiting``: events run, but the group is in a state that it cannot leave by itself, for
  instance without a majority. ``Wait.obstacle`` gives that reason.

A user, a task or another thread may still change any of this. So the futures fail only if nothing on the event loop can
act (``_nothing_can_happen``), or if a script has waited for an hour of virtual time. Otherwise the waiting cell gets
one hint, after about two seconds.

Often no reason is known why a wait goes on. Then a script logs once, after an hour of virtual time, what its main task
waits for and which faults are in force. The wait fails only after an hour of *standstill*: nothing was planned or
running, no other thread lived, and no group has made progress (``cluster/waits/standstill.py``).

A wait has three methods that return a reason, or "": ``stuck`` gives only a certain one, ``_overdue`` also a likely
one, and ``why`` the text for the user. A wait is ``timed`` if it ends at a known virtual time at the latest, as a sleep
or a call with ``timeout=`` does. ``pump.waiters.awaited`` maps each wait that code outside the apps awaits to the
virtual time of its first await, the oldest first.
"""

from __future__ import annotations

import asyncio
import logging
import threading
import weakref
from collections.abc import Callable, Collection
from typing import TYPE_CHECKING, Any, Final

from groupkit.internal.borrowed import PrivateNameGuard
from groupkit.internal.printing import silenced
from groupkit.runtime import asyncio_internals
from groupkit.runtime.diagnostics.pending_errors import mains_of
from groupkit.runtime.event_loop.defaults import in_script
from groupkit.runtime.event_loop.planned_callbacks import may_have_work
from groupkit.runtime.futures import Wait
from groupkit.runtime.notebook.cells import waits_of_cell
from groupkit.sim.places import unusual_latencies
from groupkit.timeline.analysis.faults import FaultHistory, Faults
from groupkit.timeline.schema import KIND
from groupkit.timeline.sentences import first_few, sentence

if TYPE_CHECKING:
    from groupkit.runtime.pump import Pump
    from groupkit.sim.world import World

CHECK_EVERY: Final = 0.25  # seconds of wall time while events run; otherwise checks come every ``LONGEST_SLEEP``
CHECKS_BEFORE_HINT: Final = 8  # about two seconds, which is longer than a menu of the dashboard pauses the clock
MOST_ASKED: Final = 100  # only so many waits, the oldest, are checked for a hint: a gather may have thousands
MOST_FAULTS: Final = 8  # that a text lists
SETTLED: Final = 60.0  # virtual seconds: by then a group has reacted to its last fault
OVERDUE: Final = 3600.0  # virtual seconds before a script gives up a wait that users' code or a client might still end
POLL_EVERY: Final = 60.0  # virtual seconds between two looks for waits that are overdue
AN_HOUR: Final = "has not ended within an hour of virtual time"
HINTS: Final = PrivateNameGuard("Python", "a wait that cannot end may get no hint and no error")
_log = logging.getLogger("groupkit")


class StuckWaits:
    """Looks for awaited futures of one network that cannot end."""

    __slots__ = (
        "_cause", "_checks", "_named", "_next_check", "_next_poll", "_older_threads", "_oldest", "_oldest_since",
        "_pump", "_state", "_state_since", "standstill",
    )  # fmt: skip

    def __init__(self, pump: Pump) -> None:
        self._pump = weakref.ref(pump)
        self._older_threads = weakref.WeakSet(threading.enumerate())  # they began before the network was made
        # For each wait, the checks in a row that have found a reason why it does not end.
        self._checks: weakref.WeakKeyDictionary[Wait[Any], int] = weakref.WeakKeyDictionary()
        # What they were counted for: "paused", "stuck", or the number of events after which the world became idle.
        self._cause: object = None
        self._oldest: Callable[[], Wait[Any] | None] = lambda: None  # a weak reference to the oldest awaited future
        self._oldest_since = 0.0  # the virtual time at which a check first saw that future
        self._next_check = 0.0  # the wall time before which ``check_waiting`` does nothing

        self._next_poll = OVERDUE  # the virtual time before which ``_log_overdue`` does nothing
        self._named: weakref.WeakSet[Wait[Any]] = weakref.WeakSet()  # the waits that ``_log_overdue`` has logged
        # The network sets this function. Its result changes when a group makes progress, and is None while anything
        # but Raft's own timers and messages could end a wait.
        self.standstill: Callable[[], object] = lambda: None
        self._state: object = None  # the last result of ``standstill``
        self._state_since = 0.0  # the virtual time of the first check with that result

    def reset_pause(self) -> None:
        """Counts the checks of a paused clock from 0 again: virtual time has passed, or a new pause begins."""
        if self._cause == "paused":
            self._cause = None

    def check_paused(self) -> None:
        """Checks the awaited futures while the clock is paused."""
        pump = self._pump()
        if pump is None or not pump.waiters.awaited:
            return
        if _nothing_can_happen(pump.loop, self._older_threads):
            for wait in list(pump.waiters.awaited):
                text = f"{wait.what} cannot end, since the clock is paused: call clock.resume() before you await"
                wait.fail(RuntimeError(f"{text}. A command that was submitted stays submitted"))
            return
        way_out = "clock.resume(), clock.step() or clock.advance(seconds) lets time go on"
        self._count_for_hint(pump, "paused", ", and the clock is paused", lambda wait: way_out)

    def check_idle(self) -> None:
        """Checks the awaited futures while the simulated world has no event left."""
        pump = self._pump()
        if pump is None or not pump.waiters.awaited:
            return
        idle = f"no message is under way, no timer is set, and no fault is planned after {pump.world.now:.3f} s"
        if _nothing_can_happen(pump.loop, self._older_threads):
            for wait in list(pump.waiters.awaited):
                wait.fail(RuntimeError(f"{wait.what} cannot end, since nothing more can happen: {wait.why() or idle}"))
            return
        self._count_for_hint(pump, pump.world.events, ", and nothing happens any more", lambda wait: wait.why() or idle)

    def check_stuck(self) -> None:
        """Checks the awaited futures after a turn whose events have woken no task. In a script they may fail."""
        pump = self._pump()
        if pump is None or pump.loop is None or not pump.waiters.awaited:
            return
        # Count from the last fault, if one has come during the wait: the group needs time to react to it.
        waited = min(self._longest_wait(pump), pump.world.now - pump.reactions.fault_at)
        settled = waited > SETTLED and pump.pace.infinite and not pump.world.alarms  # alarms: sleeps and timeouts
        if settled and in_script() and _nothing_can_happen(pump.loop, self._older_threads):
            _fail_if_stuck(pump, "cannot end, since nothing more can happen", Wait.stuck)
            if waited > OVERDUE:
                _fail_if_stuck(pump, AN_HOUR, Wait._overdue)
            self._fail_at_standstill(pump)
        else:
            self._state = None
        self.check_waiting()

    def _fail_at_standstill(self, pump: Pump) -> None:
        """Lets all awaited futures fail if they have waited for an hour in which the run stood still."""
        state, now, awaited = self.standstill(), pump.world.now, pump.waiters.awaited
        if other_threads():  # any of them may call ``post`` later
            state = None
        if state is None or state != self._state:
            self._state, self._state_since = state, now
        elif now - max([self._state_since, *awaited.values()]) > OVERDUE:
            text = f"the group has not changed, and nothing is planned. {_faults_in_force(pump.world)}"
            for wait in list(awaited):
                wait.fail(RuntimeError(f"{wait.what} {AN_HOUR}: {text}. To wait longer, give timeout="))

    def _log_overdue(self, pump: Pump) -> None:
        """In a script: logs one line for the main task's waits that have no timeout and have lasted for an hour."""
        now, awaited = pump.world.now, pump.waiters.awaited
        self._next_poll = now + POLL_EVERY
        overdue = [wait for wait, since in awaited.items() if now - since > OVERDUE and not wait.timed]
        overdue = [wait for wait in overdue if wait not in self._named]
        if overdue and (mains := mains_of(pump.errors.creator())):  # tasks in the background may watch for ever
            overdue = [wait for wait in overdue if mains.intersection(asyncio_internals.all_waiting_for(wait))]
        if overdue and in_script() and not silenced():
            self._named.update(overdue)
            text = "still waiting for %s after an hour of virtual time. %s. timeout= sets a limit"
            _log.warning(text, first_few([wait.what for wait in overdue], text=str), _faults_in_force(pump.world))

    def check_waiting(self) -> None:
        """Checks the awaited futures while events and perhaps tasks run, at most once in ``CHECK_EVERY`` seconds."""
        pump = self._pump()
        if pump is None or pump.loop is None or not pump.waiters.awaited:
            return
        if pump.world.now >= self._next_poll:
            self._log_overdue(pump)
        if pump.loop.time() < self._next_check:
            return
        self._next_check = pump.loop.time() + CHECK_EVERY
        # An app that loops wakes its task again and again, so ``check_stuck`` may never get to fail a wait. Example: a
        # script awaits ``leader_elected()`` without a majority, while an app polls each second. That wait fails here,
        # after an hour. In a notebook the user can still act, so the cell only gets a hint.
        may_have_apps = bool(pump.world.watchers)  # apps (users' coroutines on peers) register as a watcher
        overdue = pump.pace.infinite and may_have_apps and self._longest_wait(pump) > OVERDUE
        if overdue and in_script() and not any(wait.timed for wait in pump.waiters.awaited):
            _fail_if_stuck(pump, AN_HOUR, Wait._overdue)
            if not pump.waiters.awaited:
                return
        otherwise = "an hour of virtual time has passed; timeout= sets a limit" if overdue and not in_script() else ""
        reason_of = Wait._overdue if self._longest_wait(pump) > OVERDUE else Wait.stuck
        self._count_for_hint(pump, "stuck", "", lambda wait: wait.why() or reason_of(wait) or otherwise)

    def _longest_wait(self, pump: Pump) -> float:
        """Returns the virtual seconds since a check first saw the oldest awaited future."""
        oldest = next(iter(pump.waiters.awaited))
        if self._oldest() is not oldest:
            self._oldest, self._oldest_since = weakref.ref(oldest), pump.world.now
        return pump.world.now - self._oldest_since

    def _count_for_hint(self, pump: Pump, cause: object, state: str, reason_of: Callable[[Wait[Any]], str]) -> None:
        """Counts one check for the first wait of the running cell that has a reason not to end.

        After ``CHECKS_BEFORE_HINT`` checks in a row with one ``cause``, logs a hint with ``state`` and that reason."""
        with HINTS:  # turns an exception, as from a changed private name of asyncio, into one warning
            self._count(pump, cause, state, reason_of)

    def _count(self, pump: Pump, cause: object, state: str, reason_of: Callable[[Wait[Any]], str]) -> None:
        waits, context = waits_of_cell(pump)
        will_end = not pump.paused and any(wait.timed for wait in waits)
        with_reasons = ((wait, reason) for wait in waits[:MOST_ASKED] if (reason := reason_of(wait)))
        stuck = None if will_end else next(with_reasons, None)
        if stuck is None or cause != self._cause:
            self._cause = cause
            self._checks.clear()
        if stuck is not None:
            wait, reason = stuck
            self._checks[wait] = self._checks.get(wait, 0) + 1
            if self._checks[wait] == CHECKS_BEFORE_HINT and wait not in self._named:
                context.run(_log.warning, "still waiting for %s%s: %s", wait.what, state, reason)


def _fail_if_stuck(pump: Pump, text: str, reason_of: Callable[[Wait[Any]], str]) -> None:
    """Lets all awaited futures fail with their reasons, if ``reason_of`` gives one for each."""
    if all(map(reason_of, pump.waiters.awaited)):
        for wait in list(pump.waiters.awaited):
            wait.fail(RuntimeError(f"{wait.what} {text}: {wait.why() or reason_of(wait)}"))


def _faults_in_force(world: World) -> str:
    """Returns a sentence, without its full stop, that lists the faults which have not been undone."""
    faults = Faults(world.processes, world.built)
    history = FaultHistory(faults)
    for row in world.history:
        if row[KIND] == "fault":
            faults.take(row)
            history.take(row)
    texts = [sentence((fault.start, "fault", fault.peer, fault.verb, fault.args)) for fault in history.lasting]
    if world.random_faults is not None:
        texts.insert(0, "random faults go on")
    text = f"Faults in force: {first_few(texts, MOST_FAULTS, str)}" if texts else "No fault is in force"
    return text + unusual_latencies(world)


def other_threads() -> set[threading.Thread]:
    """Returns the threads besides this one. The monitor of tqdm is left out: each progress bar leaves it behind."""
    threads = {thread for thread in threading.enumerate() if type(thread).__name__ != "TMonitor"}
    return threads - {threading.current_thread()}


def _nothing_can_happen(loop: Any, older_threads: Collection[threading.Thread]) -> bool:
    """Whether ``loop`` has no callback, no connection and no signal handler, and no other thread can act.

    Threads that are older than the network are taken not to use it; but a task may wait for one of them. False if the
    loop is not one of asyncio's own.
    """
    with HINTS:
        if may_have_work(loop) or asyncio_internals.is_connected(loop):
            return False
        others = [thread for thread in threading.enumerate() if thread is not threading.current_thread()]
        if all(thread in older_threads for thread in others):
            return not others or all(map(_awaits_network, map(asyncio_internals.awaited_by, asyncio.all_tasks(loop))))
    return False


def _awaits_network(future: Any) -> bool:
    """Whether a task that awaits ``future`` awaits only futures of groupkit, or other tasks."""
    return all(isinstance(part, Wait) or asyncio_internals.is_task(part) for part in asyncio_internals.parts_of(future))
