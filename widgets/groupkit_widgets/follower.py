"""Calls a function with the latest value of a watcher, as often as a notebook can afford it."""

from __future__ import annotations

import asyncio
import inspect
import logging
from collections.abc import Callable
from contextvars import copy_context
from typing import Any, ClassVar

from groupkit import Cluster, Group
from groupkit.arguments import check_function
from groupkit.runtime.interrupts import jupyter_shell

PAUSE = 0.05  # seconds of wall time between two updates, at least
AHEAD = 3.0  # the end of a cell may shorten a pause by so many seconds; the next pause is longer by as much
_log = logging.getLogger("groupkit")


class Follower:
    """Calls ``show(value)`` now and after changes, until the widget or the cluster ends, or its cell runs again.

    All followers with the same ``share`` together take at most that fraction of the wall time."""

    active: ClassVar[dict[tuple[Any, str], Follower]] = {}  # by widget and trait

    def __init__(self, widget: Any, trait: str, latest: Any, show: Callable[[Any], None], share: float) -> None:
        self._key, self._latest, self._show, self._share = (widget, trait), latest, show, share
        self._loop: asyncio.AbstractEventLoop = latest.ended.get_loop()
        self._context = copy_context()  # output appears below the present cell
        self._shell = jupyter_shell()
        self._request = getattr(self._shell, "get_parent", dict[str, Any])()
        self._timer: asyncio.TimerHandle | None = None
        self._pause_ends = 0.0
        self._errors: set[type] = set()
        for key, other in list(self.active.items()):
            if key == self._key or other._loop.is_closed():  # a script may end without closing its cluster
                other.stop()
        self.active[self._key] = self
        widget.observe(self.stop, "comm")  # close() removes it
        latest.ended.add_done_callback(self._ended)
        if self._shell is not None:
            self._shell.events.register("pre_run_cell", self._cell_begins)
            self._shell.events.register("post_run_cell", self._cell_ended)
        self.update()

    @property
    def stopped(self) -> bool:
        """Whether it shows no more values."""
        return self.active.get(self._key) is not self

    def update(self) -> None:
        """Show the present value, and wait for the next change."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        if self.stopped:
            return
        began = self._loop.time()
        value = self._latest.get()
        self._change = self._latest.changed()
        self._change.add_done_callback(self._plan)
        self._context.copy().run(self._try, value)
        took = self._loop.time() - began
        busy = sum(one._share == self._share and one._pause_ends + AHEAD > began for one in self.active.values())
        self._pause_ends = max(began, self._pause_ends) + max(PAUSE, took * max(busy, 1) / self._share)

    def update_soon(self) -> None:
        """As after a change. May be called from any thread."""
        self._loop.call_soon_threadsafe(self._plan, None)

    def _plan(self, change: object) -> None:
        if self._timer is None and not self.stopped and change in (None, self._change):
            self._timer = self._loop.call_later(max(0.0, self._pause_ends - self._loop.time()), self.update)

    def _try(self, value: Any) -> None:
        try:
            self._show(value)
        except Exception as error:
            if type(error) not in self._errors:
                self._errors.add(type(error))
                name = type(self._key[0]).__name__
                _log.error("the function of a %s has failed; the next change calls it again", name, exc_info=error)

    def _ended(self, _: object) -> None:
        self.update()
        self.stop()

    def _cell_ended(self, _: object) -> None:
        """The notebook may be saved now."""
        if self._change.done() and self._pause_ends < self._loop.time() + AHEAD:
            self.update()

    def _cell_begins(self, cell: Any) -> None:
        id = self._request.get("metadata", {}).get("cellId")  # not every front end names its cells
        if cell.cell_id == id if id else cell.raw_cell == self._request.get("content", {}).get("code"):
            self.stop()

    def stop(self, _: object = None) -> None:
        """Show no more values."""
        if self.stopped:
            return
        del self.active[self._key]
        self._key[0].unobserve(self.stop, "comm")
        if self._shell is not None:
            self._shell.events.unregister("pre_run_cell", self._cell_begins)
            self._shell.events.unregister("post_run_cell", self._cell_ended)


def latest_of(source: Any, call: str) -> Any:
    """``latest()`` of a watcher, or of the ``when()`` of a cluster or a group."""
    watcher = source.when() if isinstance(source, Cluster | Group) else source
    if not hasattr(type(watcher), "latest"):
        raise TypeError(
            f"{call} follows cluster.when(), group.when(), group.when().committed() or group.when().log(), "
            f"not {source!r}"
        )
    return watcher.latest()


def check_plain_function(function: Any, what: str) -> None:
    """Refuse what cannot be called with one value, or would have to be awaited."""
    check_function(function, what, None)
    if inspect.iscoroutinefunction(function):
        raise TypeError(f"{what}; write it without async")
