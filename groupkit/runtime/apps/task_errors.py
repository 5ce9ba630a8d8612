"""Notes whether an app reads the exception of one of its tasks.

An *app* is a user's coroutine on a peer. When one of its tasks raises, ``tasks.py`` makes a ``TaskError``. If that is
still ``unread`` when the app drops the task, the app fails. If it is unread when the app ends, it is reported.

asyncio has a flag for an unread exception, but ``cancel``, ``wait`` and ``gather`` clear it although the app has seen
nothing. So this module looks at the ways in which an exception reaches the app:

- ``await task`` and ``task.result()`` raise it there. That adds a frame of the app to its traceback.
- ``task.exception()`` returns it. The task gets a stand-in for that method, which looks at its caller.
- ``gather`` and ``shield`` pass it on to a future of their own, which then gets the same stand-in.
- So does ``run_coroutine_threadsafe``, whose future is one of ``concurrent.futures``.
- ``gather(return_exceptions=True)`` puts it into a list. It is read when the app takes that list.
  That argument also excuses it, since it says that exceptions are expected.

Only these futures refer to the stand-in. When Python frees it, the app has dropped them all, and can never read the
exception.

An exception is *settled* once it is read, reported or excused. It is *excused* if the app had no chance to read it,
for instance because its peer was killed. A failed ``assert`` is never excused.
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

PASS_IT_ON: Final = ("asyncio.tasks", "asyncio.futures", "groupkit.runtime.apps.tasks")  # modules between task and app


def is_excusable(error: BaseException) -> bool:
    """Whether ``error`` may stay unread. Not a failed ``assert``, also in a group, nor the like of ``pytest.fail``."""
    group = BaseExceptionGroup("", [error])  # this is an Exception only if ``error`` is one
    return isinstance(group, Exception) and group.subgroup(AssertionError) is None


class TaskError:
    """The exception ``error``, which ``task`` has raised at the virtual ``time``.

    ``dropped`` is called when the app has no future with that exception any more."""

    def __init__(self, task: Any, error: BaseException, time: float, dropped: Callable[[TaskError], None]) -> None:
        self.error, self.time = error, time
        self._traceback = error.__traceback__  # as the task has left it; each later raise puts frames in front of it
        self._settled = False  # it never becomes False again
        _clear_frames_of_timeouts(error.__traceback__)

        def exception(timeout: object = None) -> BaseException:  # the stand-in for the method of the futures
            self._asked_by(sys._getframe(1))
            return error

        # Call ``dropped`` only if reference counting frees the stand-in. The garbage collector runs at other moments in
        # each run, so a failure that it triggers could not be repeated.
        collector = _collector_phase()
        self._stand_in = weakref.ref(exception, lambda _: None if collector.running else dropped(self))
        self._watch(task)

    @property
    def unread(self) -> bool:
        """Whether the exception is not settled. A new frame of the app in its traceback settles it."""
        entry = self.error.__traceback__
        while not self._settled and entry is not self._traceback:
            if entry is None or entry.tb_frame.f_globals.get("__name__") not in PASS_IT_ON:
                self._settled = True
            else:
                entry = entry.tb_next
        return not self._settled

    def excuse(self) -> None:
        """Settles the exception if it is excusable: the app had no chance to read it."""
        if is_excusable(self.error):
            self.settle()

    def excuse_if_expected(self, waiting: Iterable[Any]) -> None:
        """Excuses the exception if a ``gather(return_exceptions=True)`` has it, and waits for one of ``waiting``."""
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
        """Marks the exception as settled, so that it cannot fail the app any more."""
        self._settled = True

    def reported(self) -> BaseException:
        """Settles the exception, and returns it with a note on why it fails the app."""
        self.settle()
        with suppress(Exception):  # an exception may refuse notes, as a frozen dataclass does
            self.error.add_note(
                f"A task raised this at {self.time:.3f} s, and the app has not read it: await the task, or catch the "
                "error inside it."
            )
        return self.error

    def _watch(self, future: Any) -> None:
        """Gives the stand-in to ``future``, which is about to get the exception."""
        future.exception = self._stand_in()
        if any(asyncio_internals.task_of(callback) for callback, _ in asyncio_internals.callbacks_of(future)):
            self.excuse()  # a task awaits the future; if that task is cancelled now, it gets only ``CancelledError``
        self.excuse_if_expected([future])
        future.add_done_callback(keep_from_log)

    def _asked_by(self, caller: FrameType) -> None:
        """Handles a call of ``exception()``. From the app it is a read; from asyncio it may pass the exception on.

        For example, the app awaits ``gather(a, b)``, and ``a`` raises. A callback inside ``gather`` then calls
        ``a.exception()``. Its frame is ``caller``, and ``outer`` and ``return_exceptions`` are variables in asyncio's
        source. The app has seen nothing yet, so ``outer``, the future that ``gather`` has returned, is watched next."""
        if caller.f_globals is vars(asyncio.futures):  # asyncio copies the outcome, as for ``run_coroutine_threadsafe``
            self._watch_chained(caller.f_locals.values())
            return
        if caller.f_globals is not vars(asyncio.tasks):
            self.settle()
            return
        outer = caller.f_locals.get("outer")  # the future of gather or shield; ``wait`` has none
        if outer is None or outer.cancelled():
            return
        if outer.done():  # a gather raises only its first exception
            self.excuse()
        elif not caller.f_locals.get("return_exceptions"):
            self._watch(outer)
        else:
            self.excuse()
            self._watch_list(outer)

    def _watch_chained(self, values: Iterable[Any]) -> None:
        """Follows the exception to the future among ``values`` that a thread can wait for, and settles it otherwise."""
        waiting = [value for value in values if isinstance(value, concurrent.futures.Future) and not value.done()]
        # For these two classes, asyncio gives the thread a copy of the exception. A raise of the copy cannot be seen.
        if waiting and not isinstance(self.error, TimeoutError | concurrent.futures.InvalidStateError):
            vars(waiting[0])["exception"] = self._stand_in()
        else:
            self.settle()

    def _watch_list(self, gathered: Any) -> None:
        """Settles the exception when the app takes the result of ``gathered``, a list that is going to hold it."""
        if not hasattr(gathered, "on_read"):
            gathered.__class__ = _noting_reads(gathered.__class__)
            gathered.on_read = []
        gathered.on_read.append((self.settle, self._stand_in()))


@cache
def _noting_reads(base: Any) -> Any:
    """Returns a subclass of ``base`` for the future of a ``gather`` that is done. It notices when its list is taken.

    ``on_read`` has the functions to call then, each with the stand-in that this future keeps alive."""

    class Gathered(base):  # type: ignore[misc]
        def result(self) -> Any:
            results = super().result()  # a gather that was cancelled raises an error in place of its list
            for settle, _ in self.on_read:
                settle()
            return results

        def __await__(self) -> Any:
            self.result()  # asyncio's own ``__await__`` does not call it
            return super().__await__()

    return Gathered


def keep_from_log(future: asyncio.Future[Any]) -> None:
    """Keeps asyncio from logging the exception of ``future``: groupkit reports it."""
    if not future.cancelled():
        type(future).exception(future)  # not the stand-in, which would count this as a read


def _clear_frames_of_timeouts(entry: TracebackType | None) -> None:
    """Clears the frames of ``asyncio.timeout``. They refer to their task, so the app would seem to have kept it."""
    while entry is not None:
        if entry.tb_frame.f_globals is vars(asyncio.timeouts):
            entry.tb_frame.clear()
        entry = entry.tb_next


class _CollectorPhase:
    """A callback of Python's garbage collector that notes whether the collector is ``running``."""

    running = False

    def __call__(self, phase: str, details: object) -> None:
        self.running = phase == "start"


@cache
def _collector_phase() -> _CollectorPhase:
    collector = _CollectorPhase()
    gc.callbacks.append(collector)
    return collector
