"""What a test has not looked at: failed storms, failed tasks, violations, and waits that were not awaited.

Such a test passes although something went wrong. For example, it has ``storm(...)`` in place of ``assert storm(...)``.
A *storm* is a run with random faults, and a *violation* is a broken safety property or invariant.

groupkit's code reports to ``oversights`` and ``unread_violations`` at any time. Both collect only while the pytest
plugin runs a test, which turns what is left into warnings.
"""

from __future__ import annotations

import asyncio
import gc
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from groupkit.runtime import asyncio_internals

if TYPE_CHECKING:
    from groupkit.runtime.futures import RevealingWait

MOST_WAITS: Final = 10  # earlier calls that ``must_end`` keeps


class UnreadErrors:
    """The exceptions that asyncio would only log: of callbacks, and of tasks and gathers that are never awaited."""

    def __init__(self) -> None:
        self._tasks: list[asyncio.Task[Any]] = []
        self._logged: list[BaseException] = []

    def watch(self, loop: asyncio.AbstractEventLoop) -> None:
        """Collects the unread exceptions of ``loop``. Only for groupkit's own loops: it replaces two of their hooks."""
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
        # Only private attributes of a task show whether its exception was read. ``check_names`` sets
        # ``FAILED_TASKS.lost`` if this Python lacks them. The test must not pass unchecked then.
        if raised:
            asyncio_internals.check_names()
        if raised and asyncio_internals.FAILED_TASKS.lost:
            loss = f"a task has raised {raised[0]!r}, and it is not known whether the test has seen that"
            raise RuntimeError(asyncio_internals.FAILED_TASKS.text(loss))
        if raised:  # a ``gather`` marks its task's exception as read, so check the future of the ``gather``, too
            futures += [holder for holder in gc.get_referrers(*raised) if asyncio.isfuture(holder)]
        unread = [future.exception() for future in futures if asyncio_internals.has_unread_exception(future)]
        errors = [*unread, *self._logged]
        self._tasks, self._logged = [], []
        return errors


@dataclass(eq=False)
class _Conditions:
    """The waits with a timeout that a test has made in one step: no time has passed, and the cluster has got no call.

    A test may make several, such as one for each peer, and later need only one. Then it ``has_chosen``. But a wait that
    it awaits at once does not excuse the line before it.
    """

    has_gone_on: Callable[[], bool]  # whether that step is over
    unseen: dict[int, RevealingWait[Any]]  # by id
    has_looked: bool = False
    has_chosen: bool = False

    def look_at(self, wait: RevealingWait[Any]) -> None:
        """Notes that the test awaits or polls ``wait`` for the first time."""
        wait.on_look = None
        del self.unseen[id(wait)]
        self.has_looked, self.has_chosen = True, self.has_chosen or self.has_gone_on()

    def warnings(self) -> Iterator[str]:
        """Yields a text for each wait that the test seems to have forgotten."""
        is_needed = not (self.has_looked or self.has_gone_on() or any(one.cancelled() for one in self.unseen.values()))
        for wait in [] if self.has_chosen else self.unseen.values():
            if wait._has_timed_out():
                yield f"{wait.what} timed out, and the test did not notice it: await it, or cancel it"
            elif is_needed and not wait._has_held():
                yield f"{wait.what} had not happened when the test ended: await it"


