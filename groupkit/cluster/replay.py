"""Plays a recorded run again, to any moment, and on from there."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any, Final

from groupkit.arguments import seconds
from groupkit.cluster import nodes, raft_cluster
from groupkit.cluster.actions import do
from groupkit.cluster.cluster import Cluster
from groupkit.cluster.invariants import copied_invariants
from groupkit.cluster.member import Member
from groupkit.cluster.network import nodes_of, raft_of, run_of
from groupkit.cluster.run import VERBS
from groupkit.plain.revival import revived
from groupkit.runtime.clock import checked_pace
from groupkit.runtime.loop import default_pace
from groupkit.runtime.unnoticed import unread_violations
from groupkit.sim.places import Latencies
from groupkit.timeline.compare import Difference, difference
from groupkit.timeline.recording import EXCERPT
from groupkit.timeline.timeline import Timeline

if TYPE_CHECKING:
    from groupkit.raft.machine import StateMachine
    from groupkit.sim.world import World


CALLS: Final = ("submit", "query", "administer", "add_peer", "request", "leave", "at")  # besides faults


class ReplayDiverged(Exception):
    """A replayed run differs from its recording. ``difference`` is the first difference."""

    def __init__(self, difference: Difference) -> None:
        super().__init__(
            f"the replay parts from the recording: {difference}. Was it recorded by another version of groupkit, did "
            "a disk of its own fail in it, was the class changed, or does the machine depend on more than its commands?"
        )
        self.difference = difference


def replay(
    timeline: Timeline,
    *,
    until: float | None = None,
    machine: Callable[[], StateMachine] | None = None,
    node: Any = None,
    invariants: Iterable[Callable[..., Any]] | None = None,
    pace: float | None = None,
) -> Cluster:
    """Run a recorded cluster again, up to ``until`` (virtual seconds; default: the end of the recording).

    Returns the live cluster. Its clock is paused: resume or advance it before you await anything else. Without new
    faults or commands it continues as the recording did.

    The run is repeated from its seed and the recorded calls, and compared with the recording: ``ReplayDiverged`` names
    the first difference. What nodes print is not compared, so you may add a ``print``. If the recording comes from a
    file, give what was yours in it: ``machine``, the class of the state machine; ``node``, the class of a protocol, or
    the function or dict that ``Cluster`` was given; ``invariants``. ``pace`` is that of the new clock. A run with a
    drop rule cannot be replayed, since its predicate is code.

    >>> cluster = Cluster(3, seed=7)
    >>> await cluster.clock.advance(10)
    >>> again = replay(cluster.timeline, until=1.5)
    >>> again.clock.now, again.leader()
    (1.5, None)
    """
    if not isinstance(timeline, Timeline):
        raise TypeError(f"replay takes a Timeline, such as cluster.timeline or Timeline.load(path), not {timeline!r}")
    recorder = timeline.recorder
    end = recorder.now()
    stop = end if until is None else seconds(until, "until", zero=True)
    if stop > end:
        raise ValueError(
            f"until={stop:g} s is after the end of the recording, {end:.6g} s: replay to its end and advance"
        )
    if EXCERPT in timeline.meta:
        raise ValueError("this timeline has only the last seconds of a run; replay the whole one, cluster.timeline")
    if not timeline.meta.get("cluster"):
        raise ValueError(
            "this run was not made by Cluster(...), whose peers all join at the start: it cannot be played again"
        )
    checked = checked_pace(default_pace() if pace is None else pace)
    checks = copied_invariants(recorder.invariants if invariants is None else invariants)
    protocol = nodes if "protocol" in timeline.meta else raft_cluster
    added = {entry[3] for entry in recorder.inputs if entry[2] == "add_peer"}
    peers = [peer for peer in timeline.meta["peers"] if peer not in added]
    arguments = protocol.arguments_of(timeline, peers, machine, node)
    links = Latencies.of_run(timeline.meta).as_arguments(peers)
    # at any other pace, time would flow before the clock stands still
    cluster = Cluster(**arguments, **links, seed=timeline.meta["seed"], pace=math.inf, invariants=checks)
    run = run_of(cluster)
    world = run.world
    cluster.clock.pause()
    run.pump.set_pace(checked)
    inputs = [entry for entry in recorder.inputs if entry[1] <= stop]
    for events, time, verb, *given in inputs:
        _run_to(world, events)
        world.now = max(world.now, time)
        _apply(cluster, verb, revived(tuple(given), cluster.machine))
    if until is None and recorder.events() >= 0:  # of a run cut short nobody knows how many there were
        _run_to(world, recorder.events())
    else:
        while world.run(stop, 10_000):
            pass
    world.now = max(world.now, stop)
    run.pump.forget_interrupts()  # who recorded the run knows of the exceptions in its handlers
    unread_violations.read(run.violations)  # and of its violations
    found = difference(recorder, cluster.recorder, until=stop)
    if found:
        raise ReplayDiverged(found)
    return cluster


def _run_to(world: World, events: int) -> None:
    while world.events < events and world.run(math.inf, events - world.events):
        pass


def _apply(cluster: Cluster, verb: str, arguments: tuple[Any, ...]) -> None:
    if verb == "withdraw":
        Member(run_of(cluster), raft_of(cluster).host(arguments[0])).withdraw(*arguments[1:])
    elif verb == "give_up":
        nodes_of(cluster).give_up(*arguments)
    elif verb in ("drop", "undrop") or (verb == "at" and arguments[1] == "drop"):
        raise ValueError("this run had a drop rule: its predicate is code, which a recording does not hold")
    elif verb in VERBS or verb in CALLS:
        do(cluster, verb, *arguments)
    else:
        raise ValueError(
            f"the recording has an input {verb!r} that this groupkit does not know: use the one that wrote it"
        )
