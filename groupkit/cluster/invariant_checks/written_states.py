"""Keeps the state that each peer had before its current disk write began, so that invariants can be shown that state.

While a write is unfinished, a crash would undo the peer's new state, so a stateful invariant must not see it yet.
Simply omitting the peer is not good enough: under load, all peers are writing nearly all the time, and an invariant
would never see two of them together.

A peer sends nothing during a write. To the other peers, it is as if the events that it has handled since the write
began were still in flight. The earlier states of the writing peers are therefore consistent with the current states of
the others.

Users' nodes are modified in place, so while their disks are slow, their lists, dicts and sets are copied after each
event. The copies are shallow, which preserves objects that an invariant may recognise by identity. Comparing pickles
reveals whether the write has modified a container that is nested in another one. If it has, the node is omitted. So is
a node that holds any other kind of mutable object, because neither a deep copy nor an undo is safe for arbitrary
objects. An invariant still sees such a node whenever one of its writes completes. A stateless invariant needs none of
this (``invariant_reach.py``).

groupkit's Raft needs no copies, because it reports a change only after the write.
"""

from __future__ import annotations

import copy
import logging
import pickle
import random
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Collection, Iterable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from enum import Enum
from operator import is_
from types import FunctionType, MethodType
from typing import TYPE_CHECKING, Any, Final

from groupkit.cluster.protocols.node_views import RaftNode, raft_host
from groupkit.internal.new_builtins import DICTS, FROZENDICT
from groupkit.nodes.requests import Request
from groupkit.plain import opened
from groupkit.plain.objects import attributes, replace_state
from groupkit.raft.protocol import INSTALL

if TYPE_CHECKING:
    from groupkit.nodes.host import NodeHost
    from groupkit.nodes.node import Nodes
    from groupkit.sim.world import World

CONTAINERS: Final = {list, dict, set, deque, defaultdict, OrderedDict, Counter}  # subclasses may behave differently
ATOMS: Final = type(None), int, float, str, bytes, Enum, Request
NO_STATE: Final = FunctionType, MethodType, logging.Logger, random.Random  # not treated as part of a node's state
MAX_DEPTH: Final = 20  # the maximum nesting depth; a deeper value may contain itself


@dataclass(slots=True)
class _Copy:
    """A copy of the ``attributes`` of ``node``, taken when ``NodeHost.handled`` had the value ``handled``."""

    node: Any
    handled: object
    attributes: dict[str, Any] | None = None  # None if they cannot be copied
    pickles: dict[str, bytes] = field(default_factory=dict)  # for the attributes that contain nested containers


class WrittenStates:
    """The state of each peer after its last completed write. ``hosts`` are the hosts of users' nodes, if any."""

    def __init__(self, world: World, hosts: Collection[NodeHost]) -> None:
        self._world, self._hosts = world, hosts
        self._copies: dict[str, _Copy] = {}  # by peer

    def note(self) -> None:
        """Copies each node whose next event may begin a slow write. Call it after every event."""
        for host in self._hosts:
            if host.process.write_time and host.process.alive and host.id not in self._world.writing:
                earlier = self._copies.get(host.id)
                if earlier is None or earlier.handled != host.handled:
                    self._copies[host.id] = _copy_of(host, earlier)

    @contextmanager
    def shown(self, nodes: Nodes) -> Iterator[list[Any]]:
        """A context manager that provides ``nodes`` as they were before their unfinished writes.

        A peer whose earlier state is not available is omitted. A user's node remains the same object, because an
        invariant may recognise it by identity. Its earlier attributes are swapped in until the block ends.
        """
        shown = []
        with ExitStack() as undo:
            for node in nodes:
                if node.id not in self._world.writing:
                    shown.append(node)
                elif type(node) is RaftNode:
                    raft = raft_host(node).node
                    if not (raft.log_truncated or raft.dirty & INSTALL):  # either of these destroys the earlier log
                        shown.append(_WrittenRaftNode(raft_host(node)))
                elif (earlier := self._earlier_attributes(node)) is not None:
                    undo.callback(replace_state, node, attributes(node))
                    replace_state(node, earlier)
                    shown.append(node)
            yield shown

    def _earlier_attributes(self, node: Any) -> dict[str, Any] | None:
        """Returns the attributes that ``node`` had before its write, or None if they are not known."""
        earlier = self._copies.get(node.id)
        if earlier is None or earlier.node is not node or earlier.attributes is None:
            return None
        if any(_pickled(earlier.attributes[name]) != pickled for name, pickled in earlier.pickles.items()):
            return None
        return earlier.attributes


