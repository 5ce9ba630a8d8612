"""In a notebook, shows the exception of a task that has used groupkit, below the cell that started the task.

asyncio logs an unread exception only when its task is collected, and that output may belong to no cell. So a task dies
in silence, and a label that it has kept up to date goes on showing an old value.

1. A network in a notebook calls ``follow_current_task`` at users' calls and awaits (``Pump.note_call``).
2. When a followed task fails, other tasks get ``GRACE`` seconds to read its exception.
3. If a cell runs then, it may still await the task. So the report waits for the end of that cell.
4. An exception that is still unread is logged, once, even if it has ended many tasks. No cell fails, and a later
   ``await`` still raises it.

These failures are not shown:

- A task fails before its first call of a cluster, a group or a clock. A call with a missing argument does not count,
  since Python refuses it. Nor does the use of a value, such as a status or a timeline.
- A ``gather`` or an outer task begins to wait for a task that is followed already. It reads the exception, and asyncio
  has no public way to find it.
- A ``gather`` that has ended with one exception reads the later ones of its tasks.
"""

from __future__ import annotations

import asyncio
import logging
import weakref
from functools import partial
from typing import Any, Final

from groupkit.cluster.errors import CommandError, GroupTerminated, QueryError
from groupkit.cluster.widget_callbacks import GRACE
from groupkit.runtime import asyncio_internals
from groupkit.runtime.apps.context import current_app
from groupkit.runtime.notebook import cells

# Faults and the end of a cluster cause these in right programs, which often read them in a later cell.
EXPECTED_ERRORS: Final = (CommandError, TimeoutError, GroupTerminated)
SHOWN: Final = "_groupkit_shown"  # marks a logged exception; built-in exceptions cannot be in a ``WeakSet``

_followed: Final[weakref.WeakSet[asyncio.Future[Any]]] = weakref.WeakSet()
_log = logging.getLogger("groupkit")


def follow_current_task() -> None:
    """Makes sure that a failure of the running task is shown. The tasks of apps have their own reports."""
    try:
        task = asyncio.current_task()
    except RuntimeError:  # no event loop runs in this thread
        return
    if task is None or task in _followed or current_app.get() is not None:
        return

    # A ``gather`` or an outer task reads the exception only to fail with it, and then hides it in the same way.
    on_done = partial(_report_later_if_failed, cells.current_cell())
    for future in [task, *asyncio_internals.all_waiting_for(task)]:
        if future not in _followed:
            _followed.add(future)
            future.add_done_callback(on_done)


def _report_later_if_failed(cell: cells.Cell, future: asyncio.Future[Any]) -> None:
    if asyncio_internals.has_unread_exception(future) and _is_unexpected(asyncio_internals.exception_of(future)):
        future.get_loop().call_later(GRACE, _report_between_cells, cell, future)


def _is_unexpected(error: BaseException) -> bool:
    if isinstance(error, BaseExceptionGroup):
        return any(map(_is_unexpected, error.exceptions))
    if isinstance(error, QueryError):
        return error.__cause__ is not None  # The user's machine has raised the cause. Otherwise a fault is to blame.
    # A cancellation and the stop button raise no ``Exception``.
    return isinstance(error, Exception) and not isinstance(error, EXPECTED_ERRORS)


def _report_between_cells(cell: cells.Cell, future: asyncio.Future[Any]) -> None:
    if not asyncio_internals.has_unread_exception(future):
        return  # Its traceback would keep the task's clusters in memory until the cell ends.

    running = cells.running_cell()
    if running is None:
        _log_if_unread(cell, future)
    else:
        running.at_end[partial(_log_if_unread, cell, future)] = None


def _log_if_unread(cell: cells.Cell, future: asyncio.Future[Any]) -> None:
    if not asyncio_internals.has_unread_exception(future):
        return

    error = future.exception()  # This marks it as read, so asyncio does not log it again.
    if SHOWN not in vars(error):  # An error of the simulation ends all tasks that wait.
        vars(error)[SHOWN] = True
        cell.run(partial(_log.error, "a task in the background has failed", exc_info=error))
