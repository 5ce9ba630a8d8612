"""Calls a function with the latest value of a watcher, as often as a notebook can afford it."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from typing import Any, ClassVar

from groupkit.runtime.futures import outside_apps
from groupkit.runtime.notebook.cells import cell_of, current_cell
from groupkit.runtime.notebook.interrupts import jupyter_shell
from groupkit.runtime.watchers import Source
from groupkit_widgets.bindings import cleared_outputs

PAUSE = 0.05  # seconds of wall time between two updates, at least
AHEAD = 3.0  # the end of a cell may shorten a pause by so many seconds; the next pause is longer by as much
_UNKNOWN = object()
_log = logging.getLogger("groupkit")


class Follower:
    """Calls ``show(value)`` now and after changes, until the widget or the cluster ends, or the widget is replaced.

    The first event after an update plans the next update; other events cost nothing. Only an update reads the value.
    All followers with the same ``share`` together take at most that fraction of the wall time.

    While ``wanted()`` is false it rests, until ``wake()``. ``replaced()`` is called if its ``Output`` is cleared."""

    active: ClassVar[dict[tuple[Any, str], Follower]] = {}  # by widget and trait

    def __init__(
        self,
        widget: Any,
        trait: str,
        source: Source[Any],
        show: Callable[[Any], None],
        share: float,
        wanted: Callable[[], bool] = lambda: True,
        replaced: Callable[[], None] = lambda: None,
    ) -> None:
        self._key, self._source, self._show, self._share = (widget, trait), source, show, share
        self._wanted, self._replaced = wanted, replaced
        self._loop, self._world, self._shell = source.pump.bind(), source.pump.world, jupyter_shell()
        self._outputs = cleared_outputs.capturing()
        self._cell = cell_of(self._outputs[0].comm) if self._outputs else current_cell()
        self._timer: asyncio.TimerHandle | None = None
        self._pause_ends = 0.0
        self._mark = self._value = _UNKNOWN  # of what the widget shows
        self._errors: set[type] = set()
        for key, other in list(self.active.items()):
            if key == self._key or other._loop.is_closed():  # a script may end without closing its cluster
                other.stop()
        self.active[self._key] = self
        widget.observe(self.stop, "comm")  # close() removes it
        self._world.before_end[self.end] = None
        if self._outputs:
            cleared_outputs.listen(self._output_cleared)
        if self._shell is not None:
            self._shell.events.register("pre_run_cell", self._cell_begins)
            self._shell.events.register("post_run_cell", self._cell_ended)
        self.update()

    @property
    def stopped(self) -> bool:
        """Whether it shows no more values."""
        return self.active.get(self._key) is not self

    def look(self) -> None:
        """Something may have changed."""
        self._world.watchers.pop(self, None)
        if self._timer is None and not self.stopped and not self._loop.is_closed():
            pause = max(0.0, self._pause_ends - self._now())
            self._timer = self._cell.context.copy().run(self._loop.call_later, pause, self._pause_ended)

    def _pause_ended(self) -> None:
        self._timer = None
        if self._wanted():
            self.update()

    def wake(self, force: bool = False) -> None:
        """End a rest. ``force``: show the value even if it is the same. May be called from any thread."""
        if force:
            self._mark = self._value = _UNKNOWN
        self._loop.call_soon_threadsafe(self.look)

    def update(self) -> None:
        """Show the present value if it is new, and wait for the next event."""
        self._cancel_timer()
        if self.stopped:
            return
        began = self._now()
        self._world.watchers[self] = None
        if (mark := self._source.mark()) != self._mark:
            self._mark, value = mark, self._source.read()
            if value != self._value:
                self._value = value
                self._cell.run(self._try, value)
        took = self._now() - began
        busy = sum(one._share == self._share and one._pause_ends + AHEAD > began for one in self.active.values())
        self._pause_ends = max(began + PAUSE, max(began, self._pause_ends) + took * max(busy, 1) / self._share)
        if self._source.gone() is not None:
            self.stop()

    def _now(self) -> float:
        return outside_apps(self._loop.time)

    def _cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _try(self, value: Any) -> None:
        try:
            self._show(value)
        except Exception as error:
            if type(error) not in self._errors:
                self._errors.add(type(error))
                name = type(self._key[0]).__name__
                _log.error("the function of a %s has failed; the next change calls it again", name, exc_info=error)

    def end(self, error: BaseException | None = None) -> None:
        """The cluster is about to end: show its last state."""
        self.update()
        self.stop()

    def _cell_ended(self, _: object) -> None:
        """The notebook may be saved now."""
        if self._pause_ends < self._now() + AHEAD:
            self.update()

    def _cell_begins(self, _: object) -> None:
        if current_cell().repeats(self._cell):
            self.stop()

    def _output_cleared(self, cleared: cleared_outputs.Cleared) -> None:
        if cleared.replaces(self._key[0], self._outputs):
            self.stop()
            self._replaced()

    def stop(self, _: object = None) -> None:
        """Show no more values."""
        if self.stopped:
            return
        del self.active[self._key]
        self._cancel_timer()
        self._key[0].unobserve(self.stop, "comm")
        self._world.watchers.pop(self, None)
        self._world.before_end.pop(self.end, None)
        cleared_outputs.forget(self._output_cleared)
        if self._shell is not None:
            self._shell.events.unregister("pre_run_cell", self._cell_begins)
            self._shell.events.unregister("post_run_cell", self._cell_ended)
