"""Reports the exceptions of a notebook's background tasks, below the cell that started each task.

asyncio logs an unretrieved exception only when its task is garbage-collected, and that output may not belong to any
cell. Without this module, a task could die silently, while a label that it was updating keeps showing an old value.
Only tasks that have used groupkit are covered:

1. In a notebook, a network calls ``follow_current_task`` when user code calls or awaits it (``Pump.note_call``). From
   then on, the current task is *followed*.
2. When a followed task fails, other tasks get ``GRACE`` seconds to retrieve its exception.
3. If a cell is running at that point, it may still await the task, so the report is postponed until the cell ends.
4. If the exception still has not been retrieved, it is logged. This happens only once, even if the same exception ended
   many tasks. No cell fails, and awaiting the task later still raises the exception.

Failures are not shown in these cases:

- The task fails before its first call on a cluster, a group or a clock. A call with a missing argument does not count,
  because Python rejects it before groupkit sees it. Neither does using a value such as a status or a timeline.
- A ``gather`` or an outer task starts waiting for a task that is already followed. The waiter retrieves the exception,
  and asyncio has no public API for finding the waiter.
- A ``gather`` has already failed with one exception. It then retrieves the later exceptions of its other tasks.
"""

from __future__ import annotations

import asyncio
import logging
import weakref
from functools import partial
from typing import Any, Final

from groupkit.cluster.errors import CommandError, GroupTerminated, QueryError
from groupkit.runtime import asyncio_internals
from groupkit.runtime.apps.context import current_app
from groupkit.runtime.futures import GRACE
from groupkit.runtime.notebook import cells

# A fault or closing a cluster can cause these errors in a correct program, which often retrieves them in a later cell.
EXPECTED_ERRORS: Final = (CommandError, TimeoutError, GroupTerminated)
SHOWN: Final = "_groupkit_shown"  # marks a logged exception; built-in exceptions cannot be in a ``WeakSet``

_followed: Final[weakref.WeakSet[asyncio.Future[Any]]] = weakref.WeakSet()
_log = logging.getLogger("groupkit")


def follow_current_task() -> None:
    """Ensure that a failure of the current task will be shown. The tasks of apps are reported elsewhere."""
    try:
        task = asyncio.current_task()
    except RuntimeError:  # no event loop runs in this thread
        return
    if task is None or task in _followed or current_app.get() is not None:
        return

    # Also follow any ``gather`` or outer task that is waiting for this one. It would retrieve the exception only to
    # fail with it, and its own failure would be just as silent.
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
        # A cause comes from the user's state machine; otherwise a fault is to blame.
        return error.__cause__ is not None
    # Cancellation and the notebook's stop button raise exceptions that do not derive from ``Exception``.
    return isinstance(error, Exception) and not isinstance(error, EXPECTED_ERRORS)


def _report_between_cells(cell: cells.Cell, future: asyncio.Future[Any]) -> None:
    if not asyncio_internals.has_unread_exception(future):
        return  # Holding on to the future would keep the clusters in its traceback alive until the cell ends.

    running = cells.running_cell()
    if running is None:
        _log_if_unread(cell, future)
    else:
        running.at_end[partial(_log_if_unread, cell, future)] = None


def _log_if_unread(cell: cells.Cell, future: asyncio.Future[Any]) -> None:
    if not asyncio_internals.has_unread_exception(future):
        return

    error = future.exception()  # This marks it as retrieved, so asyncio does not log it again.
    if SHOWN not in vars(error):  # One error in the simulation can end every task that is waiting for it.
        vars(error)[SHOWN] = True
        cell.run(partial(_log.error, "a background task failed", exc_info=error))
