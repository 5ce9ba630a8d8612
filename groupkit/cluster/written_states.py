"""Shows invariants each peer that waits for a slow disk as it was before that write.

A crash would undo the state of such a peer, so an invariant that remembers must not see it yet. But to leave the peer
out is not enough: under load all peers write nearly all the time, and an invariant would never see two of them.

A peer sends nothing during a write. So to the others it is as if the events that it has handled since were still on
their way, and the earlier states of the writing peers fit the present states of the others.

Users' nodes change in place, so their attributes are copied after each event while their disks are slow. groupkit's own
Raft needs no copies: it reports a change only after the write.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING, Any, NamedTuple

from groupkit.cluster.protocols.node_views import RaftNode, raft_host
from groupkit.nodes.copies import copied_attributes
from groupkit.nodes.node import Nodes
from groupkit.nodes.requests import Request
from groupkit.plain import PLAIN, opened, plain_copy
from groupkit.plain.objects import attributes, replace_state
from groupkit.raft.protocol import INSTALL

if TYPE_CHECKING:
    from groupkit.nodes.host import NodeHost
    from groupkit.sim.world import World


class _Copy(NamedTuple):
    """The attributes of ``node`` at the moment that ``NodeHost.handled`` names."""

    node: Any
    handled: object
    attributes: dict[str, Any]


class WrittenStates:
    """The state of each peer after its last finished write. ``hosts`` are those of users' nodes, if there are any."""

    def __init__(self, world: World, hosts: Collection[NodeHost]) -> None:
        self._world = world
        self._hosts = hosts
        self._copies: dict[str, _Copy] = {}  # by peer

    def note(self) -> None:
        """Copies each node whose next event may begin a slow write. Call it after every event."""
        for host in self._hosts:
            if host.process.write_time and host.process.alive and host.id not in self._world.writing:
                copy = self._copies.get(host.id)
                if copy is None or copy.handled != host.handled:
                    earlier = {} if copy is None else copy.attributes
                    self._copies[host.id] = _Copy(host.node, host.handled, _copied(host, earlier))

    @contextmanager
    def shown(self, nodes: Nodes) -> Iterator[Nodes]:
        """Gives ``nodes`` without their unfinished writes. A peer with no such state counts as down.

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
                elif (copy := self._copies.get(node.id)) is not None and copy.node is node:  # else it has restarted
                    undo.callback(replace_state, node, attributes(node))
                    replace_state(node, copy.attributes)
                    shown.append(node)
            yield Nodes(shown, self._world.processes.keys() - {node.id for node in shown})


def _copied(host: NodeHost, earlier: dict[str, Any]) -> dict[str, Any]:
    """Returns copies of a node's attributes. For speed it takes those on the disk, and equal ``earlier`` ones."""
    copies = attributes(host.node)
    try:
        for name, value in copies.items():
            if name in host.disk:
                copies[name] = host.disk[name]
            elif type(value) in (list, dict, set) and earlier.get(name) == value:
                copies[name] = earlier[name]
            else:
                copies[name] = _copy_with_requests(value)
    except Exception:  # it holds other objects
        return copied_attributes(host)
    return copies


def _copy_with_requests(value: Any) -> Any:
    """Does ``plain_copy``, but also takes the requests of clients, which most nodes keep until they answer."""
    kind = type(value)
    if kind in PLAIN or kind is Request:
        return value
    if kind is dict:
        return {key: _copy_with_requests(part) for key, part in value.items()}
    if kind in (list, tuple, set):
        return kind(map(_copy_with_requests, value))
    return plain_copy(value)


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
