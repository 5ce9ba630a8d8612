"""Finds the *served* peers: each leader that can commit, and the running peers that are in contact with it.

``settling.py`` uses them to decide whether it is worth waiting for a client. Nothing here calls the user's code or
changes the simulation, so it can also be used inside an event.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from groupkit.cluster.waits.obstacles import has_majority
from groupkit.nodes.host import NodeHost
from groupkit.raft.host import RaftHost
from groupkit.raft.protocol import LEADER, majority
from groupkit.timeline.analysis.state import leads

if TYPE_CHECKING:
    from groupkit.sim.world import World


def served_peers(world: World) -> set[str]:
    """Returns the names of the served peers of a cluster. The set is empty if no leader can commit."""
    return {*_served_by_raft(world, world.hosts(RaftHost)), *_served_by_nodes(world, world.hosts(NodeHost))}


def _served_by_raft(world: World, hosts: Sequence[RaftHost]) -> Iterator[str]:
    running = [host for host in hosts if host.awake]
    for leader in running:
        if leader.node.role != LEADER:
            continue
        linked = [host for host in running if host is leader or world.are_linked(leader.id, host.id)]
        following = [host for host in linked if host.node.leader == leader.id]
        if has_majority(leader, following):
            yield from (host.id for host in following)


def _served_by_nodes(world: World, hosts: Sequence[NodeHost]) -> Iterator[str]:
    """We do not know the quorum of a user's protocol, so its leader must be linked to a majority of all peers."""
    running = [host for host in hosts if host.process.alive and not host.process.frozen]
    for leader in running:
        view = leader.recording.view()
        if not leads(leader.id, view["role"], view["leader"]):
            continue
        linked = [host.id for host in running if host is leader or world.are_linked(leader.id, host.id)]
        if len(linked) >= majority(len(hosts)):
            yield from linked
