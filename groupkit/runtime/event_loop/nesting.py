"""Works beside nest-asyncio, which lets an event loop run inside one of its own callbacks.

Users apply it at any time, before or after they import groupkit. It comes as two packages: ``nest_asyncio``, which is
no longer maintained, and its successor ``nest_asyncio2``. This file has the private names of both that groupkit uses.
"""

from __future__ import annotations

import asyncio
import sys
import traceback
from types import FrameType, FunctionType
from typing import Any, Final

from groupkit.internal.borrowed import PrivateNameGuard

AWAITED: Final = "f"  # the local variable in which nest-asyncio's ``run_until_complete`` keeps its future
# A ``PrivateNameGuard`` gives up a feature if a library lacks a private name. Its text says what users lose then. A
# "nested wait" is ``run_until_complete`` inside a running loop; "hints" say why a wait does not end.
_LOSS: Final = "a nested wait gets no hints, and only run_sync lets virtual time pass in it"
NESTED: Final = {name: PrivateNameGuard(name, _LOSS) for name in ("nest_asyncio", "nest_asyncio2")}
HIDDEN_TASKS: Final = PrivateNameGuard(
    "Python", "after nest_asyncio.apply(), apps and timeouts may not find their task"
)


def apply(loop: asyncio.AbstractEventLoop) -> None:
    """Allows nested runs of ``loop``, unless the user has done so."""
    if not can_nest(loop):
        try:
            import nest_asyncio2 as nest
        except ImportError:
            import nest_asyncio as nest
        nest.apply(loop)
        guard = NESTED[nest.__name__]
        with guard:
            if guard.needs(loop, "_nest_patched") and AWAITED not in loop.run_until_complete.__code__.co_varnames:
                guard.lose(f"the variable {AWAITED} of run_until_complete is gone")
    show_tasks()


def can_nest(loop: asyncio.AbstractEventLoop) -> bool:
    """Whether nest-asyncio is applied to ``loop``."""
    return hasattr(loop, "_nest_patched")


# -- what a nested run waits for


def nested_wait() -> Any:
    """Returns the future for which nest-asyncio runs the event loop around this call, the innermost one; or None."""
    frames = (frame for frame, _ in traceback.walk_stack(sys._getframe()))
    return next((frame.f_locals.get(AWAITED) for frame in frames if _is_nested_run(frame)), None)


def called_by_nested_run() -> bool:
    """Whether nest-asyncio's ``run_until_complete`` has called the caller, with only asyncio in between.

    This counts only until ``run_until_complete`` has set its variable ``AWAITED``. After that it runs the loop, and is
    on the stack of every callback, also of those that have nothing to do with its future."""
    frames = (frame for frame, _ in traceback.walk_stack(sys._getframe(2)))
    caller = next((frame for frame in frames if not str(frame.f_globals.get("__name__")).startswith("asyncio")), None)
    return caller is not None and _is_nested_run(caller) and AWAITED not in caller.f_locals


def _is_nested_run(frame: FrameType) -> bool:
    module = str(frame.f_globals.get("__name__"))
    return frame.f_code.co_name == "run_until_complete" and module.startswith("nest_asyncio")


# -- nest_asyncio on Python 3.14

_may_hide_tasks = sys.version_info >= (3, 14)


def show_tasks() -> None:
    """Lets ``asyncio.current_task`` and ``all_tasks`` find the tasks again, if ``nest_asyncio`` has hidden them.

    asyncio has two ``Task`` classes, one in C and one in Python, and ``nest_asyncio`` switches to the one in Python.
    From Python 3.14 on, the two functions find only tasks of the C class. So apps (users' coroutines on peers), ``run``
    and ``asyncio.timeout`` would find no task at all. The replacements below look for both classes."""
    global _may_hide_tasks
    tasks: Any = asyncio.tasks
    if not _may_hide_tasks or not isinstance(tasks.Task.get_coro, FunctionType):  # the class is still the one in C
        return
    _may_hide_tasks = False
    if not HIDDEN_TASKS.needs(tasks, "_py_current_task", "_py_all_tasks"):
        return
    current_in_c, all_in_c = tasks.current_task, tasks.all_tasks

    def current_task(loop: asyncio.AbstractEventLoop | None = None) -> Any:
        return tasks._py_current_task(loop) or current_in_c(loop)

    def all_tasks(loop: asyncio.AbstractEventLoop | None = None) -> Any:
        return tasks._py_all_tasks(loop) | all_in_c(loop)

    for module in (asyncio, tasks):
        vars(module).update(current_task=current_task, all_tasks=all_tasks)
