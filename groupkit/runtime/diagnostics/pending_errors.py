"""Keeps an error until the main task has received it, so that a failed run cannot pass in silence.

``errors.py`` hands an error, such as that of a failed app, to the futures that are awaited. But such a future may be
dropped, or a client in the background may catch the error. So it is also kept as a ``PendingError``. If it is
still pending at the end of ``run``, of a test or of ``async with``, it is raised there.

How it works
------------
The *main tasks* are those of ``run`` and ``run_sync``, and in a script the task that made the network. Where there is
none, as in a notebook, every task counts.

asyncio does not report which task has received an exception. But each ``raise`` adds the frames that the exception
passes to its traceback. So an error was received if its traceback has a frame of a main task:

1. Before futures get the error, ``track_delivery`` notes the present traceback and the frames of the main tasks.
2. The property ``error`` compares the traceback with these whenever it is read.
3. The next task that raises the same error replaces its traceback. So the comparison also runs directly after the next
   step of each main task, as a callback of the future that it awaits.

What always holds
-----------------
- An error that was received or forgotten never becomes pending again, and its ``PendingError`` holds no frames.
- Each ``PendingError`` is listed by the innermost ``pending_errors()`` block only, or else by the running test.
"""

from __future__ import annotations

import asyncio
import sys
import weakref
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial
from traceback import walk_stack, walk_tb
from types import FrameType
from typing import Any, Final

from groupkit.runtime import asyncio_internals
from groupkit.runtime.diagnostics import seed_run

# The list of the innermost ``pending_errors()`` block.
_collected: ContextVar[list[PendingError] | None] = ContextVar("groupkit_pending_errors", default=None)
main_tasks: Final[weakref.WeakSet[Any]] = weakref.WeakSet()  # the tasks of ``run`` and ``run_sync``


def mains_of(creator: asyncio.Task[Any] | None) -> set[asyncio.Task[Any]]:
    """Returns the main tasks of the running loop that have not ended. ``creator`` is the task that made the network."""
    tasks = asyncio.all_tasks() if asyncio_internals.running_loop() else set()
    return {task for task in tasks if task is creator or task in main_tasks}


class PendingError:
    """An error that is pending until it is raised in a main task."""

    def __init__(self, error: BaseException) -> None:
        # None as soon as it is known to be received, or is forgotten.
        self._error: BaseException | None = error
        # The error's traceback before the last delivery. If the error has another one now, it was raised since.
        self._traceback = error.__traceback__
        # The frames of the main tasks at the last delivery. If there are none, a raise in any task counts.
        self._main_frames: set[FrameType] = set()
        errors = _collected.get()
        if errors is None and seed_run.running is not None:
            errors = seed_run.running.errors
        if errors is not None:
            still_pending = [other for other in errors if other.error is not None]
            errors[:] = [*still_pending, self]

    @property
    def error(self) -> BaseException | None:
        """The error while it is pending; None after a main task has received it, or after ``forget``."""
        error = self._error
        if error is None or error.__traceback__ is self._traceback:
            return error
        if not self._main_frames or self._raised_in_main_task(error):
            self.forget()
        return self._error

    def track_delivery(self, error: BaseException, creator: asyncio.Task[Any] | None) -> None:
        """Prepares to notice whether a main task receives ``error``, which futures are about to get.

        ``error`` is the pending error, or a later one of the same network: either shows that the run has failed.
        ``creator`` is the task that made the network."""
        if self.error is None:
            return
        tasks = asyncio.all_tasks() if asyncio_internals.running_loop() else set()
        mains = mains_of(creator)
        self._traceback = self.error.__traceback__
        self._main_frames.clear()
        for task in mains:
            self._main_frames.update(asyncio_internals.frames_of(task.get_coro()))
            if task is asyncio.current_task():
                # Its frames are on the stack. Those that are in the traceback already would prove nothing.
                self._main_frames.update(frame for frame, _ in walk_stack(sys._getframe()))
                self._main_frames.difference_update(frame for frame, _ in walk_tb(error.__traceback__))
        # A TaskGroup raises the errors of its tasks without adding to their tracebacks, so watch these tasks, too.
        grouped = [task for task in tasks if asyncio_internals.parent_of(task) in mains]
        for future in [*map(asyncio_internals.awaited_by, mains), *grouped]:
            if future is not None:
                future.add_done_callback(partial(self._check_received, error))

    def _check_received(self, error: BaseException, future: asyncio.Future[Any]) -> None:
        """Forgets the pending error if ``future``, which a main task has awaited, has brought ``error`` to it."""
        if asyncio_internals.exception_of(future) is error or self._raised_in_main_task(error):
            self.forget()

    def _raised_in_main_task(self, error: BaseException) -> bool:
        return any(frame in self._main_frames for frame, _ in walk_tb(error.__traceback__))

    def forget(self) -> None:
        """Drops the error, so that it is not pending any more."""
        self._error = self._traceback = None
        self._main_frames.clear()


@contextmanager
def pending_errors() -> Iterator[list[PendingError]]:
    """Collects each ``PendingError`` that arises inside the block. A block further out does not get them."""
    errors: list[PendingError] = []
    token = _collected.set(errors)
    try:
        yield errors
    finally:
        _collected.reset(token)


def raise_first(errors: Sequence[PendingError]) -> None:
    """Raises the first of these errors that is still pending."""
    for pending in errors:
        if pending.error is not None:
            raise pending.error
