"""What a test has started and never looked at: failed storms, failed tasks, and time that never passed."""

from __future__ import annotations

import asyncio
import gc
from collections.abc import Callable, Iterator
from typing import Any, Final

from groupkit.runtime import asyncio_internals


class UnreadErrors:
    """The exceptions that asyncio would only log: of callbacks, and of tasks and gathers that are never awaited."""

    def __init__(self) -> None:
        self._tasks: list[asyncio.Task[Any]] = []
        self._logged: list[BaseException] = []

    def watch(self, loop: asyncio.AbstractEventLoop) -> None:
        """Collect those of this loop, which groupkit has made."""
        loop.set_task_factory(self._create_task)
        loop.set_exception_handler(self._log)

    def _create_task(self, loop: asyncio.AbstractEventLoop, coroutine: Any, **options: Any) -> asyncio.Task[Any]:
        task: asyncio.Task[Any] = asyncio.Task(coroutine, loop=loop, **options)
        self._tasks.append(task)
        return task

    def _log(self, loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        if isinstance(error := context.get("exception"), Exception):
            self._logged.append(error)
        loop.default_exception_handler(context)

    def take(self) -> list[Any]:
        """Returns the exceptions that were collected since the last call, and forgets them."""
        raised = [error for task in self._tasks if (error := asyncio_internals.exception_of(task)) is not None]
        futures: list[asyncio.Future[Any]] = [*self._tasks]
        if raised:  # a gather has read the exception of its task, and holds it
            futures += [one for one in gc.get_referrers(*raised) if asyncio.isfuture(one)]
        found = [*[one.exception() for one in futures if asyncio_internals.has_unread_exception(one)], *self._logged]
        self._tasks, self._logged = [], []
        return found


class Oversights:
    """Collects only while the pytest plugin runs a test; tasks and waits only if it has the mark ``seeds``."""

    def __init__(self) -> None:
        self.reset()

    def reset(self, in_test: bool = False, marked: bool = False) -> None:
        """A test begins or ends."""
        self._in_test, self._marked = in_test, marked
        self._results: dict[int, tuple[object, str]] = {}  # by id
        self._unread = UnreadErrors()
        self._waits: list[tuple[asyncio.Future[None], str]] = []
        self._last_checks: dict[Callable[[], Iterator[str]], None] = {}  # an ordered set

    def failed(self, result: object, text: str) -> None:
        """The test gets a result that says that something failed. Up to its first use, it is of a subclass."""
        if not self._in_test:
            return
        kind = type(result)

        def first_use(_: object, name: str) -> Any:
            object.__setattr__(result, "__class__", kind)
            self._results.pop(id(result), None)
            return getattr(result, name)

        self._results[id(result)] = result, text
        object.__setattr__(result, "__class__", type(kind.__name__, (kind,), {"__getattribute__": first_use}))

    def check_last(self, check: Callable[[], Iterator[str]]) -> None:
        """Call ``check`` when the test has passed. It raises an error, or yields warnings."""
        if self._in_test:
            self._last_checks[check] = None

    def must_end(self, wait: asyncio.Future[None], call: str) -> None:
        """The test has made a call that is of no use unless it ends."""
        if self._marked:
            self._waits = [*[one for one in self._waits if _dropped(one[0])][:10], (wait, call)]

    def watch_tasks(self, loop: asyncio.AbstractEventLoop) -> None:
        """Keep the tasks of this new loop."""
        if self._marked:
            self._unread.watch(loop)

    def report(self) -> Iterator[str]:
        """A warning for each oversight. An ``assert`` that failed in a task is raised."""
        for check in list(self._last_checks):
            yield from check()
        for error in self._unread.take():
            if isinstance(error, AssertionError):
                error.add_note("This failed in a task that the test did not await.")
                raise error
            yield f"a task raised {error!r}. The test did not notice it: await the task"
        for _, text in list(self._results.values())[:1]:
            yield text
        for wait, call in self._waits:
            if _dropped(wait):
                yield f"{call} had not ended when the test did: await it, or use run_sync(...) in a test without async"


def _dropped(wait: asyncio.Future[None]) -> bool:
    """Whether it is pending, or has an error that was never raised, and nobody awaits it."""
    if not wait.done():
        return not asyncio_internals.callbacks_of(wait)
    error = None if wait.cancelled() else wait.exception()
    return error is not None and error.__traceback__ is None


oversights: Final = Oversights()


class UnreadViolations:
    """The first violation of each network that nobody has read since, for the pytest plugin."""

    def __init__(self) -> None:
        self._first: dict[int, tuple[list[Any], Any]] | None = None  # by the id of its list; None outside of tests

    def begin(self) -> None:
        """A test begins."""
        self._first = {}

    def added(self, violations: list[Any]) -> None:
        """The last of these is new."""
        if self._first is not None:
            self._first.setdefault(id(violations), (violations, violations[-1]))

    def read(self, violations: list[Any]) -> None:
        """All of these are known."""
        if self._first is not None:
            self._first.pop(id(violations), None)

    def end(self) -> list[Any]:
        """The test ends. Returns what it has not read."""
        first, self._first = self._first or {}, None
        return [violation for _, violation in first.values()]


unread_violations: Final = UnreadViolations()
