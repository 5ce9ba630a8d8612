"""A thread for work that needs its own event loop while another loop runs, as ``run`` and ``sweep`` do in a notebook.

The caller calls ``start()``, and then waits with ``over()``. Python raises ``KeyboardInterrupt`` only in the main
thread, so the caller catches it and calls ``pass_on_interrupt()`` to stop the work.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable
from contextlib import suppress
from contextvars import copy_context

from groupkit.runtime import asyncio_internals
from groupkit.runtime.event_loop import nesting

STOP_WITHIN = 1.0  # seconds of wall time that cancelled work has to end by itself


class BackgroundThread:
    """Calls ``work(self)`` on a thread of its own after ``start()``, in a copy of the caller's context."""

    def __init__(self, work: Callable[[BackgroundThread], object], name: str) -> None:
        nesting.show_tasks()  # repairs ``asyncio.current_task``, which nest_asyncio breaks from Python 3.14 on
        self.failure: BaseException | None = None  # the exception that the work has raised
        self.stopped = False  # the work checks this before it begins something new
        self._over = threading.Event()  # after an interrupted join(), Python 3.11 takes a running thread for ended
        self._task: asyncio.Task[object] | None = None  # the task that ``stop`` cancels
        self._thread = threading.Thread(
            target=copy_context().run, args=(self._run, work), name=f"groupkit.{name}", daemon=True
        )

    def start(self) -> None:
        """Starts the thread."""
        self._thread.start()

    def over(self, within: float | None = None) -> bool:
        """Waits for the end of the work, at most so many seconds of wall time. Returns whether it has ended."""
        return self._over.wait(within)

    def register_task(self) -> None:
        """Makes the current asyncio task the one that ``stop`` cancels. The work calls this inside that task."""
        task = self._task = asyncio.current_task()
        assert task is not None
        if self.stopped:
            task.cancel()

    def stop(self) -> None:
        """Sets ``stopped``, and cancels the registered task of the work."""
        self.stopped = True
        task = self._task
        if task is not None and not task.get_loop().is_closed():
            with suppress(RuntimeError):  # the loop was closed meanwhile
                task.get_loop().call_soon_threadsafe(task.cancel)

    def pass_on_interrupt(self) -> None:
        """Cancels the work after an interrupt. If it does not end, raises ``KeyboardInterrupt`` in its thread.

        After a second interrupt, and if the thread does not react (in a long ``time.sleep``, say), it is left alone.
        """
        with suppress(KeyboardInterrupt):
            self.stop()
            if not self.over(STOP_WITHIN):
                self._raise_interrupt()
                self.over(STOP_WITHIN)

    def _raise_interrupt(self) -> None:
        if not self._over.is_set() and self._thread.ident is not None:
            asyncio_internals.raise_in_thread(self._thread.ident, KeyboardInterrupt)

    def _run(self, work: Callable[[BackgroundThread], object]) -> None:
        try:
            work(self)
        except BaseException as error:
            self.failure = error
        finally:
            self._over.set()
