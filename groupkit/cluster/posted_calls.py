"""Calls the function that was given to ``network.post``, and reports its errors.

The caller of ``post``, usually a button, has returned by then, so an exception cannot reach it.
"""

from __future__ import annotations

import asyncio
import inspect
import logging
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any

from groupkit.cluster.errors import GroupTerminated
from groupkit.runtime.event_loop.defaults import in_script
from groupkit.runtime.futures import Wait

if TYPE_CHECKING:
    from groupkit.runtime.pump import Pump

_log = logging.getLogger("groupkit")


def call(pump: Pump, function: Callable[..., object], arguments: tuple[Any, ...]) -> None:
    """Call ``function`` now, and report an exception in it or in the future that it returns.

    An async function runs as a task.
    """
    name = getattr(function, "__name__", "function")
    try:
        result = function(*arguments)
    except Exception as error:
        _report(pump, name, error)
        return
    if inspect.iscoroutine(result):
        asyncio.ensure_future(result).add_done_callback(partial(_report_if_failed, pump, name))
    elif asyncio.isfuture(result) and not in_script():
        # For example, ``post(group.execute, command)`` in a notebook.
        # A ``Wait`` is a future of groupkit. Its ``add_done_callback`` counts as awaiting it, which can make virtual
        # time pass. Its ``when_done`` only adds the callback.
        when_done = result.when_done if isinstance(result, Wait) else result.add_done_callback
        when_done(partial(_report_if_failed, pump, name))
    elif isinstance(result, Wait):  # one command to a peer that is down must not fail a whole script
        Wait.when_done(result, partial(_log_if_failed, name))


def _log_if_failed(name: str, wait: Wait[Any]) -> None:
    """Log the error of a future. That does not count as seeing it, so a test still warns of a machine's exception."""
    error = None if wait.cancelled() else Wait.exception(wait)
    if error is not None and not isinstance(error, GroupTerminated):
        _log.error("post(%s) has failed: %s", name, error)


def _report_if_failed(pump: Pump, name: str, future: asyncio.Future[Any]) -> None:
    error = None if future.cancelled() else future.exception()
    if error is not None and not isinstance(error, GroupTerminated):
        _report(pump, name, error)


def _report(pump: Pump, name: str, error: BaseException) -> None:
    """Log the error below the cell that made the network, since a click belongs to no cell. A script fails."""
    pump.around.context.copy().run(_log.error, "post(%s) has failed", name, exc_info=error)
    if in_script() and not pump.closed:
        pump.errors.raise_in_waiters(error)
