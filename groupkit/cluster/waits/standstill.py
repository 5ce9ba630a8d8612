"""Detects that a run makes no progress, so that a script which waits for ever can fail with an error.

While a script waits, ``stuck_waits.py`` calls ``standstill`` again and again. If the result stays equal for an hour of
virtual time, Raft only repeats its timers and messages, and the awaited futures fail. Unlike ``obstacles.py``, this
needs no reason why a particular wait cannot end.

A correct program may wait for hours. So the result is None, which fails nothing, if one of these could end a wait:

- what is planned: a fault, a sleep, a timeout, a message that was delayed;
- what runs: a client, an app, and users' code in a node, an invariant or ``holds``;
- chance, such as a lossy link, or a latency that can exceed a timeout;
- timers that are too slow to show their effect within the hour.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from groupkit.cluster.apps import apps_of
from groupkit.cluster.waits.obstacles import can_lead
from groupkit.raft.host import RaftHost
from groupkit.sim.faults import repairs

if TYPE_CHECKING:
    from groupkit.cluster.run import Run

SLOWEST: Final = 360.0  # virtual seconds: a timer up to this length runs out ten times in an hour
# The faults that involve no chance, each named by the call that repairs it: "heal" for a cut link, and so on.
STEADY: Final = frozenset({"heal", "thaw", "restart", "set_latency"})


def standstill(run: Run) -> object:
    """Returns a value that changes when a group makes progress, or None if anything but Raft could end a wait."""
    world = run.world
    # ``alarms`` are sleeps and timeouts. ``heap`` has the coming events; one far ahead may be a delayed message.
    if run.changes_later() or world.alarms or any(time > world.now + SLOWEST for time, *_ in world.heap):
        return None
    if run.clients or apps_of(run) or world.after_event is not None:  # that hook checks invariants and ``holds``
        return None
    # ``rules`` are those of ``cluster.drop``. ``repairs`` returns the calls that would undo the present faults.
    if world.rules or any(verb not in STEADY for verb, *_ in repairs(world)):
        return None

    hosts = [host for process in world.processes.values() for host in process.hosts.values()]
    latency = max((link.low + link.span for link in world.links.values()), default=0.0)
    if not all(isinstance(host, RaftHost) and _has_usual_timers(host, latency) for host in hosts):
        return None
    # A peer that can win no election may still start one again and again. Its term is no progress.
    terms = [host.node.term for host in hosts if can_lead(host, hosts)]
    # ``history`` grows with each fault, so a fault counts as progress, too.
    return len(world.history), terms, [(host.node.log.last, host.committed) for host in hosts]


def _has_usual_timers(host: RaftHost, latency: float) -> bool:
    """Whether the timeouts of ``host`` are at most ``SLOWEST``, and no heartbeat or answer can come too late."""
    config = host.spec.config
    election = (config.election_timeout + config.election_timeout_jitter) * host.replica.machine.leadership.factor
    bond = config.heartbeat_interval * config.max_missed_heartbeats  # after this, a silent connection counts as down
    longest = max(election, bond, config.bootstrap_delay, config.forward_timeout, config.query_timeout)
    return longest <= SLOWEST and config.heartbeat_interval + 2 * latency < min(config.election_timeout, bond)
