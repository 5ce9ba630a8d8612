"""Selects the slow disks, slow links, packet loss and clock drift that affected a part of an outage.

These faults stop no peer and cut no link, so a ``View`` does not show them. Their effect depends on their size, which
an explanation compares with the election timeout.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from operator import attrgetter
from typing import TYPE_CHECKING, Final, NamedTuple

from groupkit.timeline.analysis.downtime.votes import ABSENT, LOSING_FAULTS

if TYPE_CHECKING:
    from groupkit.timeline.analysis.downtime.evidence import Evidence, Timer
    from groupkit.timeline.analysis.downtime.fault_spans import FaultSpan
    from groupkit.timeline.analysis.downtime.phases import Analysis, Phase
    from groupkit.timeline.analysis.downtime.rounds import Round

MIN_DELAY_IN_TIMEOUTS: Final = 0.05  # A shorter disk write or round trip explains nothing.


class Mechanisms(NamedTuple):
    """The ``faults`` that lost or delayed messages or changed a timeout, and the range of any slow ``round_trip``."""

    faults: Sequence[FaultSpan] = ()
    round_trip: tuple[float, float] | None = None


def of_phase(analysis: Analysis, phase: Phase) -> Mechanisms:
    """Returns what prolonged a phase, apart from its timers; see ``timeouts.py`` for those."""
    evidence, view, typical = analysis.evidence, analysis.views.at(phase.start), phase.round
    if phase.kind == "reconnecting":
        peer = view.best_linked if phase.reason == "no_bonds" else analysis.outage.next_leader
        found = of_contact(evidence, peer, view.electorates[peer].reachable, phase.start, phase.end)
        return found._replace(faults=[fault for fault in found.faults if fault.kind != "slow_disk"])
    if typical is None:
        return Mechanisms()
    if phase.reason in ("leadership_lost", "taking_office"):
        return of_contact(evidence, typical.candidate, typical.tally.electorate.reachable, phase.start, phase.end)
    if phase.kind == "election":
        found = _of_rounds(evidence, [typical], typical)  # Lost votes did not delay a round that needed none of them.
        return found._replace(faults=[fault for fault in found.faults if fault.kind not in LOSING_FAULTS])
    return _of_rounds(evidence, [typical, *(one for one in analysis.rounds_in(phase) if one.is_costly)], typical)


def of_contact(evidence: Evidence, peer: str, others: Collection[str], start: float, end: float) -> Mechanisms:
    """Returns what hindered the exchange of messages between ``peer`` and the ``others`` during an interval."""
    others = set(others) - {peer}
    faults = [*_disks(evidence, {peer, *others}, start, end), *_losses(evidence, peer, others, start, end)]
    return _with_latency(evidence, faults, peer, others, start)


def _of_rounds(evidence: Evidence, rounds: Iterable[Round], typical: Round) -> Mechanisms:
    """Returns what cost these rounds a vote, or delayed one. The round trip is that of the ``typical`` round."""
    faults: list[FaultSpan] = []
    for one in rounds:
        election, tally = one.election, one.tally
        slow = set() if one.result == "won" else tally.voters("late", "pending", "unknown")
        if not election.pre:  # Unlike a pre-vote, a vote is written to disk.
            slow |= tally.voters("granted", "split_vote")
        faults += _disks(evidence, slow, one.start, election.end)
        faults += _losses(evidence, one.candidate, tally.voters("lost", "unknown"), one.start, election.end)
        # A slow clock makes a voter trust a silent leader for longer, and a fast one makes a candidate give up sooner.
        for voter in tally.voters("leader_alive"):
            drifts = drift_of(evidence, evidence.timer(voter, before=tally.votes[voter].time))
            faults += [drift for drift in drifts if drift.size[0] < 1]
        if one.result == "late_votes":
            faults += drift_of(evidence, evidence.timer(one.candidate, before=election.end))
    voters = typical.tally.votes.keys() - typical.tally.voters(*ABSENT) - {typical.candidate}
    return _with_latency(evidence, faults, typical.candidate, voters, typical.election.start)


def drift_of(evidence: Evidence, timer: Timer | None) -> list[FaultSpan]:
    """Returns the clock drift that applied to a timer, if any. A timer keeps the rate with which it was set."""
    drift = evidence.faults.of_peer(timer.peer, "drift", timer.start) if timer else None
    return [drift] if drift else []


def round_trips(evidence: Evidence, peer: str, others: Collection[str], time: float) -> tuple[float, float]:
    """Returns the shortest and the longest round trip between ``peer`` and any of the ``others``."""
    limits = [seconds for other in others for seconds in evidence.round_trip(peer, other, time)]
    return min(limits, default=0.0), max(limits, default=0.0)


def _with_latency(
    evidence: Evidence, faults: list[FaultSpan], peer: str, others: Collection[str], time: float
) -> Mechanisms:
    shortest, longest = round_trips(evidence, peer, others, time)
    is_slow = longest > MIN_DELAY_IN_TIMEOUTS * evidence.timeout
    changes = [span for span in evidence.faults.at(time) if is_slow and span.kind == "latency"]
    changes = [span for span in changes if span.lies_between(peer, others, time)]
    return Mechanisms(sorted({*faults, *changes}, key=attrgetter("number")), (shortest, longest) if is_slow else None)


def _disks(evidence: Evidence, peers: Collection[str], start: float, end: float) -> list[FaultSpan]:
    disks = [span for span in evidence.faults.during(start, end) if span.kind == "slow_disk" and span.peer in peers]
    return [
        span
        for span in disks
        if span.size[0] >= min(evidence.usual_round_trip, MIN_DELAY_IN_TIMEOUTS * evidence.timeout)
    ]


def _losses(evidence: Evidence, peer: str, others: Collection[str], start: float, end: float) -> list[FaultSpan]:
    """Returns the packet loss on these links. One ``set_loss`` is recorded for each link, and is returned whole."""
    losses = [span for span in evidence.faults.during(start, end) if span.kind in LOSING_FAULTS]
    calls = {(span.start, span.size) for span in losses if span.lies_between(peer, others, start)}
    return [span for span in losses if (span.start, span.size) in calls]