class Oversights:
    """The failed results, failed tasks and unfinished calls that the running test has not looked at.

    It collects only while the pytest plugin runs a test; tasks and calls only if the test has the mark ``seeds``."""

    def __init__(self) -> None:
        self.reset()

    def reset(self, in_test: bool = False, marked: bool = False) -> None:
        """Forgets everything, at the beginning (``in_test``) or the end of a test."""
        self._in_test, self._marked = in_test, marked
        self._results: dict[int, tuple[object, str]] = {}  # by id: the unused results of ``failed``, with their texts
        self._unread = UnreadErrors()
        self._waits: list[tuple[asyncio.Future[None], str]] = []  # of ``must_end``, with their calls
        self._conditions: list[_Conditions] = []  # of ``must_look``
        self._last_checks: dict[Callable[[], Iterator[str]], None] = {}  # an ordered set

    def failed(self, result: object, text: str) -> None:
        """Notes that the test gets a failed ``result``, such as a storm. ``text`` is the warning if it is never used.

        ``result.__class__`` becomes a subclass that intercepts the first access to an attribute. That access removes
        the warning, and restores the class."""
        if not self._in_test:
            return
        cls = type(result)

        def first_use(_: object, name: str) -> Any:
            object.__setattr__(result, "__class__", cls)
            self._results.pop(id(result), None)
            return getattr(result, name)

        self._results[id(result)] = result, text
        object.__setattr__(result, "__class__", type(cls.__name__, (cls,), {"__getattribute__": first_use}))

    def check_last(self, check: Callable[[], Iterator[str]]) -> None:
        """Calls ``check`` when the test has passed. It raises an error, or yields warnings."""
        if self._in_test:
            self._last_checks[check] = None

    def must_end(self, wait: asyncio.Future[None], call: str) -> None:
        """Notes the future of a ``call`` such as "advance(5)". ``report`` warns if the test has dropped it."""
        if self._marked:
            dropped = [(earlier, its_call) for earlier, its_call in self._waits if _is_dropped(earlier)]
            self._waits = [*dropped[:MOST_WAITS], (wait, call)]

    def must_look(self, wait: RevealingWait[Any], has_gone_on: Callable[[], bool]) -> None:
        """Notes the future of a condition with a timeout. ``report`` warns if the test never looks at it.

        A test may make a wait before a fault, and then not need it. So one that has not timed out counts only if it
        was the test's last step: ``has_gone_on`` says whether time has passed since, or the cluster has got a call.

        This keeps the future alive. Otherwise its condition would no longer be checked once the test has dropped it."""
        if not self._marked:
            return
        if not self._conditions or self._conditions[-1].has_gone_on():
            self._conditions = [
                *(earlier for earlier in self._conditions if earlier.unseen),
                _Conditions(has_gone_on, {}),
            ]
        self._conditions[-1].unseen[id(wait)] = wait
        wait.on_look = partial(self._conditions[-1].look_at, wait)

    def watch_tasks(self, loop: asyncio.AbstractEventLoop) -> None:
        """Collects the unread exceptions of the tasks on this new loop."""
        if self._marked:
            self._unread.watch(loop)

    def report(self) -> Iterator[str]:
        """Yields the texts of the warnings for this test. Raises an ``assert`` that has failed in a task."""
        for check in list(self._last_checks):
            yield from check()
        for error in self._unread.take():
            if isinstance(error, AssertionError):
                error.add_note("This failed in a task that the test did not await.")
                raise error
            yield f"a task raised {error!r}. The test did not notice it: await the task"
        for _, text in list(self._results.values()):
            yield text
        for wait, call in self._waits:
            if _is_dropped(wait):
                yield f"{call} had not ended when the test did: await it, or use run_sync(...) in a test without async"
        for conditions in self._conditions:
            yield from conditions.warnings()


def _is_dropped(wait: asyncio.Future[None]) -> bool:
    """Whether ``wait`` is pending and not awaited, or has an error that was never raised."""
    if not wait.done():
        return not asyncio_internals.may_have_callbacks(wait)
    error = None if wait.cancelled() else wait.exception()
    return error is not None and error.__traceback__ is None


oversights: Final = Oversights()


class UnreadViolations:
    """The first violation of each property in each network that the running test has not read."""

    def __init__(self) -> None:
        # By the id of a network's list of violations: that list, which keeps the id unique, and the first unread one
        # of each property. None outside of tests.
        self._first: dict[int, tuple[list[Any], dict[str, Any]]] | None = None

    def begin(self) -> None:
        """Begins to collect, for a new test."""
        self._first = {}

    def added(self, violations: list[Any]) -> None:
        """Notes that the last of a network's ``violations`` is new."""
        if self._first is not None:
            _, by_property = self._first.setdefault(id(violations), (violations, {}))
            by_property.setdefault(violations[-1].property, violations[-1])

    def read(self, violations: list[Any]) -> None:
        """Notes that all of a network's ``violations`` were read."""
        if self._first is not None:
            self._first.pop(id(violations), None)

    def end(self) -> list[Any]:
        """Stops collecting, and returns the violations that the test has not read."""
        first, self._first = self._first or {}, None
        return [violation for _, by_property in first.values() for violation in by_property.values()]


unread_violations: Final = UnreadViolations()
