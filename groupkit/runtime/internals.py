"""Questions that only private names of asyncio can answer."""

from __future__ import annotations

from collections.abc import Callable
from contextvars import Context
from types import ModuleType
from typing import Any


def callbacks_of(future: Any) -> list[tuple[Callable[..., object], Context]]:
    """What ``future`` calls when it is done, each with its context."""
    return list(future._callbacks or ())


def awaited_by(task: Any) -> Any:
    """The future that ``task`` awaits; None if it is about to run."""
    return task._fut_waiter


def may_stay_pending(task: Any) -> None:
    """Let ``task`` be collected without the message "Task was destroyed but it is pending"."""
    task._log_destroy_pending = False


def awaited_functions(coroutine: Any, module: ModuleType | None = None) -> list[str]:
    """The names of the functions in which ``coroutine`` is suspended; with ``module``, only those of that module."""
    names = []
    while (code := getattr(coroutine, "cr_code", None)) is not None:
        if module is None or code.co_filename == module.__file__:
            names.append(code.co_name)
        coroutine = coroutine.cr_await
    return names
