"""``run_sync``: waits for a future from synchronous code."""

from __future__ import annotations

import asyncio
import atexit
from collections.abc import Awaitable
from typing import Any, Final, Generic, TypeVar

from groupkit.runtime import asyncio_internals
from groupkit.runtime.diagnostics.pending_errors import main_tasks
from groupkit.runtime.event_loop import nesting, pyodide
from groupkit.runtime.notebook.interrupts import catch_interrupts

T = TypeVar("T")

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
