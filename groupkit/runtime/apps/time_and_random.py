"""The modules ``time`` and ``random`` as an app with ``app_time="virtual"`` sees them: they are its peer's.

While such an app takes a step, the functions in the two modules are stand-ins. Other threads share these modules, and
an app calls code that needs the real clock, so a stand-in looks at its caller. A name that was imported earlier, as by
``from time import time``, keeps the real function.
"""

from __future__ import annotations

import math
import random
import sys
import threading
import time
import weakref
from collections.abc import Callable
from functools import update_wrapper
from types import ModuleType
from typing import TYPE_CHECKING, Any, Final

from groupkit.runtime.apps.context import current_app

if TYPE_CHECKING:
    from groupkit.runtime.pump import Pump

# The packages that get the real functions, also during a step.
KEEP_REAL: Final = ("asyncio", "groupkit", "groupkit_widgets", "ipykernel", "logging")
# Virtual time stands still during a step. So that a busy wait ends, each reading puts the peer's clock forward.
READING: Final = 1e-6  # seconds for each reading
MANY_READINGS: Final = 100_000  # in one step; each further one takes a millisecond
LONG_STEP: Final = 1.0  # seconds of wall time; for a step that still polls after that, the clock has the real speed
POLLS: Final = 10  # a step with more readings counts as polling
# ``time.time()`` begins at this fraction of a second. Not 0: str(datetime) leaves that out, and parsers expect it.
FRACTION: Final = 0.123457


class _ClockOffsets:
    """The offsets from virtual time to the clocks that the apps of one network see.

    These clocks begin at the real time, so that a deadline from outside an app is of use."""

    def __init__(self, now: float) -> None:
        # Rounded up, so that ``int(time.time())`` changes at the same moments in each run.
        self.time = math.ceil(time.time() - now - FRACTION) + FRACTION
        self.monotonic = time.monotonic() - now
        self.ahead: dict[str, float] = {}  # by peer: the seconds that its readings and blocking sleeps have taken


_offsets: Final[weakref.WeakKeyDictionary[Pump, _ClockOffsets]] = weakref.WeakKeyDictionary()


class TimeAndRandom:
    """The functions of ``time`` and ``random`` for one app on ``peer``. ``now`` reads the clock of that peer."""

    def __init__(self, pump: Pump, peer: str, now: Callable[[], float]) -> None:
        self.random = pump.world.seeds.stream(f"apps on {peer}")
        self._pump, self._peer, self._now = pump, peer, now
        self._readings = 0  # in this step
        self._first_reading = self._last_reading = 0.0  # their wall times

    def call(self, function: Callable[..., Any], *arguments: Any) -> Any:
        """Calls ``function``, which is one step of the app, with the stand-ins in place."""
        if self._pump not in _offsets:
            _offsets[self._pump] = _ClockOffsets(self._pump.world.now)
        outer, self._readings = _current_step.functions, 0
        _install_stand_ins()
        try:
            _current_step.functions = self
            return function(*arguments)
        finally:
            _current_step.functions = outer
            _remove_stand_ins()

    def serves(self, module: str) -> bool:
        """Whether a call from ``module`` is one of the app. A state machine's ``apply`` may run inside a step."""
        if current_app.get() is None or self._pump.world.busy:
            return False
        return module.partition(".")[0] not in KEEP_REAL

    def time(self) -> float:
        """Returns ``time.time()`` of the peer."""
        return _offsets[self._pump].time + self._read_clock()

    def time_ns(self) -> int:
        """Returns ``time.time_ns()`` of the peer."""
        return round(self.time() * 1e9)

    def monotonic(self) -> float:
        """Returns ``time.monotonic()`` of the peer."""
        return _offsets[self._pump].monotonic + self._read_clock()

    def monotonic_ns(self) -> int:
        """Returns ``time.monotonic_ns()`` of the peer."""
        return round(self.monotonic() * 1e9)

    def sleep(self, seconds: float) -> None:
        """Blocks for real. No virtual time passes, but the peer's clock goes forward: an app may be waiting for it."""
        time.sleep(seconds)
        self._spend(seconds)

    def _read_clock(self) -> float:
        """Returns the time on the peer's clock, after adding the time that this reading takes."""
        before, self._last_reading = self._last_reading, time.perf_counter()
        self._readings += 1
        if self._readings == 1:
            self._first_reading = self._last_reading
        if self._readings > MANY_READINGS:
            return self._spend(1e-3)
        if self._readings > POLLS and before > self._first_reading + LONG_STEP:
            return self._spend(self._last_reading - before)
        return self._spend(READING)

    def _spend(self, seconds: float) -> float:
        """Puts the peer's clock forward, and returns the time that it shows then."""
        ahead = _offsets[self._pump].ahead
        ahead[self._peer] = ahead.get(self._peer, 0.0) + seconds
        return self._now() + ahead[self._peer]


class _StandIn:
    """Takes the place of the function ``name`` of ``module``.

    It is an object, because a function would become a method when a class keeps it."""

    def __init__(self, module: ModuleType, name: str) -> None:
        self.module, self.name, self.real = module, name, getattr(module, name)
        update_wrapper(self, self.real)

    def __call__(self, *arguments: Any, **named: Any) -> Any:
        functions = _current_step.functions
        if functions is None or not functions.serves(sys._getframe(1).f_globals.get("__name__", "")):
            return self.real(*arguments, **named)
        provider = functions if self.module is time else functions.random
        return getattr(provider, self.name)(*arguments, **named)

    def __reduce__(self) -> tuple[Any, ...]:
        return _real, (self.module.__name__, self.name)


def _real(module: str, name: str) -> Any:
    """Returns the function that a pickled stand-in becomes."""
    return getattr(sys.modules[module], name)


class _CurrentStep(threading.local):
    functions: TimeAndRandom | None = None  # of the app that takes a step on this thread


_current_step: Final = _CurrentStep()
_lock: Final = threading.Lock()
_running_steps = 0  # on all threads; the stand-ins stay in place while there is one
_stand_ins: Final = [
    *[_StandIn(time, name) for name in ("time", "time_ns", "monotonic", "monotonic_ns", "sleep")],
    *[_StandIn(random, name) for name in random.__all__ if hasattr(random.Random, name)],
]
# Looked up once, since each step goes through them twice.
_places: Final = [(vars(stand_in.module), stand_in.name, stand_in.real, stand_in) for stand_in in _stand_ins]


def _install_stand_ins() -> None:
    global _running_steps
    with _lock:
        _running_steps += 1
        for namespace, name, real, stand_in in _places:
            if namespace[name] is real:  # a mock of the user's stays
                namespace[name] = stand_in


def _remove_stand_ins() -> None:
    global _running_steps
    with _lock:
        _running_steps -= 1
        if _running_steps:
            return
        for namespace, name, real, stand_in in _places:
            if namespace[name] is stand_in:
                namespace[name] = real
