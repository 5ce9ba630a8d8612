"""Patches the modules ``time`` and ``random``, so that users' code sees virtual time and seeded random numbers.

That code is an *app* (a user's coroutine on a peer), a query, an invariant or a check. groupkit runs it through
``TimeAndRandom.call`` or ``wait``. One such call is a *step*, for example an app up to its next ``await``.

During a step, the functions in the two modules are ``StandIn`` objects. Other threads share these modules, and a step
calls code that needs the real clock, such as ``logging``. So a stand-in checks who calls it. A name that was imported
earlier, as by ``from time import time``, keeps the real function.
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

from groupkit.runtime.apps.context import clock_watcher, current_app

if TYPE_CHECKING:
    from groupkit.runtime.apps.virtual_time import Clocks

# The packages that get the real functions, also during a step.
KEEP_REAL: Final = ("asyncio", "groupkit", "groupkit_widgets", "ipykernel", "logging")
# Virtual time stands still during a step. So that a busy wait ends, each reading puts the peer's clock forward.
READING: Final = 1e-6  # seconds for each reading
MANY_READINGS: Final = 100_000  # in one step; each further one takes a millisecond
LONG_STEP: Final = 1.0  # seconds of wall time; for a step that still polls after that, the clock has the real speed
POLLS: Final = 10  # a step with more readings counts as polling
TRUE_CLOCK: Final = ""  # the name of the clock that belongs to no peer
_UNWATCHED: Final = nullcontext()


class TimeAndRandom:
    """The functions of ``time`` and ``random`` on the clock ``name``, mostly that of a peer. ``now`` reads it."""

    def __init__(self, clocks: Clocks, name: str, now: Callable[[], float], numbers: random.Random) -> None:
        self.random = numbers
        self.used = False  # whether a stand-in has called one of these functions
        self._clocks, self._name, self._now = clocks, name, now
        self._readings = 0  # in this step
        self._first_reading = self._last_reading = 0.0  # the wall times of the first and the last reading
        self._read_at = 0.0  # the virtual time of the last reading; only for ``TRUE_CLOCK``

    def call(self, function: Callable[..., Any], *arguments: Any, watched: bool = True) -> Any:
        """Calls ``function`` as one step, with the stand-ins in place.

        If ``watched``, it runs inside the ``clock_watcher``, if any: a profiler that finds calls of the real clock."""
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
        """Runs a ``with`` block as one step, as ``call`` does with a function. It is not watched."""
        outer, step = _current.step, self._begin_step()
        try:
            _install_stand_ins(step)
            _current.step = step
            yield
        finally:
            _current.step = outer
            _remove_stand_ins(step)

    async def wait(self, awaitable: Awaitable[Any]) -> Any:
        """Awaits ``awaitable`` with the stand-ins in place. They serve this task, and the tasks that it creates."""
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

        A stand-in simulates only while this value is the same as at the start of the step. So if a step causes an
        event, a state machine's ``apply`` in that event gets the real functions."""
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
        """Blocks for real. No virtual time passes, but this clock goes forward: an app may be waiting for it."""
        time.sleep(seconds)
        self._spend(seconds)

    def _read_clock(self) -> float:
        """Returns the time on this clock, after adding the time that this reading takes."""
        if self._name == TRUE_CLOCK and (passed := self._now() - self._read_at) > 0:
            # Invariants read this clock after every event, and each reading puts it further ahead of the virtual time.
            # So that this lead does not grow for ever, subtract the virtual time that has passed, down to a lead of 0.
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
        """Puts this clock forward, and returns the time that it shows then."""
        ahead = self._clocks.ahead
        ahead[self._name] = ahead.get(self._name, 0.0) + seconds
        return self._now() + ahead[self._name]


class StandIn:
    """Takes the place of the function ``name`` of ``module``.

    It is an object, because a function would become a method when a class keeps it."""

    def __init__(self, module: ModuleType, name: str) -> None:
        self.module, self.name = module, name
        self.real: Any = self  # until ``adopts`` has seen the module's own function

    def adopts(self, function: Any) -> bool:
        """Whether ``function`` is the module's own, and no mock. If so, it becomes ``real``."""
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
                return getattr(functions if self.module is time else functions.random, self.name)(*arguments, **named)
        return self.real(*arguments, **named)

    def __reduce__(self) -> tuple[Any, ...]:
        return _real, (self.module.__name__, self.name)


def _real(module: str, name: str) -> Any:
    """Returns the function that a pickled stand-in becomes."""
    return getattr(sys.modules[module], name)


_Step = tuple[TimeAndRandom, object]  # the functions that serve a step, and the ``place`` at which it began


class _Current(threading.local):
    step: _Step | None = None  # that runs on this thread


_current: Final = _Current()
_awaiting: Final[ContextVar[_Step | None]] = ContextVar("groupkit_awaiting", default=None)  # see ``wait``
_lock: Final = threading.Lock()
# The ids of the steps on all threads; the stand-ins stay in place while there is one. This is no counter, because after
# an interrupt ``_remove_stand_ins`` may run for a step that ``_install_stand_ins`` has not added.
_running_steps: Final[set[int]] = set()
STAND_INS: Final = [
    *[StandIn(time, name) for name in ("time", "time_ns", "monotonic", "monotonic_ns", "sleep")],
    *[StandIn(random, name) for name in random.__all__ if hasattr(random.Random, name)],
]
# Looked up once, since each step goes through them twice.
_patch_targets: Final = [(vars(stand_in.module), stand_in.name, stand_in) for stand_in in STAND_INS]


def _install_stand_ins(step: _Step) -> None:
    with _lock:
        _running_steps.add(id(step))
        if len(_running_steps) > 1:
            return
        for namespace, name, stand_in in _patch_targets:
            if namespace[name] is stand_in.real or stand_in.adopts(namespace[name]):  # a mock of the user's stays
                namespace[name] = stand_in


def _remove_stand_ins(step: _Step) -> None:
    with _lock:
        _running_steps.discard(id(step))
        if _running_steps:
            return
        for namespace, name, stand_in in _patch_targets:
            if namespace[name] is stand_in:
                namespace[name] = stand_in.real