def _copy_of(host: NodeHost, earlier: _Copy | None) -> _Copy:
    copies, pickles = attributes(host.node), {}
    for name, value in copies.items():
        if isinstance(value, NO_STATE):
            continue
        is_container = type(value) in CONTAINERS
        kinds = _kinds_in(_new_parts(value, name, earlier) if is_container else [value])
        if kinds is None:
            return _Copy(host.node, host.handled)
        if is_container:
            copies[name] = copy.copy(value)
        if kinds & CONTAINERS:
            if not (pickled := _pickled(copies[name])):
                return _Copy(host.node, host.handled)
            pickles[name] = pickled
    return _Copy(host.node, host.handled, copies, pickles)


def _new_parts(container: Any, name: str, earlier: _Copy | None) -> Iterable[Any]:
    """Returns the items of ``container``, the value of the attribute ``name``, that need to be inspected.

    If a list, such as a log, has only grown since ``earlier`` and held only immutable items then, those items are
    skipped.
    """
    if earlier is not None and earlier.attributes is not None and name not in earlier.pickles:
        old = earlier.attributes.get(name)
        if type(old) is type(container) is list and all(map(is_, old, container)):
            return container[len(old) :]
    return _parts(container)


def _kinds_in(values: Iterable[Any]) -> set[type] | None:
    """Returns the types of ``values`` and of everything nested in them.

    Returns None if one of the types is mutable and not in ``CONTAINERS``, or if the nesting is too deep.
    """
    found: set[type] = set()
    level = list(values)
    for _ in range(MAX_DEPTH):
        kinds = set(map(type, level))
        found |= kinds
        holders = {kind for kind in kinds if not issubclass(kind, ATOMS)}
        if not holders:
            return found
        if not all(kind in CONTAINERS or _is_frozen(kind) for kind in holders):
            return None
        each_once = {id(value): value for value in level if type(value) in holders}  # an object may occur many times
        level = [part for value in each_once.values() for part in _parts(value)]
    return None


def _is_frozen(kind: type) -> bool:
    is_frozen_dataclass = getattr(getattr(kind, "__dataclass_params__", None), "frozen", False)
    return is_frozen_dataclass or issubclass(kind, (tuple, frozenset, FROZENDICT))


def _parts(value: Any) -> Iterable[Any]:
    if isinstance(value, DICTS):
        return value.values()
    return value if isinstance(value, tuple | list | set | deque | frozenset) else attributes(value).values()


def _pickled(value: Any) -> bytes:
    """Returns the pickle of ``value``, or b"" if it cannot be pickled, like an instance of a local class."""
    try:
        return pickle.dumps(value)
    except Exception:
        return b""


class _WrittenRaftNode(RaftNode):
    """A peer of groupkit's Raft as it was before the changes that are waiting for its disk.

    This works only if the peer's log has merely grown since then.
    """

    __slots__ = ()

    def __getattr__(self, name: str) -> Any:
        raft = self._host.node
        if name == "log":
            first_unwritten = min((first for first, _ in raft.log_changes), default=raft.log.last_index + 1)
            written = raft.log.entries[: first_unwritten - raft.log.snapshot_index - 1]
            return [(int(term), opened(command)) for term, command, _ in written]
        role, term, leader = self._host.reported_state
        reported = {"role": role, "term": int(term), "leader": leader}
        return reported[name] if name in reported else super().__getattr__(name)
