"""Whether an event loop has any work left, apart from groupkit's own periodic checks.

groupkit marks its callbacks with the two classes below, so that it can recognise them in the queues of a loop.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial

from groupkit.runtime import asyncio_internals


class TurnCallback(partial[None]):
    """The callback on the event loop that runs events of a network: a turn of its pump."""


class CheckCallback(partial[None]):
    """A callback on the event loop that only checks something. If no others are planned, nothing will ever happen."""


def planned_work(loop: asyncio.AbstractEventLoop) -> list[Callable[..., object]]:
    """Returns the callbacks that ``loop`` is going to call, without groupkit's own checks."""
    callbacks = asyncio_internals.planned_callbacks(loop)
    return [callback for callback in callbacks if not isinstance(callback, CheckCallback)]


def may_have_work(loop: asyncio.AbstractEventLoop) -> bool:
    """Whether ``loop`` is going to call more than groupkit's own checks. True if it is not one of asyncio's loops."""
    return not asyncio_internals.can_inspect(loop) or bool(planned_work(loop))


def nothing_left(loop: asyncio.AbstractEventLoop) -> bool:
    """Whether ``loop``, which does not run, is as good as a new one: nothing on it could act when it runs again.

    False if it is not one of asyncio's own loops."""
    if may_have_work(loop) or asyncio_internals.is_connected(loop):
        return False
    return not (asyncio_internals.needs_shutdown(loop) or asyncio.all_tasks(loop))
