"""Decides which point in time the static image of a live widget shows.

A notebook that is opened without a kernel shows a static image, the *still*, instead of each widget. The base class
``SavedWidget`` keeps the current image in ``_drawn``, and calls ``_cell_ended`` after every cell.

A notebook may show the same kind of widget for the same cluster in several cells. Only the image of the most recently
displayed widget keeps following the cluster. Each earlier image reverts to its *own moment*, so that it matches the
text around it. That is the end of its cell, or the outcome of the last click in that widget.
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

REDRAW = 1.0  # The minimum wall time between redraws, in seconds, unless there is a click or a cell ends.

# The most recently displayed widget, for each cluster and each kind of widget.
_newest: weakref.WeakKeyDictionary[Network, weakref.WeakValueDictionary[Parts, SavedClusterWidget]]
_newest = weakref.WeakKeyDictionary()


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
        self._redraw_at = -math.inf  # The earliest wall time for the next redraw.
        self._rows_drawn = -1  # The number of recorded rows at the last redraw.
        super().__init__(**options)

    def _newest_by_parts(self) -> weakref.WeakValueDictionary[Parts, SavedClusterWidget]:
        """Returns the most recently displayed widget of each kind for this cluster."""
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
        """Redraws the image, unless a newer widget is following the cluster and this widget's own moment is over."""
        network = self._network_ref()
        if network is None:
            return
        click_was_last_call = self._calls_at_click == len(network.recorder.inputs)
        is_own_moment = self._in_its_cell or click_was_last_call
        in_a_box = not self._shown  # It was never displayed directly, only inside a container such as an ``HBox``.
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
        """Makes the next refresh redraw the image. ``on_group`` is false for a click that affected only the clock."""
        if on_group and (network := self._network_ref()) is not None:
            self._calls_at_click = len(network.recorder.inputs)
        self._redraw_at, self._rows_drawn = -math.inf, -1

    def _refresh_stills(self, network: Network, *, now: bool = False) -> None:
        """Redraws the images if something has happened in ``network``, since the notebook may be saved at any time.

        This happens at most every ``REDRAW`` seconds. If ``now`` is true, the images are redrawn unconditionally.
        """
        if now or (network.recorder.count != self._rows_drawn and time.monotonic() >= self._redraw_at):
            for widget in dict.fromkeys([self, *self._newest_by_parts().values()]):
                widget._update_still()
            self._redraw_at, self._rows_drawn = time.monotonic() + REDRAW, network.recorder.count
