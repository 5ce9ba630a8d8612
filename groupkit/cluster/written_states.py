"""Shows invariants each peer that waits for a slow disk as it was before that write.

A crash would undo the state of such a peer, so an invariant that remembers must not see it yet. But to leave the peer
out is not enough: under load all peers write nearly all the time, and an invariant would never see two of them.

A peer sends nothing during a write. So to the others it is as if the events that it has handled since were still on
their way, and the earlier states of the writing peers fit the present states of the others.

Users' nodes change in place. So while their disks are slow, their lists, dicts and sets are copied after each event.
These copies are shallow, which keeps the objects that an invariant may know by their identity. If a write has changed
something deeper, that attribute is read from the earlier disk instead, or from a deeper copy of its containers.
groupkit's own Raft needs no copies: it reports a change only after the write.
"""

from __future__ import annotations

import copy
from collections import deque
from collections.abc import Collection, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from groupkit.cluster.protocols.node_views import RaftNode, raft_host
from groupkit.nodes.durable import PICKLE
from groupkit.nodes.requests import equal_values
from groupkit.plain import opened
from groupkit.plain.objects import attributes, replace_state
from groupkit.raft.protocol import INSTALL

if TYPE_CHECKING:
    from groupkit.nodes.host import NodeHost
    from groupkit.nodes.node import Nodes
    from groupkit.sim.world import World

CONTAINERS: Final = list, dict, set, deque


@dataclass(slots=True)
class _Copy:
    """The attributes and the disk of ``node`` at the moment that ``handled`` names (see ``NodeHost.handled``)."""

    node: Any
    handled: object
    attributes: dict[str, Any]
    nested: dict[str, Any]  # deeper copies of the attributes that are not durable, and have containers in containers
    disk: dict[str, Any]
    fits_disk_at: object = None  # the last ``NodeHost.handled`` at which ``attributes`` were found to be as on ``disk``


class WrittenStates:
    """The state of each peer after its last finished write. ``hosts`` are those of users' nodes, if there are any."""

    def __init__(self, world: World, hosts: Collection[NodeHost]) -> None:
        self._world = world
        self._hosts = {host.id: host for host in hosts}
        self._copies: dict[str, _Copy] = {}  # by peer

    def note(self) -> None:
        """Copies each node whose next event may begin a slow write. Call it after every event."""
        for host in self._hosts.values():
            if host.process.write_time and host.process.alive and host.id not in self._world.writing:
                earlier = self._copies.get(host.id)
                if earlier is None or earlier.handled != host.handled:
                    self._copies[host.id] = _copy_of(host)

    @contextmanager
    def shown(self, nodes: Nodes) -> Iterator[list[Any]]:
        """Gives ``nodes`` without their unfinished writes. A peer with no such state is left out.

        A user's node stays the same object, since an invariant may know it by its identity. It has its earlier
        attributes until the block ends.
        """
        shown = []
        with ExitStack() as undo:
            for node in nodes:
                if node.id not in self._world.writing:
                    shown.append(node)
                elif self._world.release < (0, 12):
                    continue
                elif type(node) is RaftNode:
                    raft = raft_host(node).node
                    if not (raft.cut_log or raft.news & INSTALL):  # then it no longer has its earlier log
                        shown.append(_WrittenRaftNode(raft_host(node)))
                elif (earlier := self._copies.get(node.id)) and earlier.node is node:  # else it has restarted
                    undo.callback(replace_state, node, attributes(node))
                    if _go_back(self._hosts[node.id], earlier):
                        shown.append(node)
            yield shown


def _copy_of(host: NodeHost) -> _Copy:
    copies, nested = attributes(host.node), {}
    for name, value in copies.items():
        if isinstance(value, CONTAINERS):
            copies[name] = copy.copy(value)
            if name not in host.durable and _has_containers(value):
                nested[name] = _copied(value, {})
    return _Copy(host.node, host.handled, copies, nested, dict(host.disk))


def _has_containers(container: Any) -> bool:
    values = container.values() if isinstance(container, dict) else container
    return any(issubclass(kind, CONTAINERS) for kind in set(map(type, values)))


def _copied(container: Any, copies: dict[int, Any]) -> Any:
    """Returns a copy of a container and of those in it. ``copies`` has those that are made already, by id."""
    if id(container) not in copies:
        result = copies[id(container)] = copy.copy(container)
        for key, value in container.items() if isinstance(container, dict) else enumerate(container):
            if isinstance(value, CONTAINERS):
                result[key] = _copied(value, copies)
    return copies[id(container)]


def _go_back(host: NodeHost, earlier: _Copy) -> bool:
    """Gives the node of ``host`` its ``earlier`` attributes. Returns False if they cannot be had any more."""
    node = host.node
    if earlier.fits_disk_at == host.handled:
        replace_state(node, earlier.attributes)
        return True
    is_pickled = PICKLE in earlier.disk
    for name, value in (earlier.nested if is_pickled else earlier.nested | earlier.disk).items():
        if not equal_values(earlier.attributes[name], value):
            earlier.attributes[name] = value
    replace_state(node, earlier.attributes)
    if is_pickled and host.disk_of(node) != earlier.disk:
        first, second = [host.read_disk(earlier.disk) for _ in range(2)]
        with suppress(Exception):  # ``==`` gives no bool
            if first == second:  # else an invariant could take the copies of objects without ``==`` for other objects
                earlier.attributes, earlier.fits_disk_at = earlier.attributes | first, host.handled
                replace_state(node, earlier.attributes)
                return True
        return False
    earlier.fits_disk_at = host.handled
    return True


class _WrittenRaftNode(RaftNode):
    """A peer of groupkit's Raft without the changes that wait for its disk. Its log has only grown since."""

    __slots__ = ()

    def __getattr__(self, name: str) -> Any:
        raft = self._host.node
        if name == "log":
            first_unwritten = min((first for first, _ in raft.changes), default=raft.log.last + 1)
            written = raft.log.entries[: first_unwritten - raft.log.base - 1]
            return [(int(term), opened(command)) for term, command, _ in written]
        role, term, leader = self._host.state
        reported = {"role": role, "term": int(term), "leader": leader}
        return reported[name] if name in reported else super().__getattr__(name)
