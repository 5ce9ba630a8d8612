"""The threads that an app with virtual time starts. What they plan on the event loop belongs to that app.

A new thread inherits no context. So a thread counts as the app's if it appears during one of the app's steps."""

from __future__ import annotations

import threading
import weakref
from collections.abc import Callable
from contextvars import Context, copy_context
from typing import Any, Final

from groupkit.runtime.apps.context import current_app

_started: Final[weakref.WeakKeyDictionary[threading.Thread, Context]] = weakref.WeakKeyDictionary()
_steps: Final[dict[object, tuple[list[threading.Thread], Context]]] = {}  # by loop: the threads before its running step


def noting_threads(loop: object, function: Callable[..., Any], *arguments: Any) -> Any:
    """Calls ``function``, a step of an app on ``loop``, and notes the threads that it starts."""
    older, context = _steps[loop] = threading.enumerate(), copy_context()
    try:
        return function(*arguments)
    finally:
        if (threads := threading.enumerate()) != older:
            _started.update({thread: context for thread in threads if thread not in older})
        _steps.pop(loop, None)


def context_of_thread(loop: object) -> Context | None:
    """Returns the context of the app on ``loop`` that has started this thread. None after the end of that app."""
    thread = threading.current_thread()
    older, context = _steps.get(loop, ([thread], None))  # the step may still be running
    context = _started.get(thread) if thread in older else context
    app = None if context is None else context.get(current_app)
    return context.copy() if context is not None and app is not None and app.loop is loop and not app.ended else None
