"""Finds the election timer that the group was waiting for at the end of a phase, and the timers that were held up."""

from __future__ import annotations

from operator import attrgetter
from typing import TYPE_CHECKING, Literal, NamedTuple

from groupkit.sim.world import SAME

if TYPE_CHECKING:
    from groupkit.timeline.analysis.downtime.evidence import Timer
    from groupkit.timeline.analysis.downtime.fault_spans import FaultSpan
    from groupkit.timeline.analysis.downtime.phases import Analysis, Phase
    from groupkit.timeline.analysis.downtime.rounds import Round

Reset = Literal["restart", "step_down", "attempt", "vote", "leader"]  # "leader" is a message from the leader.


class HeldTimer(NamedTuple):
    """A ``timer`` that was due, but could not start an election because of ``fault``: a freeze or a slow disk."""

    timer: Timer
    fault: FaultSpan


def next_round(analysis: Analysis, phase: Phase) -> Round | None:
    """Returns the round whose start ended ``phase``, or None if something else ended it."""
    begun = (one for one in analysis.rounds if abs(one.start - phase.end) <= SAME)
    return next((one for one in begun if one.is_costly or one is analysis.winner), None)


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
    if time < analysis.outage.start - SAME:
        return None
    match analysis.views.before(time).roles[peer]:
        case "down":
            return "restart"
        case "leader":
            return "step_down"
    for one in analysis.rounds:
        if one.candidate == peer and one.election.start == time:
            return "attempt"
        decisions = () if one.election.pre else analysis.evidence.decisions(one.election, peer)
        if any(decision.is_granted and decision.time == time for decision in decisions):
            return "vote"
    if analysis.old_leader:
        messages = analysis.evidence.messages(analysis.old_leader.leader, analysis.outage.start, time)
        if any((message.destination, message.arrival) == (peer, time) for message in messages):
            return "leader"
    return None


def held_timers(analysis: Analysis, phase: Phase) -> list[HeldTimer]:
    """Returns the timers that were overdue at the end of ``phase``, or when their peer thawed during it."""
    evidence, held = analysis.evidence, {}
    for fault in evidence.faults.during(phase.start, phase.end):
        if fault.kind not in ("freeze", "slow_disk"):
            continue
        until = min(fault.end, phase.end)
        timer = evidence.timer(fault.peer, before=until)
        if timer is None or not max(fault.start, analysis.outage.start) <= timer.due < until - SAME:
            continue
        role = analysis.views.before(until).roles[fault.peer]
        is_held = role == "frozen" if fault.kind == "freeze" else role in ("follower", "candidate")
        # The recording keeps the last timer of a peer that has since become the leader.
        has_led = any(span.leader == fault.peer and timer.start <= span.start < until for span in evidence.leaderships)
        has_begun = any(one.candidate == fault.peer and abs(one.start - timer.due) <= SAME for one in analysis.rounds)
        if is_held and not has_led and not has_begun:
            held[fault.peer] = HeldTimer(timer, fault)
    return list(held.values())
