"""Decides which moment the saved picture of a live widget shows.

A notebook that is opened without a kernel shows a static picture, the *still*, in place of each widget. The base class
``SavedWidget`` keeps the current one in ``_drawn``, and calls ``_cell_ended`` after every cell.

A notebook may show the same kind of widget for the same cluster in several cells. Only the picture of the widget that
was shown last follows the cluster. Each earlier picture goes back to its *own moment*, which the text beside it
describes: the end of its cell, or the outcome of the last click in that widget.
"""

from __future__ import annotations

import math
import time
import weakref
from typing import TYPE_CHECKING, Any, ClassVar

from groupkit.cluster.network import run_of
from groupkit_widgets.saved import SavedWidget

if TYPE_CHECKING:
    from groupkit import Network

Parts = tuple[str, ...]

REDRAW = 1.0  # seconds of wall time between two pictures, without a click or the end of a cell

# The widget that was shown last, for each cluster and each kind of widget.
_newest: weakref.WeakKeyDictionary[Network, weakref.WeakValueDictionary[Parts, SavedClusterWidget]]
_newest = weakref.WeakKeyDictionary()


class SavedClusterWidget(SavedWidget):
    """A widget whose saved picture shows a cluster.

    A subclass calls ``_clicked`` after each action, and ``_refresh_stills`` while it is visible.
    """

    parts: ClassVar[Parts] = ()  # what it shows, and so its kind

    def __init__(self, network: Network, **options: Any) -> None:
        self._network_ref = weakref.ref(network)
        self._own_picture: dict[str, str] | None = None  # the picture of its own moment
        self._in_its_cell = False  # whether the cell that shows it is still running
        # The total of recorded calls just after the last click; None once a cell ends. While the total stays the same,
        # whatever happens in the cluster counts as the outcome of that click.
        self._calls_at_click: int | None = None
        self._redraw_at = -math.inf  # the earliest wall time for the next picture
        self._rows_drawn = -1  # how many rows were recorded at the last picture
        super().__init__(**options)

    def _newest_by_parts(self) -> weakref.WeakValueDictionary[Parts, SavedClusterWidget]:
        """Returns the widgets of this cluster that were shown last, one of each kind."""
        network = self._network_ref()
        empty: weakref.WeakValueDictionary[Parts, SavedClusterWidget] = weakref.WeakValueDictionary()
        return empty if network is None else _newest.setdefault(network, empty)

    def _ipython_display_(self) -> None:
        super()._ipython_display_()
        newest = self._newest_by_parts()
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
        """Draws the still again, unless a later widget follows the cluster and this one's own moment is over."""
        network = self._network_ref()
        if network is None:
            return
        click_was_last_call = self._calls_at_click == len(network.recorder.inputs)
        is_own_moment = self._in_its_cell or click_was_last_call
        in_a_box = not self._shown  # it was never displayed directly, only inside a container such as an ``HBox``
        if is_own_moment or in_a_box or self._newest_by_parts().get(self.parts) is self:
            super()._update_still()
        if is_own_moment:
            self._own_picture = self._drawn

    def _is_on_other_thread(self) -> bool:
        network = self._network_ref()
        return network is not None and run_of(network).pump.runs_on_other_thread()

    def _cell_ended(self) -> None:
        self._calls_at_click = None
        self._update_still()
        self._in_its_cell = False

    def _clicked(self, *, on_group: bool) -> None:
        """Lets the next refresh draw again. ``on_group`` is false for a click that has only changed the clock."""
        if on_group and (network := self._network_ref()) is not None:
            self._calls_at_click = len(network.recorder.inputs)
        self._redraw_at, self._rows_drawn = -math.inf, -1

    def _refresh_stills(self, network: Network, *, now: bool = False) -> None:
        """Draws the pictures again if something has happened in the shown ``network``: a save may come at any time.

        This happens at most every ``REDRAW`` seconds, unless ``now`` is true.
        """
        if now or (network.recorder.count != self._rows_drawn and time.monotonic() >= self._redraw_at):
            for widget in dict.fromkeys([self, *self._newest_by_parts().values()]):
                widget._update_still()
            self._redraw_at, self._rows_drawn = time.monotonic() + REDRAW, network.recorder.count
