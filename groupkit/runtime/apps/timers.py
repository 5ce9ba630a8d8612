"""asyncio's timers on the clock of a peer, for apps with ``app_time="virtual"``.

Every sleep and timeout of asyncio uses ``time``, ``call_at`` or ``call_later`` of the event loop. A loop that runs such
apps gets stand-ins for these methods. They pass every caller but such an app on to the loop's own method.

For such an app, a timer is an alarm of the simulated world. When it rings, the timer's callback runs as a *step* of the
app, like each resumption of its tasks.
A freeze holds timers back, and after a drift or a thaw all their alarms are set again.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import math
from collections.abc import Callable
from contextvars import Context, copy_context
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from groupkit.runtime.apps.context import clock_watcher, current_app, outside_apps, unwatched
from groupkit.runtime.event_loop import pyodide

if TYPE_CHECKING:
    from groupkit.runtime.apps.tasks import AppTasks
    from groupkit.sim.world import World

MIN_DELAY: Final = 1e-6  # seconds: a loop that sleeps for a tiny remainder must still advance the time
THREAD_WAIT: Final = 1.0  # seconds of wall time for a thread; not for ever, since the thread may wait for the cluster
# Methods of the event loop that ``AppTimers`` replaces for an app.
SIMULATED: Final = ("time", "call_at", "call_later", "run_in_executor", "run_until_complete")
# Methods that cannot be simulated. They work as usual, with a warning.
REAL: Final = (
    "create_connection", "create_unix_connection", "create_datagram_endpoint", "create_server", "sock_connect",
    "subprocess_exec", "subprocess_shell",
)  # fmt: skip


def _install(loop: asyncio.AbstractEventLoop) -> None:
    """Gives ``loop`` the stand-ins, unless it has them."""
    if getattr(loop.time, "func", None) is not _stand_in:
        for name in (*SIMULATED, *REAL):
            setattr(loop, name, partial(_stand_in, loop, name, vars(loop).get(name)))


@unwatched  # for speed: turns off the profiling hook that looks for an app's calls of the real clock
def _stand_in(loop: object, name: str, replaced: Any, /, *arguments: Any, **named: Any) -> Any:
    """Stands in for the method ``name``. ``replaced`` is the attribute that the loop object had before, if any."""
    app = current_app.get()
    if app is not None and app.timers is not None and app.timers.loop is loop:
        if name in SIMULATED:
            return getattr(app.timers, name)(*arguments, **named)
        app.pump.waiters.wall_clock.app_uses(f"a real connection or process ({name})")
    if replaced is not None:
        return replaced(*arguments, **named)
    return getattr(type(loop), name)(loop, *arguments, **named)  # nest-asyncio may change the class later


class PeerClock:
    """The clock of one peer, after all its drifts so far.

    Like the clock of a real computer, it goes on while the process is frozen or down."""

    def __init__(self, world: World, peer: str) -> None:
        self._world, self._peer = world, peer
        self._rows_read = 0  # of the world's history, which has the drifts
        self._drift_time = 0.0  # the world's time at the last drift
        self._drift_reading = 0.0  # what this clock showed then
        self._rate = 1.0  # since then

    def now(self) -> float:
        """Returns the time that this clock shows."""
        for row in self._world.history[self._rows_read :]:
            self._rows_read += 1
            match row:
                case (time, "fault", peer, "drift", (rate,)) if peer == self._peer:
                    self._drift_reading = self._reading_at(time)
                    self._drift_time, self._rate = time, rate
        return self._reading_at(self._world.now)

    def _reading_at(self, time: float) -> float:
        return self._drift_reading + (time - self._drift_time) * self._rate


class AppTimers:
    """The ``SIMULATED`` methods of the event loop, as one app on one peer sees them."""

    def __init__(self, app: AppTasks, loop: asyncio.AbstractEventLoop) -> None:
        _install(loop)
        self.loop = loop
        self.pending: dict[int, Timer] = {}  # by id, since handles with one time and one callback are equal
        self._app = app
        self._clock = PeerClock(app.pump.world, app.process.id)
        self._rate = app.process.rate  # for which the alarms are set; 0 during a freeze
        # The latest time of a timer that has fired. In spite of rounding, the clock never shows less.
        self._reached = 0.0

    def time(self) -> float:
        """Returns the time on the peer's clock."""
        return max(self._reached, self._clock.now())

    def call_later(self, delay: float, callback: Any, *arguments: Any, context: Context | None = None) -> Any:
        """Calls ``callback`` after ``delay`` seconds on the peer's clock."""
        if delay <= 0 and pyodide.IN_BROWSER:  # there every call_soon arrives here
            context = copy_context() if context is None else context
            return outside_apps(self.loop.call_soon, callback, *arguments, context=context)
        delay = max(delay, MIN_DELAY) if delay > 0 else 0  # with 0, the timer fires at the present virtual time
        return self._add_timer(self.time() + float(delay), callback, arguments, context)

    def call_at(self, when: float, callback: Any, *arguments: Any, context: Context | None = None) -> Timer:
        """Calls ``callback`` when the peer's clock shows ``when``.

        Unlike ``call_later(0, ...)``, it always waits for at least ``MIN_DELAY``. A tiny delay can be rounded away in
        ``time() + delay``, and a loop of such calls must still advance the time."""
        return self._add_timer(max(float(when), self.time() + MIN_DELAY), callback, arguments, context)

    def run_in_executor(self, executor: Any, func: Any, *arguments: Any) -> Any:
        """Runs ``func`` on a thread, and blocks meanwhile. If virtual time passed, every timeout could end first."""
        if pyodide.IN_BROWSER:
            return outside_apps(self.loop.run_in_executor, executor, func, *arguments)
        executor = executor or concurrent.futures.ThreadPoolExecutor(1)
        if isinstance(executor, concurrent.futures.ThreadPoolExecutor):
            watcher = clock_watcher.get(None)
            # As in ``asyncio.to_thread``: what the thread plans on the event loop belongs to the app.
            func = partial(copy_context().run, func if watcher is None else watcher.on_thread(func))
        work = executor.submit(func, *arguments)
        if concurrent.futures.wait([work], THREAD_WAIT).not_done:
            thread = f"a thread that waits for the event loop, or takes more than {THREAD_WAIT:g} s"
            self._app.pump.waiters.wall_clock.app_uses(thread)
        future = asyncio.wrap_future(work)
        # ``thread_finished`` has to note an exception before the app reads it. Newer Pythons return a future that is
        # done already. Awaiting it does not suspend the app, so a done callback would run too late.
        if future.done():
            self._app.thread_finished(future)
        else:
            future.add_done_callback(self._app.thread_finished)
        return future

    def run_until_complete(self, future: Any) -> Any:
        """Runs the loop inside a step, with the wall clock, which a nested loop needs."""
        return outside_apps(self.loop.run_until_complete, future)

    def follow_rate(self) -> None:
        """Sets the alarms again if the rate of the process has changed: after a drift, or after a thaw."""
        process = self._app.process
        rate = 0.0 if process.frozen else process.rate
        if rate != self._rate:
            self._rate = rate
            if rate:
                for timer in sorted(self.pending.values()):
                    self._set_alarm(timer)

    def _add_timer(self, when: float, callback: Any, arguments: tuple[Any, ...], context: Context | None) -> Timer:
        timer = Timer(self, when, partial(callback, *arguments), copy_context() if context is None else context)
        # The timer is set even if this app has ended. An object that the apps of several peers share, such as a rate
        # limiter, may set its next timer in a callback of this app, and the other apps wait for that timer.
        if when < math.inf:  # ``asyncio.sleep(math.inf)`` needs no alarm
            self.pending[id(timer)] = timer
            self._set_alarm(timer)
        return timer

    def _set_alarm(self, timer: Timer) -> None:
        """Sets an alarm of the world for ``timer``. Its earlier alarms no longer count."""
        world, left = self._app.pump.world, timer.when() - self.time()
        timer.alarm += 1
        if left > 0:
            world.alarm(world.now + left / self._app.process.rate, partial(self._ring, timer, timer.alarm))
            self._app.pump.let_tasks_run()
        else:
            self._ring(timer, timer.alarm)

    def _ring(self, timer: Timer, alarm: int) -> None:
        """Hands ``timer`` to the event loop: an app's code must not run inside an event of the world."""
        if id(timer) in self.pending and alarm == timer.alarm:
            self.loop.call_soon(self._fire, timer, context=timer.context)
            self._app.pump.let_tasks_run()

    def _fire(self, timer: Timer) -> None:
        """Runs the callback of ``timer``. During a freeze the timer stays pending, and the thaw sets it again."""
        if not self._app.frozen and self.pending.pop(id(timer), None) is not None:
            self._reached = max(self._reached, timer.when())
            self._app.run_callback(timer.function)


class Timer(asyncio.TimerHandle):
    """The handle of a timer on the clock of a peer."""

    def __init__(self, timers: AppTimers, when: float, function: Callable[[], object], context: Context) -> None:
        super().__init__(when, function, (), timers.loop, context)
        self.function, self.context = function, context
        self.alarm = 0  # the number of the one alarm that counts: the world cannot take an alarm back
        self._pending = timers.pending

    def cancel(self) -> None:
        """Cancels the timer, as in asyncio."""
        self._pending.pop(id(self), None)
        asyncio.Handle.cancel(self)
