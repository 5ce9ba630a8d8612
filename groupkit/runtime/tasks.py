"""The asyncio tasks of an app on one peer: they stand still and end together with their process."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Generator
from contextvars import Context, copy_context
from functools import cache, partial
from typing import TYPE_CHECKING, Any, Final

from groupkit import printing
from groupkit.runtime import internals
from groupkit.runtime.futures import PassiveWait, current_app
from groupkit.runtime.timers import Timers

if TYPE_CHECKING:
    from groupkit.runtime.pump import Pump
    from groupkit.sim.process import Process

LAST_STEPS: Final = 100  # of a task after its end, for ``finally`` blocks that await
MOST_CALLS: Final = 50_000  # of groupkit in one step


class EndlessLoop(BaseException):
    """An app never lets anything else run. ``except Exception`` in its loop must not catch this."""


def guard(pump: Pump) -> asyncio.Task[None]:
    """A task that does nothing. An event loop that ends cancels all its tasks, and this one shows that."""

    async def wait() -> None:
        await PassiveWait(pump, "the end of the event loop")

    context = copy_context()
    context.run(current_app.set, None)
    task = asyncio.Task(wait(), loop=pump.loop, context=context)
    internals.may_stay_pending(task)
    return task


def belongs_to_apps(task: asyncio.Task[Any]) -> bool:
    """Whether this is the task of an app, or a ``guard``."""
    coroutine: Any = task.get_coro()
    return isinstance(coroutine, _Steps) or getattr(coroutine, "__qualname__", "").startswith("guard.")


class AppTasks:
    """One call of an app's function, with all tasks that it creates.

    ``printed`` gets each line that they print, and ``failed`` an exception that the app does not handle.
    ``virtual_time``: asyncio's timers follow the clock of the process."""

    def __init__(
        self,
        pump: Pump,
        process: Process,
        guard: asyncio.Task[Any],
        printed: Callable[[str], None],
        failed: Callable[[BaseException], None],
        virtual_time: bool,
    ) -> None:
        self.pump = pump
        self.process = process
        self.tasks: dict[asyncio.Task[Any], None] = {}  # an ordered set
        self._guard = guard
        self._printed = printed
        self._failed = failed
        self._ended = False
        self._calls = 0
        self._first: asyncio.Task[Any] | None = None  # that of the app's function, while it runs
        self._frozen: list[PassiveWait[None]] = []
        self.timers = Timers(self, guard.get_loop()) if virtual_time else None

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

    def start(self, coroutine: Coroutine[Any, Any, Any], context: Context) -> None:
        """Run ``coroutine`` before the next event, in a copy of ``context``."""
        context = context.copy()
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

    def end(self) -> None:
        """Cancel all tasks and timers."""
        self._ended = True
        if self.timers is not None:
            self.timers.pending.clear()
        if self.tasks and not self._guard.get_loop().is_closed():
            for task in list(self.tasks):
                task.cancel()
            self.pump.let_tasks_run()

    def _create_task(self, coro: Any, **options: Any) -> asyncio.Task[Any]:
        options.pop("eager_start", None)
        task: asyncio.Task[Any] = _task_class(asyncio.Task)(_Steps(self, coro), loop=self._guard.get_loop(), **options)
        internals.may_stay_pending(task)
        self.tasks[task] = None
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

    def step(self, method: Callable[[Any], Any], argument: Any) -> Any:
        """Run a coroutine up to its next await. Tasks that it creates and lines that it prints belong to this app."""
        of_loop, output = vars(self._guard.get_loop()), printing.Capture()
        outer, self._calls = of_loop.get("create_task"), 0
        self.pump.catch_up()  # if the wall clock has woken it
        of_loop["create_task"] = self._create_task  # with a task factory, Pyodide's own method raises
        try:
            return output.call(method, (argument,), {})
        finally:
            if outer is None:
                del of_loop["create_task"]
            else:
                of_loop["create_task"] = outer
            if self.process.alive:
                for line in output.text.splitlines():
                    self._printed(line)
            self.pump.let_tasks_run()

    def call(self, function: Callable[[], object]) -> None:
        """Run the callback of a timer as a step."""
        try:
            self.step(lambda _: function(), None)
        except (Exception, EndlessLoop) as error:
            self.fail(error)

    def finished(self, error: BaseException) -> None:
        """The current task has returned or raised. An exception that the app does not read ends it on this peer."""
        task = asyncio.current_task()
        assert task is not None
        self.tasks.pop(task, None)
        is_first, self._first = task is self._first, None if task is self._first else self._first
        if is_first and isinstance(error, asyncio.CancelledError) and not (self.ended or task.cancelling()):
            error.add_note("The app was not cancelled itself: catch this where it awaits what was cancelled.")
            self.fail(error)
        if isinstance(error, StopIteration | asyncio.CancelledError | KeyboardInterrupt | SystemExit):
            return
        callbacks = [callback for callback, _ in internals.callbacks_of(task)]
        if not callbacks or (self.ended and isinstance(error, AssertionError)):
            task.add_done_callback(lambda task: task.exception())  # or it would be reported a second time
            if not (is_first or isinstance(error, AssertionError)):
                error.add_note("No task awaited this task of the app at that moment: catch the error inside it.")
            self.fail(error)
        elif not any(map(internals.combines, callbacks)):
            task.add_done_callback(self._fail_if_unread)  # after the other callbacks
        elif isinstance(error, AssertionError):  # other errors may be read long after asyncio.wait: see _task_class
            self.pump.world.alarm(self.pump.world.now, partial(self._fail_if_lost, task, internals.gathers_of(task)))

    def _fail_if_lost(self, task: asyncio.Task[Any], gathers: list[asyncio.Future[Any]]) -> None:
        """A gather passes on only the first exception of its tasks, and drops the others."""
        error, raised = internals.exception_of(task), [internals.exception_of(one) for one in gathers]
        if raised and None not in raised and error not in raised and not self._ended:
            self.fail(error)
        for future in (task, *gathers):
            self._fail_if_unread(future)

    def _fail_if_unread(self, task: asyncio.Future[Any]) -> None:
        if internals.has_unread_exception(task) and (error := task.exception()) is not None:
            self.fail(error)

    def fail(self, error: BaseException) -> None:
        """Report ``error``, and end."""
        frames = error.__traceback__
        while frames is not None and frames.tb_frame.f_code.co_filename in (__file__, printing.__file__):
            frames = frames.tb_next
        self._failed(error.with_traceback(frames))
        self.end()


