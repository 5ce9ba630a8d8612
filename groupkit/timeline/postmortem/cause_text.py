"""Says how a group outage began: who the leader was, and why it stopped serving."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from groupkit.internal.wording import listed
from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.downtime import mechanisms
from groupkit.timeline.analysis.periods import periods_of
from groupkit.timeline.content.times import duration_text
from groupkit.timeline.postmortem import fault_text, mechanism_text, vote_text
from groupkit.timeline.postmortem.words import code, names, size_text, time_text, with_names_marked
from groupkit.timeline.verbs import CUTTING, DISABLING

if TYPE_CHECKING:
    from groupkit.timeline.analysis.downtime.fault_spans import FaultSpan
    from groupkit.timeline.analysis.downtime.phases import Analysis
    from groupkit.timeline.analysis.leaderships import LeaderSpan


def cause(analysis: Analysis) -> Iterator[str]:
    """Yields the clauses that open the card."""
    outage, evidence, old = analysis.outage, analysis.evidence, analysis.old_leader
    recorded = with_names_marked(outage.brief or outage.why, evidence.peers)
    if old is None or outage.is_partial:
        yield recorded
        if outage.is_partial:
            yield "the outage was already under way when this recording began"
        return

    new = [
        span
        for span in evidence.faults.touching(outage.start, outage.start)
        if span.start >= outage.start - TIME_TOLERANCE
    ]
    quorum = analysis.views.at(outage.start).quorum(old.leader)
    if own := [span for span in new if span.peer == old.leader and span.kind in DISABLING]:
        yield from _leader_fault(analysis, own[0], new)
    elif outage.reason in ("later_term", "timeout_now"):
        yield from _deposed(analysis, old)
    elif quorum.connected and not quorum.is_majority:
        yield from _lost_voters(analysis, old.leader, new)
    elif outage.reason == "no_quorum":
        yield from _lost_contact(analysis, old.leader)
    else:
        yield recorded
        if quorum.is_majority and outage.reason in DISABLING | CUTTING:
            yield f"this cost the leader {code(old.leader)} its majority, since other voters had already given up on it"


def voter_change(analysis: Analysis, peer: str, time: float) -> str:
    """Says how the voters of ``peer`` changed at ``time``, or returns "" if they did not."""
    before, after = analysis.views.before(time), analysis.views.at(time)
    old, new = before.electorates[peer].voters, after.electorates[peer].voters
    if old == new or not old or not new or not analysis.evidence.is_raft:
        return ""
    if analysis.evidence.is_bonded:
        return f"{code(peer)}'s bonded quorum changed to {names(new)}{' alone' if len(new) == 1 else ''}"
    changes = [f"{verb} {names(peers)}" for verb, peers in (("added", new - old), ("removed", old - new)) if peers]
    return f"a membership change {listed(changes)}"


def _leader_fault(analysis: Analysis, own: FaultSpan, new: list[FaultSpan]) -> Iterator[str]:
    evidence = analysis.evidence
    others = {span.peer for span in new if (span.kind, span.size) == (own.kind, own.size)} - {own.peer}
    yield f"the leader {fault_text.beginning([own], evidence.peers)}" + (
        f", along with {names(others)}" if others else ""
    )

    is_brief = own.end < min(analysis.outage.end, own.start + evidence.timeout)
    if own.kind == "kill" and is_brief and evidence.is_raft:
        when = "immediately" if own.end == own.start else f"after {duration_text(own.end - own.start)}"
        yield f"{code(own.peer)} restarted {when}, but a leader restarts as a follower, so an election was still needed"


def _lost_voters(analysis: Analysis, leader: str, new: list[FaultSpan]) -> Iterator[str]:
    evidence, start = analysis.evidence, analysis.outage.start
    blocking = [span for span in new if span.kind in DISABLING | CUTTING]
    if blocking:
        yield listed([fault_text.beginning(alike, evidence.peers) for alike in fault_text.grouped(blocking)])
    yield voter_change(analysis, leader, start)

    view = analysis.views.at(start)
    count, voters = view.quorum(leader)
    clause = f"the leader {code(leader)} was left with only {count} of {voters} voters, including itself"
    is_explained = blocking and not analysis.views.before(start).absences(leader)
    if is_explained or not view.linked:  # Without any majority, the first step lists the missing voters.
        yield clause
    else:
        yield f"{clause}: {vote_text.missing_voters(evidence, view, leader)}"


def _lost_contact(analysis: Analysis, leader: str) -> Iterator[str]:
    evidence, outage, pause = analysis.evidence, analysis.outage, analysis.heartbeats.pause
    view = analysis.views.at(outage.start)
    voters = view.electorates[leader].voters & view.electorates[leader].reachable
    if pause:
        yield f"the leader {code(leader)} sent no heartbeats for {duration_text(pause)} of this outage"
    else:
        yield f"the leader {code(leader)} lost contact with its majority"
        yield vote_text.missing_voters(evidence, view, leader)

    until = min(outage.end, outage.start + evidence.timeout)
    found = mechanisms.of_contact(evidence, leader, () if pause else voters, outage.start, until)
    yield from mechanism_text.describe(evidence, found)
    yield from _timing(analysis, leader, voters)


def _timing(analysis: Analysis, leader: str, voters: frozenset[str]) -> Iterator[str]:
    """Says if clocks or settings allowed an election timeout to expire between two heartbeats."""
    evidence = analysis.evidence
    config = evidence.run.meta.get("config", {})
    if "heartbeat_interval" not in config:
        return
    drifts = [
        span for span in evidence.faults.at(analysis.outage.start) if span.kind == "drift" and span.peer in voters
    ]
    rate = next((span.size[0] for span in drifts if span.peer == leader), 1.0)
    interval = config["heartbeat_interval"] / rate
    longest = interval + config.get("heartbeat_jitter", 0.0) / rate + evidence.usual_round_trip

    hasty = [span for span in drifts if span.size[0] > 1 and evidence.timeout / span.size[0] < longest]
    yield from mechanism_text.describe(evidence, mechanisms.Mechanisms(hasty))
    if hasty or longest > evidence.timeout:
        clock = f"the clock of {code(leader)} ran at {rate:.4g}× speed, so " if rate != 1 else ""
        yield f"{clock}the heartbeat interval was {size_text(interval)}"


def _deposed(analysis: Analysis, old: LeaderSpan) -> Iterator[str]:
    """Traces a later term to the candidate that started it, and to the fault that kept that peer from the leader."""
    evidence, outage = analysis.evidence, analysis.outage
    candidacies = periods_of(evidence.run.recorder).candidacies
    later = [
        one for one in candidacies if not one.pre and one.term > old.term and one.start <= outage.start + TIME_TOLERANCE
    ]
    clause = f"the leader {code(old.leader)} of term {old.term} was displaced by"
    if not later:
        yield f"{clause} a later term"
        return
    last = max(later, key=lambda one: one.term)
    peer, own = code(last.peer), [one for one in later if one.peer == last.peer]
    yield f"{clause} term {last.term}, which {peer} had started"
    if outage.reason == "timeout_now":
        yield f"{peer} had been told to start an election ({code('timeout_now')})"
        return

    first = own[0].stood
    timer = evidence.timer(last.peer, before=first)
    since = timer.start if timer else first - evidence.timeout
    if len(own) > 1:
        yield f"{peer} had made {len(own)} attempts to become the leader since {time_text(first)}"
    for span in evidence.faults.during(since, first):
        if span.kind in CUTTING and span.lies_between(last.peer, [old.leader], since):
            yield f"{fault_text.cut_name(span, evidence.peers)} had separated {peer} from the leader"
        elif span.kind == "freeze" and span.peer in (last.peer, old.leader):
            yield f"{code(span.peer)} had been frozen"
    yield from mechanism_text.describe(evidence, mechanisms.of_contact(evidence, last.peer, [old.leader], since, first))
    yield from mechanism_text.describe(evidence, mechanisms.Mechanisms(mechanisms.drift_of(evidence, timer)))
    yield mechanism_text.rule_off(evidence, "pre_vote", "even an attempt that failed raised the term")
