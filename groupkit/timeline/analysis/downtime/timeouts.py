"""Finds the election timer that the group was waiting for at the end of a phase, and the timers that were held up."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Collection
from itertools import takewhile
from operator import attrgetter
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.verbs import PAUSING

if TYPE_CHECKING:
    from groupkit.timeline.analysis.downtime.evidence import Evidence, Timer
    from groupkit.timeline.analysis.downtime.fault_spans import FaultSpan
    from groupkit.timeline.analysis.downtime.phases import Analysis, Phase
    from groupkit.timeline.analysis.downtime.rounds import Round

HELD_ROLES: Final = {"kill": ("down",), **dict.fromkeys(PAUSING, ("frozen",)), "slow_disk": ("follower", "candidate")}

# "resume" is the end of a pause, and "leader" is a message from the leader.
Reset = Literal["restart", "resume", "step_down", "attempt", "vote", "leader"]


class HeldTimer(NamedTuple):
    """A ``timer`` that was due, but could not start an election because of a kill, a pause or a slow disk."""

    timer: Timer
    fault: FaultSpan


def next_round(analysis: Analysis, phase: Phase) -> Round | None:
    """Returns the round whose start ended ``phase``, or None if something else ended it."""
    first = bisect_left(analysis.rounds, phase.end - TIME_TOLERANCE, key=attrgetter("start"))
    begun = takewhile(lambda one: one.start <= phase.end + TIME_TOLERANCE, analysis.rounds[first:])
    timed = (one for one in begun if not one.pre_vote or one.pre_vote.election.start == one.start)
    return next((one for one in timed if one.is_costly or one is analysis.winner), None)


def awaited_timer(analysis: Analysis, phase: Phase) -> Timer | None:
    """Returns the timer that ended ``phase``, or else the first one due among the peers connected to a majority."""
    if following := next_round(analysis, phase):
        return analysis.evidence.timer(following.candidate, before=phase.end)
    view = analysis.views.before(phase.end)
    peers = [peer for peer in sorted(view.connected.difference(view.held)) if view.roles[peer] != "leader"]
    timers = [analysis.evidence.timer(peer, before=phase.end) for peer in peers]
    return min(filter(None, timers), key=attrgetter("due"), default=None)


def reset_cause(analysis: Analysis, timer: Timer) -> Reset | None:
    """Returns what set a timer during the outage, or None if it was set earlier or the recording does not show why."""
    peer, time = timer.peer, timer.start
    if time < analysis.outage.start - TIME_TOLERANCE:
        return None
    if ended_at_reset(analysis.evidence, timer, ["kill"]):
        return "restart"
    if any((span.leader, span.end) == (peer, time) for span in analysis.evidence.leaderships):
        return "step_down"
    for one in analysis.rounds:
        if one.candidate == peer and one.election.start == time:
            return "attempt"
        decisions = () if one.election.pre else analysis.evidence.decisions(one.election, peer)
        if any(decision.is_granted and decision.time == time for decision in decisions):
            return "vote"
    if ended_at_reset(analysis.evidence, timer, PAUSING):
        return "resume"
    if analysis.old_leader:
        messages = analysis.evidence.messages(analysis.old_leader.leader, analysis.outage.start, time)
        if any((message.destination, message.arrival) == (peer, time) for message in messages):
            return "leader"
    return None


def ended_at_reset(evidence: Evidence, timer: Timer, kinds: Collection[str]) -> FaultSpan | None:
    """Returns the fault of one of these kinds that ended on the timer's peer just as the timer was set, if any."""
    spans = (span for span in evidence.faults.touching(timer.start, timer.start) if span.kind in kinds)
    return next((span for span in spans if (span.peer, span.end) == (timer.peer, timer.start)), None)


def alignment(evidence: Evidence, one: Round) -> FaultSpan | None:
    """Returns the "align_timers" fault that set the timer with which a round began, if there was one."""
    timer = evidence.timer(one.candidate, before=one.start)
    faults = evidence.faults.touching(timer.start, timer.start) if timer else []
    return next((fault for fault in faults if fault.kind == "align_timers"), None)


def held_timers(analysis: Analysis, phase: Phase) -> list[HeldTimer]:
    """Returns the timers that were overdue at the end of ``phase``, or when their peer recovered during it."""
    evidence, held = analysis.evidence, {}
    # During a failed election, a slow disk delays every timer, which the votes already show.
    kinds = {"timeout": ("kill", *PAUSING, "slow_disk"), "failed_election": ("kill", *PAUSING)}.get(phase.kind, ())
    for fault in evidence.faults.during(phase.start, phase.end):
        if fault.kind not in kinds:
            continue
        until = min(fault.end, phase.end)
        timer = evidence.timer(fault.peer, before=until)
        if timer is None or not max(fault.start, analysis.outage.start) <= timer.due < until - TIME_TOLERANCE:
            continue
        is_held = analysis.views.before(until).roles.get(fault.peer) in HELD_ROLES[fault.kind]
        if fault.kind == "kill":  # Unlike a frozen peer's timer, this one is gone, so it matters in only one phase.
            is_held = is_held and fault.start > analysis.outage.start and timer.due >= phase.start
        # The recording keeps the last timer of a peer that has since become the leader.
        has_led = any(span.leader == fault.peer and timer.start <= span.start < until for span in evidence.leaderships)
        has_begun = any(
            one.candidate == fault.peer and abs(one.start - timer.due) <= TIME_TOLERANCE for one in analysis.rounds
        )
        if is_held and not has_led and not has_begun:
            held[fault.peer] = HeldTimer(timer, fault)
    return list(held.values())