@cache
def _task_class(base: Any) -> Any:
    """The class of the tasks of apps. nest-asyncio replaces its ``base``, ``asyncio.Task``."""

    class Task(base):  # type: ignore[misc]
        def __del__(self) -> None:
            """An exception that was never read fails the app. One that has ended had no chance to read it."""
            if internals.has_unread_exception(self) and not self.get_loop().is_closed():
                app, error = self.get_coro().app, self.exception()
                if not app.ended:
                    self.get_loop().call_soon_threadsafe(app.fail, error)
            super().__del__()

    return Task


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
        error, self._error = self._error, None
        try:
            awaited = app.step(self._coroutine.send if error is None else self._coroutine.throw, error)
            if app.ended:
                self._cancel_again()
            elif awaited is not None and app.timers is None and self._sleeps():
                app.pump.hints.app_sleeps()
        except BaseException as raised:
            app.finished(raised)
            raise
        return awaited

    def _sleeps(self) -> bool:
        return "sleep" in internals.awaited_functions(self._coroutine, asyncio.tasks)

    def _cancel_again(self) -> None:
        """The coroutine awaits something after its end."""
        self._last_steps += 1
        if self._last_steps > LAST_STEPS:
            self._coroutine = None
            raise RuntimeError("it goes on after it was cancelled: write 'except Exception:' in place of 'except:'")
        task = asyncio.current_task()
        assert task is not None
        task.cancel()

    def throw(self, error: Any, *_: Any) -> Any:
        self._error = error
        return self.send(None)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._coroutine, name)  # anyio reads ``cr_running`` and the like

    def close(self) -> None:
        self._coroutine.close()

    def __await__(self) -> Generator[Any, None, Any]:
        raise TypeError("await the task, not its coroutine")
