"""Lets a lesson lock a cluster while its cell runs an experiment, so that no click can change the result.

The widgets of a locked cluster refuse faults and requests. The clock can still be paused, stepped and slowed down,
because that does not change the run. A widget's fork is another cluster, so it is not locked.
"""

from __future__ import annotations

from functools import partial
from typing import Final
from weakref import WeakSet

from groupkit import GroupkitError, Network
from groupkit.runtime.notebook.cells import running_cell

REFUSAL: Final = "This click was ignored, because a cell was running an experiment. Clicks work between cells."

_locked: Final[WeakSet[Network]] = WeakSet()


class ClickRefused(GroupkitError):
    """A click would have changed a locked cluster. The widget shows the message."""


def lock_until_cell_ends(network: Network) -> None:
    """Locks a network until the running cell has finished, failed or been interrupted. Does nothing outside a cell."""
    if (cell := running_cell()) is not None:
        _locked.add(network)
        cell.at_end[partial(_locked.discard, network)] = None


def refuse_if_locked(network: Network | None) -> None:
    """Raises ``ClickRefused`` if the network is locked."""
    if network in _locked:
        raise ClickRefused(REFUSAL)
