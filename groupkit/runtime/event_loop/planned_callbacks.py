"""Checks whether an event loop has any work left, apart from groupkit's own periodic checks.

groupkit wraps its callbacks in the two classes below, so that it can recognise them in a loop's queues.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial

from groupkit.runtime import asyncio_internals


class TurnCallback(partial[None]):
    """An event loop callback that runs a batch of a network's events (a *turn* of its pump; see ``pump.py``)."""


class CheckCallback(partial[None]):
    """An event loop callback that only checks something. A loop with only these scheduled has no work left."""


def planned_work(loop: asyncio.AbstractEventLoop) -> list[Callable[..., object]]:
    """Returns the callbacks that are scheduled on ``loop``, except for groupkit's own checks."""
    callbacks = asyncio_internals.planned_callbacks(loop)
    return [callback for callback in callbacks if not isinstance(callback, CheckCallback)]


def may_have_work(loop: asyncio.AbstractEventLoop) -> bool:
    """Whether anything other than groupkit's checks is scheduled on ``loop``. True if the loop cannot be inspected."""
    return not asyncio_internals.can_inspect(loop) or bool(planned_work(loop))


def nothing_left(loop: asyncio.AbstractEventLoop) -> bool:
    """Whether the stopped ``loop`` is as good as new, with nothing left on it that could act if it ran again.

    Returns False if the loop cannot be inspected, as with uvloop.
    """
    if may_have_work(loop) or asyncio_internals.is_connected(loop):
        return False
    return not (asyncio_internals.needs_shutdown(loop) or asyncio.all_tasks(loop))
