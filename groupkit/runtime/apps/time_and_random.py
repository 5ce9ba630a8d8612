"""Patches the ``time`` and ``random`` modules, so that user code sees virtual time and seeded random numbers.

The user code may be an *app* (a user coroutine on a peer), a query, an invariant, a check, or a handler of an
``Adapter``. groupkit runs it through ``TimeAndRandom.call``, ``step`` or ``wait``. Each such call is a *step*; for
example, a step may run an app up to its next ``await``.

During a step, the functions listed in ``STAND_INS`` are replaced by ``StandIn`` objects. The modules are shared with
other threads, and a step may call code that needs the real clock, such as ``logging``. So a stand-in checks who is
calling it before it returns a simulated value. A name that was imported earlier, as with ``from time import time``,
still refers to the real function.
"""

from __future__ import annotations

import random
import sys
import threading
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager, nullcontext
from contextvars import ContextVar
from functools import update_wrapper
from types import ModuleType
from typing import TYPE_CHECKING, Any, Final

from groupkit.runtime.apps import uuid_times
from groupkit.runtime.apps.context import clock_watcher, current_app

if TYPE_CHECKING:
    from groupkit.runtime.apps.virtual_time import Clocks

# Code in these packages gets the real functions, even during a step.
KEEP_REAL: Final = ("asyncio", "groupkit", "groupkit_widgets", "ipykernel", "logging")
# Virtual time does not advance during a step. So that a busy wait can finish, each reading moves the clock forward.
READING: Final = 1e-6  # The seconds that each reading adds to the clock.
MANY_READINGS: Final = 100_000  # After this many readings in one step, each further reading adds a millisecond.
LONG_STEP: Final = 1.0  # If a step is still polling after this many wall seconds, its clock runs at real speed.
POLLS: Final = 10  # A step counts as polling once it has read the clock more often than this.
TRUE_CLOCK: Final = ""  # The name of the clock that belongs to no peer.
_UNWATCHED: Final = nullcontext()


class TimeAndRandom:
    """The simulated ``time`` and ``random`` functions for one clock.

    ``name`` identifies the clock, and is usually a peer's name or ``TRUE_CLOCK``. ``now`` returns the clock's time, and
    ``numbers`` is the random number generator to use.
    """

    def __init__(self, clocks: Clocks, name: str, now: Callable[[], float], numbers: random.Random) -> None:
        self.random = numbers
        self.uuid_times = uuid_times.new_record()
        self.used = False  # Whether a stand-in has called one of these functions.
        self._clocks, self._name, self._now = clocks, name, now
        self._readings = 0  # The number of times that the clock has been read in this step.
        self._first_reading = self._last_reading = 0.0  # The wall times of the step's first and latest readings.
        self._read_at = 0.0  # The virtual time of the latest reading. Used only for ``TRUE_CLOCK``.

    def call(self, function: Callable[..., Any], *arguments: Any, watched: bool = True) -> Any:
        """Calls ``function`` as one step, with the stand-ins installed.

        If ``watched`` is true and a ``clock_watcher`` is set, the function runs under that profiler, which detects use
        of the real clock.
        """
        outer, step = _current.step, self._begin_step()
        try:
            _install_stand_ins(step)
            _current.step = step
            if not watched:
                return function(*arguments)
            with clock_watcher.get(_UNWATCHED):
                return function(*arguments)
        finally:
            _current.step = outer
            _remove_stand_ins(step)

    @contextmanager
    def step(self) -> Iterator[None]:
        """Runs a ``with`` block as one step, like ``call`` but without the ``clock_watcher``."""
        outer, step = _current.step, self._begin_step()
        try:
            _install_stand_ins(step)
            _current.step = step
            yield
        finally:
            _current.step = outer
            _remove_stand_ins(step)

    async def wait(self, awaitable: Awaitable[Any]) -> Any:
        """Awaits ``awaitable`` with the stand-ins installed. They apply to this task and to any tasks it creates."""
        step = self._begin_step()
        token = _awaiting.set(step)
        try:
            _install_stand_ins(step)
            with clock_watcher.get(_UNWATCHED):
                return await awaitable
        finally:
            _remove_stand_ins(step)
            _awaiting.reset(token)

    def _begin_step(self) -> _Step:
        if not self._clocks.start:
            self._clocks.begin()
        self._readings = 0
        return self, self.place()

    def place(self) -> object:
        """Identifies the running code by its thread, its app, and whether it is inside a simulated event.

        A stand-in returns simulated values only while this result is the same as at the start of the step. So if a step
        triggers an event, a state machine's ``apply`` in that event gets the real functions.
        """
        return threading.get_ident(), current_app.get(), self._clocks.world.busy

    def time(self) -> float:
        """Returns ``time.time()`` on this clock."""
        return self._clocks.start["time"] + self._read_clock()

    def time_ns(self) -> int:
        """Returns ``time.time_ns()`` on this clock."""
        return round(self.time() * 1e9)

    def monotonic(self) -> float:
        """Returns ``time.monotonic()`` on this clock."""
        return self._clocks.start["monotonic"] + self._read_clock()

    def monotonic_ns(self) -> int:
        """Returns ``time.monotonic_ns()`` on this clock."""
        return round(self.monotonic() * 1e9)

    def sleep(self, seconds: float) -> None:
        """Blocks for ``seconds`` of real time, and moves this clock forward by the same amount.

        The simulation's virtual time does not advance. This clock has to, because an app may be waiting for a deadline.
        """
        time.sleep(seconds)
        self._spend(seconds)

    def _read_clock(self) -> float:
        """Moves this clock forward by the cost of one reading, and returns its time."""
        if self._name == TRUE_CLOCK and (passed := self._now() - self._read_at) > 0:
            # Invariants read this clock after every event, and each reading puts it further ahead of virtual time. To
            # stop that lead from growing forever, subtract the virtual time that has passed, until the lead is 0.
            self._read_at, self._readings = self._now(), 0
            lead = self._clocks.ahead.get(TRUE_CLOCK, 0.0)
            self._spend(-min(passed, lead))
        previous_reading, self._last_reading = self._last_reading, time.perf_counter()
        self._readings += 1
        if self._readings == 1:
            self._first_reading = self._last_reading
        if self._readings > MANY_READINGS:
            return self._spend(1e-3)
        if self._readings > POLLS and previous_reading > self._first_reading + LONG_STEP:
            return self._spend(self._last_reading - previous_reading)
        return self._spend(READING)

    def _spend(self, seconds: float) -> float:
        """Moves this clock forward by ``seconds``, and returns its new time."""
        ahead = self._clocks.ahead
        ahead[self._name] = ahead.get(self._name, 0.0) + seconds
        return self._now() + ahead[self._name]


