"""Handles interrupts (Ctrl-C or the stop button) in calls that block while waiting for a thread or a process.

This module also detects whether the code is running in a notebook. For interrupts during a simulation, see
``runtime/stop_button.py``. For interrupts during a long computation, see ``internal/interruptible.py``.
"""

from __future__ import annotations

import signal
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from types import FrameType
from typing import Any

from groupkit.internal.interruptible import (
    FirstPressForCell,
    handled_by,
    is_own_handler,
    needs_first_press_for_cell,
    on_main_thread,
)
from groupkit.internal.signal_errors import check_signals

CHECK_EVERY = 0.05  # The interval between checks for an interrupt, in seconds of wall time.


# -- while a call waits for work on another thread or in another process


class Interrupts:
    """The SIGINT handler that ``catch_interrupts`` installs.

    The first ``ignored`` interrupts are merely counted. Any later one raises ``KeyboardInterrupt`` immediately.

    ``before`` is the handler that this one replaces. It is called in two cases:

    - It is a ``FirstPressForCell``, which means that the blocking call is running in the background of a notebook. The
      first press of the stop button then goes to the running cell, and is not counted here.
    - It was installed by the user's program (``is_own_handler``), rather than by Python, asyncio, the kernel or
      groupkit.

    If ``before`` raises ``KeyboardInterrupt``, the exception is suppressed and the interrupt is counted as usual.
    """

    def __init__(self, ignored: int, before: Any = None) -> None:
        self.count = 0
        self._ignored, self.before = ignored, before

    def __call__(self, number: int, frame: FrameType | None) -> None:
        """Counts an interrupt, and raises ``KeyboardInterrupt`` if there have been more than ``ignored``."""
        with suppress(KeyboardInterrupt):
            if isinstance(self.before, FirstPressForCell):
                self.before(number, frame)  # From the second press on, this raises and so skips the ``return``.
                return
            if is_own_handler(self.before):
                self.before(number, frame)
        self.count += 1
        if self.count > self._ignored:
            raise KeyboardInterrupt

    def check(self) -> None:
        """Raises ``KeyboardInterrupt`` if there was an interrupt."""
        check_signals()
        if self.count:
            raise KeyboardInterrupt


@contextmanager
def catch_interrupts(ignored: int = 1) -> Iterator[Interrupts]:
    """Handles interrupts during a call that blocks a running event loop.

    ``asyncio.run``, and any cell that contains ``await``, install a SIGINT handler that only notifies the event loop.
    That has no effect while the loop is blocked, so this context manager replaces the handler. If the user's program
    has installed its own handler, that handler is still called first. Nothing is replaced outside the main thread, or
    if the current handler is not a Python callable (``SIG_IGN`` or ``SIG_DFL``, for example).

    The first ``ignored`` interrupts are only counted, so call ``check()`` every ``CHECK_EVERY`` seconds to act on them.
    If the handler raised ``KeyboardInterrupt`` at an arbitrary line, it could leave an executor's lock held forever, or
    the exception could be lost during garbage collection. Any further interrupt is raised immediately.
    """
    before = signal.getsignal(signal.SIGINT)
    if not callable(before) or not on_main_thread():
        yield Interrupts(ignored)
        return
    if isinstance(before, Interrupts):  # This block is nested, so use the handler that the outer block replaced.
        before = before.before
    elif needs_first_press_for_cell(before):
        before = FirstPressForCell(before)
    interrupts = Interrupts(ignored, before)
    with handled_by(interrupts):
        yield interrupts


# -- notebooks


def jupyter_shell() -> Any:
    """Returns the IPython shell if this is a Jupyter kernel, and otherwise None."""
    ipython = sys.modules.get("IPython")  # Do not import it: if it is not loaded, this is not a Jupyter kernel.
    shell = ipython.get_ipython() if ipython is not None else None
    return shell if shell is not None and hasattr(shell, "kernel") else None


def in_notebook() -> bool:
    """Whether this code runs in a Jupyter kernel or in a marimo notebook."""
    marimo = sys.modules.get("marimo")
    return jupyter_shell() is not None or (marimo is not None and bool(marimo.running_in_notebook()))
