"""Makes the callbacks of an app a part of it: those of ``call_soon``, ``call_later`` and ``add_done_callback``.

An *app* is a user's coroutine on a simulated peer. Its code runs in *steps* (``tasks.py``): what a step prints, the
tasks that it creates and its exception belong to the app. A plain callback of the event loop would escape that.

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
from groupkit.runtime.apps.context import current_app, unwatched
from groupkit.runtime.apps.threads import context_of_thread

NOT_OF_APPS: Final = ("asyncio.", "groupkit.", "groupkit_widgets.")  # they plan callbacks in the context of an app, too
# The position of the callback among the arguments of each method.
CALLBACK_POSITIONS: Final = {"call_soon": 0, "call_soon_threadsafe": 0, "call_later": 1, "call_at": 1}


def install(loop: asyncio.AbstractEventLoop) -> None:
    """Gives ``loop`` the stand-ins, unless it has them."""
    if getattr(loop.call_soon, "func", None) is not _plan:
        for name, position in CALLBACK_POSITIONS.items():
            setattr(loop, name, partial(_plan, loop, name, vars(loop).get(name), position))


@unwatched
def _plan(
    loop: Any, name: str, replaced: Any, position: int, /, *arguments: Any, context: Context | None = None, **named: Any
) -> Any:
    """Stands in for the method ``name``, whose argument at ``position`` is the callback.

    ``replaced`` is the attribute of this name that the loop object had before, if any."""
    if name == "call_soon_threadsafe" and context is None and current_app.get() is None:
        context = context_of_thread(loop)
    app = current_app.get() if context is None else context.get(current_app)
    if app is not None and app.loop is loop and len(arguments) > position and _is_of_app(arguments[position]):
        callback, *its_arguments = arguments[position:]
        arguments = (*arguments[:position], app.run_callback, partial(callback, *its_arguments))
    if replaced is not None:
        return replaced(*arguments, context=context, **named)
    # Looked up at each call: nest-asyncio may change the class later.
    return getattr(type(loop), name)(loop, *arguments, context=context, **named)


def _is_of_app(callback: Callable[..., object]) -> bool:
    """Whether ``callback`` is the app's own code. The callback of a task is not: ``_Steps`` makes that a step."""
    if asyncio_internals.task_of(callback) is not None:
        return False
    if getattr(callback, "__qualname__", "").startswith("run_coroutine_threadsafe."):  # it creates a task of the app
        return True
    module = getattr(getattr(callback, "func", callback), "__module__", "")
    return not str(module).startswith(NOT_OF_APPS)
