"""Finds out whether anything in a notebook could still act while the running cell waits.

A kernel's event loop is never idle, because the kernel and the widgets have tasks and timers of their own. This module
tells those from the user's. Clicks and other threads are not considered, because nothing announces them.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable
from typing import Any, Final

from groupkit.plain.user_code import OWN_PACKAGES, is_library, module_of
from groupkit.runtime.asyncio_internals import all_waiting_for, can_inspect, combines_futures, frames_of
from groupkit.runtime.event_loop.planned_callbacks import planned_work
from groupkit.runtime.handles import Handle

# The packages whose tasks handle the kernel's messages and run its cells. Any other task counts as the user's.
KERNEL_PACKAGES: Final = frozenset({"ipykernel", "IPython", "tornado", *OWN_PACKAGES})


def user_code_may_run(loop: asyncio.AbstractEventLoop, stuck: Iterable[asyncio.Future[Any]]) -> bool:
    """Whether a task, a timer or a timeout of the user's could act, even if the ``stuck`` futures never finish.

    Returns True if the loop cannot be inspected, as in JupyterLite.
    """
    if not can_inspect(loop) or any(map(_is_users_callback, planned_work(loop))):
        return True
    blocked = {waiter for future in stuck for waiter in all_waiting_for(future)}
    return not all(map(_is_kernels_task, asyncio.all_tasks(loop) - blocked))


def _is_users_callback(callback: Callable[..., object]) -> bool:
    function = getattr(callback, "func", callback)  # Unwraps a ``partial``.
    is_asyncio_timeout = combines_futures(function)
    owner = getattr(function, "__self__", None)
    is_method_of_future = asyncio.isfuture(owner)  # As in ``loop.call_later(5, write.cancel)``.
    is_api_call = isinstance(owner, Handle)  # Such as ``cluster.recover``.
    is_users_function = hasattr(function, "__name__") and _is_users_module(module_of(function))
    return is_asyncio_timeout or is_method_of_future or is_api_call or is_users_function


def _is_users_module(module: str) -> bool:
    return module != "None" and not is_library(module)  # A built-in method has no module.


def _is_kernels_task(task: asyncio.Task[Any]) -> bool:
    outermost = next(frames_of(task.get_coro()), None)
    module = "" if outermost is None else str(outermost.f_globals.get("__name__"))
    return module.partition(".")[0] in KERNEL_PACKAGES
