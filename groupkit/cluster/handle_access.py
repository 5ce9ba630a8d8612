"""Recognises a ``Network`` or a ``Group``, and finds the simulation behind it, without importing these classes.

``network.py`` and ``groups/group.py`` import most of this package, so the modules that they use cannot import them.
"""

from __future__ import annotations

from enum import Enum
from typing import TYPE_CHECKING, Final

from groupkit.runtime.handles import HelpfulHandle

if TYPE_CHECKING:
    from groupkit.cluster.groups.group import Group
    from groupkit.cluster.groups.member import Member
    from groupkit.cluster.network import Network
    from groupkit.cluster.run import Run

# The default of the ``peer`` argument of a fault, so that the error for a missing peer can name the call.
NO_PEER: Final = Enum("Missing", ["peer"]).peer  # type: ignore[attr-defined]


class BaseNetwork(HelpfulHandle):
    """Identifies a ``Network`` among the user's variables."""

    __slots__ = ()


class BaseGroup(HelpfulHandle):
    """Identifies a ``Group`` among the user's variables."""

    __slots__ = ()


def run_of(network: Network) -> Run:
    """Returns the simulation behind a network."""
    return network._run


def member_of(group: Group) -> Member:
    """Returns the internal state of a group."""
    return group._member
