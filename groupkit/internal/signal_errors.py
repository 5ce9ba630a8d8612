"""``signals_end_it``: what a program's own signal handler raises ends a sweep, a storm, a search or a check.

These calls turn exceptions into results: a row's ``error``, a finding, a lost mark. But Python runs a signal handler in
the midst of any code, so its ``sys.exit()``, or the failure of pytest-timeout, looks like an exception of the run. The
class does not show the difference, since a run may call ``sys.exit()`` or ``pytest.fail`` itself.

So the handlers are watched during the call. What one of them raises goes on as a ``KeyboardInterrupt``, which no part
of groupkit takes for a result. At the end of the call, the handler's own exception is raised in its place.

This holds for the signals that stop a program (``_stops_call``). A run may use any other one itself, for instance to
limit its processor time. So the exception of such a handler is left to the run, unless it is a ``SystemExit``.
"""

from __future__ import annotations

import asyncio
import os
import signal
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from contextvars import Context
from functools import partial
from types import FrameType
from typing import Any, Final

from groupkit.internal.interruptible import is_own_handler, on_main_thread

SIGNALS: Final = tuple(signal.valid_signals())
STOP_SIGNALS: Final = ("SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT", "SIGBREAK")  # by name, since no system has them all
TIMER_SIGNALS: Final = {"SIGALRM": "ITIMER_REAL", "SIGVTALRM": "ITIMER_VIRTUAL", "SIGPROF": "ITIMER_PROF"}
SIGACTION_SIZE: Final = 512  # bytes: more than ``struct sigaction`` has on any system
CLEAN_UP_SECONDS: Final = 1.0  # seconds of wall time in which the tasks of an interrupted run have to end


class _FromHandler(KeyboardInterrupt):
    """Stands for the exception of a signal handler, on its way to the end of the call."""


class _Watch:
    """Calls signal handlers, and keeps the first exception that one raises."""

    def __init__(self) -> None:
        self.error: BaseException | None = None
        self.interrupt = _FromHandler()
        self.process: int | None = os.getpid()  # None after the call. A forked worker inherits the handlers

    def call(self, handler: Any, stops_call: bool, number: int, frame: FrameType | None) -> None:
        """Calls ``handler``. If it raises an exception, keeps that in ``error`` and raises ``interrupt`` instead.

        The exception passes unchanged in three cases:

        - It is a real ``KeyboardInterrupt``, which ends the call anyway.
        - ``stops_call`` is false and it is no ``SystemExit``, such as the ``TimeoutError`` of a run's own alarm.
        - The ``signals_end_it`` block has ended, or this is a forked worker. No code would raise ``error`` later.
        """
        try:
            handler(number, frame)
        except BaseException as error:
            is_interrupt = isinstance(error, KeyboardInterrupt) and not isinstance(error, _FromHandler)
            belongs_to_run = not (stops_call or isinstance(error, SystemExit))
            if is_interrupt or belongs_to_run or self.process != os.getpid():
                raise
            if self.error is None:
                self.error = error
            # Raised in asyncio's own code, an exception can lose the wake-up of a task. The loop would never close.
            # So ``check_signals`` raises the interrupt again if the loop still runs after ``CLEAN_UP_SECONDS``.
            with suppress(RuntimeError):  # no loop runs
                loop = asyncio.get_running_loop()
                loop.call_soon_threadsafe(loop.call_later, CLEAN_UP_SECONDS, check_signals, context=Context())
            raise self.interrupt from None


_watches: Final[list[_Watch]] = []  # of the calls that run on the main thread


def check_signals() -> None:
    """Raises the interrupt for a handler's exception again, if the call has gone on after it.

    A bare ``except:`` drops that interrupt, and so does Python while it frees an object."""
    for watch in _watches if on_main_thread() else ():
        if watch.error is not None:
            raise watch.interrupt


@contextmanager
def signals_end_it() -> Iterator[None]:
    """Lets the block end with the exception of a signal handler, also if code in the block catches that exception.

    It concerns the handlers that are installed before the block. ``@signals_end_it()`` decorates a function.
    """
    watch = _Watch()
    try:
        with ExitStack() as handlers:
            if on_main_thread():
                _watches.append(watch)
                for number in SIGNALS:
                    if is_own_handler(handler := signal.getsignal(number)):
                        watched = partial(watch.call, handler, _stops_call(number))
                        handlers.callback(_exchange, number, watched, handler)
                        _exchange(number, handler, watched)
            yield
    finally:
        watch.process = None
        if watch in _watches:
            _watches.remove(watch)
        if watch.error is not None:
            # The interrupt has the frames in which the signal came: after a timeout, they show what did not end.
            raise watch.error.with_traceback(watch.interrupt.__traceback__) from None


def _stops_call(number: int) -> bool:
    """Whether a signal is meant for the whole call: a request to stop, or that of a timer which runs already."""
    for name, timer in TIMER_SIGNALS.items():
        if number == getattr(signal, name, None):
            return any(signal.getitimer(getattr(signal, timer)))
    return any(number == getattr(signal, name, None) for name in STOP_SIGNALS)


def _exchange(number: int, old: Any, new: Any) -> None:
    """Puts the Python function ``new`` in place of ``old``, unless other code has installed another handler.

    ``signal.signal`` also sets what the operating system calls, and so would undo ``faulthandler.register`` and
    ``signal.siginterrupt``. Python cannot read that setting, so the C library saves and restores it."""
    if signal.getsignal(number) is not old:
        return
    try:
        import ctypes

        sigaction, saved = ctypes.CDLL(None).sigaction, ctypes.create_string_buffer(SIGACTION_SIZE)
        was_saved = sigaction(number, None, saved) == 0
    except (ImportError, AttributeError, OSError, TypeError):  # as on Windows, which has neither of the two calls
        was_saved = False
    signal.signal(number, new)
    if was_saved:
        sigaction(number, saved, None)
