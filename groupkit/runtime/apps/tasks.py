"""The asyncio tasks of an app on one peer: they stand still and end together with their process.

An *app* is a user's async function that runs on a simulated peer. ``cluster/apps.py`` makes an ``AppTasks`` each time
it starts one. A fault can kill the peer's process, or *freeze* it until a *thaw*. The *pump* runs the simulation.

How it works
------------
An app runs in *steps*: a coroutine up to its next ``await``, or a callback. Its tasks are ordinary asyncio tasks, but
each has a ``_Steps`` object in place of the user's coroutine. Whenever asyncio continues the task, ``_Steps.send``
decides what happens:

- If the process is frozen, the task waits for the thaw, and the user's code does not run.
- Otherwise ``AppTasks.step`` runs the user's code. What happens meanwhile belongs to the app: the tasks that it
  creates, what it prints and logs, and with virtual time its calls of ``time`` and ``random``.
- If the app has ended, the task is cancelled again at each ``await``, so that its ``finally`` blocks come to an end.
- If the app is *halted*, the task waits as during a freeze. It has ended, but its ``finally`` blocks run only later.
  That happens when the peer of an app with ``cleanup=False`` is killed.

The callbacks that an app plans reach ``step`` through ``callbacks.py`` and ``timers.py``.

What always holds
-----------------
- No task of an app takes a step while its process is frozen.
- Once an app has ended, it stays so, and its calls of groupkit have no effect (``context.app_has_ended``). After a
  restart, the peer gets a new ``AppTasks``.
- After each step, virtual time stands still until all tasks wait.
- An exception fails the app if the app does not read it. Nothing can read that of the app's own function or of a
  callback, so these fail it at once. That of a task is a ``TaskError`` until it is read, dropped, or the app ends.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Generator
from contextvars import Context, copy_context
from functools import partial
from types import TracebackType
from typing import TYPE_CHECKING, Any, Final, Protocol

from groupkit.internal import printing
from groupkit.runtime import asyncio_internals, stop_button
from groupkit.runtime.apps import callbacks, threads, time_and_random
from groupkit.runtime.apps.context import current_app
from groupkit.runtime.apps.task_errors import TaskError, is_excusable, keep_from_log
from groupkit.runtime.apps.time_and_random import TimeAndRandom
from groupkit.runtime.apps.timers import AppTimers
from groupkit.runtime.futures import PassiveWait
from groupkit.runtime.stop_button import Stopped, indivisibly

if TYPE_CHECKING:
    from groupkit.runtime.pump import Pump
    from groupkit.sim.process import Process

LAST_STEPS: Final = 100  # of a task after its end, for ``finally`` blocks that await
MOST_CALLS: Final = 50_000  # of groupkit in one step; more are taken for an endless loop
# The frames of these files surround the user's code.
STEP_FILES: Final = (__file__, printing.__file__, stop_button.__file__, threads.__file__, time_and_random.__file__)


class EndlessLoop(BaseException):
    """Raised in an app that never lets anything else run. ``except Exception`` in its loop must not catch this."""


def guard(pump: Pump) -> asyncio.Task[None]:
    """Returns a new task that waits for ever, to notice the end of the event loop.

    A loop that ends cancels all its tasks. So once the guard is cancelled, the apps count as ended."""

    async def wait() -> None:
        await PassiveWait(pump, "the end of the event loop")

    context = copy_context()
    context.run(current_app.set, None)
    task = asyncio.Task(wait(), loop=pump.loop, context=context)
    asyncio_internals.may_stay_pending(task)
    return task


def belongs_to_apps(task: asyncio.Task[Any]) -> bool:
    """Whether ``task`` is a task of an app, or a ``guard``."""
    coroutine: Any = task.get_coro()
    return isinstance(coroutine, _Steps) or getattr(coroutine, "__qualname__", "").startswith("guard.")


def traceback_of_app(error: BaseException) -> TracebackType | None:
    """Returns the traceback of ``error`` without the frames that run a step."""
    entry = error.__traceback__
    while entry is not None and entry.tb_frame.f_code.co_filename in STEP_FILES:
        entry = entry.tb_next
    return entry


class AppObserver(Protocol):
    """Receives the output and the failures of an app. ``cluster/apps.py`` implements it."""

    def printed(self, peer: str, line: str) -> None:
        """Called for each line that the app on ``peer`` has printed or logged."""

    def raised(self, peer: str, raised: TaskError) -> None:
        """Called when a task of the app has raised an exception, which the app may still read."""

    def left_unread(self, peer: str, raised: TaskError) -> None:
        """Called when the app was stopped while it could still have read this exception. It is no failed ``assert``."""

    def failed(self, peer: str, error: BaseException) -> None:
        """Called when the app has not handled this exception, and ends."""


class AppTasks:
    """One call of an app's function on one peer, with all tasks that it creates.

    With ``virtual_time``, the app sees asyncio's timers, ``time`` and ``random`` as those of its process."""

    def __init__(
        self, pump: Pump, process: Process, guard: asyncio.Task[Any], observer: AppObserver, virtual_time: bool
    ) -> None:
        self.pump = pump
        self.process = process
        self.loop = guard.get_loop()
        # The tasks that have not finished, by their ``_Steps``. A step finds its task here, because
        # ``asyncio.current_task()`` is None on Python 3.14 after nest-asyncio was applied.
        self.tasks: dict[_Steps, asyncio.Task[Any]] = {}
        self._main_task: asyncio.Task[Any] | None = None  # the task of the app's own function, until it finishes
        self._guard = guard  # it is cancelled when the event loop ends
        self._observer = observer
        self._context = Context()  # of the code that defined the app, so that failures appear below its cell
        self._ended = False  # whether ``end`` was called; it never becomes False again
        self._halted = False  # whether it has ended without cleanup, and ``clean_up`` has not been called yet
        self._crashed = False  # whether it was ever halted. A real server would not run its code any more
        self._calls = 0  # of groupkit in the current step, see ``count_call``
        # One future for each task that was woken during a freeze. The thaw resolves them in this order.
        self._thaw_waits: list[PassiveWait[None]] = []
        # The exceptions of its tasks, the oldest first. Some may have been read since, see ``unread``.
        self._task_errors: list[TaskError] = []
        callbacks.install(self.loop)  # before the timers, which run their callbacks as steps themselves
        # Both are None without virtual time.
        self.timers = AppTimers(self, self.loop) if virtual_time else None
        self._time_and_random: TimeAndRandom | None = None
        if self.timers is not None:
            numbers = pump.world.seeds.stream(f"apps on {process.id}")
            self._time_and_random = TimeAndRandom(pump.clocks, process.id, self.timers.time, numbers)

    @property
    def active(self) -> bool:
        """Whether the app has a task or a timer."""
        return bool(self.tasks or (self.timers is not None and self.timers.pending))

    @property
    def frozen(self) -> bool:
        """Whether the app has to stand still. One that has ended does so only while it is halted."""
        if self._halted:
            return not self._guard.cancelling()
        return self.process.frozen and not self.ended

    @property
    def ended(self) -> bool:
        """Whether the app has ended, by ``end`` or with its event loop. Its calls have no effect then."""
        return self._ended or self._guard.cancelling() > 0

    @property
    def unread(self) -> list[TaskError]:
        """The exceptions of its tasks that the app has not read yet, the oldest first."""
        return [raised for raised in self._task_errors if raised.unread]

    def start(self, coroutine: Coroutine[Any, Any, Any], context: Context) -> None:
        """Starts the app's ``coroutine`` in a copy of ``context``. Its first step comes before the next event."""
        self._context, context = context, context.copy()
        context.run(current_app.set, self)
        self._main_task = self._create_task(coroutine, context=context)
        self.pump.let_tasks_run()

    def follow(self) -> None:
        """Adapts to the state of the process, after each event.

        Timers follow a drift or a freeze. After a thaw, the tasks continue that were woken during the freeze."""
        if self.timers is not None:
            self.timers.follow_rate()
        while self._thaw_waits and not self.process.frozen:
            self._thaw_waits.pop(0).resolve(None)
            self.pump.let_tasks_run()

    def end(self, by_fault: bool = False) -> None:
        """Ends the app, and cancels its tasks and timers. ``by_fault``: its peer was killed, or no longer leads."""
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

    def halt(self) -> None:
        """Ends the app as a crash does: none of its code runs until ``clean_up``, or the end of the event loop."""
        self._halted = True
        self.end(by_fault=True)  # the futures that its tasks await are cancelled at once
        self._crashed = True

    def clean_up(self) -> None:
        """Lets the tasks of a halted app finish."""
        self._halted = False
        self.end()

    # -- steps

    def _create_task(self, coro: Any, **options: Any) -> asyncio.Task[Any]:
        """Creates a task of this app. During a step, this stands in for ``loop.create_task``."""
        if not asyncio.iscoroutine(coro):
            raise TypeError(f"a coroutine was expected, got {coro!r}")  # as in asyncio, which sees only ``_Steps``
        options.pop("eager_start", None)
        steps = _Steps(self, coro)
        task = self.tasks[steps] = asyncio.Task(steps, loop=self.loop, **options)
        asyncio_internals.may_stay_pending(task)
        if self.ended:
            task.cancel()
        return task

    def wait_for_thaw(self) -> Any:
        """Returns what a task has to yield to asyncio in order to stand still until the thaw."""
        thaw: PassiveWait[None] = PassiveWait(self.pump, f"the thaw of {self.process.id}")
        self._thaw_waits.append(thaw)
        return next(thaw.__await__())

    def count_call(self, call: str) -> None:
        """Counts a ``call`` of groupkit, and raises ``EndlessLoop`` after too many in one step.

        A loop around a future that is done at once would block the event loop for ever."""
        self._calls += 1
        if self._calls > MOST_CALLS:
            raise EndlessLoop(
                f"{MOST_CALLS:,} calls without a wait, the last one {call}. A condition that holds already is done at "
                "once: in a loop, await a change, such as leader_changed(), or cluster.clock.sleep(seconds)"
            )

    def step(self, function: Callable[..., Any], *arguments: Any) -> Any:
        """Calls ``function`` as one step of the app, and returns its result."""
        return indivisibly(self.pump, partial(self._step, function, arguments), is_step=True)

    def _step(self, function: Callable[..., Any], arguments: tuple[Any, ...]) -> Any:
        if self._time_and_random is not None:
            function, arguments = threads.noting_threads, (self.loop, self._time_and_random.call, function, *arguments)
        output = printing.Capture(logs=True)
        loop_attributes = vars(self.loop)
        outer_create_task = loop_attributes.get("create_task")  # steps are nested during ``run_sync``
        self._calls = 0
        self.pump.catch_up()  # if the wall clock has woken the app
        loop_attributes["create_task"] = self._create_task  # with a task factory, Pyodide's own method raises
        try:
            return output.call(function, arguments, {})
        finally:
            if outer_create_task is None:
                del loop_attributes["create_task"]
            else:
                loop_attributes["create_task"] = outer_create_task
            if self.process.alive and not self._crashed:
                for line in output.text.splitlines():
                    self._observer.printed(self.process.id, line)
            self.pump.let_tasks_run()

    def run_callback(self, callback: Callable[[], object]) -> None:
        """Runs a callback as a step. Its exception fails the app."""
        if self._halted and self.frozen:
            return
        try:
            self.step(callback)
        except KeyboardInterrupt:
            raise
        except asyncio.CancelledError:
            pass  # it has asked a cancelled task for its result, or has called groupkit after the end
        except BaseException as error:
            if not (self.ended and is_excusable(error)):
                self.fail(error)

    # -- failures

    def task_finished(self, steps: _Steps, error: BaseException) -> None:
        """Handles the end of the task of ``steps``. ``error`` is a ``StopIteration`` if it has returned."""
        task = self.tasks.pop(steps)
        is_main = task is self._main_task
        if is_main:
            self._main_task = None
        # Nothing has cancelled the app, so its function has awaited something cancelled, as in ``child.cancel();
        # await child``. Without a failure, the function would stop in silence.
        if is_main and isinstance(error, asyncio.CancelledError) and not (self.ended or task.cancelling()):
            error.add_note("The app was not cancelled itself: catch this where it awaits what was cancelled.")
            self.fail(error)
        if isinstance(error, StopIteration | asyncio.CancelledError | KeyboardInterrupt):
            return
        # Do not wait for a read where none can come (the main task, an app that was halted), or where the exception
        # must end the whole app. ``Stopped`` comes from the stop button.
        if is_main or self._crashed or isinstance(error, SystemExit | EndlessLoop | Stopped):
            task.add_done_callback(keep_from_log)
            self.fail(error)
        else:
            self._expect_reading(task, error)

    def thread_finished(self, future: asyncio.Future[Any]) -> None:
        """Handles the end of a ``run_in_executor``. Its exception counts as that of a task."""
        if not (self._crashed or future.cancelled()) and (error := asyncio_internals.exception_of(future)) is not None:
            self._expect_reading(future, error)

    def _expect_reading(self, task: asyncio.Future[Any], error: BaseException) -> None:
        """Keeps the exception of ``task`` as a ``TaskError``, since the app may still read it."""
        # ``lost``: this Python lacks private names of asyncio that ``TaskError`` needs to notice a read. The app may
        # handle the exception unnoticed, so only the like of a failed ``assert`` fails it.
        if asyncio_internals.CALLBACKS.lost or asyncio_internals.GATHER.lost:
            if not is_excusable(error):
                self.fail(error)
            return
        raised = TaskError(task, error, self.pump.world.now, self._error_dropped)
        others = [earlier for earlier in self.unread if earlier.error is not error]  # it may pass from task to task
        self._task_errors = [*others, raised]
        if self.ended:
            raised.excuse()
            self.report_unread()
        else:
            self._observer.raised(self.process.id, raised)

    def _error_dropped(self, raised: TaskError) -> None:
        """Plans the failure for an exception that can no longer be read: Python has freed its last future.

        That happens in the middle of any code and on any thread, so the failure has to wait for the event loop."""
        if raised.unread and not self.loop.is_closed():
            self.loop.call_soon_threadsafe(self._fail_if_unread, raised, context=self._context.copy())

    def _fail_if_unread(self, raised: TaskError) -> None:
        if raised in self.unread:
            self.fail(raised.reported())

    def report_unread(self, strict: bool = False) -> None:
        """Reports the unread exceptions, when the app reads nothing more.

        A failed ``assert`` fails the app, and if ``strict`` any exception. Otherwise the observer gets the oldest."""
        for raised in self.unread:  # the app may have handed its task to a ``gather`` after it had raised
            raised.excuse_if_expected(self.tasks.values())
        unread, self._task_errors = self.unread, []
        failures = [raised for raised in unread if strict or not is_excusable(raised.error)]
        if failures:
            self.fail(failures[0].reported())
        elif unread:
            self._observer.left_unread(self.process.id, unread[0])

    def fail(self, error: BaseException) -> None:
        """Reports ``error`` to the observer, and ends the app."""
        self._task_errors = []  # one failure is enough
        if not self._crashed:
            self._observer.failed(self.process.id, error)
        self.end()


