"""Interrupts (Ctrl-C, the notebook's stop button), and whether this code runs in a notebook.

While a cell awaits, an interrupt only cancels the cell's task, which takes effect at its next ``await``. That is not
enough where the event loop is blocked: ``catch_interrupts`` is for calls that wait for a thread or a process, and
``StopButton`` for a user's code that never returns inside a simulated event.
"""

from __future__ import annotations

import logging
import os
import signal
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any

CHECK_EVERY = 0.05  # seconds of wall time between two checks for an interrupt
_PACKAGE = os.path.dirname(os.path.dirname(os.path.dirname(__file__)))  # the folder groupkit/
_log = logging.getLogger("groupkit")


# -- while a call waits for work on another thread or in another process


class Interrupts:
    """Counts the interrupts during ``catch_interrupts``; those after the first ``ignored`` ones are raised at once."""

    def __init__(self, ignored: int) -> None:
        self.count = 0
        self._ignored = ignored

    def handle(self, number: int, frame: FrameType | None) -> None:
        """Handles SIGINT: counts it, and raises ``KeyboardInterrupt`` unless it is among the ignored ones."""
        self.count += 1
        if self.count > self._ignored:
            raise KeyboardInterrupt

    def check(self) -> None:
        """Raises ``KeyboardInterrupt`` if there was an interrupt."""
        if self.count:
            raise KeyboardInterrupt


@contextmanager
def catch_interrupts(ignored: int = 1) -> Iterator[Interrupts]:
    """Handles interrupts in a call that blocks a running event loop.

    ``asyncio.run``, and a cell with an ``await`` in it, install a handler that only informs the event loop; while the
    loop is blocked, that has no effect. Where the signal is ignored or has its default handler, nothing changes.

    The first ``ignored`` interrupts are only counted: call ``check()`` every ``CHECK_EVERY`` seconds. Raised by the
    handler at any line, ``KeyboardInterrupt`` could leave a lock of an executor locked for ever, or be dropped during
    garbage collection. So only the interrupts after those are raised at once.
    """
    interrupts = Interrupts(ignored)
    before = signal.getsignal(signal.SIGINT)
    main_thread = threading.current_thread() is threading.main_thread()
    if not main_thread or before in (None, signal.SIG_IGN, signal.SIG_DFL):
        yield interrupts
        return
    signal.signal(signal.SIGINT, interrupts.handle)
    try:
        yield interrupts
    finally:
        signal.signal(signal.SIGINT, before)


# -- while a simulated event computes


class Stopped(BaseException):
    """Raised inside a user's function that computes during an event; the text names that function."""


class StopButton:
    """Lets the notebook's stop button end a simulated event, such as an ``apply`` that never returns.

    A kernel cancels the cell, which takes effect at the next await. An endless ``apply`` prevents that, so a second
    press during the same turn of the pump raises ``Stopped`` inside that ``apply``.

    The event stays half done: the peer may have written and sent some of its results, and the command counts as
    applied. Such a cluster breaks Raft's guarantees, its run cannot be replayed, and it should be closed. Until then
    its clock is paused by ``pause``, or the ``apply`` of the next peer would not return either.
    """

    __slots__ = ("_previous_handler", "_pause", "_presses", "_stopping")

    def __init__(self, pause: Callable[[], None]) -> None:
        self._previous_handler: Any = None  # of SIGINT, from before this turn
        self._pause = pause
        self._presses = 0  # during this turn
        self._stopping = False  # True while a stopped turn is cleaned up; further presses are ignored then

    def during(self, turn: Callable[[], None], stopped: Callable[[], None]) -> None:
        """Calls ``turn()``. If the button ends it, pauses the clock and calls ``stopped()``."""
        if threading.current_thread() is not threading.main_thread():
            turn()
            return
        self._presses, self._stopping, self._previous_handler = 0, False, signal.signal(signal.SIGINT, self.pressed)
        try:
            turn()
        except Stopped as where:
            self._stopping = True
            self._pause()
            stopped()
            _log.warning(
                "the stop button ended an event in the midst of %s, and the clock is paused. What that event had done "
                "stays half done, so this group can no longer keep its promises: close this cluster, mend that code, "
                "and build another one",
                str(where),  # a log that keeps the error itself would keep everything in its traceback
            )
        finally:
            signal.signal(signal.SIGINT, self._previous_handler)

    def pressed(self, number: int, frame: FrameType | None) -> None:
        """Handles SIGINT. The first press is passed on to the kernel, which cancels the cell."""
        if self._stopping:
            return
        self._presses += 1
        if self._presses > 1 and (where := _users_function(frame)):
            raise Stopped(where)
        if callable(self._previous_handler):
            self._previous_handler(number, frame)


def _users_function(frame: FrameType | None) -> str:
    """Returns the name of the user's function that groupkit has called on the way to ``frame``, or ""."""
    called = ""
    while frame is not None:
        if frame.f_code.co_filename.startswith(_PACKAGE):
            return "a state machine's apply" if called == "apply" else called
        called, frame = frame.f_code.co_name, frame.f_back
    return ""


def stop_button_for(machine: object, pause: Callable[[], None]) -> StopButton | None:
    """Returns a ``StopButton`` in a notebook, if ``machine`` is the user's own.

    Otherwise it returns None, since a button costs about 8 µs a turn."""
    is_users = not type(machine).__module__.startswith("groupkit.")
    return StopButton(pause) if is_users and in_notebook() else None


# -- notebooks


def jupyter_shell() -> Any:
    """Returns IPython's shell in a Jupyter kernel, otherwise None."""
    ipython = sys.modules.get("IPython")  # not imported here: without it there is no notebook
    shell = ipython.get_ipython() if ipython is not None else None
    return shell if shell is not None and hasattr(shell, "kernel") else None


def in_notebook() -> bool:
    """Whether this code runs in a Jupyter kernel or in a marimo notebook."""
    marimo = sys.modules.get("marimo")
    return jupyter_shell() is not None or (marimo is not None and bool(marimo.running_in_notebook()))
