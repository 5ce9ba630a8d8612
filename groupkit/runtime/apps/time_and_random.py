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

from groupkit.runtime.futures import current_app

if TYPE_CHECKING:
    from groupkit.runtime.pump import Pump

KEEP_REAL: Final = ("asyncio", "groupkit", "groupkit_widgets", "ipykernel", "logging")  # packages
# Each reading of the clock takes time, so that a busy wait ends.
READING: Final = 1e-6  # s
MANY_READINGS: Final = 100_000  # in one step; each further one takes a millisecond
LONG_STEP: Final = 1.0  # s of wall time; a step that still polls the clock after that has the real speed
POLLS: Final = 10  # readings in one step
FRACTION: Final = 0.123457  # of the first second. Not 0: str(datetime) leaves that out, and parsers expect it


class _Clocks:
    """The clocks of the peers of one network. They begin at the real time, so a deadline from outside an app is of use.

    ``time`` is rounded up, so that ``int(time.time())`` changes at the same moments in each run. ``ahead``: by peer,
    the seconds that its readings and blocking sleeps have taken."""

    def __init__(self, now: float) -> None:
        self.time = math.ceil(time.time() - now - FRACTION) + FRACTION
        self.monotonic = time.monotonic() - now
        self.ahead: dict[str, float] = {}


_clocks: Final[weakref.WeakKeyDictionary[Pump, _Clocks]] = weakref.WeakKeyDictionary()


class TimeAndRandom:
    """The functions of both modules for one app on ``peer``, whose clock is ``now``."""

    def __init__(self, pump: Pump, peer: str, now: Callable[[], float]) -> None:
        self.random = pump.world.seeds.stream(f"apps on {peer}")
        self._pump, self._peer, self._now = pump, peer, now
        self._readings = 0  # in this step
        self._first_reading = self._last_reading = 0.0  # wall time

    def call(self, function: Callable[..., Any], *arguments: Any) -> Any:
        """Call ``function``, which is one step of the app."""
        if self._pump not in _clocks:
            _clocks[self._pump] = _Clocks(self._pump.world.now)
        outer, self._readings = _thread.functions, 0
        _acquire()
        try:
            _thread.functions = self
            return function(*arguments)
        finally:
            _thread.functions = outer
            _release()

    def serves(self, module: str) -> bool:
        """Whether a call from ``module`` is one of the app. A state machine's ``apply`` may run inside a step."""
        if current_app.get() is None or self._pump.world.busy:
            return False
        return module.partition(".")[0] not in KEEP_REAL

    def time(self) -> float:
        """As in the module."""
        return _clocks[self._pump].time + self._read()

    def time_ns(self) -> int:
        """As in the module."""
        return round(self.time() * 1e9)

    def monotonic(self) -> float:
        """As in the module."""
        return _clocks[self._pump].monotonic + self._read()

    def monotonic_ns(self) -> int:
        """As in the module."""
        return round(self.monotonic() * 1e9)

    def sleep(self, seconds: float) -> None:
        """It blocks for real, and no virtual time passes. But an app may wait so for its clock."""
        time.sleep(seconds)
        self._spend(seconds)

    def _read(self) -> float:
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
        """Put the peer's clock forward. Returns what it shows then."""
        ahead = _clocks[self._pump].ahead
        ahead[self._peer] = ahead.get(self._peer, 0.0) + seconds
        return self._now() + ahead[self._peer]


class _StandIn:
    """Takes the place of the function ``name`` of ``module``. It is no function, which would become a method when a
    class keeps it."""

    def __init__(self, module: ModuleType, name: str) -> None:
        self.module, self.name, self.real = module, name, getattr(module, name)
        update_wrapper(self, self.real)

    def __call__(self, *arguments: Any, **named: Any) -> Any:
        own = _thread.functions
        if own is None or not own.serves(sys._getframe(1).f_globals.get("__name__", "")):
            return self.real(*arguments, **named)
        return getattr(own if self.module is time else own.random, self.name)(*arguments, **named)

    def __reduce__(self) -> tuple[Any, ...]:
        return _real, (self.module.__name__, self.name)


def _real(module: str, name: str) -> Any:
    return getattr(sys.modules[module], name)


class _Thread(threading.local):
    functions: TimeAndRandom | None = None  # of the app that takes a step


_thread: Final = _Thread()
_lock: Final = threading.Lock()
_steps = 0  # that are running, on all threads
_stand_ins: Final = [
    *[_StandIn(time, name) for name in ("time", "time_ns", "monotonic", "monotonic_ns", "sleep")],
    *[_StandIn(random, name) for name in random.__all__ if hasattr(random.Random, name)],
]
_places: Final = [(vars(one.module), one.name, one.real, one) for one in _stand_ins]


def _acquire() -> None:
    global _steps
    with _lock:
        _steps += 1
        for names, name, real, stand_in in _places:
            if names[name] is real:  # a mock of the user's stays
                names[name] = stand_in


def _release() -> None:
    global _steps
    with _lock:
        _steps -= 1
        for names, name, real, stand_in in () if _steps else _places:
            if names[name] is stand_in:
                names[name] = real
