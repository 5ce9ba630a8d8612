"""Decides which point in time the static image of a live widget shows.

A notebook that is opened without a kernel shows a static image, the *still*, instead of each widget. The base class
``SavedWidget`` keeps the current image in ``_drawn``, and calls ``_cell_ended`` after every cell.

A notebook may show the same kind of widget for the same cluster in several cells. Only the image of the most recently
displayed widget keeps following the cluster. Each earlier image reverts to its *own moment*, so that it matches the
text around it. That is the end of its cell and any play-out, or the outcome of the last click in that widget.

Drawing blocks the kernel, and takes longer as a run grows. Between cells and clicks, the images of a cluster are
therefore redrawn together, and each redraw is followed by a pause in proportion to its cost.
"""

from __future__ import annotations

import asyncio
import math
import time
import weakref
from contextlib import suppress
from typing import TYPE_CHECKING, Any, ClassVar

from groupkit.cluster.network import run_of
from groupkit.runtime.notebook.cells import before_each_cell
from groupkit_widgets.exports import in_tool_cell
from groupkit_widgets.saved import SavedWidget

if TYPE_CHECKING:
    from groupkit import Network

Parts = tuple[str, ...]

REDRAW = 1.0  # The minimum wall time between redraws, in seconds, unless there is a click or a cell ends.
PAUSE_FACTOR = 25  # The pause after a redraw is at least this many times as long as the redraw.
REWIND_SECONDS_PER_ROW = 15e-6  # An image of the past takes about this long to draw, for each recorded row before it.

cpu_time = getattr(time, "thread_time", time.perf_counter)  # Python in a browser has no per-thread CPU clock.


class _ClusterImages:
    """The state that the widgets of one cluster share."""

    def __init__(self) -> None:
        # The most recently displayed widget of each kind.
        self.newest: weakref.WeakValueDictionary[Parts, SavedClusterWidget] = weakref.WeakValueDictionary()
        self.outdated: weakref.WeakSet[SavedClusterWidget] = weakref.WeakSet()  # They have asked for a redraw.
        self.redraw_at = -math.inf  # The earliest wall time for the next redraw.


_images: weakref.WeakKeyDictionary[Network, _ClusterImages] = weakref.WeakKeyDictionary()


