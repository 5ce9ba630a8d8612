"""Keeps an error until a main task has received it, so that a failed run cannot pass silently.

``errors.py`` sets an error, such as the failure of an app, on the futures that are being awaited. But such a future may
be discarded, or a background task may catch the error. So the error is also stored as a ``PendingError``. If it is
still pending at the end of ``run``, of a test or of an ``async with`` block, it is raised there.

How it works
------------
The *main tasks* are the tasks of ``run`` and ``run_sync`` and, in a script, the task that created the network. If there
are no main tasks, as in a notebook, it is enough for any task to receive the error.

asyncio does not report which task has received an exception. However, raising an exception adds every frame that it
passes through to its traceback. So a main task has received the error if one of its frames is in the traceback:

1. Before the error is set on any future, ``track_delivery`` saves the current traceback and the main tasks' frames.
2. Whenever the ``error`` property is read, it compares the traceback with these saved values.
3. If another task raises the same error, it replaces the traceback. So the comparison also runs immediately after each
   main task next resumes, from a callback on the future that the task is awaiting.

Invariants
----------
- Once an error has been received or forgotten, it never becomes pending again, and its ``PendingError`` holds no
  references to frames.
- Each ``PendingError`` is collected only by the innermost ``pending_errors()`` block or, if there is none, by the
  running test.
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
main_tasks: Final[weakref.WeakSet[Any]] = weakref.WeakSet()  # The tasks of ``run`` and ``run_sync``.


def mains_of(creator: asyncio.Task[Any] | None) -> set[asyncio.Task[Any]]:
    """Returns the running loop's unfinished main tasks. ``creator`` is the task that created the network."""
    tasks = asyncio.all_tasks() if asyncio_internals.running_loop() else set()
    return {task for task in tasks if task is creator or task in main_tasks}


class PendingError:
    """An error that is pending until it is raised in a main task."""

    def __init__(self, error: BaseException) -> None:
        # Set to None once we know that the error was received, or when it is forgotten.
        self._error: BaseException | None = error
        # The error's traceback before the last delivery. If the traceback has changed, the error has since been raised.
        self._traceback = error.__traceback__
        # The main tasks' frames at the last delivery. If this is empty, it is enough for any task to raise the error.
        self._main_frames: set[FrameType] = set()
        errors = _collected.get()
        if errors is None and seed_run.running is not None:
            errors = seed_run.running.errors
        if errors is not None:
            still_pending = [other for other in errors if other.error is not None]
            errors[:] = [*still_pending, self]

    @property
    def error(self) -> BaseException | None:
        """The error while it is pending, or None once a main task has received it or ``forget`` has been called."""
        error = self._error
        if error is None or error.__traceback__ is self._traceback:
            return error
        if not self._main_frames or self._raised_in_main_task(error):
            self.forget()
        return self._error

    def track_delivery(self, error: BaseException, creator: asyncio.Task[Any] | None) -> None:
        """Starts to watch whether a main task receives ``error``, which is about to be set on futures.

        ``error`` is either the pending error or a later error from the same network. Receiving either one tells the
        user that the run has failed. ``creator`` is the task that created the network.
        """
        if self.error is None:
            return
        tasks = asyncio.all_tasks() if asyncio_internals.running_loop() else set()
        mains = mains_of(creator)
        self._traceback = self.error.__traceback__
        self._main_frames.clear()
        for task in mains:
            self._main_frames.update(asyncio_internals.frames_of(task.get_coro()))
            if task is asyncio.current_task():
                # A running task's frames are on the stack. Exclude those already in the traceback, which prove nothing.
                self._main_frames.update(frame for frame, _ in walk_stack(sys._getframe()))
                self._main_frames.difference_update(frame for frame, _ in walk_tb(error.__traceback__))
        # A TaskGroup raises its tasks' errors without extending their tracebacks, so watch those tasks too.
        grouped = [task for task in tasks if asyncio_internals.parent_of(task) in mains]
        for future in [*map(asyncio_internals.awaited_by, mains), *grouped]:
            if future is not None:
                future.add_done_callback(partial(self._check_received, error))

    def _check_received(self, error: BaseException, future: asyncio.Future[Any]) -> None:
        """Forgets the pending error if a main task has received ``error`` by awaiting ``future``."""
        if asyncio_internals.exception_of(future) is error or self._raised_in_main_task(error):
            self.forget()

    def _raised_in_main_task(self, error: BaseException) -> bool:
        return any(frame in self._main_frames for frame, _ in walk_tb(error.__traceback__))

    def forget(self) -> None:
        """Drops the error, so that it is no longer pending."""
        self._error = self._traceback = None
        self._main_frames.clear()


@contextmanager
def pending_errors() -> Iterator[list[PendingError]]:
    """Collects each ``PendingError`` that is created inside the block. Enclosing blocks do not receive them."""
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
