"""Shows the failures of a widget's callback below the cell that made the widget.

A callback cannot await its writes and tasks, and JupyterLab drops the exceptions of ``on_click`` and ``observe``.
"""

from __future__ import annotations

import asyncio
import logging
import sys
import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any, Final

from groupkit.runtime import asyncio_internals
from groupkit.runtime.event_loop import nesting
from groupkit.runtime.event_loop.runner import in_script
from groupkit.runtime.futures import Wait, on_new_wait
from groupkit.runtime.notebook import cells, kernels
from groupkit.runtime.notebook.interrupts import jupyter_shell

GRACE: Final = 0.1  # seconds of wall time in which a task that awaits a failed future takes its error
_log = logging.getLogger("groupkit")


def prepare_kernel() -> None:
    """Called by ``import groupkit``, and not later: a callback may make the first cluster."""
    shell = jupyter_shell()
    if shell is not None:
        cells.follow_cells(shell)
        kernels.adapt(shell.kernel, cells.note_widget, _callback)


@contextmanager
def _callback(comm: Any) -> Iterator[None]:
    nesting.show_tasks()
    tasks, earlier_error, own_task = asyncio.all_tasks(), getattr(sys, "last_value", None), asyncio.current_task()
    waits: list[Wait[Any]] = []

    def note(wait: Wait[Any]) -> None:  # tasks inherit this function with their context
        if running and not in_script() and asyncio_internals.running_loop() and asyncio.current_task() is own_task:
            waits.append(wait)

    running, token = True, on_new_wait.set(note)
    try:
        with cells.callback_of(comm) as cell:
            yield
    finally:
        running = False
        on_new_wait.reset(token)
    for wait in waits:
        wait.when_done(partial(_ended, cell))
    waits.clear()
    started = asyncio.all_tasks() - tasks
    for future in started.union(*map(asyncio_internals.gathers_of, started)):
        future.add_done_callback(partial(_ended, cell))
    for task in started:
        _print_below(cell, task)
    error = getattr(sys, "last_value", None)  # IPython sets it when it prints a traceback
    if error not in (None, earlier_error) and _modules(error)[:1] == ["ipywidgets.widgets.widget"]:  # not an Output
        _show_traceback(cell, "the callback of a widget", error)


def _print_below(cell: cells.Cell, task: asyncio.Task[Any]) -> None:
    """Let a task of the notebook's code answer the request of ``cell``. The page has stopped listening for answers to
    the click, so its output would be lost, also that in ``with output:``."""
    frame, context = getattr(task.get_coro(), "cr_frame", None), asyncio_internals.next_context(task)
    if context is not None and frame is not None and frame.f_globals.get("__name__") == "__main__":
        for variable, value in cell.context.items():
            if "parent" in variable.name:  # ipykernel's
                context.run(variable.set, value)


def _ended(cell: cells.Cell, future: asyncio.Future[Any]) -> None:
    from groupkit.cluster.errors import GroupTerminated

    error = asyncio_internals.exception_of(future)
    if error is not None and not isinstance(error, GroupTerminated):
        future.get_loop().call_later(GRACE, _show_unless_taken, cell, future, error)


def _show_unless_taken(cell: cells.Cell, future: asyncio.Future[Any], error: BaseException) -> None:
    if isinstance(future, Wait):
        if error.__traceback__ is None:  # no await has raised it
            text = "%s, called by a widget, has failed: %s: %s"
            cell.run(_log.error, text, future.what, type(error).__name__, error)
    elif asyncio_internals.has_unread_exception(future) and _show_traceback(
        cell, "a task that a widget started", error
    ):
        future.exception()  # or asyncio would log it, too


def _show_traceback(cell: cells.Cell, what: str, error: Any) -> bool:
    """Show an error that has passed the notebook's code or groupkit. False for those of other libraries' widgets."""
    users = any(name == "__main__" or name.startswith("groupkit") for name in _modules(error))
    if users:
        frames = error.__traceback__
        while frames.tb_frame.f_globals.get("__name__", "").startswith(("ipywidgets", "traitlets", "contextlib")):
            frames = frames.tb_next
        cell.run(partial(_log.error, "%s has failed", what, exc_info=(type(error), error, frames)))
    return users


def _modules(error: Any) -> list[str]:
    return [frame.f_globals.get("__name__", "") for frame, _ in traceback.walk_tb(error.__traceback__)]
