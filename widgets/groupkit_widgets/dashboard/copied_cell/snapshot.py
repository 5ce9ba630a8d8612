"""``Snapshot``: what *Copy as cell* needs to know about a cluster at one point of its run."""

from __future__ import annotations

import weakref
from collections.abc import Iterator
from typing import NamedTuple

from groupkit import Network, Timeline
from groupkit.cluster.network import protocol_of, run_of
from groupkit.cluster.recorded_calls import has_repeatable_calls
from groupkit.sim.calls import Call
from groupkit.sim.recorder import Recorder
from groupkit.sim.releases import CURRENT_RELEASE
from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.incremental import seen_in
from groupkit.timeline.analysis.outages import client_outages_since, outages_since


class Point(NamedTuple):
    """A point in a run: a virtual time, and the number of events that have run by then (None if that is unknown).

    Several events can have the same time, and together they form a *moment*. A point is inside a moment if some of them
    have yet to run.
    """

    time: float
    events: int | None
    is_inside_moment: bool = False


def present_point(network: Network) -> Point:
    """Returns the point that a network has reached. In a fork, a recorded call that is due is like an event."""
    world = run_of(network).world
    due = world.now + TIME_TOLERANCE
    has_due_call = world.playback is not None and world.playback.next_time() <= due
    return Point(world.now, world.events, has_due_call or (bool(world.heap) and world.heap[0][0] <= due))


class Snapshot:
    """A run up to the point ``end``. It does not keep the cluster alive."""

    def __init__(self, network: Network) -> None:
        run, recorder = run_of(network), network.recorder
        self.network = weakref.ref(network)
        self.meta, self.machine, self.invariants = recorder.meta, recorder.machine, list(recorder.invariants)
        self.peers = [str(peer) for peer in self.meta["peers"]]
        # The first ``call_count`` inputs have been made. Any others are the calls that a fork has yet to repeat.
        self.inputs = [*recorder.inputs, *(Call._make(call).as_input() for call in recorder.upcoming)]
        self.call_count = len(recorder.inputs)
        self.end = present_point(network)
        # A copy shows the same if it stops before the next event, unless the extra time would lengthen an outage.
        self.stop_before = self.end.time if _has_ongoing_outage(network.timeline) else run.world.next_time()
        self.can_replay = bool(self.meta.get("cluster")) and has_repeatable_calls(recorder)
        self.notes = [*(f"Missing: {part}" for part in _unrecorded_parts(network)), *_failed_handlers(recorder)[:1]]
        self._inside_moments = run.calls_inside_moments

    def call_at(self, position: int) -> Call:
        """Returns the call at a position of ``inputs``."""
        return Call.of(self.inputs[position])

    def point_of(self, position: int) -> Point:
        """Returns the point at which the call at a position of ``inputs`` was made, or is due."""
        call = self.call_at(position)
        if position >= self.call_count:  # Its number of events is that of another run.
            return Point(call.time, None)
        return Point(call.time, call.events, position in self._inside_moments)


def _has_ongoing_outage(timeline: Timeline) -> bool:
    outages = [*outages_since(timeline, timeline.end), *client_outages_since(timeline, timeline.end)]
    return any(outage.open for outage in outages)


def _failed_handlers(recorder: Recorder) -> list[str]:
    """Returns a warning for each exception in a node, because it is also raised in the cell that advances the copy."""
    warnings = []
    for row in seen_in(recorder).faults:
        match row:
            case (time, "fault", peer, "kill", (("handler_failed", handler, _),)):
                warnings.append(
                    f"At {time:.2f} s, {handler} raised at {peer}. Until you fix it, this cell stops there."
                )
    return warnings


def _unrecorded_parts(network: Network) -> Iterator[str]:
    """Yields a description of each part of a cluster that its copy will lack."""
    run, meta = run_of(network), network.recorder.meta
    if apps := meta.get("apps"):
        yield f"the apps ({', '.join(apps)}). The calls that they have made so far are repeated."
    if run.has_scheduled_functions():
        yield 'what at() has scheduled for later, if it is a function, "recover" or "add_peer".'
    if meta.get("cluster") is False:
        yield "the data that the disks held at the start, or the steps that explore() chose."
    elif "given" in meta:
        yield "the logs that the peers were given at the start."
    if getattr(protocol_of(network), "has_storage", False):
        yield "storage=. The copy's disks are in memory, so that it does not write to yours."
    if run.world.release != CURRENT_RELEASE:
        yield "the rules of the earlier release of groupkit that recorded this run."
