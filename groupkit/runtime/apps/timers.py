"""asyncio's timers on the clock of a peer, for apps with ``app_time="virtual"``.

Every sleep and timeout of asyncio uses ``time``, ``call_at`` or ``call_later`` of the event loop. A loop that runs such
apps gets stand-ins for these methods. They pass every caller but such an app on to the loop's own method.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import math
from collections.abc import Callable
from contextvars import Context, copy_context
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from groupkit.runtime.event_loop import pyodide
from groupkit.runtime.futures import current_app, outside_apps

if TYPE_CHECKING:
    from groupkit.runtime.apps.tasks import AppTasks
    from groupkit.sim.world import World

SHORTEST: Final = 1e-6  # s: code that waits for the rest of a rounded time must get ahead
THREAD_WAIT: Final = 1.0  # s of wall time; not for ever, since the thread may wait for the cluster
SIMULATED: Final = ("time", "call_at", "call_later", "run_in_executor", "run_until_complete")
REAL: Final = (
    "create_connection", "create_unix_connection", "create_datagram_endpoint", "create_server", "sock_connect",
    "subprocess_exec", "subprocess_shell",
)  # fmt: skip


def _install(loop: asyncio.AbstractEventLoop) -> None:
    if getattr(loop.time, "func", None) is not _stand_in:
        for name in (*SIMULATED, *REAL):
            setattr(loop, name, partial(_stand_in, loop, name, vars(loop).get(name)))


def _stand_in(loop: object, name: str, own: Any, /, *arguments: Any, **named: Any) -> Any:
    app = current_app.get()
    if app is not None and app.timers is not None and app.timers.loop is loop:
        if name in SIMULATED:
            return getattr(app.timers, name)(*arguments, **named)
        app.pump.hints.app_waits_outside(f"a real connection or process ({name})")
    if own is not None:
        return own(*arguments, **named)
    return getattr(type(loop), name)(loop, *arguments, **named)  # nest-asyncio may change the class later


class PeerClock:
    """The clock of one peer, after all its drifts so far. As that of a real computer, it goes on while the process is
    frozen or down."""

    def __init__(self, world: World, peer: str) -> None:
        self._world, self._peer = world, peer
        self._rows = 0  # of the world's history, read so far
        self._true, self._own, self._rate = 0.0, 0.0, 1.0  # at the last drift

    def now(self) -> float:
        """What it shows."""
        for time, kind, peer, *details in self._world.history[self._rows :]:
            self._rows += 1
            if kind == "fault" and peer == self._peer and details[0] == "drift":
                self._true, self._own, self._rate = time, self._at(time), details[1][0]
        return self._at(self._world.now)

    def _at(self, time: float) -> float:
        return self._own + (time - self._true) * self._rate


class Timers:
    """The ``SIMULATED`` methods of the event loop, as one app on one peer sees them."""

    def __init__(self, app: AppTasks, loop: asyncio.AbstractEventLoop) -> None:
        _install(loop)
        self.loop = loop
        self.pending: dict[int, Timer] = {}  # by id: handles with one time and one callback are equal
        self._app = app
        self._clock = PeerClock(app.pump.world, app.process.id)
        self._rate = app.process.rate  # for which the alarms are set; 0 during a freeze
        self._reached = 0.0  # in spite of rounding, no timer ends before its time

    def time(self) -> float:
        """The time on the peer's clock."""
        return max(self._reached, self._clock.now())

    def call_later(self, delay: float, callback: Any, *arguments: Any, context: Context | None = None) -> Any:
        """As in asyncio."""
        if delay <= 0 and pyodide.IN_BROWSER:  # there every call_soon arrives here
            context = copy_context() if context is None else context
            return outside_apps(self.loop.call_soon, callback, *arguments, context=context)
        return self._timer(self.time() + (max(delay, SHORTEST) if delay > 0 else 0), callback, arguments, context)

    def call_at(self, when: float, callback: Any, *arguments: Any, context: Context | None = None) -> Timer:
        """As in asyncio."""
        return self._timer(max(when, self.time() + SHORTEST), callback, arguments, context)

    def run_in_executor(self, executor: Any, func: Any, *arguments: Any) -> Any:
        """The work of a thread takes no virtual time. Otherwise every timeout could end before it."""
        if pyodide.IN_BROWSER:
            return outside_apps(self.loop.run_in_executor, executor, func, *arguments)
        work = (executor or concurrent.futures.ThreadPoolExecutor(1)).submit(func, *arguments)
        if concurrent.futures.wait([work], THREAD_WAIT).not_done:
            self._app.pump.hints.app_waits_outside(f"a thread that takes more than {THREAD_WAIT:g} s")
        future = asyncio.wrap_future(work)
        future.add_done_callback(self._app.thread_finished)
        return future

    def run_until_complete(self, future: Any) -> Any:
        """A nested loop needs the wall clock."""
        return outside_apps(self.loop.run_until_complete, future)

    def follow(self) -> None:
        """Set the alarms again after a drift or a freeze."""
        process = self._app.process
        rate = 0.0 if process.frozen else process.rate
        if rate != self._rate:
            self._rate = rate
            for timer in sorted(self.pending.values()) if rate else ():
                self._set_alarm(timer)

    def _timer(self, when: float, callback: Any, arguments: tuple[Any, ...], context: Context | None) -> Timer:
        timer = Timer(self, when, partial(callback, *arguments), copy_context() if context is None else context)
        if when < math.inf:  # also after the end: a limiter that peers share sets its next timer then
            self.pending[id(timer)] = timer
            self._set_alarm(timer)
        return timer

    def _set_alarm(self, timer: Timer) -> None:
        world, left = self._app.pump.world, timer.when() - self.time()
        timer.alarm += 1
        if left > 0:
            world.alarm(world.now + left / self._app.process.rate, partial(self._ring, timer, timer.alarm))
            self._app.pump.let_tasks_run()
        else:
            self._ring(timer, timer.alarm)

    def _ring(self, timer: Timer, alarm: int) -> None:
        if id(timer) in self.pending and alarm == timer.alarm:
            self.loop.call_soon(self._fire, timer, context=timer.context)
            self._app.pump.let_tasks_run()

    def _fire(self, timer: Timer) -> None:
        if not self._app.frozen and self.pending.pop(id(timer), None) is not None:
            self._reached = max(self._reached, timer.when())
            self._app.call(timer.function)


class Timer(asyncio.TimerHandle):
    """``alarm`` is the number of the one alarm that counts: the world cannot take an alarm back."""

    def __init__(self, timers: Timers, when: float, function: Callable[[], object], context: Context) -> None:
        super().__init__(when, function, (), timers.loop, context)
        self.function, self.context, self.alarm = function, context, 0
        self._pending = timers.pending

    def cancel(self) -> None:
        """As in asyncio."""
        self._pending.pop(id(self), None)
        asyncio.Handle.cancel(self)
