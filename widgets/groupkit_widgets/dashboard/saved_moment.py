"""Which moment the saved picture of a live widget shows.

Of the widgets of one kind and one cluster, the one that was shown last follows the cluster. Each earlier one goes back
to its own moment, of which the text beside it speaks: the end of its cell, or what came of the last click in it.
"""

from __future__ import annotations

import math
import time
import weakref
from typing import TYPE_CHECKING, Any, ClassVar

from groupkit_widgets.saved import SavedWidget

if TYPE_CHECKING:
    from groupkit import Network

Parts = tuple[str, ...]

REDRAW = 1.0  # seconds of wall time between two pictures, without a click or the end of a cell

_newest: weakref.WeakKeyDictionary[Network, weakref.WeakValueDictionary[Parts, FollowingWidget]]
_newest = weakref.WeakKeyDictionary()


class FollowingWidget(SavedWidget):
    """A widget of a cluster. It calls ``_clicked`` after each action, and ``_refresh_stills`` while it is watched."""

    parts: ClassVar[Parts] = ()  # what it shows, and so its kind

    def __init__(self, network: Network, **options: Any) -> None:
        self._network_ref = weakref.ref(network)
        self._own: dict[str, str] | None = None  # the picture of its own moment
        self._in_its_cell = False  # the cell that shows it has not ended
        self._clicked_at: int | None = None  # the number of recorded calls after the last click, until a cell ends
        self._redraw_at = -math.inf
        self._rows_drawn = -1
        super().__init__(**options)

    def _followers(self) -> weakref.WeakValueDictionary[Parts, FollowingWidget]:
        network = self._network_ref()
        none: weakref.WeakValueDictionary[Parts, FollowingWidget] = weakref.WeakValueDictionary()
        return none if network is None else _newest.setdefault(network, none)

    def _ipython_display_(self) -> None:
        super()._ipython_display_()
        followers = self._followers()
        earlier = followers.get(self.parts)
        if earlier is not None and earlier is not self:
            earlier._stop_following()
        followers[self.parts] = self
        self._own, self._in_its_cell = self._drawn, True

    def _stop_following(self) -> None:
        self._in_its_cell, self._clicked_at = False, None
        if self._own is not None and self._drawn is not None:
            self._replace_still(self._own)

    def _update_still(self) -> None:
        network = self._network_ref()
        if network is None:
            return
        own = self._in_its_cell or self._clicked_at == len(network.recorder.inputs)  # no cell has acted since
        in_a_box = not self._shown
        if own or in_a_box or self._followers().get(self.parts) is self:
            super()._update_still()
        if own:
            self._own = self._drawn

    def _cell_ended(self) -> None:
        self._clicked_at = None
        self._update_still()
        self._in_its_cell = False

    def _clicked(self, network: Network, *, acted: bool) -> None:
        """``acted``: on the group; otherwise only on its clock."""
        if acted:
            self._clicked_at = len(network.recorder.inputs)
        self._redraw_at, self._rows_drawn = -math.inf, -1

    def _refresh_stills(self, network: Network, *, now: bool = False) -> None:
        """Draw again if something has happened: the notebook may be saved at any time."""
        if now or (network.recorder.count != self._rows_drawn and time.monotonic() >= self._redraw_at):
            for widget in dict.fromkeys([self, *self._followers().values()]):
                widget._update_still()
            self._redraw_at, self._rows_drawn = time.monotonic() + REDRAW, network.recorder.count
