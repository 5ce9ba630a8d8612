"""Errors that the main task has not received, and violations that no test has read. Neither may pass in silence."""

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
from groupkit.runtime.diagnostics.overlooked_by_tests import unread_violations as unread_violations  # TEMPORARY

_errors: ContextVar[list[PendingError] | None] = ContextVar("groupkit_pending_errors", default=None)
main_tasks: Final[weakref.WeakSet[Any]] = weakref.WeakSet()  # those of ``run`` and ``run_sync``


class PendingError:
    """An error that is pending until it is raised in a main task. It still is if a future that has it is dropped, or if
    a client in the background catches it.

    The main tasks are those of ``run`` and ``run_sync``, and the one that made the network. Where there is none, as in
    a notebook, every task counts. An error was raised in a task if its traceback has a frame of that task."""

    def __init__(self, error: BaseException) -> None:
        self._error: BaseException | None = error
        self._traceback = error.__traceback__  # it grows when the error is raised
        self._frames: set[FrameType] = set()  # of the main tasks
        errors = _errors.get()
        if errors is None and seed_run.running is not None:
            errors = seed_run.running.errors
        if errors is not None:
            errors[:] = [*[other for other in errors if other.error is not None], self]

    def follow(self, error: BaseException, maker: asyncio.Task[Any] | None) -> None:
        """Futures are about to get ``error``: this one, or a later one of the same network."""
        if self.error is None:
            return
        tasks = asyncio.all_tasks() if asyncio_internals.running_loop() else set()
        mains = {task for task in tasks if task is maker or task in main_tasks}
        self._traceback = self.error.__traceback__
        self._frames.clear()
        for task in mains:
            self._frames.update(asyncio_internals.frames_of(task.get_coro()))
            if task is asyncio.current_task():
                self._frames.update(frame for frame, _ in walk_stack(sys._getframe()))
                self._frames.difference_update(frame for frame, _ in walk_tb(error.__traceback__))
        # The next task that raises the error replaces the traceback, so look directly after the step of a main task.
        # A TaskGroup raises the errors of its tasks without adding to their tracebacks.
        grouped = [task for task in tasks if asyncio_internals.parent_of(task) in mains]
        for future in [*map(asyncio_internals.awaited_by, mains), *grouped]:
            if future is not None:
                future.add_done_callback(partial(self._look, error))

    def _look(self, error: BaseException, future: asyncio.Future[Any]) -> None:
        if asyncio_internals.exception_of(future) is error or self._in_main_task(error):
            self.forget()

    def _in_main_task(self, error: BaseException) -> bool:
        return any(frame in self._frames for frame, _ in walk_tb(error.__traceback__))

    @property
    def error(self) -> BaseException | None:
        """None if it was received or forgotten."""
        error = self._error
        raised = error is not None and error.__traceback__ is not self._traceback
        if error is not None and raised and (not self._frames or self._in_main_task(error)):
            self.forget()
        return self._error

    def forget(self) -> None:
        """It was reported."""
        self._error = self._traceback = None
        self._frames.clear()


@contextmanager
def pending_errors() -> Iterator[list[PendingError]]:
    """Collect the errors that arise inside. A block further out does not get them."""
    errors: list[PendingError] = []
    token = _errors.set(errors)
    try:
        yield errors
    finally:
        _errors.reset(token)


def raise_first(errors: Sequence[PendingError]) -> None:
    """Raise the first of these errors that is still pending."""
    for pending in errors:
        if pending.error is not None:
            raise pending.error
