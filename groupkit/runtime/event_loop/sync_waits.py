"""``groupkit.run_sync``: waits for a future from synchronous code.

It runs an event loop until the future is done. Unlike ``groupkit.run``, it uses the loop that the network is on
already. If that loop is running, nest-asyncio lets it run a second time, inside the current callback.

Interrupts
----------
On Ctrl-C or a notebook's stop button, Python raises ``KeyboardInterrupt`` at whatever line is running. That could end
an unrelated task, or make the loop lose a callback. So a ``StopButton`` is the handler of SIGINT during the wait. It
lets the current event of the simulation finish, and then one of three things happens:

- The first interrupt cancels the wait, as in ``asyncio.run``. It is raised after ``run_until_complete`` has ended.
- A second interrupt is raised at once, since the awaitable may ignore the cancellation.
- If a background task of a notebook has called ``run_sync``, the user wants to stop the running cell, and not that
  task. So the interrupt goes to the cell, and the wait is not cancelled.
"""

from __future__ import annotations

import asyncio
import atexit
import signal
from collections.abc import Awaitable
from typing import Any, Final, Generic, TypeVar

from groupkit.internal.interruptible import on_main_thread
from groupkit.runtime import asyncio_internals
from groupkit.runtime.diagnostics.pending_errors import main_tasks
from groupkit.runtime.event_loop import nesting, pyodide
from groupkit.runtime.notebook import cells
from groupkit.runtime.stop_button import StopButton

T = TypeVar("T")

# The calls of ``run_sync`` that are under way on each loop. The innermost of nested calls is the last.
sync_waits: Final[dict[asyncio.AbstractEventLoop, list[SyncWait[Any]]]] = {}
_fallback_loop: asyncio.AbstractEventLoop | None = None


class SyncWait(Generic[T]):
    """One call of ``run_sync``."""

    __slots__ = ("_awaitable", "_interrupts", "caller_runs")

    def __init__(self, awaitable: Awaitable[T]) -> None:
        self._awaitable = awaitable
        self._interrupts = 0  # without those that were passed on to a cell
        # True before and after the awaitable is awaited. ``runtime/pump.py`` runs no simulated event then. Otherwise,
        # virtual time could pass between the result and the return of ``run_sync``.
        self.caller_runs = True

    def run_on(self, loop: asyncio.AbstractEventLoop) -> T:
        """Runs ``loop`` until the result is there, and returns it. For interrupts, see the top of this module."""
        task: asyncio.Task[T] | None = None
        in_background = cells.in_background()

        def cancel_task() -> None:
            if task is not None:
                task.cancel()

        def on_interrupt() -> None:
            if in_background and button is not None:
                _interrupt_cell(button.before)
                return
            self._interrupts += 1
            if self._interrupts > 1:
                raise KeyboardInterrupt
            loop.call_soon_threadsafe(cancel_task)  # unlike ``call_soon``, this wakes a loop that waits in ``select``

        # The button installs itself as the handler of SIGINT. ``button.before`` is the handler that it replaces.
        button = StopButton(on_interrupt) if _takes_interrupts(loop) else None
        waits = sync_waits.setdefault(loop, [])
        waits.append(self)
        try:
            task = loop.create_task(self._wait())
            main_tasks.add(task)  # an error of the simulation counts as reported once this task has received it
            result = loop.run_until_complete(task)
        except BaseException:
            cancel_task()  # a task that is left waiting would keep the simulation running
            if not self._interrupts:  # otherwise the interrupt is raised below, in place of this exception
                raise
        finally:
            waits.remove(self)
            if not waits:
                del sync_waits[loop]
            if button is not None:
                button.remove()
        if button is not None and self._interrupts:
            if asyncio.isfuture(self._awaitable):
                self._awaitable.cancel()  # a task that is cancelled before its first step does not cancel this future
            # ``give_way`` usually returns the KeyboardInterrupt. In a task other than the cell's, that would end a
            # notebook's kernel. There it cancels the cell, and returns a CancelledError.
            raise cells.give_way(button.before, KeyboardInterrupt())
        return result

    async def _wait(self) -> T:
        self.caller_runs = False
        try:
            return await self._awaitable
        finally:
            self.caller_runs = True


