"""Reads the role of a live node, which may be a text, a member of an ``Enum``, or a number.

Which roles lead is decided by ``leads`` in ``timeline/analysis/state.py``, for live nodes and for recordings.
"""

from __future__ import annotations

from typing import Any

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
    """Returns the constant ``LEADER`` of the node's class, or else of the module with its ``__init__``; or None."""
    # Not from ``sys.modules``: a class from a notebook comes to another process without its module.
    in_module = getattr(type(node).__init__, "__globals__", {}).get("LEADER")
    return getattr(node, "LEADER", in_module)