class SavedClusterWidget(SavedWidget):
    """A widget whose static image shows a cluster.

    A subclass must call ``_clicked`` after each action, and ``_refresh_stills`` regularly while it is visible.
    """

    parts: ClassVar[Parts] = ()  # The parts that the widget shows. They also identify its kind.

    def __init__(self, network: Network, **options: Any) -> None:
        self._network_ref = weakref.ref(network)
        self._own_picture: dict[str, str] | None = None  # The image of the widget's own moment.
        self._in_its_cell = False  # Whether the cell that displays the widget is still running.
        # The number of recorded inputs just after the last click, or None once a cell has ended. As long as there are
        # no further inputs, whatever happens in the cluster counts as the outcome of that click.
        self._calls_at_click: int | None = None
        self._cluster_images = _images.setdefault(network, _ClusterImages())
        self._next_still: asyncio.TimerHandle | None = None  # Set while a change of the view waits to be drawn.
        self._rows_drawn = -1  # The number of recorded rows at the last redraw.
        super().__init__(**options)

    def _ipython_display_(self) -> None:
        super()._ipython_display_()
        newest = self._cluster_images.newest
        earlier = newest.get(self.parts)
        if earlier is not None and earlier is not self:
            earlier._back_to_own_moment()
        newest[self.parts] = self
        self._own_picture, self._in_its_cell = self._drawn, True

    def _back_to_own_moment(self) -> None:
        self._in_its_cell, self._calls_at_click = False, None
        if self._own_picture is not None and self._drawn is not None:
            self._replace_still(self._own_picture)

    def _update_still(self) -> None:
        """Redraws the image, unless a newer widget is following the cluster and this widget's own moment is over."""
        network = self._network_ref()
        if network is None:
            return
        click_was_last_call = self._calls_at_click == len(network.recorder.inputs)
        is_own_moment = self._in_its_cell or click_was_last_call
        in_a_box = not self._shown  # It was never displayed directly, only inside a container such as an ``HBox``.
        if is_own_moment or in_a_box or self._cluster_images.newest.get(self.parts) is self:
            super()._update_still()
        if is_own_moment:
            self._own_picture = self._drawn

    def _is_on_other_thread(self) -> bool:
        network = self._network_ref()
        return network is not None and run_of(network).pump.runs_on_other_thread()

    def _cell_ended(self) -> None:
        if self._next_still is None:
            self._calls_at_click = None
            self._update_still()
        else:  # If the timer drew the new view later, the image could include the effects of further cells.
            self._next_still.cancel()
            self._show_view_in_still()
            self._calls_at_click = None

        network = self._network_ref()
        if self._in_its_cell and network is not None and run_of(network).pump.autopause.is_playing_out:
            before_each_cell[self._end_own_moment] = None
        else:
            self._in_its_cell = False

    def _end_own_moment(self) -> None:
        """Draws the outcome of the play-out that followed this widget's cell, just before the next cell begins."""
        del before_each_cell[self._end_own_moment]
        if self.comm is not None and not in_tool_cell():  # An update during its clean-up would crash Quarto.
            self._update_still()
        self._in_its_cell = False

    def _clicked(self, *, on_group: bool) -> None:
        """Makes the next refresh redraw the image. ``on_group`` is false for a click that affected only the clock."""
        if on_group and (network := self._network_ref()) is not None:
            self._calls_at_click = len(network.recorder.inputs)
        self._cluster_images.redraw_at, self._rows_drawn = -math.inf, -1

    def _refresh_stills(self, network: Network, *, now: bool = False) -> None:
        """Redraws the images if something has happened in ``network``, since the notebook may be saved at any time.

        This waits for the pause after the last redraw to end. If ``now`` is true, it needs neither that nor a change.
        """
        images = self._cluster_images
        if not now and network.recorder.count == self._rows_drawn:
            return
        images.outdated.add(self)
        if not now and time.monotonic() < images.redraw_at:
            return

        began = cpu_time()
        for widget in dict.fromkeys([*images.outdated, *images.newest.values()]):
            if widget._next_still is None:
                widget._update_still()
        images.outdated.clear()
        self._rows_drawn = network.recorder.count
        images.redraw_at = time.monotonic() + max(REDRAW, PAUSE_FACTOR * (cpu_time() - began))

    def _update_still_when_settled(self, seconds: float) -> None:
        """Redraws the image once the view has been unchanged for ``seconds`` of wall time.

        Until then, only the end of a cell redraws it.
        """
        with suppress(RuntimeError):  # This thread has no event loop. The image is redrawn when the next cell ends.
            earlier = self._next_still
            self._next_still = asyncio.get_running_loop().call_later(seconds, self._show_view_in_still)
            if earlier is not None:
                earlier.cancel()

    def _show_view_in_still(self) -> None:
        self._next_still = None
        if (network := self._network_ref()) is not None:
            self._calls_at_click = len(network.recorder.inputs)
        self._update_still()


def rewind_delay(network: Network | None, virtual_time: float) -> float:
    """Returns how long a widget must stay at ``virtual_time`` before its image follows, in seconds of wall time.

    An image of the past needs a new analysis of the run up to that time, which takes seconds for a run of an hour. The
    pause therefore comes before this redraw, so that a user who clicks from one time to the next does not wait for it.
    """
    if network is None or not 0 <= virtual_time < (now := run_of(network).world.now):
        return 0.0
    earlier_rows = len(network.recorder.rows) * virtual_time / now
    return PAUSE_FACTOR * REWIND_SECONDS_PER_ROW * earlier_rows
