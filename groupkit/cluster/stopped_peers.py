"""Finds the peers that an exception in their state machine has stopped."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, NamedTuple

from groupkit.raft.host import RaftHost
from groupkit.raft.machine import ApplyError

if TYPE_CHECKING:
    from groupkit.sim.world import World


class Stop(NamedTuple):
    """A peer that is down because its state machine raised an exception."""

    host: RaftHost
    failure: ApplyError


def stops_in(world: World) -> list[Stop]:
    """Returns the peers that are down because their state machines raised an exception."""
    return [Stop(host, host.failed) for host in raft_hosts(world) if isinstance(host.failed, ApplyError)]


def raft_hosts(world: World) -> Iterator[RaftHost]:
    """Yields the Raft hosts of all peers, including those that are down."""
    for process in world.processes.values():
        yield from (host for host in process.hosts.values() if isinstance(host, RaftHost))
