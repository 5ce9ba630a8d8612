"""The faults that are specific to Raft: manipulating election timers, and making a disk fail.

``VERBS`` lists them by name. Each *verb* pairs the function that causes a fault with one that checks its arguments.

A *host* runs Raft for one peer in one group. A follower's *lease* is the period after a heartbeat during which it
regards its leader as alive. Its election timer must not expire before the lease ends.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from groupkit.internal.arguments import whole
from groupkit.raft.host import RaftHost
from groupkit.raft.protocol import LEADER
from groupkit.raft.storage import FailingDisk
from groupkit.sim.faults import Verb, check_nothing, check_peer, find_process, name_of

if TYPE_CHECKING:
    from groupkit.sim.world import World

# The timer faults only move the deadlines of running election timers. They do not change the configured timeouts,
# because a group's ID is derived from its configuration.


def hosts_with_timers(world: World) -> list[list[RaftHost]]:
    """Return, for each group, the hosts with a running election timer, sorted by peer name.

    These are the followers and candidates that are ``running``.
    """
    groups: dict[str, list[RaftHost]] = {}
    for name in sorted(world.processes):
        for host in world.processes[name].hosts.values():
            if host.running and not host.node.observer and host.node.role != LEADER:
                groups.setdefault(host.group, []).append(host)
    return list(groups.values())


def align_timers(world: World) -> None:
    """Make all running election timers expire simultaneously, which splits the vote unless a heartbeat arrives first.

    They expire at the earliest deadline in the group, or when the last lease ends if that is later.
    """
    for hosts in hosts_with_timers(world):
        earliest_deadline = min(host.election_timer.due for host in hosts)
        last_lease_end = max(host.election_timer.lease_end for host in hosts)
        instant = max(earliest_deadline, last_lease_end)
        _set_timers(world, "align_timers", [(host, instant) for host in hosts])


def spread_timers(world: World) -> None:
    """Spread the running election timers as far apart as the jitter allows, so that the first candidate is unopposed.

    The timers keep their order, and the first one expires as soon as the last lease has ended.
    """
    for hosts in hosts_with_timers(world):
        first = max(world.now, *(host.election_timer.lease_end for host in hosts))
        spacing = hosts[0].settings.config.election_timeout_jitter / max(1, len(hosts) - 1)
        hosts.sort(key=lambda host: (host.election_timer.due, host.id))
        _set_timers(world, "spread_timers", [(host, first + spacing * position) for position, host in enumerate(hosts)])


def check_spread(world: World) -> tuple[()]:
    """Raises ``ValueError`` if the configuration has no jitter to spread the timers over."""
    for hosts in hosts_with_timers(world):
        if len(hosts) > 1 and hosts[0].settings.config.election_timeout_jitter == 0:
            raise ValueError(
                "spread_timers() spreads them over election_timeout_jitter, which is 0 s in this group: make one with "
                "ConsensusConfig(election_timeout_jitter=...) above 0"
            )
    return ()


def _set_timers(world: World, verb: str, dues: list[tuple[RaftHost, float]]) -> None:
    """Set the election timers and record the fault, unless there is only one timer or nothing would change."""
    if len(dues) > 1 and any(host.election_timer.due != due for host, due in dues):
        for host, due in dues:
            host.election_timer.set_due(host, due)
        world.record("fault", None, verb, tuple((host.id, due) for host, due in dues))


def timeout_now(world: World, peer: str) -> None:
    """Make the peer start an election now, skipping the pre-vote and overriding leases (dissertation 3.10).

    This has no effect on a peer that is down or frozen.
    """
    process = find_process(world, peer)
    world.record("fault", peer, "timeout_now", ())
    for host in process.hosts.values():
        host.timeout_now()


def fail_disk(world: World, peer: str, writes: int = 0) -> None:
    """Make the peer's disk become full after ``writes`` more writes. It stays full until ``mend_disk`` is called."""
    specs = [host.settings for host in find_process(world, peer).hosts.values()]
    if not any(isinstance(spec.disk, FailingDisk) for spec in specs):
        world.record("fault", peer, "fail_disk", (writes,))
        # ``mend_disk`` clears this flag, and the hosts then drop their ``FailingDisk``. A peer in no group has no disk.
        find_process(world, peer).disk_fails = bool(specs)
        for spec in specs:
            spec.disk = FailingDisk(spec.disk, writes)


def check_fail_disk(world: World, peer: Any, writes: Any = 0) -> tuple[str, int]:
    """Checks the arguments of ``fail_disk``."""
    return name_of(world, peer), whole(writes, "writes")


VERBS: Final[dict[str, Verb]] = {
    "timeout_now": Verb(timeout_now, check_peer, "makes a Raft peer start an election", RaftHost),
    "align_timers": Verb(align_timers, check_nothing, "sets the election timers of Raft peers", RaftHost),
    "spread_timers": Verb(spread_timers, check_spread, "sets the election timers of Raft peers", RaftHost),
    "fail_disk": Verb(fail_disk, check_fail_disk, "makes the log storage of a Raft peer fail", RaftHost),
}
