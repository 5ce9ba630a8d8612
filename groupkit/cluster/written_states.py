"""Shows invariants each peer that waits for a slow disk as it was before that write.

A crash would undo the state of such a peer, so an invariant that remembers must not see it yet. But to leave the peer
out is not enough: under load all peers write nearly all the time, and an invariant would never see two of them.

A peer sends nothing during a write. So to the others it is as if the events that it has handled since were still on
their way, and the earlier states of the writing peers fit the present states of the others.

Users' nodes change in place. So while their disks are slow, their state is noted after each event. Durable lists, dicts
and sets get shallow copies, which keep the objects that an invariant may know by their identity. If a write has changed
something deeper, that attribute is read from the earlier disk instead. ``earlier_values.py`` keeps the other ones.
groupkit's own Raft needs no copies: it reports a change only after the write.
"""

from __future__ import annotations

import copy
from collections.abc import Collection, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from groupkit.cluster.earlier_values import CONTAINERS, EarlierValues, NotRestorable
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


@dataclass(slots=True)
class _Copy:
    """The attributes and the disk of ``node`` at the moment that ``handled`` names (see ``NodeHost.handled``)."""

    node: Any
    handled: object
    attributes: dict[str, Any]
    volatile: dict[str, Any]  # the attributes that are not durable, as the node has them
    contents: EarlierValues  # of ``volatile``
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
    copies, volatile = attributes(host.node), {}
    for name, value in copies.items():
        if name not in host.durable:
            volatile[name] = value
        elif isinstance(value, CONTAINERS):
            copies[name] = copy.copy(value)
    # Other peers change what they share with this one, so that must not go back.
    others = [other.node for other in host.shared.hosts.values() if other is not host]
    shared = {id(value) for node in others for value in attributes(node).values()}
    return _Copy(host.node, host.handled, copies, volatile, EarlierValues(volatile.values(), shared), dict(host.disk))


def _go_back(host: NodeHost, earlier: _Copy) -> bool:
    """Gives the node of ``host`` its ``earlier`` attributes. Returns False if they cannot be had any more."""
    node = host.node
    if earlier.fits_disk_at == host.handled:
        replace_state(node, earlier.attributes)
        return True
    try:
        earlier.attributes |= earlier.contents.restored(earlier.volatile)
    except NotRestorable:
        return False
    is_pickled = PICKLE in earlier.disk
    for name, value in {} if is_pickled else earlier.disk.items():
        if name not in earlier.attributes or not equal_values(earlier.attributes[name], value):  # a class has defaults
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
