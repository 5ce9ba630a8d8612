"""Pauses the clock while the context menu of a message is open.

A *page* (a browser tab that shows the widget) can disappear without notice, for example when the browser is closed.
Each pause is therefore a lease: the page renews it every second, and it expires after ``LEASE`` seconds of wall time
without a renewal.
"""

from __future__ import annotations

import asyncio
import weakref
from typing import TYPE_CHECKING, Any
from weakref import WeakKeyDictionary

if TYPE_CHECKING:
    from groupkit import Network

LEASE = 6.0  # In seconds of wall time.
LATE = 1.0  # In seconds. If a check runs later than this, the event loop was blocked, so no page could renew its lease.

Menu = tuple[str, str]  # (widget ID, page ID)


class MenuPauses:
    """The open menus that pause one network, across all of its widgets. It is used on the network's event loop."""

    def __init__(self, network: Network) -> None:
        self._network = weakref.ref(network)
        self._holds: dict[Menu, Any] = {}  # The objects returned by ``clock.hold()``.
        self._lease_ends: dict[Menu, float] = {}  # Measured by the event loop's clock.
        self._handle: asyncio.TimerHandle | None = None  # The timer for the next check.

    def hold(self, menu: Menu) -> None:
        """Pauses the clock until ``release`` is called. If the user has also paused it, it stays paused after that."""
        network = self._network()
        if network is None:
            return
        former = self._holds.get(menu)
        if former is None or not former.holds:
            self._holds[menu] = network.clock.hold()
        self._lease_ends[menu] = asyncio.get_running_loop().time() + LEASE
        self._check_later()

    def renew(self, menu: Menu) -> None:
        """Extends the lease of a menu that is still open."""
        if menu in self._lease_ends:
            self._lease_ends[menu] = asyncio.get_running_loop().time() + LEASE

    def release(self, *menus: Menu) -> None:
        """Ends the pauses of these menus. The clock resumes when no menu is left."""
        for menu in menus:
            if self._lease_ends.pop(menu, None) is not None:
                self._holds.pop(menu).release()
        if not self._lease_ends and self._handle is not None:
            self._handle.cancel()
            self._handle = None

    def release_widget(self, widget_id: str) -> None:
        """Ends the pauses of a widget's menus on all pages."""
        self.release(*[(widget, page) for widget, page in self._lease_ends if widget == widget_id])

    def _check_later(self) -> None:
        if self._handle is None and self._lease_ends:
            loop, due = asyncio.get_running_loop(), min(self._lease_ends.values())
            self._handle = loop.call_later(max(0.0, due - loop.time()), _check_if_alive, weakref.ref(self), due)

    def _check(self, due: float) -> None:
        """Ends the pauses whose lease has expired. ``due`` is the time for which this check was scheduled."""
        self._handle = None
        now = asyncio.get_running_loop().time()
        if now > due + LATE:
            self._lease_ends = dict.fromkeys(self._lease_ends, now + LEASE)
        self.release(*[menu for menu, end in self._lease_ends.items() if end <= now])
        self._check_later()


def _check_if_alive(ref: weakref.ref[MenuPauses], due: float) -> None:
    pauses = ref()
    if pauses is not None:
        pauses._check(due)


_pauses_by_network: WeakKeyDictionary[Network, MenuPauses] = WeakKeyDictionary()


def pauses_of(network: Network) -> MenuPauses:
    """Returns the open menus that pause this network."""
    if network not in _pauses_by_network:
        _pauses_by_network[network] = MenuPauses(network)
    return _pauses_by_network[network]
