"""Makes a task from ``asyncio.Task(...)`` pause, stop and fail with its app, as one from ``create_task`` does.

The constructor bypasses ``create_task``, so the task's coroutine is not wrapped in a ``_Steps`` (see ``tasks.py``).
Instead, the app *adopts* the task when asyncio schedules one of its steps, which ``callbacks.py`` notices. An eager
task takes its first step in the constructor, so it remains unknown until it is woken or the app ends.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from groupkit.runtime import asyncio_internals
from groupkit.runtime.apps.context import current_app

if TYPE_CHECKING:
    from groupkit.runtime.apps.tasks import AppTasks

# The most steps that a task may take after its app has ended, for ``finally`` blocks that await.
LAST_STEPS: Final = 100

type Wake = Callable[[], object]  # The callback with which asyncio runs the next step of a task.


def has_own_steps(task: asyncio.Task[Any]) -> bool:
    """Whether an app's ``create_task`` has made ``task``, which therefore needs no adoption."""
    return hasattr(task.get_coro(), "takes_steps")


class AdoptedTasks:
    """Runs the steps of the tasks that ``app`` has adopted. ``guard`` ends when the event loop shuts down."""

    def __init__(self, app: AppTasks, guard: asyncio.Task[Any]) -> None:
        self._app = app
        self._guard = guard
        # The steps that became due while the app was frozen, oldest first. Cancelling such a task does not wake it
        # again, so each of these steps must eventually run.
        self._postponed: list[tuple[asyncio.Task[Any], Wake]] = []

    def adopt(self, task: asyncio.Task[Any]) -> None:
        """Adds ``task`` to the app's tasks. Adopting it again does nothing."""
        self._app.tasks[task] = task
        asyncio_internals.may_stay_pending(task)

    def adopt_waiting(self) -> None:
        """Adopts the eager tasks that are still in their first ``await``."""
        for task in asyncio.all_tasks(self._app.loop):
            if task.get_context().get(current_app) is self._app and not has_own_steps(task):
                self.adopt(task)

    def resume(self, task: asyncio.Task[Any], wake: Wake) -> None:
        """Takes one step of ``task``, unless the app is frozen."""
        app = self._app
        if app.frozen:
            if not self._postponed:
                self._guard.add_done_callback(self.release)
            self._postponed.append((task, wake))
            return
        if app.ended and not task.cancelling():
            task.cancel()
        with suppress(SystemExit):  # It is also the task's exception, and must not terminate the real process.
            app.step(wake)
        if task.done():
            app.task_finished(task, asyncio_internals.exception_of(task) or StopIteration())
        elif app.ended and task.cancelling() < LAST_STEPS:
            task.cancel()

    def release(self, _guard: object = None) -> None:
        """Schedules the postponed steps, unless the app is still frozen."""
        app = self._app
        while self._postponed and not app.frozen:
            task, wake = self._postponed.pop(0)
            app.loop.call_soon(self.resume, task, wake, context=task.get_context())
            app.pump.yield_to_tasks()
