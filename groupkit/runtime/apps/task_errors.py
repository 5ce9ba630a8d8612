"""Detects whether an app *reads* (retrieves) the exception of one of its tasks.

An *app* is a user coroutine on a peer. When one of its tasks raises an exception, ``tasks.py`` creates a ``TaskError``.
If the exception is still ``unread`` when the app discards the task, the app fails. If it is unread when the app ends,
it is reported.

asyncio has its own flag for an unretrieved exception, but ``cancel``, ``wait`` and ``gather`` clear that flag even
though the app has not seen the exception. So this module tracks each way in which an exception can reach the app:

- ``await task`` and ``task.result()`` raise it in the app, which adds one of the app's frames to its traceback.
- ``task.exception()`` returns it. We replace that method with a *stand-in* function, which inspects its caller.
- ``gather`` and ``shield`` pass it on to their own future, on which we then install the same stand-in.
- ``run_coroutine_threadsafe`` passes it on to a ``concurrent.futures.Future``, which also gets the stand-in.
- ``gather(return_exceptions=True)`` puts it in a list, and it counts as read when the app retrieves that list. This
  argument also excuses the exception (see below), because it shows that the app expects exceptions.

Only these futures hold strong references to the stand-in. So when Python frees it, we know that the app has discarded
them all, and can never read the exception.

An exception is *settled* once it has been read, reported or excused. It is *excused* if the app had no chance to read
it, for example because its peer was killed. A failed ``assert`` is never excused.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import gc
import inspect
import sys
import weakref
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import cache
from types import FrameType, TracebackType
from typing import Any, Final

from groupkit.runtime import asyncio_internals

# The modules that merely pass an exception on from a task to the app. Their traceback frames do not count as a read.
PASS_IT_ON: Final = ("asyncio.tasks", "asyncio.futures", "groupkit.runtime.apps.tasks")


def is_excusable(error: BaseException) -> bool:
    """Whether ``error`` may be left unread.

    This is false for an ``AssertionError``, even inside an exception group, and for anything that is not an
    ``Exception``, such as the error that ``pytest.fail`` raises.
    """
    group = BaseExceptionGroup("", [error])  # The group is an ``Exception`` only if ``error`` is one.
    return isinstance(group, Exception) and group.subgroup(AssertionError) is None


class TaskError:
    """Tracks the exception ``error``, which ``task`` raised at the given virtual ``time``.

    ``dropped`` is called once the app no longer refers to any future that holds the exception.
    """

    def __init__(self, task: Any, error: BaseException, time: float, dropped: Callable[[TaskError], None]) -> None:
        self.error, self.time = error, time
        self._traceback = error.__traceback__  # As it was when the task ended. Each later raise prepends frames to it.
        self._settled = False  # Once True, it stays True.
        _clear_frames_of_timeouts(error.__traceback__)

        def exception(timeout: object = None) -> BaseException:  # The stand-in for ``future.exception``.
            self._asked_by(sys._getframe(1))
            return error

        # Call ``dropped`` only if the stand-in is freed by reference counting. The cyclic garbage collector runs at
        # different times in each run, so a failure that it triggered would not be reproducible.
        collector = _collector_phase()
        self._stand_in = weakref.ref(exception, lambda _: None if collector.running else dropped(self))
        self._watch(task)

    @property
    def unread(self) -> bool:
        """Whether the exception is still unsettled. A new frame from the app in its traceback settles it."""
        entry = self.error.__traceback__
        while not self._settled and entry is not self._traceback:
            if entry is None or entry.tb_frame.f_globals.get("__name__") not in PASS_IT_ON:
                self._settled = True
            else:
                entry = entry.tb_next
        return not self._settled

    def excuse(self) -> None:
        """Settles the exception, if it is excusable. Call this when the app had no chance to read it."""
        if is_excusable(self.error):
            self.settle()

    def excuse_if_expected(self, waiting: Iterable[Any]) -> None:
        """Excuses the exception if it belongs to a child of a ``gather(return_exceptions=True)``.

        Only ``gather`` calls that are waiting for one of the futures in ``waiting`` are found.
        """
        for future in waiting:
            for callback, _ in asyncio_internals.callbacks_of(future):
                if getattr(callback, "__globals__", None) is vars(asyncio.tasks):
                    # ``gather`` adds a callback to each of its futures. The closure lists them all as ``children``.
                    gather = inspect.getclosurevars(callback).nonlocals
                    children = gather.get("children", ()) if gather.get("return_exceptions") else ()
                    if any(child.exception is self._stand_in() for child in children):
                        self.excuse()
                        return

    def settle(self) -> None:
        """Marks the exception as settled, so that it can no longer fail the app."""
        self._settled = True

    def reported(self) -> BaseException:
        """Settles the exception, and returns it with a note that explains why it fails the app."""
        self.settle()
        with suppress(Exception):  # Some exceptions, such as frozen dataclasses, do not accept notes.
            self.error.add_note(
                f"A task raised this at {self.time:.3f} s, and the app has not read it: await the task, or catch the "
                "error inside it."
            )
        return self.error

    def _watch(self, future: Any) -> None:
        """Installs the stand-in on ``future``, which is about to receive the exception."""
        future.exception = self._stand_in()
        if any(asyncio_internals.task_of(callback) for callback, _ in asyncio_internals.callbacks_of(future)):
            self.excuse()  # If the task that awaits this future is cancelled now, it sees only ``CancelledError``.
        self.excuse_if_expected([future])
        future.add_done_callback(keep_from_log)

    def _asked_by(self, caller: FrameType) -> None:
        """Handles a call to ``exception()``. A call from the app is a read, but asyncio may just be passing it on.

        For example, the app awaits ``gather(a, b)``, and ``a`` raises an exception. A callback inside ``gather`` then
        calls ``a.exception()``. ``caller`` is that callback's frame, and ``outer`` and ``return_exceptions`` are
        variables in asyncio's source code. The app has not seen the exception yet, so we go on to watch ``outer``, the
        future that ``gather`` returned.
        """
        if caller.f_globals is vars(asyncio.futures):  # asyncio is copying the outcome, as for a threadsafe call.
            self._watch_chained(caller.f_locals.values())
            return
        if caller.f_globals is not vars(asyncio.tasks):
            self.settle()
            return
        outer = caller.f_locals.get("outer")  # The future of ``gather`` or ``shield``. ``wait`` has none.
        if outer is None or outer.cancelled():
            return
        if outer.done():  # ``gather`` raises only its first exception.
            self.excuse()
        elif not caller.f_locals.get("return_exceptions"):
            self._watch(outer)
        else:
            self.excuse()
            self._watch_list(outer)

    def _watch_chained(self, values: Iterable[Any]) -> None:
        """Installs the stand-in on the pending ``concurrent.futures.Future`` in ``values``.

        If the exception cannot be tracked in that way, it is settled instead.
        """
        waiting = [value for value in values if isinstance(value, concurrent.futures.Future) and not value.done()]
        # For these two classes, asyncio passes the thread a copy of the exception, and we cannot see that being raised.
        if waiting and not isinstance(self.error, TimeoutError | concurrent.futures.InvalidStateError):
            vars(waiting[0])["exception"] = self._stand_in()
        else:
            self.settle()

    def _watch_list(self, gathered: Any) -> None:
        """Arranges to settle the exception when the app retrieves the list of results from the future ``gathered``."""
        if not hasattr(gathered, "on_read"):
            gathered.__class__ = _noting_reads(gathered.__class__)
            gathered.on_read = []
        gathered.on_read.append((self.settle, self._stand_in()))


@cache
def _noting_reads(base: Any) -> Any:
    """Returns a subclass of ``base`` for a finished ``gather`` future, which detects when its result is retrieved.

    An instance's ``on_read`` attribute lists the functions to call at that point. Each is paired with a stand-in, which
    the future thereby keeps alive.
    """

    class Gathered(base):  # type: ignore[misc]
        def result(self) -> Any:
            results = super().result()  # If the ``gather`` was cancelled, this raises instead of returning the list.
            for settle, _ in self.on_read:
                settle()
            return results

        def __await__(self) -> Any:
            self.result()  # asyncio's own ``__await__`` does not call ``result``.
            return super().__await__()

    return Gathered


def keep_from_log(future: asyncio.Future[Any]) -> None:
    """Stops asyncio from logging the exception of ``future``, because groupkit reports it instead."""
    if not future.cancelled():
        type(future).exception(future)  # Bypass the stand-in, which would count this as a read.


def _clear_frames_of_timeouts(entry: TracebackType | None) -> None:
    """Clears the local variables of any ``asyncio.timeout`` frames in a traceback.

    These frames refer to their task, so it would otherwise look as if the app still had a reference to that task.
    """
    while entry is not None:
        if entry.tb_frame.f_globals is vars(asyncio.timeouts):
            entry.tb_frame.clear()
        entry = entry.tb_next


class _CollectorPhase:
    """A garbage collector callback that tracks whether a collection is currently ``running``."""

    running = False

    def __call__(self, phase: str, details: object) -> None:
        self.running = phase == "start"


@cache
def _collector_phase() -> _CollectorPhase:
    collector = _CollectorPhase()
    gc.callbacks.append(collector)
    return collector
