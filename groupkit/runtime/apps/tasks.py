"""The asyncio tasks of an app on one peer: they stand still and end together with their process.

An app runs in *steps*: a coroutine up to its next ``await``, or a callback. What happens during a step belongs to the
app: the tasks that it creates, what it prints and logs, and with virtual time its calls of ``time`` and ``random``.

There is one rule for failures: an exception fails the app if the app does not read it. Nothing can read that of the
app's own function or of a callback. That of a task is a ``TaskError`` until it is read, dropped, or the app ends.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Generator
from contextlib import AbstractContextManager, nullcontext
from contextvars import Context, ContextVar, copy_context
from types import TracebackType
from typing import TYPE_CHECKING, Any, Final, Protocol

from groupkit import printing
from groupkit.runtime import asyncio_internals
from groupkit.runtime.apps import callbacks, time_and_random
from groupkit.runtime.apps.task_errors import TaskError, is_excusable, keep_from_log
from groupkit.runtime.apps.time_and_random import TimeAndRandom
from groupkit.runtime.apps.timers import Timers
from groupkit.runtime.futures import PassiveWait, current_app

if TYPE_CHECKING:
    from groupkit.runtime.pump import Pump
    from groupkit.sim.process import Process

LAST_STEPS: Final = 100  # of a task after its end, for ``finally`` blocks that await
MOST_CALLS: Final = 50_000  # of groupkit in one step
OWN_FILES: Final = (__file__, printing.__file__, time_and_random.__file__)
around_steps: ContextVar[AbstractContextManager[object]] = ContextVar("groupkit_around_steps")  # of a storm
_NOTHING: Final = nullcontext()


class EndlessLoop(BaseException):
    """An app never lets anything else run. ``except Exception`` in its loop must not catch this."""


def guard(pump: Pump) -> asyncio.Task[None]:
    """A task that does nothing. An event loop that ends cancels all its tasks, and this one shows that."""

    async def wait() -> None:
        await PassiveWait(pump, "the end of the event loop")

    context = copy_context()
    context.run(current_app.set, None)
    task = asyncio.Task(wait(), loop=pump.loop, context=context)
    asyncio_internals.may_stay_pending(task)
    return task


def belongs_to_apps(task: asyncio.Task[Any]) -> bool:
    """Whether this is the task of an app, or a ``guard``."""
    coroutine: Any = task.get_coro()
    return isinstance(coroutine, _Steps) or getattr(coroutine, "__qualname__", "").startswith("guard.")


def traceback_of_app(error: BaseException) -> TracebackType | None:
    """The traceback of ``error`` without the frames that run a step."""
    entry = error.__traceback__
    while entry is not None and entry.tb_frame.f_code.co_filename in OWN_FILES:
        entry = entry.tb_next
    return entry


class Observer(Protocol):
    """What an app on ``peer`` reports."""

    def printed(self, peer: str, line: str) -> None:
        """It has printed or logged this line."""

    def raised(self, peer: str, raised: TaskError) -> None:
        """One of its tasks has raised an exception, which it may still read."""

    def left_unread(self, peer: str, raised: TaskError) -> None:
        """It was stopped while it could still have read this exception, which is no failed ``assert``."""

    def failed(self, peer: str, error: BaseException) -> None:
        """It has not handled this exception, and ends."""


class AppTasks:
    """One call of an app's function, with all tasks that it creates.

    ``virtual_time``: asyncio's timers, ``time`` and ``random`` are those of the process."""

    def __init__(
        self, pump: Pump, process: Process, guard: asyncio.Task[Any], observer: Observer, virtual_time: bool
    ) -> None:
        self.pump = pump
        self.process = process
        self.loop = guard.get_loop()
        # Not ``asyncio.current_task()``: it is None on Python 3.14 after nest-asyncio was applied.
        self.tasks: dict[_Steps, asyncio.Task[Any]] = {}
        self._guard = guard
        self._observer = observer
        self._context = Context()  # of the code that defined the app
        self._ended = False
        self._calls = 0
        self._first: asyncio.Task[Any] | None = None  # that of the app's function, while it runs
        self._frozen: list[PassiveWait[None]] = []
        self._raised: list[TaskError] = []
        callbacks.install(self.loop)  # before the timers, which run their callbacks as steps themselves
        self.timers = Timers(self, self.loop) if virtual_time else None
        self._modules = None if self.timers is None else TimeAndRandom(pump, process.id, self.timers.time)

    @property
    def active(self) -> bool:
        """Whether it has a task or a timer."""
        return bool(self.tasks or (self.timers is not None and self.timers.pending))

    @property
    def frozen(self) -> bool:
        """Whether it has to stand still."""
        return self.process.frozen and not self.ended

    @property
    def ended(self) -> bool:
        """Whether its calls have no effect any more."""
        return self._ended or self._guard.cancelling() > 0

    @property
    def unread(self) -> list[TaskError]:
        """The exceptions of its tasks that it has not read yet, the oldest first."""
        return [raised for raised in self._raised if raised.unread]

    def start(self, coroutine: Coroutine[Any, Any, Any], context: Context) -> None:
        """Run ``coroutine`` before the next event, in a copy of ``context``."""
        self._context, context = context, context.copy()
        context.run(current_app.set, self)
        self._first = self._create_task(coroutine, context=context)
        self.pump.let_tasks_run()

    def follow(self) -> None:
        """The process may have changed. After a thaw, the tasks continue that were woken during the freeze."""
        if self.timers is not None:
            self.timers.follow()
        while self._frozen and not self.process.frozen:
            self._frozen.pop(0).resolve(None)
            self.pump.let_tasks_run()

    def end(self, by_fault: bool = False) -> None:
        """Cancel all tasks and timers. ``by_fault``: its peer was killed, or its leadership has ended."""
        if by_fault and self.active:
            for raised in self.unread:
                raised.excuse()
        self.report_unread(strict=by_fault)
        self._ended = True
        if self.timers is not None:
            self.timers.pending.clear()
        if self.tasks and not self.loop.is_closed():
            for task in list(self.tasks.values()):
                task.cancel()
            self.pump.let_tasks_run()

    def _create_task(self, coro: Any, **options: Any) -> asyncio.Task[Any]:
        if not asyncio.iscoroutine(coro):
            raise TypeError(f"a coroutine was expected, got {coro!r}")  # as in asyncio, which sees only ``_Steps``
        options.pop("eager_start", None)
        steps = _Steps(self, coro)
        task = self.tasks[steps] = asyncio.Task(steps, loop=self.loop, **options)
        asyncio_internals.may_stay_pending(task)
        if self.ended:
            task.cancel()
        return task

    def until_thawed(self) -> Any:
        """What a task yields to stand still."""
        self._frozen.append(PassiveWait(self.pump, f"the thaw of {self.process.id}"))
        return next(self._frozen[-1].__await__())

    def count_call(self, what: str) -> None:
        """The app calls groupkit. A loop around a future that is done at once would block the event loop for ever."""
        self._calls += 1
        if self._calls > MOST_CALLS:
            raise EndlessLoop(
                f"{MOST_CALLS:,} calls without a wait, the last one {what}. A condition that holds already is done at "
                "once: in a loop, await a change, such as leader_changed(), or cluster.clock.sleep(seconds)"
            )

    def step(self, function: Callable[..., Any], *arguments: Any) -> Any:
        """Call ``function`` as one step of the app."""
        if self._modules is not None:
            function, arguments = self._modules.call, (function, *arguments)
        of_loop, output = vars(self.loop), printing.Capture(logs=True)
        outer, self._calls = of_loop.get("create_task"), 0
        self.pump.catch_up()  # if the wall clock has woken it
        of_loop["create_task"] = self._create_task  # with a task factory, Pyodide's own method raises
        try:
            with around_steps.get(_NOTHING):
                return output.call(function, arguments, {})
        finally:
            if outer is None:
                del of_loop["create_task"]
            else:
                of_loop["create_task"] = outer
            if self.process.alive:
                for line in output.text.splitlines():
                    self._observer.printed(self.process.id, line)
            self.pump.let_tasks_run()

    # -- failures

    def call(self, callback: Callable[[], object]) -> None:
        """Run a callback as a step."""
        try:
            self.step(callback)
        except KeyboardInterrupt:
            raise
        except asyncio.CancelledError:
            pass  # it has asked a cancelled task for its result, or has called groupkit after the end
        except BaseException as error:
            if not (self.ended and is_excusable(error)):
                self.fail(error)

    def finished(self, steps: _Steps, error: BaseException) -> None:
        """The task of ``steps`` has returned or raised."""
        task = self.tasks.pop(steps)
        is_first = task is self._first
        if is_first:
            self._first = None
        if is_first and isinstance(error, asyncio.CancelledError) and not (self.ended or task.cancelling()):
            error.add_note("The app was not cancelled itself: catch this where it awaits what was cancelled.")
            self.fail(error)
        if isinstance(error, StopIteration | asyncio.CancelledError | KeyboardInterrupt):
            return
        if is_first or isinstance(error, SystemExit | EndlessLoop):
            task.add_done_callback(keep_from_log)
            self.fail(error)
        else:
            self._expect_reading(task, error)

    def thread_finished(self, future: asyncio.Future[Any]) -> None:
        """The future of a ``run_in_executor`` is done. Its exception counts as that of a task."""
        if not future.cancelled() and (error := asyncio_internals.exception_of(future)) is not None:
            self._expect_reading(future, error)

    def _expect_reading(self, task: asyncio.Future[Any], error: BaseException) -> None:
        raised = TaskError(task, error, self.pump.world.now, self._dropped)
        self._raised = [*[earlier for earlier in self.unread if earlier.error is not error], raised]
        if self.ended:
            raised.excuse()
            self.report_unread()
        else:
            self._observer.raised(self.process.id, raised)

    def _dropped(self, raised: TaskError) -> None:
        """Python has freed the last future with this exception, in the middle of any code and on any thread."""
        if raised.unread and not self.loop.is_closed():
            self.loop.call_soon_threadsafe(self._fail_if_unread, raised, context=self._context.copy())

    def _fail_if_unread(self, raised: TaskError) -> None:
        if raised in self.unread:
            self.fail(raised.reported())

    def report_unread(self, strict: bool = False) -> None:
        """The app reads nothing more. It fails for a failed ``assert``, and if ``strict`` for any exception."""
        unread, self._raised = self.unread, []
        failures = [raised for raised in unread if strict or not is_excusable(raised.error)]
        if failures:
            self.fail(failures[0].reported())
        elif unread:
            self._observer.left_unread(self.process.id, unread[0])

    def fail(self, error: BaseException) -> None:
        """Report ``error``, and end."""
        self._raised = []  # one failure is enough
        self._observer.failed(self.process.id, error)
        self.end()


