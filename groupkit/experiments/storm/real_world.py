"""Finds where users' code reads the real time or real random numbers, which the simulation does not control."""

from __future__ import annotations

import random
import sys
from collections.abc import Sequence
from contextlib import suppress
from copy import deepcopy
from datetime import date
from types import FrameType
from typing import Any, Final

from groupkit.raft.machine import Context, StateMachine

CLOCKS: Final = ("time", "monotonic", "perf_counter", "clock_gettime")  # of the module time, also with "_ns"


def clock_name(function: Any) -> str:
    """Such as "time.time" for a function that reads the real time; else ""."""
    name, owner = getattr(function, "__name__", ""), getattr(function, "__self__", None)
    if owner is sys.modules["time"] and name.removesuffix("_ns") in CLOCKS:
        return f"time.{name}"
    if isinstance(owner, type) and issubclass(owner, date) and name in ("now", "utcnow", "today"):
        return f"{owner.__name__}.{name}"
    return ""


def _random_name(function: Any) -> str:
    if getattr(function, "__self__", None) is random.random.__self__:  # type: ignore[attr-defined]
        return f"random.{function.__name__}"
    return "os.urandom" if function.__name__ == "urandom" else ""


def read_by_apply(machine: StateMachine, commands: Sequence[Any]) -> str:
    """A warning if ``apply`` does so for these commands, also through other functions; else "".

    Replicas seldom show it by a difference: they all run within the same second of real time."""
    if sys.getprofile() is not None:  # a profiler is running, and could not be put back
        return ""
    context, copies = Context(), deepcopy(commands)
    found: list[str] = []

    def watch(frame: FrameType, event: str, function: Any) -> None:
        if event == "c_call" and (name := clock_name(function) or _random_name(function)) and _is_of_apply(frame):
            found.append(name)

    try:
        sys.setprofile(watch)
        for index, command in enumerate(copies, 1):
            context._index, context._term = index, 1
            with suppress(Exception):  # the group may never have committed the commands in this order
                machine.apply(command, context)
    finally:
        sys.setprofile(None)
    if not found:
        return ""
    return (
        f"{type(machine).__name__}.apply calls {found[0]}(), which gives another value on each real server and after "
        "each restart: let the client put the value into the command"
    )


def _is_of_apply(frame: FrameType | None) -> bool:
    """False inside logging, imports and finalizers, which do not give the value to the machine."""
    while frame is not None and frame.f_code is not read_by_apply.__code__:
        package = frame.f_globals.get("__name__", "").partition(".")[0]
        if package in ("logging", "importlib", "ipykernel") or frame.f_code.co_name == "__del__":
            return False
        frame = frame.f_back
    return True
