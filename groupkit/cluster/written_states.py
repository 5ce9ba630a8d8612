"""Shows invariants each peer that waits for a slow disk as it was before that write.

A crash would undo the state of such a peer, so an invariant that remembers must not see it yet. But to leave the peer
out is not enough: under load all peers write nearly all the time, and an invariant would never see two of them.

A peer sends nothing during a write. So to the others it is as if the events that it has handled since were still on
their way, and the earlier states of the writing peers fit the present states of the others.

Users' nodes change in place. So while a disk is slow, their state is noted after each event (``rollback.py``).
groupkit's own Raft needs no copies: it reports a change only after the write.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING, Any

from groupkit.cluster.protocols.node_views import RaftNode, raft_host
from groupkit.cluster.rollback import Rollback
from groupkit.plain import opened
from groupkit.raft.protocol import INSTALL

if TYPE_CHECKING:
    from groupkit.nodes.host import NodeHost
    from groupkit.nodes.node import Nodes
    from groupkit.sim.world import World


class WrittenStates:
    """The state of each peer after its last finished write. ``hosts`` are those of users' nodes, if there are any."""

    def __init__(self, world: World, hosts: Collection[NodeHost]) -> None:
        self._world, self._hosts = world, hosts
        self._noted: dict[str, Rollback] = {}  # by peer

    def note(self) -> None:
        """Notes the state of each node that does not write, if any disk is slow. Call it after every event."""
        if not any(host.process.write_time for host in self._hosts):
            return
        for host in self._hosts:  # also those with quick disks, since they may share objects with the others
            if host.process.alive and host.id not in self._world.writing:
                noted = self._noted.get(host.id)
                if noted is not None and noted.node is host.node:
                    noted.note()
                else:
                    self._noted[host.id] = Rollback(host.node)

    @contextmanager
    def shown(self, nodes: Nodes) -> Iterator[list[Any]]:
        """Gives ``nodes`` without their unfinished writes. A peer with no such state is left out.

        A user's node stays the same object, since an invariant may know it by its identity. It has its earlier
        state until the block ends.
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
                elif (noted := self._noted.get(node.id)) and noted.node is node:  # else it has restarted
                    undo.enter_context(noted.undone(self._is_shared))
                    shown.append(node)
            yield shown

    def _is_shared(self, identity: int) -> bool:
        """Whether several nodes lead to the object with this id. Each may change it, so it must not go back."""
        return sum(identity in noted.reached for noted in self._noted.values()) > 1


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
