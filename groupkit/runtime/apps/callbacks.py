"""Makes the callbacks of an app a part of it: those of ``call_soon``, ``call_later`` and ``add_done_callback``.

A loop that runs apps gets stand-ins for the methods that plan a callback. The context of a callback shows whether an
app has planned it. If so, it runs as a step of that app. All others reach the loop's own method unchanged.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextvars import Context
from functools import partial
from typing import Any, Final

from groupkit.runtime import asyncio_internals
from groupkit.runtime.futures import current_app

NOT_OF_APPS: Final = ("asyncio.", "groupkit.", "groupkit_widgets.")  # they plan callbacks in the context of an app, too


def install(loop: asyncio.AbstractEventLoop) -> None:
    """Give ``loop`` the stand-ins, unless it has them."""
    if getattr(loop.call_soon, "func", None) is not _plan:
        for name, place in {"call_soon": 0, "call_later": 1, "call_at": 1}.items():
            setattr(loop, name, partial(_plan, loop, name, vars(loop).get(name), place))


def _plan(
    loop: Any, name: str, own: Any, place: int, /, *given: Any, context: Context | None = None, **named: Any
) -> Any:
    """Stands in for the method ``name``, whose argument at ``place`` is the callback."""
    app = current_app.get() if context is None else context.get(current_app)
    if app is not None and app.loop is loop and len(given) > place and _is_of_app(given[place]):
        given = (*given[:place], app.call, partial(given[place], *given[place + 1 :]))
    if own is not None:
        return own(*given, context=context, **named)
    return getattr(type(loop), name)(loop, *given, context=context, **named)  # nest-asyncio may change the class later


def _is_of_app(callback: Callable[..., object]) -> bool:
    if asyncio_internals.task_of(callback) is not None:
        return False
    module = getattr(getattr(callback, "func", callback), "__module__", "")
    return not str(module).startswith(NOT_OF_APPS)
