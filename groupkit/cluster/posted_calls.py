"""Calls the function of ``network.post``. Its caller, usually a button, has returned by then and cannot get errors."""

from __future__ import annotations

import asyncio
import inspect
import logging
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any

from groupkit.cluster.errors import GroupTerminated
from groupkit.runtime.event_loop.runner import in_script
from groupkit.runtime.futures import Wait

if TYPE_CHECKING:
    from groupkit.runtime.pump import Pump

_log = logging.getLogger("groupkit")


def call(pump: Pump, function: Callable[..., object], arguments: tuple[Any, ...]) -> None:
    """Call ``function`` now. An async one runs as a task."""
    name = getattr(function, "__name__", "function")
    try:
        result = function(*arguments)
    except Exception as error:
        _report(pump, name, error)
        return
    if inspect.iscoroutine(result):
        asyncio.ensure_future(result).add_done_callback(partial(_ended, pump, name))
    elif asyncio.isfuture(result) and not in_script():  # such as that of execute; no time passes for it
        when_done = result.when_done if isinstance(result, Wait) else result.add_done_callback
        when_done(partial(_ended, pump, name))


def _ended(pump: Pump, name: str, future: asyncio.Future[Any]) -> None:
    error = None if future.cancelled() else future.exception()
    if error is not None and not isinstance(error, GroupTerminated):
        _report(pump, name, error)


def _report(pump: Pump, name: str, error: BaseException) -> None:
    """A click belongs to no cell, so the traceback appears below the cell that made the network."""
    pump.context.copy().run(_log.error, "post(%s) has failed", name, exc_info=error)
    if in_script() and not pump.closed:
        pump.interrupt(error)
