"""Finds where users' code reads the real time or real random numbers, which the simulation does not control.

Python calls a profile function before each call of a built-in one. So this sees what is really called, under any name
and in any library."""

from __future__ import annotations

import dis
import gc
import random
import sys
import time
from collections.abc import Sequence
from contextlib import suppress
from copy import deepcopy
from datetime import date
from types import FrameType
from typing import Any, Final, NamedTuple

from groupkit.raft.machine import Context, StateMachine
from groupkit.runtime.apps import time_and_random

CLOCKS: Final = ("time", "monotonic", "perf_counter", "clock_gettime")  # of the module time, also with "_ns"
# These functions of the module time read the clock if they are called with so many arguments.
NOW_BY_DEFAULT: Final = {"strftime": 1, "localtime": 0, "gmtime": 0, "ctime": 0, "asctime": 0}
SLEEP: Final = "time.sleep"
# What these packages read does not reach the code that calls them.
IGNORED_PACKAGES: Final = ("logging", "importlib", "ipykernel", "IPython", "threading", "concurrent", "warnings")


class RealCall(NamedTuple):
    """A call of ``function``, such as "time.time", from the function ``caller`` of ``module``."""

    function: str
    module: str
    caller: str


class RealCalls:
    """A context manager that notes which calls of this thread use real ``clocks`` or real random numbers (``draws``).

    It notes nothing while a profiler runs, since that could not be put back.
    """

    def __init__(self) -> None:
        self.clocks: dict[RealCall, None] = {}  # ordered sets
        self.draws: dict[RealCall, None] = {}
        self._depth = 0

    def __enter__(self) -> None:
        self._depth += 1
        if sys.getprofile() is None:
            sys.setprofile(self._profile)

    def __exit__(self, *error: object) -> None:
        self._depth -= 1
        if not self._depth and sys.getprofile() == self._profile:
            sys.setprofile(None)

    def _profile(self, frame: FrameType, event: str, function: Any) -> None:
        if event != "c_call":
            return
        if name := _clock_name(function, frame):
            calls = self.clocks
        elif name := _random_name(function):
            calls = self.draws
        else:
            return
        while name == SLEEP and frame.f_globals is vars(time_and_random) and frame.f_back is not None:
            frame = frame.f_back  # the stand-in sleeps for its caller
        if _is_for_user(frame):
            _, _, caller = frame.f_code.co_qualname.rpartition(">.")  # without "outer.<locals>."
            calls[RealCall(name, frame.f_globals.get("__name__", ""), caller)] = None


def _clock_name(function: Any, caller: FrameType) -> str:
    """Returns the name of ``function``, such as "time.time", if this call uses the real time; else ""."""
    owner = function.__self__
    if owner is time:
        name = function.__name__
        if name in NOW_BY_DEFAULT:
            return f"time.{name}" if _arguments_given(caller) == NOW_BY_DEFAULT[name] else ""
        return f"time.{name}" if name.removesuffix("_ns") in (*CLOCKS, "sleep") else ""
    if isinstance(owner, type) and issubclass(owner, date) and function.__name__ in ("now", "utcnow", "today"):
        return f"{owner.__name__}.{function.__name__}"
    return ""


def _arguments_given(caller: FrameType) -> int | None:
    """Returns the number of arguments in the call that ``caller`` is making; None for ``f(*arguments)``."""
    operation, count = caller.f_code.co_code[caller.f_lasti : caller.f_lasti + 2]
    return count if dis.opname[operation] in ("PRECALL", "CALL") else None


def _random_name(function: Any) -> str:
    """Returns the name of ``function``, such as "os.urandom", if it draws real random numbers; else ""."""
    if function.__self__ is _MODULE_GENERATOR:
        return f"random.{function.__name__}"
    return "os.urandom" if function.__name__ == "urandom" else ""


_MODULE_GENERATOR: Final = random.random.__self__  # type: ignore[attr-defined]  # behind the functions of ``random``


def _is_for_user(caller: FrameType) -> bool:
    """Whether a call serves the user's code, and not groupkit, asyncio, an ignored package or the garbage collector."""
    if _package(caller) in ("groupkit", "groupkit_widgets", "asyncio"):
        return False
    gc_callbacks = [getattr(callback, "__code__", None) for callback in gc.callbacks]
    frame: FrameType | None = caller
    while frame is not None and _package(frame) != "groupkit":
        if _package(frame) in IGNORED_PACKAGES or frame.f_code.co_name == "__del__" or frame.f_code in gc_callbacks:
            return False
        frame = frame.f_back
    return True


def _package(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]


def real_clock_warnings(calls: RealCalls) -> list[str]:
    """Returns a warning for each function of the real clock that apps have called."""
    first_calls = {call.function: call for call in reversed(calls.clocks)}
    return [_app_warning(call) for _, call in sorted(first_calls.items())]


def _app_warning(call: RealCall) -> str:
    way_out = (
        "this storm has not tested what depends on it. In an app, write 'import time' and call time.time(); in the "
        "check of setup, read cluster.clock.now"
    )
    if call.function == SLEEP:
        way_out = "no virtual time passes meanwhile. Use await asyncio.sleep(seconds)"
    return f"{call.caller} in {call.module} uses {call.function}(), which is not simulated: {way_out}"


def read_by_apply(machine: StateMachine, commands: Sequence[Any]) -> str:
    """Returns a warning if ``machine.apply`` uses the real time or real random numbers for these commands; else "".

    A comparison of replicas seldom shows this mistake: they all run within the same second of real time.
    """
    context, copies, calls = Context(), deepcopy(commands), RealCalls()
    with calls:
        for index, command in enumerate(copies, 1):
            context._index, context._term = index, 1
            with suppress(Exception):  # the group may never have committed the commands in this order
                machine.apply(command, context)
    functions = [call.function for call in (*calls.clocks, *calls.draws) if call.function != SLEEP]
    if not functions:
        return ""
    return (
        f"{type(machine).__name__}.apply calls {functions[0]}(), which gives another value on each real server and "
        "after each restart: let the client put the value into the command"
    )
