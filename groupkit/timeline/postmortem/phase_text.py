"""Describes a phase: what the group was waiting for, why that took so long, and what ended the wait.

A card lists all faults separately. A phase therefore mentions only those that cost a vote, delayed a timer or ended it.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from typing import Final

from groupkit.internal.wording import counted, listed
from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.downtime import blame, mechanisms, operations, timeouts
from groupkit.timeline.analysis.downtime.fault_spans import FaultSpan
from groupkit.timeline.analysis.downtime.mechanisms import Mechanisms
from groupkit.timeline.analysis.downtime.phases import Analysis, Phase
from groupkit.timeline.analysis.downtime.rounds import Round
from groupkit.timeline.analysis.links import link_names
from groupkit.timeline.content.times import duration_text
from groupkit.timeline.place_names import MAX_NAMES
from groupkit.timeline.postmortem import cause_text, fault_text, mechanism_text, timer_text, vote_text
from groupkit.timeline.postmortem.words import code, names, time_text, were
from groupkit.timeline.verbs import CUTTING, DISABLING, HINDERING

MAX_EXAMPLES: Final = 2  # The most failed rounds that a phase describes in full, each with a different reason.
MANY_FAILURES: Final = 8  # With this many failed rounds, it describes only the most typical one.


def describe(analysis: Analysis, phase: Phase) -> Iterator[str]:
    """Yields the clauses about one phase."""
    found = mechanisms.of_phase(analysis, phase)
    yield from DESCRIBERS[phase.kind](analysis, phase)
    yield from vote_text.brief_leaders(analysis.brief_leaders(phase))
    is_voting = phase.round is not None and not phase.round.election.pre and phase.reason != "leadership_lost"
    limit = phase.duration if phase.kind == "election" else math.inf
    yield from mechanism_text.describe(analysis.evidence, found, is_voting=is_voting, max_wait=limit)
    if phase.round and phase.reason in ("voting", "late_votes") and not found.round_trip:
        yield mechanism_text.backlog(mechanisms.backlog(analysis.evidence, phase.round))
    if phase.kind == "failed_election" and analysis.evidence.is_raft:
        yield _retry(analysis, phase)
        yield from timer_text.delays(analysis, phase)
    yield from _events(analysis, phase, found)
    if phase.end == analysis.outage.end:
        yield from _ending(analysis)


def missing_details(analysis: Analysis) -> str:
    """Says if the recorder has dropped messages that the phases of this outage are based on, or else returns ""."""
    evidence = analysis.evidence
    if evidence.is_raft and evidence.run.dropped.messages and not evidence.has_messages(analysis.outage.start):
        return "the recording lacks messages and timers from the start of this outage, so some details are missing"
    return ""


def outcome(analysis: Analysis, phase: Phase) -> Iterator[str]:
    """Yields only the events of a phase, for one that is too short to describe."""
    yield from vote_text.brief_leaders(analysis.brief_leaders(phase))
    yield from _events(analysis, phase, Mechanisms())
    if phase.end == analysis.outage.end:
        yield from _ending(analysis)


def has_leader_resigned(analysis: Analysis, phase: Phase) -> bool:
    """Whether an "old_leader" phase consists only of heartbeats that were still on their way."""
    old = analysis.old_leader
    has_ended = old is not None and not old.open and old.end <= phase.start + TIME_TOLERANCE
    return has_ended and not analysis.views.at(phase.start).held


# What the group was waiting for


def _no_majority(analysis: Analysis, phase: Phase) -> Iterator[str]:
    views = analysis.views.between(phase.start, phase.end)
    _, voters = views[0].quorum(views[0].best_linked)
    views = [view for view in views if view.quorum(view.best_linked).voters == voters]  # The membership can change.
    best = max(views, key=lambda view: view.quorum(view.best_linked).share)
    count, _ = best.quorum(best.best_linked)
    electorate = best.electorates[best.best_linked]
    joint = " in one half of the joint configuration" if len(electorate.sets) > 1 else ""
    available = {0: "none was running", 1: "no two could communicate"}.get(count, f"at most {count} could communicate")
    yield f"a majority needed {voters // 2 + 1} of {counted(voters, 'voter')}{joint}, but {available}"

    first, last = (
        vote_text.missing_voters(analysis.evidence, view, view.best_linked) for view in (views[0], views[-1])
    )
    yield from [first] if first == last else [f"at first, {first}", f"by the end, {last}"]
    if analysis.evidence.is_bonded:
        yield "under bonded quorum, an absent peer counts as a voter until its connection is closed"
    if observers := [peer for peer, role in best.roles.items() if role == "observer"]:
        yield f"{names(observers)} had no vote"


def _reconnecting(analysis: Analysis, phase: Phase) -> Iterator[str]:
    if phase.reason == "no_bonds":
        yield "enough voters could reach each other, but their connections had to be opened first"
    else:
        yield f"voters that had given up on the leader {code(analysis.outage.next_leader)} had to hear from it again"


def _old_leader(analysis: Analysis, phase: Phase) -> Iterator[str]:
    evidence, held = analysis.evidence, analysis.views.at(phase.start).held
    leaders = set(held.values())
    if followers := held.keys() - leaders:
        timers = f"its heartbeats kept resetting the election timer{'s' if len(followers) > 1 else ''} of"
        effect = timers if evidence.is_raft else "was still followed by"
        yield f"{names(leaders)} had no majority, but {effect} {names(followers)}"
    elif leaders:
        yield f"{names(leaders)} had no majority, but would not vote for another peer while it was the leader"
    elif analysis.old_leader:
        leader = code(analysis.old_leader.leader)
        if has_leader_resigned(analysis, phase):
            since = time_text(analysis.old_leader.end)
            yield f"{leader} had stopped leading at {since}, but its delayed heartbeats still reset the election timers"
        else:
            yield f"heartbeats from {leader} still arrived, and reset its followers' election timers"

    if refused := [one for one in analysis.rounds_in(phase) if one.result == "leader_alive"]:
        yield vote_text.failure(evidence, max(refused, key=_votes_granted))
    elif followers and analysis.views.at(phase.start).connected.difference(held):
        yield "a peer that hears from a leader refuses to vote, and the others were too few to elect a new one"
    yield mechanism_text.rule_off(evidence, "check_quorum", "losing its majority did not make the leader step down")


def _timeout(analysis: Analysis, phase: Phase) -> Iterator[str]:
    yield from timer_text.wait(analysis, phase)
    yield from timer_text.delays(analysis, phase)

    latest = phase.end
    if timeouts.next_round(analysis, phase):  # A round that began just before that one is its rival.
        latest -= 2 * analysis.evidence.usual_round_trip
    early = [one for one in analysis.rounds_in(phase) if one.has_failed and one.start < latest]
    connected = [one for one in early if one.candidate in analysis.views.at(one.start).connected]
    if len(connected) > 1:
        yield f"meanwhile, {vote_text.failure_count(connected)}"
        # The rounds that came closest to winning show best which missing votes mattered.
        yield from _examples(analysis, sorted(connected, key=_votes_granted, reverse=True))
    elif connected and connected[0].result != "leadership_lost":
        yield f"meanwhile, {vote_text.failure(analysis.evidence, connected[0])}"
    yield from _cut_off(analysis, early)


def _cut_off(analysis: Analysis, rounds: Sequence[Round]) -> Iterator[str]:
    """Names the candidates that had no connection to a majority, and the faults that separated them from it."""
    evidence, candidates, unconnected = analysis.evidence, defaultdict(set), set()
    for one in rounds:
        view = analysis.views.at(one.start)
        if one.candidate in view.linked - view.connected:
            unconnected.add(one.candidate)
        elif one.candidate not in view.linked:
            others = [peer for peer, why in view.absences(one.candidate).items() if why == "unreachable"]
            cuts = [evidence.faults.cutting(one.candidate, peer, one.start) for peer in others]
            causes = dict.fromkeys(fault_text.cut_name(cut, evidence.peers) for cut in cuts if cut)
            candidates[tuple(causes)].add(one.candidate)
    for faults, peers in candidates.items():
        why = f" because of {listed(faults)}" if 0 < len(faults) <= MAX_NAMES else ""
        yield f"{names(peers)} asked for votes, but could not reach a majority{why}"
    if unconnected:
        yield f"{names(unconnected)} asked for votes before the connections to a majority were open"


def _failed_election(analysis: Analysis, phase: Phase) -> Iterator[str]:
    typical, failed = phase.round, [one for one in analysis.rounds_in(phase) if one.has_failed]
    assert typical is not None
    if typical.result == "leadership_lost":  # ``describe`` reports the leaders that were elected during the phase.
        if not analysis.brief_leaders(phase):
            yield f"{vote_text.victory(typical)}, but did not keep in contact with a majority"
        return

    if len(failed) > 1:
        yield vote_text.failure_count(failed)
    others = [one for one in failed if one.is_costly and not one.overlaps(typical)]
    yield from _examples(analysis, [typical, *others] if len(failed) < MANY_FAILURES else [typical])
    yield from _cut_off(analysis, [one for one in failed if not one.is_costly])


def _examples(analysis: Analysis, rounds: Sequence[Round]) -> Iterator[str]:
    """Describes the first of ``rounds`` for each reason, in time order."""
    by_reason: dict[str, Round] = {}
    for one in rounds:
        if one.result != "leadership_lost" and len(by_reason) < MAX_EXAMPLES:
            by_reason.setdefault(one.result, one)
    for one in sorted(by_reason.values(), key=lambda one: one.start):
        yield vote_text.failure(analysis.evidence, one)
        if one.result == "split_vote":
            yield from vote_text.split_causes(analysis, one)


def _retry(analysis: Analysis, phase: Phase) -> str:
    """Says why a failure, which may take only milliseconds, costs so much time."""
    rounds = [one for one in analysis.rounds_in(phase) if one.is_costly]
    if not rounds or phase.reason == "leadership_lost":
        return ""
    timeout = f"another election timeout{timer_text.setting(analysis.evidence)}"
    voting = max(vote.time for one in rounds for vote in one.tally.votes.values()) - phase.start
    if (
        all(rounds[0].overlaps(one) for one in rounds)
        and 0.001 <= voting < min(phase.duration, analysis.evidence.timeout) / 4
    ):
        return f"the voting took only {duration_text(voting)}, and the rest of this time was spent on {timeout}"
    return f"a candidate tries again only after {timeout}"


def _election(analysis: Analysis, phase: Phase) -> Iterator[str]:
    one = phase.round
    assert one is not None
    yield from vote_text.frozen_voters(analysis, one)
    if one.result != "won" or one.election.end > phase.end + TIME_TOLERANCE:
        yield f"{code(one.candidate)} was collecting votes"
    elif one.election.end < analysis.outage.end - TIME_TOLERANCE:
        when = time_text(one.election.end)
        yield f"{vote_text.victory(one)} at {when}, but was not yet in steady contact with a majority"


def _unknown(analysis: Analysis, phase: Phase) -> Iterator[str]:
    yield "the recording does not show what the peers were waiting for"


def _votes_granted(one: Round) -> int:
    return len(one.tally.voters("granted"))


DESCRIBERS: Final[dict[str, Callable[[Analysis, Phase], Iterator[str]]]] = {
    "no_majority": _no_majority,
    "reconnecting": _reconnecting,
    "old_leader": _old_leader,
    "timeout": _timeout,
    "failed_election": _failed_election,
    "election": _election,
    "unknown": _unknown,
}


# What ended the wait


def _events(analysis: Analysis, phase: Phase, found: Mechanisms) -> Iterator[str]:
    """Describes what happened at the end of a phase, and any earlier repair of a fault that the phase mentions."""
    evidence = analysis.evidence
    mentioned = {*found.faults, *(held.fault for held in timeouts.held_timers(analysis, phase))}
    mentioned.update(blame.missed_voters(analysis, phase))
    repair_times = {fault.end for fault in mentioned}
    repaired = defaultdict(list)
    for fault in evidence.faults.during(phase.start, phase.end):
        # If several faults were repaired together, any of them may have been the one that mattered.
        is_relevant = fault.kind in HINDERING and (fault.end in repair_times or fault.end >= phase.end - TIME_TOLERANCE)
        ends_in_phase = phase.start < fault.end <= phase.end + TIME_TOLERANCE
        if is_relevant and ends_in_phase and not evidence.faults.was_replaced(fault):
            repaired[min(fault.end, phase.end)].append(fault)

    events = defaultdict(list, {time: _repairs(analysis, faults, time) for time, faults in repaired.items()})
    events[phase.end] += _changes_at_end(analysis, phase)
    following = timeouts.next_round(analysis, phase)
    for leader in analysis.step_downs(phase):
        # If the group waited for this peer's timer, ``timer_text`` already says when it stepped down.
        has_awaited_timer = following is not None and following.candidate == leader.leader
        if phase.kind == "old_leader" or (phase.kind == "timeout" and not has_awaited_timer):
            events[leader.end].append(f"{code(leader.leader)} stepped down")
    for time, clauses in sorted(events.items()):
        if clauses:
            yield f"at {time_text(time)}, {listed(clauses)}"


def _repairs(analysis: Analysis, faults: Sequence[FaultSpan], time: float) -> list[str]:
    wiped = {wipe.peer for wipe in operations.wipes(analysis, time, time)}
    others = [fault for fault in faults if fault.kind != "kill" or fault.peer not in wiped]
    clauses = fault_text.repairs(others, analysis.evidence.peers)
    if peers := {fault.peer for fault in faults if fault not in others}:
        clauses.append(f"{names(peers)} restarted with an empty disk")
    return clauses


def _changes_at_end(analysis: Analysis, phase: Phase) -> Iterator[str]:
    """Describes the partial repairs, new faults and changes of membership that ended a phase."""
    evidence, time = analysis.evidence, phase.end
    faults = evidence.faults.touching(time, time)
    healed = {pair for fault in faults for pair, healed_at in fault.healed_at.items() if healed_at == time}
    healed -= {pair for fault in faults if fault.end == time for pair in fault.pairs}  # reported as a whole repair
    if healed:
        yield f"{fault_text.named_links(healed)} {were(link_names(healed))} healed"

    if time < analysis.outage.end:
        new = [one for one in faults if one.start >= time - TIME_TOLERANCE and one.kind in DISABLING | CUTTING]
        yield from (fault_text.beginning(alike, evidence.peers) for alike in fault_text.grouped(new))

    before, after = analysis.views.before(time), analysis.views.at(time)
    if phase.kind == "no_majority" and after.linked:
        if joined := [peer for peer, role in after.roles.items() if role and not before.roles[peer]]:
            yield f"{names(joined)} joined"
        if change := cause_text.voter_change(analysis, min(after.linked), time):
            yield change


def _ending(analysis: Analysis) -> Iterator[str]:
    outage, evidence, winner = analysis.outage, analysis.evidence, analysis.winner
    if outage.open:
        yield f"the outage had not ended by {time_text(outage.end)}"
    elif not outage.next_leader:
        yield "the last peer left the group"
    elif winner and winner.election.end >= outage.end - TIME_TOLERANCE:
        yield vote_text.victory(winner)
    elif outage.ending == "regained":
        clause = f"{code(outage.next_leader)} continued as the leader"
        if evidence.timeouts and outage.end - outage.start < evidence.timeout:
            clause = f"the interruption was shorter than the election timeout, and {clause}"
        yield clause
    else:
        yield f"from {time_text(outage.end)}, {code(outage.next_leader)} led the group"
