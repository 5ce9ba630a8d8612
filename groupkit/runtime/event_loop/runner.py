"""``groupkit.run``: runs an async function to completion on a new event loop.

A thread can run only one loop at a time. If a loop is already running, as in a notebook, the new loop runs on a
``BackgroundThread``. Threads are not available in a browser, so there the running loop is suspended instead (see
``pyodide.py``).
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from contextvars import Context, copy_context
from functools import partial
from typing import Any

from groupkit.internal.garbage import less_garbage_collection
from groupkit.internal.interruptible import interruptible
from groupkit.runtime import asyncio_internals
from groupkit.runtime.diagnostics.overlooked_by_tests import oversights
from groupkit.runtime.diagnostics.pending_errors import main_tasks, pending_errors, raise_first
from groupkit.runtime.event_loop import nesting, pyodide
from groupkit.runtime.event_loop.background_thread import BackgroundThread
from groupkit.runtime.event_loop.defaults import default_seed, run_seed
from groupkit.runtime.notebook.interrupts import CHECK_EVERY, catch_interrupts


def run[T](main: Callable[..., Coroutine[Any, Any, T]], *arguments: Any, seed: int | None = None) -> T:
    """Runs the async function ``main(*arguments)`` to completion on a new event loop, and returns its result.

    You can call this even if an event loop is already running. In a notebook, it blocks the cell until ``main`` has
    finished. Networks that are created inside the run have a default pace of ``inf`` (as fast as possible). An
    interrupt (Ctrl-C or the stop button) ends the run.

    If a failure was never raised in ``main``, such as a failed app or a safety violation with ``strict=True``, ``run``
    raises it at the end.

    Parameters
    ----------
    main : async function
        The function to run. Pass the function itself, without calling it.
    *arguments
        The arguments to pass to ``main``.
    seed : int, optional
        The default seed for networks that are created inside the run. If omitted, it is the seed of the enclosing run
        or test, or 0 if there is none.

    Returns
    -------
    object
        The result of ``main``.

    Examples
    --------
    >>> from groupkit import Cluster, run
    >>> async def main(peers):
    ...     return await Cluster(peers).when().leader_elected()
    >>> run(main, 3, seed=7)
    PeerId('a')
    """
    if not callable(main) or isinstance(main, type):
        hint = ""
        if asyncio.iscoroutine(main):
            main.close()
            hint = " (omit the parentheses: run(main), not run(main()))"
        elif asyncio.isfuture(main):
            hint = ": in a cell, await it directly; elsewhere, use run_sync(...) to wait for it"
        raise TypeError(f"run takes a function defined with 'async def', not {main!r}{hint}")
    main = partial(main, *arguments)
    nesting.show_tasks()
    with less_garbage_collection(), pending_errors() as errors:
        context = copy_context()
        context.run(run_seed.set, default_seed() if seed is None else seed)
        result = _run_on_thread(main, context) if needs_thread() else run_here(main, context)
    raise_first(errors)
    return result


def needs_thread() -> bool:
    """Whether a new event loop needs its own thread, because a loop is already running in this one."""
    return not pyodide.IN_BROWSER and asyncio_internals.running_loop() is not None


def run_here[T](main: Callable[[], Coroutine[Any, Any, T]], context: Context) -> T:
    """Runs ``main()`` to completion on a new event loop in this thread, and returns its result."""
    if pyodide.IN_BROWSER:
        with pyodide.suspend_running_loop(), asyncio.Runner(loop_factory=asyncio_internals.InnerLoop) as runner:
            return runner.run(_as_main_task(main), context=context)
    # Avoid asyncio.run: once run_sync has applied nest-asyncio, it is replaced by a version that fails in other
    # threads.
    with asyncio.Runner() as runner:
        oversights.watch_tasks(runner.get_loop())
        return runner.run(_as_main_task(main), context=context)


async def _as_main_task[T](main: Callable[[], Coroutine[Any, Any, T]]) -> T:
    """Registers the current task as a main task (see ``pending_errors.py``), and awaits ``main()``."""
    coroutine = main()
    if not asyncio.iscoroutine(coroutine):
        raise ValueError(f"run takes a function defined with 'async def', not one that returns {coroutine!r}")
    main_tasks.add(asyncio.current_task())
    return await coroutine


@interruptible()
def _run_on_thread[T](main: Callable[[], Coroutine[Any, Any, T]], context: Context) -> T:
    """Runs ``main()`` on a new thread, and blocks until it has finished. Interrupts are forwarded to that thread."""
    results: list[T] = []

    async def cancellable(thread: BackgroundThread) -> T:
        thread.register_task()
        return await main()

    def work(thread: BackgroundThread) -> None:
        results.append(run_here(lambda: cancellable(thread), context))

    thread = BackgroundThread(work, "run")
    try:
        with catch_interrupts() as interrupts:
            thread.start()
            while not thread.over(CHECK_EVERY):
                interrupts.check()
        interrupts.check()  # Otherwise, a series of short runs would lose most interrupts.
    except KeyboardInterrupt:
        thread.pass_on_interrupt()
        raise
    if thread.failure is not None:
        raise thread.failure
    return results[0]
