"""Finds what clients experienced: where they were stuck, whether two peers led, and how long writes took."""

from __future__ import annotations

import math
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Sequence
from itertools import pairwise
from statistics import median
from typing import TYPE_CHECKING, NamedTuple

from groupkit.timeline.analysis.spans import submissions
from groupkit.timeline.verbs import CUTTING, DISABLING

if TYPE_CHECKING:
    from groupkit.timeline.analysis.downtime.evidence import Evidence
    from groupkit.timeline.analysis.downtime.fault_spans import FaultSpan
    from groupkit.timeline.analysis.downtime.phases import Analysis
    from groupkit.timeline.analysis.leaderships import LeaderSpan
    from groupkit.timeline.analysis.outages import Outage


class Stay(NamedTuple):
    """An interval in which a stuck client sent its requests to one peer."""

    peer: str
    start: float
    end: float


class Interval(NamedTuple):
    """An interval in which the faults and the leader did not change. A latency is None if no write succeeded."""

    start: float
    end: float
    latency: float | None  # the median, of the writes that began in this interval
    usual_latency: float | None  # the same for the other intervals without faults


def longest_stay(wait: Outage, since: float) -> Stay | None:
    """Returns where a client spent most of its wait after ``since``, or None if it switched peers too often to tell."""
    if wait.moves is None:
        return None
    arrivals = [(-math.inf, wait.peer), *wait.moves, (math.inf, "")]
    stays = [Stay(peer, max(start, since), min(end, wait.end)) for (start, peer), (end, _) in pairwise(arrivals)]
    return max(stays, key=lambda stay: stay.end - stay.start)


def obstacle_during(evidence: Evidence, stay: Stay) -> FaultSpan | None:
    """Returns the fault that stopped the client's peer, or cut it off from the leader, for the longest time."""
    seconds = {}
    for span in evidence.faults.during(stay.start, stay.end):
        start, end = max(span.start, stay.start), min(span.end, stay.end)
        middle = (start + end) / 2
        leader = evidence.leader_at(middle)
        needed = [leader.leader] if leader and leader.leader != stay.peer else []
        is_own = span.kind in DISABLING and span.peer == stay.peer and not span.healed_at
        if is_own or (span.kind in CUTTING and span.lies_between(stay.peer, needed, middle)):
            seconds[span] = end - start
    return max(seconds, key=seconds.__getitem__, default=None)


def second_leader(analysis: Analysis) -> LeaderSpan | None:
    """Returns the interval in which another running peer led beside the new leader, if it exceeded a timeout."""
    outage, evidence = analysis.outage, analysis.evidence
    own = [span for span in evidence.leaderships if span.leader == outage.next_leader]
    new = next((span for span in own if span.start <= outage.end <= span.end), None)
    if new is None:
        return None
    # Under bonded quorum, the other side of a partition can elect its own leader later.
    view = analysis.views.at(outage.end)
    cut_off = {peer for peer in view.roles if evidence.is_bonded and view.absence(peer, new.leader) == "unreachable"}
    for rival in evidence.leaderships:
        start, end = max(outage.end, rival.start), min(new.end, rival.end)
        still_leads = rival.start <= outage.end and view.roles[rival.leader] == "leader"
        if rival is not new and end - start > evidence.timeout and (still_leads or rival.leader in cut_off):
            return rival._replace(start=start, end=end, open=new.open and rival.open)
    return None


def steady_interval(evidence: Evidence, outages: Sequence[Outage], at: float | None) -> Interval:
    """Returns the interval that contains ``at``, or else the one with the slowest writes, preferably under a fault."""
    run = evidence.run
    # A lowered latency counts as a fault here. As the usual speed, it would make the initial latency look slow.
    spans = evidence.faults.touching(run.start, run.end, with_benign=True)
    changes = {time for span in spans for time in (span.start, span.end)}
    changes |= {time for outage in outages for time in (outage.start, outage.end)}
    changes |= {time for span in evidence.leaderships for time in (span.start, span.end)}
    starts = [run.start, *sorted(time for time in changes if run.start < time < run.end)]
    has_faults = [bool(evidence.faults.at(start, with_benign=True)) for start in starts]

    latencies = _write_latencies(evidence, starts)
    medians = {number: median(seconds) for number, seconds in latencies.items()}
    if at is None:
        chosen = max(range(len(starts)), key=lambda number: (has_faults[number], medians.get(number, 0), number))
    else:
        chosen = bisect_right(starts, at) - 1
    usual = [one for number in latencies if number != chosen and not has_faults[number] for one in latencies[number]]
    return Interval(
        starts[chosen], [*starts, run.end][chosen + 1], medians.get(chosen), median(usual) if usual else None
    )


def _write_latencies(evidence: Evidence, starts: Sequence[float]) -> dict[int, list[float]]:
    """Groups the latencies by the interval in which each write began. Writes before the first leader are omitted."""
    first_leader = min((span.start for span in evidence.leaderships), default=evidence.run.start)
    latencies = defaultdict(list)
    for write in submissions(evidence.run.recorder.rows):
        if write.submitted is not None and write.committed is not None and write.submitted >= first_leader:
            latencies[bisect_right(starts, write.submitted) - 1].append(write.committed - write.submitted)
    return latencies
