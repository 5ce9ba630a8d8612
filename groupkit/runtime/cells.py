"""The cells of a notebook: which one this code belongs to, what it made before, and what it waits for."""

from __future__ import annotations

import asyncio
import weakref
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import Context, ContextVar, copy_context
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Protocol

from groupkit.runtime.futures import outside_apps
from groupkit.runtime.internals import awaited_by, awaited_functions, callbacks_of, combines, task_of
from groupkit.runtime.interrupts import jupyter_shell
from groupkit.runtime.loop import in_script, sync_waits

if TYPE_CHECKING:
    from groupkit.runtime.futures import Wait
    from groupkit.runtime.pump import Pump


@dataclass(frozen=True, slots=True)
class Cell:
    """One execution of a cell. ``id`` is the same when it runs again, or "" if the front end names no cells."""

    id: str
    code: str
    execution: str
    context: Context

    def run(self, function: Callable[..., object], *arguments: Any) -> None:
        """Call ``function``, whose output appears below this cell."""
        self.context.copy().run(function, *arguments)

    def repeats(self, earlier: Cell) -> bool:
        """Whether this is another execution of the same cell. Cells without an id are known by their code."""
        return self.execution != earlier.execution and (self.id or self.code) == (earlier.id or earlier.code)


class Closable(Protocol):
    """A simulation, as this module needs it."""

    def end(self, why: str) -> None: ...


_widgets: weakref.WeakKeyDictionary[Any, Cell] = weakref.WeakKeyDictionary()  # comm -> the cell that made it
_made_by: dict[str, tuple[str, weakref.WeakSet[Closable]]] = {}  # cell -> its last execution, the simulations it began
_callback: ContextVar[Cell | None] = ContextVar("groupkit_callback", default=None)


def current_cell() -> Cell:
    """The cell whose code runs; in the callback of a widget, the cell that made this widget.

    JupyterLab and VS Code name it in ``cellId``, Colab in ``colab.cell_id``. Outside Jupyter all its texts are ""."""
    if (cell := _callback.get()) is not None:
        return cell
    request = getattr(jupyter_shell(), "get_parent", dict[str, Any])() or {}
    header, about, content = (request.get(part) or {} for part in ("header", "metadata", "content"))
    id = about.get("cellId") or (about.get("colab") or {}).get("cell_id") or ""
    return Cell(id, content.get("code", ""), header.get("msg_id", ""), outside_apps(copy_context))


def note_widget(comm: Any) -> None:
    """The widget of ``comm`` is being made."""
    _widgets[comm] = current_cell()


def cell_of(comm: Any) -> Cell:
    """The cell that made the widget of ``comm``, or else the current one."""
    return _widgets[comm] if comm in _widgets else current_cell()


@contextmanager
def callback_of(comm: Any) -> Iterator[Cell]:
    """Inside, the callbacks of this widget run."""
    token = _callback.set(cell_of(comm))
    try:
        yield current_cell()
    finally:
        _callback.reset(token)


def close_former(run: Closable) -> None:
    """End the simulations that an earlier execution of the current cell began, and remember ``run`` as begun by it."""
    if jupyter_shell() is None or not (cell := current_cell()).id:
        return
    execution, runs = _made_by.setdefault(cell.id, (cell.execution, weakref.WeakSet()))
    if execution != cell.execution and _callback.get() is None:  # a widget may be left from an earlier execution
        for former in list(runs):
            former.end("the cell that made it was run again")
        _made_by[cell.id] = cell.execution, weakref.WeakSet()
    _made_by[cell.id][1].add(run)


# -- what a cell waits for


def waits_of_cell(pump: Pump) -> tuple[list[Wait[Any]], Context]:
    """The futures that keep the running cell from ending, and the context in which output appears below that cell.

    Those of tasks in the background are left out. Outside Jupyter there are no cells, and all futures count."""
    waits, shell = list(pump.awaited), jupyter_shell()
    if shell is None or in_script():
        return waits, copy_context()
    function = "_wait" if pump.loop in sync_waits else "run_cell_async"  # of run_sync, or of IPython
    for task in asyncio.all_tasks(pump.loop):
        if function in awaited_functions(task.get_coro()) and (future := awaited_by(task)) is not None:
            context = next((context for call, context in callbacks_of(future) if task_of(call) is task), None)
            if context is not None:
                cell = _request(shell, context)
                return [wait for wait in waits if _holds_up(wait, task, shell, cell)], context.copy()
    return [], copy_context()


def _holds_up(future: Any, task: asyncio.Task[Any], shell: Any, cell: object) -> bool:
    """Whether ``task``, which runs the request ``cell``, awaits ``future``: directly, or through other tasks."""
    for call, context in callbacks_of(future):
        waiting = task_of(call)
        if waiting is not None:
            if waiting is task or _holds_up(waiting, task, shell, cell):
                return True
        elif combines(call) and _request(shell, context) == cell:  # gather and the like show only their context
            return True
    return False


def _request(shell: Any, context: Context) -> object:
    """The message that made the kernel run the code of ``context``."""
    return context.copy().run(getattr(shell, "get_parent", dict[str, Any])).get("header")
