"""Finds what clients experienced: where they were stuck, whether two peers led, and how long writes took."""

from __future__ import annotations

import math
from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Sequence
from itertools import pairwise
from statistics import median
from typing import TYPE_CHECKING, NamedTuple

from groupkit.timeline.analysis.spans import CommandProgress, submissions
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


class Move(NamedTuple):
    """A client sent most of its writes to ``peer`` in one interval, but to ``usual_peer`` in those without faults."""

    usual_peer: str
    peer: str


class Interval(NamedTuple):
    """An interval in which the faults and the leader did not change. A latency is None if no write succeeded."""

    start: float
    end: float
    latency: float | None  # the median, of the writes that began in this interval
    usual_latency: float | None  # the same for the other intervals without faults
    moves: Sequence[Move] = ()  # another reason why the two latencies may differ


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

    writes = _committed_writes(evidence, starts)
    medians = {number: _median_latency(own) for number, own in writes.items()}
    if at is None:
        chosen = max(range(len(starts)), key=lambda number: (has_faults[number], medians.get(number) or 0, number))
    else:
        chosen = bisect_right(starts, at) - 1
    usual = [write for number in writes if number != chosen and not has_faults[number] for write in writes[number]]
    end = [*starts, run.end][chosen + 1]
    return Interval(starts[chosen], end, medians.get(chosen), _median_latency(usual), _moves(usual, writes[chosen]))


def _committed_writes(evidence: Evidence, starts: Sequence[float]) -> defaultdict[int, list[CommandProgress]]:
    """Groups the writes by the interval in which each began. Writes before the first leader are omitted."""
    first_leader = min((span.start for span in evidence.leaderships), default=evidence.run.start)
    writes = defaultdict(list)
    for write in submissions(evidence.run.recorder.rows):
        if write.submitted is not None and write.committed is not None and write.submitted >= first_leader:
            writes[bisect_right(starts, write.submitted) - 1].append(write)
    return writes


def _median_latency(writes: Sequence[CommandProgress]) -> float | None:
    times = [(write.submitted, write.committed) for write in writes]
    latencies = [end - start for start, end in times if start is not None and end is not None]
    return median(latencies) if latencies else None


def _moves(usual: Sequence[CommandProgress], writes: Sequence[CommandProgress]) -> list[Move]:
    """Returns a ``Move`` for each client that sent most of the ``writes`` to another peer than the ``usual`` ones."""
    before, now = _main_peers(usual), _main_peers(writes)
    return [Move(before[client], peer) for client, peer in now.items() if before.get(client, peer) != peer]


def _main_peers(writes: Sequence[CommandProgress]) -> dict[int, str]:
    """Returns the peer to which each client has sent the most of these writes."""
    counts: defaultdict[int, Counter[str]] = defaultdict(Counter)
    for write in writes:
        if write.client is not None:
            counts[write.client][write.origin] += 1
    return {client: max(own, key=own.__getitem__) for client, own in counts.items()}
