"""Pauses the clock while somebody reads the menu of a message.

A page may disappear without notice, for example when the browser is closed. So it renews its pause every second; a page
that did not do so for ``LEASE`` seconds of wall time pauses nothing any more.
"""

from __future__ import annotations

import asyncio
import weakref
from typing import TYPE_CHECKING, Any
from weakref import WeakKeyDictionary

if TYPE_CHECKING:
    from groupkit import Network

LEASE = 6.0  # seconds of wall time
LATE = 1.0  # the event loop was blocked for so long: then no page could renew its pause

Reader = tuple[str, str]  # id of the widget, id of the page


class MenuPauses:
    """The open menus that pause one network, on all of its widgets. Everything runs on the network's event loop."""

    def __init__(self, network: Network) -> None:
        self._network = weakref.ref(network)
        self._holds: dict[Reader, Any] = {}  # what ``clock.hold()`` returned
        self._until: dict[Reader, float] = {}
        self._handle: asyncio.TimerHandle | None = None

    def hold(self, reader: Reader) -> None:
        """Pause the clock until ``release``. If the user has paused it too, it stays paused after that."""
        network = self._network()
        if network is None:
            return
        former = self._holds.get(reader)
        if former is None or not former.holds:
            self._holds[reader] = network.clock.hold()
        self._until[reader] = asyncio.get_running_loop().time() + LEASE
        self._check_later()

    def renew(self, reader: Reader) -> None:
        """The menu is still open."""
        if reader in self._until:
            self._until[reader] = asyncio.get_running_loop().time() + LEASE

    def release(self, *readers: Reader) -> None:
        """These menus are closed. Time goes on after the last one."""
        for reader in readers:
            if self._until.pop(reader, None) is not None:
                self._holds.pop(reader).release()
        if not self._until and self._handle is not None:
            self._handle.cancel()
            self._handle = None

    def release_widget(self, widget: str) -> None:
        """Close the menus of a widget on all pages."""
        self.release(*[reader for reader in self._until if reader[0] == widget])

    def _check_later(self) -> None:
        if self._handle is None and self._until:
            loop, due = asyncio.get_running_loop(), min(self._until.values())
            self._handle = loop.call_later(max(0.0, due - loop.time()), _check, weakref.ref(self), due)

    def _check(self, due: float) -> None:
        self._handle = None
        now = asyncio.get_running_loop().time()
        if now > due + LATE:
            self._until = dict.fromkeys(self._until, now + LEASE)
        self.release(*[reader for reader, until in self._until.items() if until <= now])
        self._check_later()


def _check(ref: weakref.ref[MenuPauses], due: float) -> None:
    pauses = ref()
    if pauses is not None:
        pauses._check(due)


_all: WeakKeyDictionary[Network, MenuPauses] = WeakKeyDictionary()


def pauses_of(network: Network) -> MenuPauses:
    """The open menus that pause this network."""
    if network not in _all:
        _all[network] = MenuPauses(network)
    return _all[network]
