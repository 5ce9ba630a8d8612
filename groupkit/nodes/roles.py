"""Reads the role of a live node, which may be a text, a member of an ``Enum``, or a number.

Which roles lead is decided by ``leads`` in ``timeline/analysis/state.py``, for live nodes and for recordings.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping
from types import FunctionType
from typing import Any

from groupkit.nodes.node import Node
from groupkit.timeline.analysis.state import NOT_LEADING, leads


def node_leads(node: Any) -> bool:
    """Whether ``node`` leads. It may lack the attributes ``role`` and ``leader``."""
    return leads(node.id, role_of(node), getattr(node, "leader", None))


def role_of(node: Any) -> Any:
    """Returns the role of ``node``; "leader" if it equals the constant ``LEADER``, as after ``LEADER = 2``."""
    role = getattr(node, "role", None)
    if role is None or (type(role) is str and (role == "leader" or role in NOT_LEADING)):
        return role
    constant = leader_constant(node)
    return "leader" if type(constant) is type(role) and constant == role else role


def leader_constant(node: Any) -> Any:
    """Returns the constant ``LEADER`` of the node's class, or else of the module of that class or a base; or None."""
    if hasattr(node, "LEADER"):
        return node.LEADER
    for cls in reversed(type(node).__mro__):  # a base has given the roles their values
        if cls not in (Node, object) and "LEADER" in (names := _module_names(cls)):
            return names["LEADER"]
    return None


def _module_names(cls: type) -> Mapping[str, Any]:
    # A class from a notebook comes to another process without its module, but its methods keep their globals.
    for value in vars(cls).values():
        if isinstance(value, FunctionType) and "LEADER" in value.__globals__:
            return value.__globals__
    return getattr(sys.modules.get(cls.__module__), "__dict__", {})
