"""Selects the slow disks, slow links, packet loss and clock drift that affected a part of an outage.

These faults stop no peer and cut no link, so a ``View`` does not show them. Their effect depends on their size, which
an explanation compares with the election timeout.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator, Sequence
from functools import partial
from operator import attrgetter
from typing import TYPE_CHECKING, Final, NamedTuple

from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.downtime.timeouts import awaited_timer
from groupkit.timeline.analysis.downtime.votes import ABSENT, Vote
from groupkit.timeline.verbs import DELAYING, KINDS, LOSING, PAUSING

if TYPE_CHECKING:
    from groupkit.timeline.analysis.downtime.evidence import Evidence, Timer
    from groupkit.timeline.analysis.downtime.fault_spans import FaultSpan
    from groupkit.timeline.analysis.downtime.phases import Analysis, Phase
    from groupkit.timeline.analysis.downtime.rounds import Round

MIN_DELAY_IN_TIMEOUTS: Final = 0.05  # A shorter disk write or round trip explains nothing.
MIN_USUAL_DELAY_IN_TIMEOUTS: Final = 0.5  # the same limit for a round trip whose latency nobody has changed
MAX_BACKLOG_IN_TIMEOUTS: Final = 20  # How far to look back for a latency whose messages are still on their way.


class Mechanisms(NamedTuple):
    """The ``faults`` that lost or delayed messages or changed a timeout, and the range of any slow ``round_trip``."""

    faults: Sequence[FaultSpan] = ()
    round_trip: tuple[float, float] | None = None


def of_phase(analysis: Analysis, phase: Phase) -> Mechanisms:
    """Returns what prolonged a phase. ``drift_of`` provides the drift of the timer that ended it."""
    evidence, view, typical = analysis.evidence, analysis.views.at(phase.start), phase.round
    if phase.kind == "reconnecting":
        peer = view.best_linked if phase.reason == "no_bonds" else analysis.outage.next_leader
        found = of_contact(evidence, peer, view.electorates[peer].reachable, phase.start, phase.end)
        return found._replace(faults=[fault for fault in found.faults if fault.kind != "slow_disk"])
    if phase.kind == "timeout" and (timer := awaited_timer(analysis, phase)):
        # A peer resets its timer only when a write has finished, and cannot act on it during the next one.
        is_delayed = timer.start > phase.start + evidence.usual_round_trip or timer.due < phase.end - TIME_TOLERANCE
        return Mechanisms(_disks(evidence, [timer.peer], phase.start, phase.end) if is_delayed else ())
    if typical is None:
        return Mechanisms()
    if phase.reason in ("leadership_lost", "taking_office"):
        return of_contact(evidence, typical.candidate, typical.tally.electorate.reachable, phase.start, phase.end)
    if phase.kind == "election":
        found = _of_rounds(evidence, [typical], typical)  # Lost votes did not delay a round that needed none of them.
        return found._replace(faults=[fault for fault in found.faults if fault.kind not in LOSING])
    return _of_rounds(evidence, [typical, *(one for one in analysis.rounds_in(phase) if one.is_costly)], typical)


def of_contact(evidence: Evidence, peer: str, others: Collection[str], start: float, end: float) -> Mechanisms:
    """Returns what hindered the exchange of messages between ``peer`` and the ``others`` during an interval."""
    others = set(others) - {peer}
    faults = [*_disks(evidence, {peer, *others}, start, end), *_losses(evidence, peer, others, start, end)]
    faults += _delays(evidence, peer, others, start, end)
    return _with_latency(evidence, faults, peer, others, start)


def _of_rounds(evidence: Evidence, rounds: Sequence[Round], typical: Round) -> Mechanisms:
    """Returns what cost these rounds a vote, or delayed one. The round trip is that of the ``typical`` round."""
    # A lossy phase can have thousands of rounds, so the search ends as soon as it has found every possible fault. A
    # drift can have ended before the rounds, because a timer keeps the rate with which it was set.
    start, end = min(one.start for one in rounds), max(one.election.end for one in rounds) + evidence.usual_round_trip
    unseen = {
        span
        for span in evidence.faults.touching(evidence.run.start, end)
        if span.kind == "drift" or (span.kind != "latency" and KINDS[span.kind].effect and span.end >= start)
    }
    faults: list[FaultSpan] = []
    for one in rounds:
        if not unseen:
            break
        found = unseen.intersection(_of_round(evidence, one, kinds={span.kind for span in unseen}))
        faults += found
        unseen -= found

    voters = typical.tally.votes.keys() - typical.tally.voters(*ABSENT) - {typical.candidate}
    if typical.result == "won":  # The winner did not wait for the other voters.
        voters &= {voter for tally in (typical.tally, typical.pre_vote) if tally for voter in tally.voters("granted")}
    # The latency can change between the pre-vote and the election.
    slowest = max(typical.start, typical.election.start, key=partial(round_trips, evidence, typical.candidate, voters))
    return _with_latency(evidence, faults, typical.candidate, voters, slowest)


def _of_round(evidence: Evidence, one: Round, kinds: set[str]) -> Iterator[FaultSpan]:
    """Yields the faults of these ``kinds`` that cost a round a vote, or delayed one."""
    election, tally = one.election, one.tally
    if "slow_disk" in kinds:
        yield from _disks_of_round(evidence, one)
    if kinds & LOSING:
        for voter in tally.voters("lost", "unknown"):
            yield from _losses(evidence, one.candidate, [voter], one.start, tally.votes[voter].time)
    if kinds & DELAYING:
        yield from _delays(evidence, one.candidate, tally.voters("late"), one.start, election.end)
    if "drift" in kinds:
        # A slow clock makes a voter trust a silent leader for longer, and a fast one makes a candidate give up sooner.
        for voter in tally.voters("leader_alive"):
            drifts = drift_of(evidence, evidence.timer(voter, before=tally.votes[voter].time))
            yield from (drift for drift in drifts if drift.size[0] < 1)
        if one.result == "late_votes":
            yield from drift_of(evidence, evidence.timer(one.candidate, before=election.end))


def _disks_of_round(evidence: Evidence, one: Round) -> Iterator[FaultSpan]:
    election, tally = one.election, one.tally
    slow = set() if one.result == "won" else tally.voters("late", "pending", "unknown")
    if not election.pre:  # Unlike a pre-vote, a vote is written to disk.
        slow |= tally.voters("granted", "split_vote")
    elif tally.has_majority_of("granted"):  # The candidate has won the pre-vote, and is storing its own vote.
        slow.add(one.candidate)
    for voter in slow:
        # A failed election stays open until the next timer expires, but a disk counts only until the vote was decided.
        is_storing = election.pre and voter == one.candidate
        until = election.end if is_storing or one.result == "won" else tally.votes[voter].time
        yield from _disks(evidence, [voter], one.start, until)


def backlog(evidence: Evidence, one: Round) -> FaultSpan | None:
    """Returns a high latency that had ended before a round, but still delayed it, because links keep their order."""
    needed_late_votes = one.result != "won" and one.tally.voters("late")
    if not needed_late_votes and one.election.end - one.start <= 2 * evidence.usual_round_trip:
        return None
    earlier = [
        span
        for span in evidence.faults.touching(one.start - MAX_BACKLOG_IN_TIMEOUTS * evidence.timeout, one.start)
        if span.kind == "latency"
    ]
    ended = [span for span in earlier if span.end <= one.start < span.end + max(span.size)]
    return next((span for span in ended if span.lies_between(one.candidate, one.tally.votes, span.start)), None)


def delayed_heartbeats(evidence: Evidence, voter: str, refusal: Vote) -> FaultSpan | None:
    """Returns the pause or slow disk that made ``voter`` stay loyal to a leader whose messages had long since stopped.

    A peer counts its election timeout from when it handles a message, which can be much later than the arrival.
    """
    since = refusal.time - evidence.timeout
    faults = {span.kind: span for span in evidence.faults.during(since, refusal.time) if span.peer == voter}
    fault = next((faults[kind] for kind in (*PAUSING, "slow_disk") if kind in faults), None)
    if fault is None or "drift" in faults or not evidence.has_messages(since):  # A slow clock has the same effect.
        return None
    messages = evidence.messages(refusal.rival, since - MAX_BACKLOG_IN_TIMEOUTS * evidence.timeout, refusal.time)
    has_heard = any(message.destination == voter and since <= message.arrival <= refusal.time for message in messages)
    return None if has_heard else fault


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
    changes = [span for span in evidence.faults.at(time) if span.kind == "latency"]
    changes = [span for span in changes if span.lies_between(peer, others, time)]
    if longest <= (MIN_DELAY_IN_TIMEOUTS if changes else MIN_USUAL_DELAY_IN_TIMEOUTS) * evidence.timeout:
        return Mechanisms(sorted(set(faults), key=attrgetter("number")))
    return Mechanisms(sorted({*faults, *changes}, key=attrgetter("number")), (shortest, longest))


def _disks(evidence: Evidence, peers: Collection[str], start: float, end: float) -> list[FaultSpan]:
    disks = [span for span in evidence.faults.during(start, end) if span.kind == "slow_disk" and span.peer in peers]
    return [
        span
        for span in disks
        if span.size[0] >= min(evidence.usual_round_trip, MIN_DELAY_IN_TIMEOUTS * evidence.timeout)
    ]


def _losses(evidence: Evidence, peer: str, others: Collection[str], start: float, end: float) -> list[FaultSpan]:
    """Returns the packet loss on these links."""
    losses = [span for span in evidence.faults.during(start, end) if span.kind in LOSING]
    return _whole_calls(losses, peer, others, start)


def _delays(evidence: Evidence, peer: str, others: Collection[str], start: float, end: float) -> list[FaultSpan]:
    """Returns the faults other than latency that delay messages on these links, if a message was really held up."""
    delays = [span for span in evidence.faults.during(start, end) if span.kind in DELAYING - {"latency"}]
    delays = _whole_calls(delays, peer, others, start)
    if not delays or not evidence.has_messages(start):
        return delays
    _, longest = round_trips(evidence, peer, others, start)
    limit = longest + MIN_USUAL_DELAY_IN_TIMEOUTS * evidence.timeout
    messages = (message for sender in (peer, *others) for message in evidence.messages(sender, start, end))
    return delays if any(limit < message.arrival - message.time < math.inf for message in messages) else []


def _whole_calls(faults: Sequence[FaultSpan], peer: str, others: Collection[str], time: float) -> list[FaultSpan]:
    """Returns the faults on these links. A call such as ``set_loss`` is recorded per link, and is returned whole."""
    calls = {(span.start, span.size) for span in faults if span.lies_between(peer, others, time)}
    return [span for span in faults if (span.start, span.size) in calls]
