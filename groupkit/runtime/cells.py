"""Finds the futures for which the running cell of a notebook waits."""

from __future__ import annotations

import asyncio
from contextvars import Context, copy_context
from typing import TYPE_CHECKING, Any

from groupkit.runtime.internals import awaited_by, awaited_functions, callbacks_of
from groupkit.runtime.interrupts import jupyter_shell
from groupkit.runtime.loop import in_script, sync_waits

if TYPE_CHECKING:
    from groupkit.runtime.futures import Wait
    from groupkit.runtime.pump import Pump


def waits_of_cell(pump: Pump) -> tuple[list[Wait[Any]], Context]:
    """The futures that keep the running cell from ending, and the context in which output appears below that cell.

    Those of tasks in the background are left out. Outside Jupyter there are no cells, and all futures count."""
    waits, shell = list(pump.awaited), jupyter_shell()
    if shell is None or in_script():
        return waits, copy_context()
    function = "_wait" if pump.loop in sync_waits else "run_cell_async"  # of run_sync, or of IPython
    for task in asyncio.all_tasks(pump.loop):
        if function in awaited_functions(task.get_coro()) and (future := awaited_by(task)) is not None:
            context = next((context for call, context in callbacks_of(future) if _task_of(call) is task), None)
            if context is not None:
                cell = _request(shell, context)
                return [wait for wait in waits if _holds_up(wait, task, shell, cell)], context.copy()
    return [], copy_context()


def _holds_up(future: Any, task: asyncio.Task[Any], shell: Any, cell: object) -> bool:
    """Whether ``task``, which runs the request ``cell``, awaits ``future``: directly, or through other tasks."""
    for call, context in callbacks_of(future):
        waiting = _task_of(call)
        if waiting is not None:
            if waiting is task or _holds_up(waiting, task, shell, cell):
                return True
        elif _combines(call) and _request(shell, context) == cell:
            return True
    return False


def _combines(callback: object) -> bool:
    """Whether it belongs to gather, wait or a TaskGroup. These do not show who awaits them, only their context."""
    return str(getattr(getattr(callback, "func", callback), "__module__", "")).startswith("asyncio")


def _task_of(callback: object) -> asyncio.Task[Any] | None:
    owner: Any = getattr(callback, "__self__", None)
    return owner if hasattr(owner, "get_coro") else None  # nest-asyncio replaces the class Task


def _request(shell: Any, context: Context) -> object:
    """The message that made the kernel run the code of ``context``."""
    return context.copy().run(getattr(shell, "get_parent", dict[str, Any])).get("header")
