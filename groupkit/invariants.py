"""Raft's safety properties, as invariants for ``Cluster``, ``storm``, ``explore`` and ``Stepper``.

    >>> from groupkit.invariants import RAFT_SAFETY
    >>> cluster = Cluster(5, node=textbook.Raft, invariants=RAFT_SAFETY)

They read the attributes ``role``, ``term``, ``log`` and ``committed``. A log begins at index 1. Of an entry that is a
tuple or a list, only the term and the command are compared, which come first. Any other entry is compared whole.
``(index, term, command)`` is recognised in a named tuple, or once the last index is above the node's term. Until then
it looks like ``(term, command, a note)``, and its command is not compared.

In a cluster with named groups, each group that has all four attributes is checked alone. Other nodes, such as clients
and watchers, are then left out. So give a further group that only elects ``log = ()`` and ``committed = 0``.

None stands for an entry, a term or a command that a peer has not kept, and equals any other. The ``log`` of groupkit's
own Raft begins after its snapshot; the entries in the snapshot count as None.

A node leads if its ``role`` is "leader". So does a "primary", "master" or "coordinator", unless its ``leader`` names
another peer. Capital letters do not matter, and a role may be a member of an ``Enum``. Any other role, such as a
number, needs a constant ``LEADER`` in the node's class or in its module.

Where ``committed_entries_equal`` is among the invariants, each peer is also compared with itself before the step: what
a running peer has committed never changes. A restart begins with no past, and ``committed`` itself may go back.

The functions themselves keep nothing between two calls. But a cluster or a storm that has them among its invariants
remembers the leaders and committed entries of your nodes, so it also compares with peers that have crashed. It stops
that in a group once a disk there was wiped or has lost writes. ``explore`` compares only the peers of one state.

A subclass of ``textbook.Raft`` that overrides ``term_at`` may store its log differently. By default, it is checked only
with ``one_leader_a_term``.
"""

from __future__ import annotations

import warnings
from collections.abc import Callable, Iterable, Mapping, Sequence
from enum import Enum
from functools import lru_cache
from inspect import isclass, isfunction
from itertools import combinations, product
from typing import Any, Final, NamedTuple, TypeVar

from groupkit.internal.warning_types import InvariantWarning
from groupkit.nodes.roles import leader_constant, role_of
from groupkit.plain import attributes, short_repr
from groupkit.plain.sameness import same_value
from groupkit.textbook import Raft
from groupkit.timeline.analysis.state import leads

__all__ = ["RAFT_SAFETY", "committed_entries_equal", "leader_has_committed_entries", "one_leader_a_term", "stateless"]

OF_RAFT: Final = ("role", "term", "log", "committed")
DECLARED_STATELESS: Final = "_groupkit_stateless"  # the attribute that ``stateless`` sets
Check = TypeVar("Check", bound=Callable[..., Any])


def stateless(invariant: Check) -> Check:
    """Declare that an invariant of your own remembers nothing between its calls. Write ``@stateless`` above it.

    It then sees the memory of your nodes also while they wait for a slow disk; see ``Cluster.slow_disk``. If it does
    remember, it may report a violation for a state that a crash has undone.
    """
    # A printed script has the decorators of a definition, but would lose a call of this function around a lambda.
    if not (isfunction(invariant) or isclass(invariant)) or invariant.__name__ == "<lambda>":
        raise TypeError(f"write @stateless above the definition of a function or a class; got {short_repr(invariant)}")
    setattr(invariant, DECLARED_STATELESS, True)
    return invariant


def one_leader_a_term(nodes: Sequence[Any]) -> None:
    """At most one peer leads in a term (Election Safety, Raft 5.2)."""
    for group in raft_groups(nodes, ("role", "term")):
        leaders: dict[int, str] = {}
        for node in group:
            if acts_as_leader(node) and leaders.setdefault(node.term, node.id) != node.id:
                raise AssertionError(f"{leaders[node.term]} and {node.id} both lead in term {node.term}")


def committed_entries_equal(nodes: Sequence[Any]) -> None:
    """What two peers have committed at the same index is equal (State Machine Safety, Raft 5.4.3).

    As an invariant, it also fails in a step that replaces or removes an entry which a running peer has committed.
    """
    for group in raft_groups(nodes, OF_RAFT, ("log", "committed")):
        for node, other in combinations(group, 2):
            both = min(node.committed, other.committed)
            if logs_differ(log_up_to(node, both), log_up_to(other, both), node):
                raise AssertionError(f"{node.id} and {other.id} have committed different entries")


def leader_has_committed_entries(nodes: Sequence[Any]) -> None:
    """A leader has all entries that were committed up to its term (Leader Completeness, Raft 5.4)."""
    for group in raft_groups(nodes, OF_RAFT):
        for leader, node in product([node for node in group if acts_as_leader(node)], group):
            committed = node.committed
            if node.term <= leader.term and logs_differ(log_up_to(leader, committed), log_up_to(node, committed), node):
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
        _, _, entries = node.role, node.term, log_up_to(node, node.committed)
    except AttributeError:
        return []
    return entries if type(entries) is list else list(entries)


def changed_entry(before: Sequence[Any], node: Any) -> ChangedEntry | None:
    """Returns the first entry that ``node`` no longer has, of its ``committed_entries`` ``before`` a step.

    This is the part of ``committed_entries_equal`` that no single state shows. The step must not be a restart.
    """
    if not before or (log := log_up_to(node, len(before))) == before:
        return None
    for index, entry in enumerate(before, 1):
        now = list(log[index - 1 : index])
        if logs_differ([entry], now, node) and not same_value([entry], now):  # a command may be unequal to its own copy
            has = short_repr(now[0]) if now else "no entry"
            text = f"{node.id} had committed {short_repr(entry)} at index {index}, and now has {has} there"
            return ChangedEntry(node.id, index, f"{committed_entries_equal.__name__} does not hold: {text}")
    return None


