"""Reads the role of a live node, which may be a string, an ``Enum`` member or a number.

``leads`` in ``timeline/analysis/state.py`` decides which roles count as the leader, both for live nodes and for
recordings.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping
from types import FunctionType
from typing import Any

from groupkit.nodes.node import Node
from groupkit.timeline.analysis.state import NOT_LEADING, leads


def node_leads(node: Any) -> bool:
    """Whether ``node`` considers itself the leader. The node need not have a ``role`` or ``leader`` attribute."""
    return leads(node.id, role_of(node), getattr(node, "leader", None))


def role_of(node: Any) -> Any:
    """Returns the node's role, or "leader" if the role equals the user's constant, as with ``LEADER = 2``."""
    role = getattr(node, "role", None)
    if role is None or (type(role) is str and (role == "leader" or role in NOT_LEADING)):
        return role
    constant = leader_constant(node)
    return "leader" if type(constant) is type(role) and constant == role else role


def leader_constant(node: Any) -> Any:
    """Returns the user's constant ``LEADER``, or None if there is none.

    This looks on the node first, and then in the modules that define its base classes and its class.
    """
    if hasattr(node, "LEADER"):
        return node.LEADER
    for cls in reversed(type(node).__mro__):  # base classes first, since they define the values of the roles
        if cls not in (Node, object) and "LEADER" in (names := _module_names(cls)):
            return names["LEADER"]
    return None


def _module_names(cls: type) -> Mapping[str, Any]:
    # A class defined in a notebook is sent to other processes without its module, but its methods keep their globals.
    for value in vars(cls).values():
        if isinstance(value, FunctionType) and "LEADER" in value.__globals__:
            return value.__globals__
    return getattr(sys.modules.get(cls.__module__), "__dict__", {})
