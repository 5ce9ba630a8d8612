"""A thread for work that needs its own event loop while another one runs."""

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
    """Calls ``work(self)`` on a thread of its own after ``start()``. ``failure`` is the exception that it raised."""

    def __init__(self, work: Callable[[BackgroundThread], object], name: str) -> None:
        nesting.show_tasks()
        self.failure: BaseException | None = None
        self.stopped = False  # the work checks this before it begins something new
        self._over = threading.Event()  # after an interrupted join(), Python 3.11 takes a running thread for ended
        self._task: tuple[asyncio.AbstractEventLoop, asyncio.Task[object]] | None = None
        self._thread = threading.Thread(
            target=copy_context().run, args=(self._do, work), name=f"groupkit.{name}", daemon=True
        )

    def start(self) -> None:
        """Begin."""
        self._thread.start()

    def over(self, within: float | None = None) -> bool:
        """Whether the work ends within so many seconds of wall time; None: wait until it has ended."""
        return self._over.wait(within)

    def begun(self) -> None:
        """Called by the work inside the asyncio task that ``stop`` is to cancel."""
        task = asyncio.current_task()
        assert task is not None
        self._task = (asyncio.get_running_loop(), task)
        if self.stopped:
            task.cancel()

    def stop(self) -> None:
        """Cancel the current task of the work, and set ``stopped``."""
        self.stopped = True
        if self._task is not None and not self._task[0].is_closed():
            with suppress(RuntimeError):  # the loop was closed meanwhile
                self._task[0].call_soon_threadsafe(self._task[1].cancel)

    def interrupted(self) -> None:
        """After an interrupt: cancel the work, and if it does not end, raise ``KeyboardInterrupt`` in its thread.

        After a second interrupt, and if the thread does not react (in a long ``time.sleep``, say), it is left alone.
        """
        with suppress(KeyboardInterrupt):
            self.stop()
            if not self.over(STOP_WITHIN):
                self._interrupt()
                self.over(STOP_WITHIN)

    def _interrupt(self) -> None:
        if not self._over.is_set() and self._thread.ident is not None:
            asyncio_internals.raise_in_thread(self._thread.ident, KeyboardInterrupt)

    def _do(self, work: Callable[[BackgroundThread], object]) -> None:
        try:
            work(self)
        except BaseException as error:
            self.failure = error
        finally:
            self._over.set()
