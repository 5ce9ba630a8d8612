"""``run`` and ``run_sync``: waiting for groupkit's futures where there is no running event loop, or besides it."""

from __future__ import annotations

import asyncio
import atexit
import gc
import math
import threading
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from contextlib import contextmanager, suppress
from contextvars import Context, ContextVar, copy_context
from functools import partial
from typing import Any, Final, Generic, TypeVar

from groupkit.runtime import asyncio_internals
from groupkit.runtime.diagnostics import seed_run
from groupkit.runtime.diagnostics.overlooked_by_tests import oversights
from groupkit.runtime.diagnostics.pending_errors import main_tasks, pending_errors, raise_first
from groupkit.runtime.event_loop import nesting, pyodide
from groupkit.runtime.notebook import interrupts
from groupkit.runtime.notebook.interrupts import CHECK_EVERY, catch_interrupts

T = TypeVar("T")
inside_run: ContextVar[int | None] = ContextVar("groupkit_run_seed", default=None)  # the seed given to run(), else None
# the list in which rerun() collects the networks that its scenario makes
reopening: ContextVar[list[Any] | None] = ContextVar("groupkit_reopening", default=None)


def in_script() -> bool:
    """Whether this code runs to its end without a user in between: outside a notebook, or in ``groupkit.run``."""
    return inside_run.get() is not None or seed_run.running is not None or not interrupts.in_notebook()


def default_seed() -> int:
    """The seed of the ``run`` around this call, or else that of the running test, or else 0."""
    if (seed := inside_run.get()) is not None:
        return seed
    return 0 if seed_run.running is None else seed_run.running.seed


def default_pace() -> float:
    """1.0 in a notebook; ``math.inf`` elsewhere and inside ``groupkit.run``."""
    return math.inf if in_script() else 1.0


# -- run


def run(main: Callable[..., Coroutine[Any, Any, T]], *arguments: Any, seed: int | None = None) -> T:
    """Run ``async def main(*arguments)`` to its end on an event loop of its own, and return its result.

    This works anywhere, also in a running notebook, where it blocks the cell. Inside, networks have pace ``inf`` and
    this ``seed``, unless they name their own. Its default is 0, or the seed of the test or run around this call. An
    interrupt (Ctrl-C, the stop button) ends it. A failure that ``main`` has not received, such as that of an app or a
    violation with ``strict=True``, is raised at the end.

    >>> async def main(peers):
    ...     return await Cluster(peers).when().leader_elected()
    >>> run(main, 3, seed=7)
    PeerId('a')
    """
    if not callable(main) or isinstance(main, type):
        hint = ""
        if asyncio.iscoroutine(main):
            main.close()
            hint = " (leave out the brackets: run(main), not run(main()))"
        elif asyncio.isfuture(main):
            hint = ": in a cell, write await in front of that; elsewhere run_sync(...) waits for it"
        raise TypeError(f"run takes a function made by 'async def', not {main!r}{hint}")
    main = partial(main, *arguments)
    nesting.show_tasks()
    with _less_garbage_collection(), pending_errors() as errors:
        context = copy_context()
        context.run(inside_run.set, default_seed() if seed is None else seed)
        result = _run_on_thread(main, context) if needs_thread() else run_here(main, context)
    raise_first(errors)
    return result


def needs_thread() -> bool:
    """Whether a new event loop needs a thread of its own, because one runs in this thread."""
    return not pyodide.IN_BROWSER and asyncio_internals.running_loop() is not None


def run_here(main: Callable[[], Coroutine[Any, Any, T]], context: Context) -> T:
    """Run ``main()`` to its end on a new event loop in this thread."""
    if pyodide.IN_BROWSER:
        with pyodide.suspend_running_loop(), asyncio.Runner(loop_factory=asyncio_internals.InnerLoop) as runner:
            return runner.run(_as_main_task(main), context=context)
    # Not asyncio.run: nest-asyncio, once applied by run_sync, replaces it by one that fails in other threads.
    with asyncio.Runner() as runner:
        oversights.watch_tasks(runner.get_loop())
        return runner.run(_as_main_task(main), context=context)


async def _as_main_task(main: Callable[[], Coroutine[Any, Any, T]]) -> T:
    coroutine = main()
    if not asyncio.iscoroutine(coroutine):
        raise ValueError(f"run takes a function made by 'async def', not one that returns {coroutine!r}")
    main_tasks.add(asyncio.current_task())
    return await coroutine


def _run_on_thread(main: Callable[[], Coroutine[Any, Any, T]], context: Context) -> T:
    """A thread that runs a loop cannot run a second one. Interrupts reach this thread, and are passed on."""
    results: list[T] = []

    async def cancellable(thread: BackgroundThread) -> T:
        thread.begun()
        return await main()

    thread = BackgroundThread(lambda thread: results.append(run_here(lambda: cancellable(thread), context)), "run")
    try:
        with catch_interrupts() as caught:
            thread.start()
            while not thread.over(CHECK_EVERY):
                caught.check()
    except KeyboardInterrupt:
        thread.interrupted()
        raise
    if thread.failure is not None:
        raise thread.failure
    return results[0]


@contextmanager
def _less_garbage_collection() -> Iterator[None]:
    """Collect after 10,000 new objects instead of 700: a run keeps most of its objects, and few are in cycles."""
    before = gc.get_threshold()
    if before[0]:
        gc.set_threshold(max(before[0], 10_000), *before[1:])
    try:
        yield
    finally:
        gc.set_threshold(*before)


# -- work on a thread while an event loop runs

STOP_WITHIN = 1.0  # seconds of wall time that cancelled work has to end by itself