def _interrupt_cell(cell_handler: Any) -> None:
    """Passes an interrupt on to the running cell of a notebook, whose handler of SIGINT is ``cell_handler``."""
    cancelled = cells.cancel_cell(cell_handler)  # only a cell with ``await`` has a task to cancel
    if not cancelled:
        cell_handler(signal.SIGINT, None)


def _takes_interrupts(loop: asyncio.AbstractEventLoop) -> bool:
    """Whether ``run_sync`` replaces the handler of SIGINT, which only the main thread can do.

    Python's default handler is always replaced, and another function only if ``loop`` is running already. Such a
    handler may only cancel a task, as that of ``asyncio.run`` does. That cannot stop a task that is in ``run_sync``.
    """
    if not on_main_thread():
        return False
    handler = signal.getsignal(signal.SIGINT)
    return handler is signal.default_int_handler or (callable(handler) and loop.is_running())


def fallback_loop() -> asyncio.AbstractEventLoop:
    """Returns groupkit's event loop for code that has none. It runs only during ``run_sync``."""
    global _fallback_loop
    if _fallback_loop is None or _fallback_loop.is_closed():
        _fallback_loop = asyncio.new_event_loop()
        atexit.register(_fallback_loop.close)  # or Python would warn that it was not closed
    return _fallback_loop


def run_sync(awaitable: Awaitable[T]) -> T:
    """Waits for ``awaitable`` from synchronous code, and returns its result.

    Where no event loop runs, groupkit's own one is used. Where one runs (in a callback, in ``%timeit``), a second wait
    is nested inside it with nest-asyncio, which is applied at the first such call and cannot be undone; nested waits
    end in the reverse order of their beginning. In a cell, ``await`` is better. Not possible under uvloop and in the
    browser.

    An interrupt (Ctrl-C, the stop button) cancels the wait between two events, so the cluster can go on afterwards.

    Parameters
    ----------
    awaitable : future or coroutine
        What ``await`` would be given, such as ``group.execute(command)``.

    Notes
    -----
    You may apply ``nest_asyncio`` or its successor ``nest_asyncio2`` yourself, before or after you import groupkit. On
    Python 3.14, ``nest_asyncio`` breaks ``asyncio.current_task`` and ``asyncio.all_tasks``, so groupkit replaces these
    two functions. ``nest_asyncio2`` needs no repair.

    In a script, prefer ``run_sync`` to ``loop.run_until_complete``, under which Ctrl-C can end the task of an app.

    Examples
    --------
    >>> run_sync(Cluster(3, seed=7).when().leader_elected())
    PeerId('a')
    """
    if not hasattr(awaitable, "__await__"):
        hint = ": call it, with brackets" if callable(awaitable) else ""
        raise TypeError(f"run_sync takes something that can be awaited, not {awaitable!r}{hint}")
    wait = SyncWait(awaitable)
    loop = asyncio_internals.running_loop()
    if loop is None:
        # A future may have a loop that does not run now, such as IPython's between two cells.
        future_loop = awaitable.get_loop() if asyncio.isfuture(awaitable) else None
        return wait.run_on(fallback_loop() if future_loop is None or future_loop.is_closed() else future_loop)
    if pyodide.IN_BROWSER:
        raise RuntimeError("run_sync cannot wait inside a browser: use await instead")
    if type(loop).__module__.split(".")[0] == "uvloop":
        raise RuntimeError("run_sync cannot nest in uvloop: use await, or run the notebook on asyncio's own loop")
    nesting.apply(loop)
    due = asyncio_internals.due_count(loop) or 0
    try:
        return wait.run_on(loop)
    finally:
        # At the first call, the loop's current iteration began before nest-asyncio was applied. It is going to take
        # ``due`` handles out of its queue, but the nested wait has taken them already.
        for _ in range(due - (asyncio_internals.due_count(loop) or 0)):
            loop.call_soon(lambda: None)
