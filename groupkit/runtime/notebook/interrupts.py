"""Interrupts (Ctrl-C, the stop button) of calls that wait for a thread or a process, and whether this is a notebook.

For interrupts of a simulation see ``runtime/stop_button.py``, and for those of a computation
``internal/interruptible.py``.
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

CHECK_EVERY = 0.05  # seconds of wall time between two checks for an interrupt


# -- while a call waits for work on another thread or in another process


class Interrupts:
    """Counts the interrupts during ``catch_interrupts``; those after the first ``ignored`` ones are raised at once.

    ``before`` is the handler of SIGINT that this one replaces. It is called in two cases:

    - It is a ``FirstPressForCell``: the blocking call runs in the background of a notebook. The first press of the stop
      button then goes to the running cell, and is not counted here.
    - The user's program has installed it (``is_own_handler``), and not Python, asyncio, the kernel or groupkit.

    A ``KeyboardInterrupt`` from ``before`` is suppressed, and that interrupt is counted like any other."""

    def __init__(self, ignored: int, before: Any = None) -> None:
        self.count = 0
        self._ignored, self.before = ignored, before

    def __call__(self, number: int, frame: FrameType | None) -> None:
        """Handles SIGINT: counts it, and raises ``KeyboardInterrupt`` unless it is among the ignored ones."""
        with suppress(KeyboardInterrupt):
            if isinstance(self.before, FirstPressForCell):
                self.before(number, frame)  # from the second press on, it raises and so skips the ``return``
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
    """Handles interrupts in a call that blocks a running event loop.

    ``asyncio.run``, and a cell with an ``await`` in it, install a handler that only informs the event loop; while the
    loop is blocked, that has no effect. Where the signal is ignored or has its default handler, nothing changes.
    A handler of the program's own is called first.

    The first ``ignored`` interrupts are only counted: call ``check()`` every ``CHECK_EVERY`` seconds. Raised by the
    handler at any line, ``KeyboardInterrupt`` could leave a lock of an executor locked for ever, or be dropped during
    garbage collection. So only the interrupts after those are raised at once.
    """
    before = signal.getsignal(signal.SIGINT)
    if not callable(before) or not on_main_thread():
        yield Interrupts(ignored)
        return
    if isinstance(before, Interrupts):  # a nested block: use the handler that the outer block has replaced
        before = before.before
    elif needs_first_press_for_cell(before):
        before = FirstPressForCell(before)
    interrupts = Interrupts(ignored, before)
    with handled_by(interrupts):
        yield interrupts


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