class StandIn:
    """Replaces the function ``name`` in ``module``, and calls either the simulated function or the real one.

    This is a callable object rather than a function, because a function would turn into a method if it were stored as a
    class attribute.
    """

    def __init__(self, module: ModuleType, name: str) -> None:
        self.module, self.name = module, name
        self.real: Any = self  # A placeholder until ``adopts`` has seen the module's own function.

    def adopts(self, function: Any) -> bool:
        """Whether ``function`` is the module's own function rather than a mock. If so, it is saved as ``real``."""
        owner = getattr(function, "__self__", None)
        if not (owner is time or type(owner) is random.Random) or function.__name__ != self.name:
            return False
        if self.real is self:
            self.real = function
            update_wrapper(self, function)
        return self.real is function

    def __call__(self, *arguments: Any, **named: Any) -> Any:
        if step := _current.step or _awaiting.get():
            functions, place = step
            package = sys._getframe(1).f_globals.get("__name__", "").partition(".")[0]
            if package not in KEEP_REAL and functions.place() == place:
                functions.used = True
                if package == "uuid":
                    uuid_times.use(functions.uuid_times)
                return getattr(functions if self.module is time else functions.random, self.name)(*arguments, **named)
        return self.real(*arguments, **named)

    def __reduce__(self) -> tuple[Any, ...]:
        return _real, (self.module.__name__, self.name)


def _real(module: str, name: str) -> Any:
    """Returns the function that takes the place of a stand-in when it is unpickled."""
    return getattr(sys.modules[module], name)


_Step = tuple[TimeAndRandom, object]  # The functions for a step, and the result of ``place()`` when the step began.


class _Current(threading.local):
    step: _Step | None = None  # The step that is running on this thread.


_current: Final = _Current()
_awaiting: Final[ContextVar[_Step | None]] = ContextVar("groupkit_awaiting", default=None)  # See ``wait``.
_lock: Final = threading.Lock()
# The ids of the running steps on all threads. The stand-ins stay installed until this set is empty. A counter would not
# work: after an interrupt, ``_remove_stand_ins`` may run for a step that ``_install_stand_ins`` never added.
_running_steps: Final[set[int]] = set()
STAND_INS: Final = [
    *[StandIn(time, name) for name in ("time", "time_ns", "monotonic", "monotonic_ns", "sleep")],
    *[StandIn(random, name) for name in random.__all__ if hasattr(random.Random, name)],
]
# Computed in advance, because each step iterates over these twice.
_patch_targets: Final = [(vars(stand_in.module), stand_in.name, stand_in) for stand_in in STAND_INS]


def _install_stand_ins(step: _Step) -> None:
    with _lock:
        _running_steps.add(id(step))
        if len(_running_steps) > 1:
            return
        for namespace, name, stand_in in _patch_targets:
            if namespace[name] is stand_in.real or stand_in.adopts(namespace[name]):  # Leave a user's mock in place.
                namespace[name] = stand_in


def _remove_stand_ins(step: _Step) -> None:
    with _lock:
        _running_steps.discard(id(step))
        if _running_steps:
            return
        uuid_times.use(uuid_times.REAL_CLOCK)
        for namespace, name, stand_in in _patch_targets:
            if namespace[name] is stand_in:
                namespace[name] = stand_in.real
