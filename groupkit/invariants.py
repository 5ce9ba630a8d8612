"""Raft's safety properties, as invariants for ``Cluster``, ``storm``, ``explore`` and ``Stepper``.

    >>> from groupkit.invariants import RAFT_SAFETY
    >>> cluster = Cluster(5, node=textbook.Raft, invariants=RAFT_SAFETY)

They read the attributes ``role``, ``term``, ``log`` and ``committed``. A log begins at index 1, and each entry begins
with its term and its command. In a cluster with named groups, each group that has all four is checked alone.
Other nodes, such as clients and watchers, are left out. So give a group that only elects ``log = ()`` and
``committed = 0``.

None stands for an entry, a term or a command that a peer has not kept, and equals any other. The ``log`` of groupkit's
own Raft begins after its snapshot; the entries in the snapshot count as None.

A node leads if its ``role`` is "leader". So does a "primary", "master" or "coordinator", unless its ``leader`` names
another peer. Capital letters do not matter, and a role may be a member of an ``Enum``.

Where ``committed_entries_equal`` is among the invariants, each peer is also compared with itself before the step: what
a running peer has committed never changes. A restart begins with no past, and ``committed`` itself may go back.

A subclass of ``textbook.Raft`` that overrides ``term_at`` may store its log differently. By default, it is checked only
with ``one_leader_a_term``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from enum import Enum
from itertools import combinations, product
from typing import Any, Final, NamedTuple

from groupkit.plain import short_repr
from groupkit.plain.sameness import same_value
from groupkit.textbook import Raft
from groupkit.timeline.analysis.state import LEADING

__all__ = ["RAFT_SAFETY", "committed_entries_equal", "leader_has_committed_entries", "one_leader_a_term"]

OF_RAFT: Final = ("role", "term", "log", "committed")


def one_leader_a_term(nodes: Sequence[Any]) -> None:
    """At most one peer leads in a term (Election Safety, Raft 5.2)."""
    for group in _groups(nodes, ("role", "term")):
        leaders: dict[int, str] = {}
        for node in group:
            if _leads(node) and leaders.setdefault(node.term, node.id) != node.id:
                raise AssertionError(f"{leaders[node.term]} and {node.id} both lead in term {node.term}")


def committed_entries_equal(nodes: Sequence[Any]) -> None:
    """What two peers have committed at the same index is equal (State Machine Safety, Raft 5.4.3).

    As an invariant, it also fails in a step that replaces or removes an entry which a running peer has committed.
    """
    for group in _groups(nodes, OF_RAFT, ("log", "committed")):
        for node, other in combinations(group, 2):
            both = min(node.committed, other.committed)
            if _differ(_log_up_to(node, both), _log_up_to(other, both)):
                raise AssertionError(f"{node.id} and {other.id} have committed different entries")


def leader_has_committed_entries(nodes: Sequence[Any]) -> None:
    """A leader has all entries that were committed up to its term (Leader Completeness, Raft 5.4)."""
    for group in _groups(nodes, OF_RAFT):
        for leader, node in product([node for node in group if _leads(node)], group):
            committed = node.committed
            if node.term <= leader.term and _differ(_log_up_to(leader, committed), _log_up_to(node, committed)):
                raise AssertionError(
                    f"{leader.id} leads in term {leader.term} without all entries that {node.id} has committed"
                )


RAFT_SAFETY: Final = (one_leader_a_term, committed_entries_equal, leader_has_committed_entries)


def default_invariants(classes: Iterable[type]) -> Sequence[Callable[..., Any]]:
    """Returns what is checked for nodes of these classes if no invariants are given: the textbook has Raft's safety.

    A subclass with its own ``term_at`` has another kind of log, as with snapshots. Its log is not read."""
    rafts = [cls for cls in classes if issubclass(cls, Raft)]
    if not rafts:
        return ()
    return RAFT_SAFETY if all(cls.term_at is Raft.term_at for cls in rafts) else (one_leader_a_term,)


class ChangedEntry(NamedTuple):
    """A committed entry that one step has replaced or removed. ``why`` is the text of this violation."""

    peer: str
    at: int  # its index
    why: str


def checks_each_step(invariants: Iterable[Callable[..., Any]]) -> bool:
    """Whether a cluster or a search with these invariants has to call ``changed_entry`` after each step."""
    return any(check is committed_entries_equal for check in invariants)


def committed_entries(node: Any) -> list[Any]:
    """Returns the entries that ``node`` has committed; none if it does not run Raft."""
    try:
        # ``role`` and ``term`` are read only to raise ``AttributeError`` for a node that lacks them.
        _, _, entries = node.role, node.term, _log_up_to(node, node.committed)
    except AttributeError:
        return []
    return entries if type(entries) is list else list(entries)


def changed_entry(before: Sequence[Any], node: Any) -> ChangedEntry | None:
    """Returns the first entry that ``node`` no longer has, of its ``committed_entries`` ``before`` a step.

    This is the part of ``committed_entries_equal`` that no single state shows. The step must not be a restart.
    """
    if not before or (log := _log_up_to(node, len(before))) == before:
        return None
    for index, entry in enumerate(before, 1):
        now = list(log[index - 1 : index])
        if _differ([entry], now) and not same_value([entry], now):  # a command may be unequal to its own copy
            has = short_repr(now[0]) if now else "no entry"
            text = f"{node.id} had committed {short_repr(entry)} at index {index}, and now has {has} there"
            return ChangedEntry(node.id, index, f"{committed_entries_equal.__name__} does not hold: {text}")
    return None


def _leads(node: Any) -> bool:
    """Whether ``node`` has the role of a leader. Unlike a wait for a leader, this needs no attribute ``leader``."""
    role = node.role
    if role == "leader":
        return True
    for word in (role.name, role.value) if isinstance(role, Enum) else (role,):
        if isinstance(word, str) and word.lower() in LEADING:
            return word.lower() == "leader" or getattr(node, "leader", None) in (None, node.id)
    return False


def _log_up_to(node: Any, index: int) -> Any:
    """Returns the entries of ``node`` from index 1 to ``index``, with None for each one in its snapshot."""
    in_snapshot = getattr(node, "_entries_in_snapshot", 0)  # only the views of groupkit's Raft have it
    if not in_snapshot:
        return node.log[:index]
    return ([None] * in_snapshot + node.log)[:index]


def _groups(nodes: Sequence[Any], *choices: Sequence[str]) -> Iterable[Sequence[Any]]:
    """Returns the nodes of each group that runs Raft.

    Without named groups, those are the nodes with the first of these ``choices`` of attributes that any node has.
    With named groups (``node.groups`` is not empty), a node needs all of ``OF_RAFT``, and its ``peers`` are its group.
    """
    if not nodes or not getattr(nodes[0], "groups", None):
        for names in choices:
            if rafts := [node for node in nodes if isinstance(node, Raft) or all(hasattr(node, one) for one in names)]:
                return [rafts]
        # No live node has the attributes. If some peers are down, those may be the Raft peers: check nothing.
        # Otherwise the class lacks an attribute: return all nodes, so that the invariant raises ``AttributeError``.
        down_peers = getattr(nodes, "_down", ())  # see ``Nodes``; a plain list has none
        return [] if down_peers else [nodes]
    groups: dict[tuple[str, ...], list[Any]] = {}
    for node in nodes:
        if all(hasattr(node, name) for name in OF_RAFT):
            groups.setdefault(tuple(node.peers), []).append(node)
    return groups.values()


def _differ(log: Sequence[Any], other: Sequence[Any]) -> bool:
    """Whether two logs differ in length, in a term or in a command. None stands for what a peer has not kept."""
    if log == other:
        return False
    # The pairs of terms and the pairs of commands, at each index where both logs have kept the entry.
    parts = (pair for x, y in zip(log, other) if x and y for pair in zip(x[:2], y[:2]))
    unequal = ((x, y) for x, y in parts if x != y and x is not None and y is not None)
    return len(log) != len(other) or not all(same_value(x, y) for x, y in unequal)  # NaN is unequal to its own copy
