"""``HandedError``: whether an exception that futures have got has reached the main task, or only other tasks.

asyncio does not report who takes an exception, and other tasks may pass it on. The main task *holds* it in these cases:

- It is raised there. ``pending_errors.py`` notices that.
- The main task asks groupkit's future for it, as with ``exception()``.
- It is in the result of what the main task awaits, as with ``gather(..., return_exceptions=True)``.
- It ends a task or a ``gather`` for which no task in the background waits, and is taken from there later.
"""

from __future__ import annotations

import asyncio
from typing import Any

from groupkit.runtime import asyncio_internals
from groupkit.runtime.apps.context import current_app
from groupkit.runtime.diagnostics.pending_errors import PendingError, mains_of, pending_errors
from groupkit.runtime.futures import RevealingWait, Wait


class HandedError:
    """Follows ``error``, which ``wait`` is about to get; without ``wait``, all futures that are awaited get it.

    ``main`` counts as a main task, besides those of ``run`` and ``run_sync``. If there is none, every task counts.
    """

    def __init__(self, error: BaseException, wait: Wait[Any] | None, main: asyncio.Task[Any] | None) -> None:
        self._error, self._main = error, main
        self._asked = False  # whether a main task has asked ``wait`` for it
        self._in_result = False  # whether it was in a future that a main task has awaited
        with pending_errors():  # it is only watched, and must not fail the run
            self._pending = PendingError(error)
        self._pending.track_delivery(error, main)
        self._watch_awaited()

        # The tasks and gathers that the error will end, and that no task in the background waits for. The main task may
        # take the error from them later.
        self._loose: list[Any] = []
        awaited_by_mains = set(map(asyncio_internals.awaited_by, mains_of(main)))
        for future in asyncio_internals.all_waiting_for(wait):
            takers = asyncio_internals.waiting_for(future)
            if awaited_by_mains.issuperset(takers) and not any(map(asyncio_internals.is_task, takers)):
                self._loose.append(future)
        if isinstance(wait, RevealingWait):
            wait.on_read = self._note_read

    @property
    def raised(self) -> bool:
        """Whether the error was raised in a main task."""
        # ``_pending`` knows only the functions in which the task was at first. It may have called another one since.
        return self._pending.error is None or (self._asked and self._error.__traceback__ is not None)

    @property
    def held(self) -> bool:
        """Whether a main task has got hold of the error, in any way."""
        return self.raised or self._asked or self._in_result or any(map(self._was_taken_from, self._loose))

    def _was_taken_from(self, future: Any) -> bool:
        if asyncio_internals.exception_of(future) is self._error:
            return not asyncio_internals.has_unread_exception(future)
        return self._is_in(future)  # a task that returns the error has passed it on, and not swallowed it

    def _note_read(self) -> None:
        if current_app.get() is not None:
            return
        mains = mains_of(self._main)  # none in a test without async
        if not mains or asyncio.current_task() in mains:
            self._asked = True
        else:  # perhaps for a gather that the main task has begun since
            self._watch_awaited()

    def _watch_awaited(self) -> None:
        """Looks for the error in the futures that the main tasks await now, when these end."""
        for future in map(asyncio_internals.awaited_by, mains_of(self._main)):
            if future is not None and not isinstance(future, Wait):
                future.add_done_callback(self._note_end)

    def _note_end(self, future: Any) -> None:
        self._in_result = self._in_result or self._is_in(future)

    def _is_in(self, future: Any) -> bool:
        """Whether ``future`` has ended with the error: as its exception, as its result, or in a list of results."""
        if not future.done() or future.cancelled():
            return False
        values = [asyncio_internals.exception_of(future) or future.result()]
        for _ in range(2):  # a gather of gathers has lists in its list
            values += [part for value in values if type(value) in (list, tuple) for part in value]
        values += [value.__cause__ for value in values if isinstance(value, BaseException)]  # raise ... from error
        return any(value is self._error for value in values)