class BackgroundThread:
    """Calls ``work(self)`` on a thread of its own after ``start()``. ``failure`` is the exception that it raised."""

    def __init__(self, work: Callable[[BackgroundThread], object], name: str) -> None:
        nesting.show_tasks()
        self.failure: BaseException | None = None
        self.stopped = False  # the work checks this before it begins something new
        self._over = threading.Event()  # after an interrupted join(), Python 3.11 takes a running thread for ended
        self._task: tuple[asyncio.AbstractEventLoop, asyncio.Task[object]] | None = None
        self._thread = threading.Thread(
            target=copy_context().run, args=(self._do, work), name=f"groupkit.{name}", daemon=True
        )

    def start(self) -> None:
        """Begin."""
        self._thread.start()

    def over(self, within: float | None = None) -> bool:
        """Whether the work ends within so many seconds of wall time; None: wait until it has ended."""
        return self._over.wait(within)

    def begun(self) -> None:
        """Called by the work inside the asyncio task that ``stop`` is to cancel."""
        task = asyncio.current_task()
        assert task is not None
        self._task = (asyncio.get_running_loop(), task)
        if self.stopped:
            task.cancel()

    def stop(self) -> None:
        """Cancel the current task of the work, and set ``stopped``."""
        self.stopped = True
        if self._task is not None and not self._task[0].is_closed():
            with suppress(RuntimeError):  # the loop was closed meanwhile
                self._task[0].call_soon_threadsafe(self._task[1].cancel)

    def interrupted(self) -> None:
        """After an interrupt: cancel the work, and if it does not end, raise ``KeyboardInterrupt`` in its thread.

        After a second interrupt, and if the thread does not react (in a long ``time.sleep``, say), it is left alone.
        """
        with suppress(KeyboardInterrupt):
            self.stop()
            if not self.over(STOP_WITHIN):
                self._interrupt()
                self.over(STOP_WITHIN)

    def _interrupt(self) -> None:
        if not self._over.is_set() and self._thread.ident is not None:
            asyncio_internals.raise_in_thread(self._thread.ident, KeyboardInterrupt)

    def _do(self, work: Callable[[BackgroundThread], object]) -> None:
        try:
            work(self)
        except BaseException as error:
            self.failure = error
        finally:
            self._over.set()


# -- run_sync

sync_waits: Final[dict[asyncio.AbstractEventLoop, list[SyncWait[Any]]]] = {}  # nested ones: the innermost is the last
_own_loop: asyncio.AbstractEventLoop | None = None


class SyncWait(Generic[T]):
    """One call of ``run_sync``. ``caller_runs``: the code around that call is running, so the world must not."""

    __slots__ = ("_awaitable", "caller_runs")

    def __init__(self, awaitable: Awaitable[T]) -> None:
        self._awaitable = awaitable
        self.caller_runs = True

    def on(self, loop: asyncio.AbstractEventLoop) -> T:
        """Run ``loop`` until the result is there. Nested waits end in the reverse order of their beginning."""
        waits = sync_waits.setdefault(loop, [])
        task = loop.create_task(self._wait())
        main_tasks.add(task)
        waits.append(self)
        try:
            return loop.run_until_complete(task)
        except BaseException:
            task.cancel()  # after an interrupt nobody waits: at pace inf, virtual time would go on for nobody
            raise
        finally:
            waits.remove(self)
            if not waits:
                del sync_waits[loop]

    async def _wait(self) -> T:
        self.caller_runs = False
        try:
            return await self._awaitable
        finally:
            self.caller_runs = True


def own_loop() -> asyncio.AbstractEventLoop:
    """groupkit's event loop for code without one. It runs only during ``run_sync``."""
    global _own_loop
    if _own_loop is None or _own_loop.is_closed():
        _own_loop = asyncio.new_event_loop()
        atexit.register(_own_loop.close)  # or Python would warn that it was not closed
    return _own_loop


def run_sync(awaitable: Awaitable[T]) -> T:
    """Wait for ``awaitable`` from synchronous code, and return its result.

    Where no event loop runs, groupkit's own one is used. Where one runs (in a callback, in ``%timeit``), a second wait
    is nested inside it with nest-asyncio, which is applied at the first such call and cannot be undone; nested waits
    end in the reverse order of their beginning. In a cell, ``await`` is better. Not possible under uvloop and in the
    browser.

    >>> run_sync(Cluster(3, seed=7).when().leader_elected())
    PeerId('a')
    """
    if not hasattr(awaitable, "__await__"):
        hint = ": call it, with brackets" if callable(awaitable) else ""
        raise TypeError(f"run_sync takes something that can be awaited, not {awaitable!r}{hint}")
    wait = SyncWait(awaitable)
    loop = asyncio_internals.running_loop()
    if loop is None:
        futures = awaitable.get_loop() if asyncio.isfuture(awaitable) else None  # IPython's, between cells
        return wait.on(own_loop() if futures is None or futures.is_closed() else futures)
    if pyodide.IN_BROWSER:
        raise RuntimeError("run_sync cannot wait inside a browser: use await instead")
    if type(loop).__module__.split(".")[0] == "uvloop":
        raise RuntimeError("run_sync cannot nest in uvloop: use await, or run the notebook on asyncio's own loop")
    nesting.apply(loop)
    due = asyncio_internals.due_count(loop) or 0
    try:
        with catch_interrupts(0):  # the handler of a cell with an await would cancel that cell, which cannot end yet
            return wait.on(loop)
    finally:
        # At the first call, the loop's current iteration began before nest-asyncio was applied. It is going to take
        # ``due`` handles out of its queue, but the nested wait has taken them already.
        for _ in range(due - (asyncio_internals.due_count(loop) or 0)):
            loop.call_soon(lambda: None)
