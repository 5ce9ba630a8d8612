"""Tells the *foreground*, which is the running cell or a script's main task, from background tasks.

Only an ``await`` in the foreground ends ``clock.pause(until="await")``. A task that the foreground is waiting for, as
with ``gather``, belongs to the foreground too.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

from groupkit.runtime.apps.context import current_app
from groupkit.runtime.asyncio_internals import all_waiting_for
from groupkit.runtime.diagnostics.pending_errors import mains_of
from groupkit.runtime.event_loop.defaults import in_script
from groupkit.runtime.notebook import cells
from groupkit.runtime.notebook.interrupts import jupyter_shell

if TYPE_CHECKING:
    from groupkit.runtime.pump import Pump


def foreground_awaits(pump: Pump) -> bool:
    """Whether the foreground is blocked on one of the futures of ``pump``."""
    if _has_cells():
        waits, _ = cells.waits_of_cell(pump)
        return bool(waits)
    return any(_blocks_script(pump, wait) for wait in pump.waiters.awaited)


def called_in_foreground(pump: Pump) -> bool:
    """Whether the calling task belongs to the foreground."""
    if current_app.get() is not None:
        return False
    if _has_cells():
        return cells.running_cell() is not None and not cells.in_background()
    return _blocks_script(pump, asyncio.current_task())


def _has_cells() -> bool:
    return jupyter_shell() is not None and not in_script()


def _blocks_script(pump: Pump, future: Any) -> bool:
    """Whether the main task is ``future`` or waits for it. True if the main task is unknown, so that nothing hangs."""
    mains = mains_of(pump.errors.creator())
    return not mains or not mains.isdisjoint([future, *all_waiting_for(future)])
