"""Calls the function that was passed to ``network.post``, and reports its errors.

By the time the function runs, the caller of ``post`` (usually a button's callback) has already returned, so an
exception cannot be raised to it.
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


def call(pump: Pump, function: Callable[..., object], arguments: tuple[Any, ...], named: dict[str, Any]) -> None:
    """Call ``function`` now, and report any exception from it or from the future that it returns.

    An async function is run as a task.
    """
    name = getattr(function, "__name__", "function")
    try:
        result = function(*arguments, **named)
    except Exception as error:
        _report(pump, name, error)
        return
    if inspect.iscoroutine(result):
        asyncio.ensure_future(result).add_done_callback(partial(_report_if_failed, pump, name))
    elif asyncio.isfuture(result) and not in_script():
        # For example, ``post(group.execute, command)`` in a notebook.
        # ``Wait`` is groupkit's future class. Calling its ``add_done_callback`` counts as awaiting it, which can
        # advance virtual time. ``when_done`` adds the callback without that side effect.
        when_done = result.when_done if isinstance(result, Wait) else result.add_done_callback
        when_done(partial(_report_if_failed, pump, name))
    elif isinstance(result, Wait):  # one command to a peer that is down must not fail a whole script
        Wait.when_done(result, partial(_log_if_failed, name))


def _log_if_failed(name: str, wait: Wait[Any]) -> None:
    """Log a future's error without marking it as seen, so that a test still warns about a state machine's exception."""
    error = None if wait.cancelled() else Wait.exception(wait)
    if error is not None and not isinstance(error, GroupTerminated):
        _log.error("post(%s) has failed: %s", name, error)


def _report_if_failed(pump: Pump, name: str, future: asyncio.Future[Any]) -> None:
    error = None if future.cancelled() else future.exception()
    if error is not None and not isinstance(error, GroupTerminated):
        _report(pump, name, error)


def _report(pump: Pump, name: str, error: BaseException) -> None:
    """Log the error, and fail the run if this is a script.

    A click does not belong to any cell, so a notebook shows the error below the cell that created the network.
    """
    pump.turn_context.context.copy().run(_log.error, "post(%s) has failed", name, exc_info=error)
    if in_script() and not pump.closed:
        pump.errors.raise_in_waiters(error)