class _Steps(Coroutine[Any, Any, Any]):
    """Stands between a task and the user's coroutine, and decides when it takes a step."""

    def __init__(self, app: AppTasks, coroutine: Coroutine[Any, Any, Any]) -> None:
        self.app = app
        self._coroutine: Any = coroutine
        self._error: Any = None  # to be raised at the next step
        self._last_steps = 0

    def send(self, value: None) -> Any:
        app = self.app
        if app.frozen:
            return app.until_thawed()
        if app.ended:  # by the end of the event loop: what a ``finally`` reads now must not hide a failure
            app.report_unread()
        error, self._error = self._error, None
        try:
            awaited = app.step(self._coroutine.send if error is None else self._coroutine.throw, error)
            if app.ended:
                self._cancel_again()
            elif awaited is not None and app.timers is None and self._sleeps():
                app.pump.hints.app_sleeps()
        except BaseException as raised:
            app.finished(self, raised)
            if isinstance(raised, SystemExit):  # asyncio would end the real process
                raise asyncio.CancelledError from None
            raise
        return awaited

    def _sleeps(self) -> bool:
        return "sleep" in asyncio_internals.awaited_functions(self._coroutine, asyncio.tasks)

    def _cancel_again(self) -> None:
        """The coroutine awaits something after its end."""
        self._last_steps += 1
        if self._last_steps > LAST_STEPS:
            self._coroutine = None
            raise EndlessLoop("it goes on after it was cancelled: write 'except Exception:' in place of 'except:'")
        self.app.tasks[self].cancel()

    def throw(self, error: Any, *_: Any) -> Any:
        self._error = error
        return self.send(None)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._coroutine, name)  # anyio reads ``cr_running`` and the like

    def close(self) -> None:
        self._coroutine.close()

    def __await__(self) -> Generator[Any, None, Any]:
        raise TypeError("await the task, not its coroutine")
