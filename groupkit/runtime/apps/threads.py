"""Finds the app that started a thread, so that callbacks scheduled from that thread can be attributed to the app.

An *app* is a user coroutine that runs on a peer, and a *step* is one of its callbacks or one resumption of one of its
tasks. A new thread does not inherit context variables, so we assume that a thread belongs to an app if it appears
during one of the app's steps. This is needed only for apps that use virtual time.
"""

from __future__ import annotations

import threading
import weakref
from collections.abc import Callable
from contextvars import Context, copy_context
from typing import Any, Final

from groupkit.runtime.apps.context import current_app

_app_contexts: Final[weakref.WeakKeyDictionary[threading.Thread, Context]] = weakref.WeakKeyDictionary()
# For each event loop that is running a step of an app: the threads that existed before the step, and the app's context.
_running_steps: Final[dict[object, tuple[list[threading.Thread], Context]]] = {}


def noting_threads(loop: object, function: Callable[..., Any], *arguments: Any) -> Any:
    """Calls ``function``, which is a step of an app on ``loop``, and records the threads that it starts."""
    threads_before, context = threading.enumerate(), copy_context()
    _running_steps[loop] = threads_before, context
    try:
        return function(*arguments)
    finally:
        threads = threading.enumerate()
        if threads != threads_before:
            _app_contexts.update({thread: context for thread in threads if thread not in threads_before})
        _running_steps.pop(loop, None)


def context_of_thread(loop: object) -> Context | None:
    """Returns a copy of the context of the app on ``loop`` that started the current thread.

    Returns None if there is no such app, or if it has ended.
    """
    thread = threading.current_thread()
    context: Context | None
    # A new thread can get here before the step that started it has finished. It is not yet in ``_app_contexts``, so it
    # uses the context of the running step. If no step is running, the default ``[thread]`` makes the test below true.
    threads_before, context = _running_steps.get(loop, ([thread], None))
    if thread in threads_before:
        context = _app_contexts.get(thread)
    if context is None:
        return None
    app = context.get(current_app)
    if app is None or app.loop is not loop or app.ended:
        return None
    return context.copy()