def acts_as_leader(node: Any) -> bool:
    """Whether ``node`` leads. One that names no ``leader`` counts as its own. A role without a name gives a warning."""
    role = node.role
    if type(role) is str and role in ("leader", "follower"):  # nearly all calls
        return role == "leader"
    is_readable = _names_a_leader(type(role)) if isinstance(role, Enum) else isinstance(role, str | None)
    if not is_readable and type(leader_constant(node)) is not type(role):
        _warn(
            f"cannot tell which role of {type(node).__name__} leads, so it checks no leader: use the text 'leader' or "
            "an Enum with a member LEADER, or set the constant LEADER in the class to that role"
        )
    leader = getattr(node, "leader", None)
    return leads(node.id, role_of(node), node.id if leader is None else leader)


@lru_cache(maxsize=64)
def _names_a_leader(roles: type[Enum]) -> bool:
    return any(leads("a", role, leader="a") for role in roles)


def log_up_to(node: Any, index: int) -> Any:
    """Returns the entries of ``node`` from index 1 to ``index``, with None for each one in its snapshot."""
    in_snapshot = getattr(node, "_entries_in_snapshot", 0)  # only the views of groupkit's Raft have it
    if not in_snapshot:
        return node.log[:index]
    return ([None] * in_snapshot + node.log)[:index]


def raft_groups(nodes: Sequence[Any], *choices: Sequence[str]) -> Iterable[Sequence[Any]]:
    """Returns the nodes of each group that runs Raft.

    Those are the nodes with the first of these ``choices`` of attributes that any node has. With named groups
    (``node.groups`` is not empty), ``OF_RAFT`` is tried first, and the ``peers`` of a node are its group.
    """
    if nodes and getattr(nodes[0], "groups", None):
        return _named_groups(nodes, choices)
    for names in choices:
        if rafts := [node for node in nodes if isinstance(node, Raft) or _has_all(node, names)]:
            return [rafts]
    # No live node has the attributes. If some peers are down, those may be the Raft peers: check nothing.
    # Otherwise the class lacks an attribute: return all nodes, so that the invariant raises ``AttributeError``.
    down_peers = getattr(nodes, "_down", ())  # see ``Nodes``; a plain list has none
    return [] if down_peers else [nodes]


def _named_groups(nodes: Sequence[Any], choices: Sequence[Sequence[str]]) -> Iterable[Sequence[Any]]:
    """Does ``raft_groups`` for a cluster with named groups."""
    # Peers that are down count for the choice, or it would change with each crash. Copies of nodes have no host.
    host = getattr(nodes[0], "_host", None)
    everyone = nodes if host is None else [other.node for other in host.shared.hosts.values()]
    for names in (OF_RAFT, *choices):
        if any(_has_all(node, names) for node in everyone):
            groups: dict[tuple[str, ...], list[Any]] = {}
            for node in nodes:
                if _has_all(node, names):
                    groups.setdefault(tuple(node.peers), []).append(node)
            return groups.values()
    has_leaders = any(_has_all(node, ("role", "term")) for node in everyone)
    only_elects = has_leaders and not any(map(_seems_to_have_a_log, everyone))
    if not only_elects:
        _warn(f"finds no group whose nodes have the attributes {', '.join(choices[-1])}: add them, also as properties")
    return []


def _seems_to_have_a_log(node: Any) -> bool:
    return hasattr(node, "log") or hasattr(node, "committed") or any("commit" in name for name in attributes(node))


def _has_all(node: Any, names: Sequence[str]) -> bool:
    return all(hasattr(node, name) for name in names)


def logs_differ(log: Sequence[Any], other: Sequence[Any], node: Any) -> bool:
    """Whether two logs differ in length, in a term or in a command. ``node`` is the owner of one of them."""
    if log == other:
        return False
    if len(log) != len(other):
        return True
    width = 3 if _entries_begin_with_index(node) else 2
    for entry, other_entry in zip(log, other):
        for ours, theirs in zip(_compared_parts(entry, width), _compared_parts(other_entry, width)):
            is_kept = ours is not None and theirs is not None
            if is_kept and ours != theirs and not same_value(ours, theirs):  # NaN is unequal to its own copy
                return True
    return False


def _compared_parts(entry: Any, width: int) -> Sequence[Any]:
    """Returns the first ``width`` parts of an entry, since peers may add notes of their own; or else all of it."""
    if hasattr(entry, "__getitem__") and not isinstance(entry, str | bytes | Mapping):
        parts: Sequence[Any] = entry[:width]
        return parts
    return () if entry is None else (entry,)


def _entries_begin_with_index(node: Any) -> bool:
    """Whether the entries of ``node`` are certainly (index, term, command), and not (term, command, a note)."""
    last = node.log[-1] if len(node.log) else None
    if not isinstance(last, tuple | list) or len(last) < 3:
        return False
    first, term = last[0], getattr(node, "term", None)
    if type(first) is not int or first not in (len(node.log), len(node.log) - 1):  # counted from 1 or from 0
        return False
    return getattr(last, "_fields", ())[1:2] == ("term",) or (type(term) is int and first > term)


def _warn(text: str) -> None:
    warnings.warn(f"RAFT_SAFETY {text}", InvariantWarning, stacklevel=1)