class _Steps(Coroutine[Any, Any, Any]):
    """Stands between a task and the user's coroutine, and decides when it takes a step."""

    def __init__(self, app: AppTasks, coroutine: Coroutine[Any, Any, Any]) -> None:
        self.app = app
        self._coroutine: Any = coroutine
        self._error: Any = None  # from ``throw``, such as a cancellation; it is raised at the next step
        self._steps_after_end = 0

    def send(self, value: None) -> Any:
        """Takes one step, unless the app is frozen. Returns the future that the task awaits next."""
        app = self.app
        if app.frozen:
            return app.wait_for_thaw()
        if app.ended:  # by the end of the event loop: what a ``finally`` reads now must not hide a failure
            app.report_unread()
        error, self._error = self._error, None
        try:
            awaited = app.step(self._coroutine.send if error is None else self._coroutine.throw, error)
            if app.ended:
                self._cancel_again()
            elif awaited is not None and app.timers is None and self._sleeps():
                app.pump.waiters.wall_clock.app_sleeps()  # warns that this ``asyncio.sleep`` takes wall time
        except BaseException as raised:
            app.task_finished(self, raised)
            if isinstance(raised, SystemExit):  # asyncio would end the real process
                raise asyncio.CancelledError from None
            task = asyncio.current_task() if isinstance(raised, KeyboardInterrupt) else None
            if task is not None:  # the interrupt leaves the event loop, so asyncio need not log it as never retrieved
                task.add_done_callback(lambda ended: ended.exception())
            raise
        return awaited

    def _sleeps(self) -> bool:
        return "sleep" in asyncio_internals.awaited_functions(self._coroutine, asyncio.tasks)

    def _cancel_again(self) -> None:
        """Cancels a task that awaits something after the end of its app. Gives up after ``LAST_STEPS`` times."""
        self._steps_after_end += 1
        if self._steps_after_end > LAST_STEPS:
            self._coroutine = None
            raise EndlessLoop("it goes on after it was cancelled: write 'except Exception:' in place of 'except:'")
        self.app.tasks[self].cancel()

    def throw(self, error: Any, *_: Any) -> Any:
        """Raises ``error`` in the coroutine: now, or after the thaw."""
        self._error = error
        return self.send(None)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._coroutine, name)  # anyio reads ``cr_running`` and the like

    def close(self) -> None:
        self._coroutine.close()

    def __await__(self) -> Generator[Any, None, Any]:
        raise TypeError("await the task, not its coroutine")
