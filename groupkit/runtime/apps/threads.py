"""Finds the app that has started a thread, so that the callbacks which the thread schedules belong to that app.

An app is a user's coroutine that runs on a peer, and a *step* is one callback or one resumption of its tasks. A new
thread inherits no context variables. So a thread counts as the app's if it appears during one of the app's steps.
This is needed only for apps with virtual time.
"""

from __future__ import annotations

import threading
import weakref
from collections.abc import Callable
from contextvars import Context, copy_context
from typing import Any, Final

from groupkit.runtime.apps.context import current_app

_app_contexts: Final[weakref.WeakKeyDictionary[threading.Thread, Context]] = weakref.WeakKeyDictionary()
# For each event loop that is in a step of an app: the threads that existed before the step, and the app's context.
_running_steps: Final[dict[object, tuple[list[threading.Thread], Context]]] = {}


def noting_threads(loop: object, function: Callable[..., Any], *arguments: Any) -> Any:
    """Calls ``function``, a step of an app on ``loop``, and notes the threads that it starts."""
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
    """Returns the context of the app on ``loop`` that has started this thread. None if there is none, or it ended."""
    thread = threading.current_thread()
    context: Context | None
    # A new thread can get here before the step that has started it ends. It is not in ``_app_contexts`` yet, so it
    # takes the context of the running step. If no step runs, the default ``[thread]`` leads to ``_app_contexts``.
    threads_before, context = _running_steps.get(loop, ([thread], None))
    if thread in threads_before:
        context = _app_contexts.get(thread)
    if context is None:
        return None
    app = context.get(current_app)
    if app is None or app.loop is not loop or app.ended:
        return None
    return context.copy()
