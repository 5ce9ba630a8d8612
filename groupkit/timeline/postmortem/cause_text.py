"""Says how a group outage began: who the leader was, and why it stopped serving."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from groupkit.internal.wording import listed
from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.downtime import blame, mechanisms, operations
from groupkit.timeline.analysis.first_election import FirstElection, longest_ordinary_wait
from groupkit.timeline.analysis.outage_causes import FIRST_ELECTION
from groupkit.timeline.analysis.outages import attempts_of, fault_history_of
from groupkit.timeline.analysis.periods import periods_of
from groupkit.timeline.analysis.spans import role_spans
from groupkit.timeline.content.times import duration_text
from groupkit.timeline.postmortem import fault_text, mechanism_text, vote_text
from groupkit.timeline.postmortem.words import code, names, size_text, time_text, with_names_marked
from groupkit.timeline.verbs import CUTTING, DISABLING, PAUSING, word_of

if TYPE_CHECKING:
    from groupkit.timeline.analysis.downtime.evidence import Evidence
    from groupkit.timeline.analysis.downtime.fault_spans import FaultSpan
    from groupkit.timeline.analysis.downtime.phases import Analysis
    from groupkit.timeline.analysis.leaderships import LeaderSpan


class Account(NamedTuple):
    """Some ``clauses`` of a card's opening, and the ``faults`` that they blame."""

    clauses: Sequence[str]
    faults: Sequence[FaultSpan] = ()


def onset(analysis: Analysis) -> Account:
    """Returns the clauses that open the card."""
    outage, evidence, old = analysis.outage, analysis.evidence, analysis.old_leader
    recorded = with_names_marked(outage.brief or outage.why, evidence.names)
    if outage.is_partial:
        return Account([recorded, "the outage was already under way when this recording began"])
    if old is None:
        return Account([recorded, _why_first_election_counts(analysis)])

    new = [
        span
        for span in evidence.faults.touching(outage.start, outage.start)
        if span.start >= outage.start - TIME_TOLERANCE
    ]
    quorum = analysis.views.at(outage.start).quorum(old.leader)
    if own := [span for span in new if span.peer == old.leader and span.kind in DISABLING]:
        return _leader_fault(analysis, own[0], new)
    if outage.reason in ("later_term", "timeout_now"):
        return _deposed(analysis, old)
    if quorum.connected and not quorum.is_majority:
        return _lost_voters(analysis, old.leader, new)
    if outage.reason == "no_quorum":
        return _lost_contact(analysis, old.leader)

    transfer = operations.transfer(analysis) if outage.reason == "transfer" else None
    if transfer and transfer.outcome not in ("won", "open"):
        leader, target = code(transfer.leader), code(transfer.target)
        return Account([f"{leader} stepped down to transfer its leadership to {target}, but {target} was not elected"])

    clauses = [recorded]
    if quorum.is_majority and outage.reason in DISABLING | CUTTING:
        leader = code(old.leader)
        clauses.append(f"this cost the leader {leader} its majority, since other voters had already given up on it")
    return Account(clauses, [span for span in new if span.kind in DISABLING or span.blocks_links])


def _why_first_election_counts(analysis: Analysis) -> str:
    """Says why a first election is an outage, although an ordinary one is not. Returns "" for any other outage."""
    run, outage = analysis.evidence.run, analysis.outage
    if outage.reason != FIRST_ELECTION.reason:
        return ""
    opening = "this first election counts as an outage because"
    match FirstElection(run, fault_history_of(run), attempts_of(run)).why_counted(outage.start, outage.end):
        case "long":
            return f"{opening} it took more than three election timeouts"
        case "long wait":
            return f"{opening} it went on for more than {longest_ordinary_wait(run.meta):g} s after a request was made"
        case "disturbed":
            return f"{opening} a request and a fault both occurred during it, whether or not the fault delayed it"
        case None:
            return ""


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


def _leader_fault(analysis: Analysis, own: FaultSpan, new: list[FaultSpan]) -> Account:
    evidence = analysis.evidence
    alike = [span for span in new if (span.kind, span.size) == (own.kind, own.size)]
    others = {span.peer for span in alike} - {own.peer}
    company = f", along with {_company(own, others)}" if others else ""
    clauses = [f"the leader {fault_text.beginning([own], evidence.peers)}{company}"]

    _, end = evidence.faults.extent(own)
    is_brief = end < min(analysis.outage.end, own.start + evidence.timeout)
    if own.kind == "kill" and is_brief and evidence.is_raft:
        when = "immediately" if end == own.start else f"after {duration_text(end - own.start)}"
        restart = f"{code(own.peer)} restarted {when}"
        clauses.append(f"{restart}, but a leader restarts as a follower, so an election was still needed")
    return Account(clauses, alike)


def _company(own: FaultSpan, others: set[str]) -> str:
    """Names the ``others`` that had the same fault as the leader, as in "b and c" or "the rest of east"."""
    places = own.places
    place = places.built.places.get(own.peer, "")
    if place not in places.whole({own.peer, *others}) or len(places.members[place]) == 1:
        return places.peers_text(others, code)
    rest, elsewhere = f"the rest of {code(place)}", others.difference(places.members[place])
    return f"{rest} and {places.peers_text(elsewhere, code)}" if elsewhere else rest


def _lost_voters(analysis: Analysis, leader: str, new: list[FaultSpan]) -> Account:
    evidence, start = analysis.evidence, analysis.outage.start
    blocking = [span for span in new if span.kind in DISABLING or span.blocks_links]
    beginnings = [fault_text.beginning(alike, evidence.peers) for alike in fault_text.grouped(blocking)]
    clauses = [listed(beginnings) if beginnings else "", voter_change(analysis, leader, start)]

    view = analysis.views.at(start)
    count, voters = view.quorum(leader)
    clause = f"the leader {code(leader)} was left with only {count} of {voters} voters, including itself"
    before = analysis.views.before(start)
    if not view.linked or (blocking and not before.absences(leader)):
        return Account([*clauses, clause], blocking)  # Without any majority, the first step lists the missing voters.

    if blocking:
        clauses += [clause, f"even before that, {vote_text.missing_voters(evidence, before, leader)}"]
    else:
        clauses.append(f"{clause}: {vote_text.missing_voters(evidence, view, leader)}")
    return Account(clauses, [*blocking, *blame.obstacles(evidence, view, leader, start)])


def _lost_contact(analysis: Analysis, leader: str) -> Account:
    evidence, outage, pause = analysis.evidence, analysis.outage, analysis.heartbeats.pause
    view = analysis.views.at(outage.start)
    voters = view.electorates[leader].voters & view.electorates[leader].reachable
    until = min(outage.end, outage.start + evidence.timeout)

    # A pause in the heartbeats is the whole cause only if it could make a follower's timer expire.
    is_only_silent = pause >= evidence.timeout
    found = mechanisms.of_contact(evidence, leader, () if is_only_silent else voters, outage.start, until)
    if is_only_silent:
        clauses, absent = (
            [f"the leader {code(leader)} sent no heartbeats for {duration_text(pause)} of this outage"],
            [],
        )
    else:
        missing = vote_text.missing_voters(evidence, view, leader)
        clauses = [f"the leader {code(leader)} lost contact with its majority", missing]
        absent = blame.obstacles(evidence, view, leader, outage.start)

    timing = _timing(analysis, leader, voters)
    clauses += [*mechanism_text.describe(evidence, found), *timing.clauses]
    return Account(clauses, [*absent, *found.faults, *timing.faults])


def _timing(analysis: Analysis, leader: str, voters: frozenset[str]) -> Account:
    """Says if clocks or settings allowed an election timeout to expire between two heartbeats."""
    evidence = analysis.evidence
    config = evidence.run.meta.get("config", {})
    if "heartbeat_interval" not in config:
        return Account([])
    drifts = [
        span for span in evidence.faults.at(analysis.outage.start) if span.kind == "drift" and span.peer in voters
    ]
    own = [span for span in drifts if span.peer == leader]
    rate = own[0].size[0] if own else 1.0
    interval = config["heartbeat_interval"] / rate
    longest = interval + config.get("heartbeat_jitter", 0.0) / rate + evidence.usual_round_trip

    hasty = [span for span in drifts if span.size[0] > 1 and evidence.timeout / span.size[0] < longest]
    if not hasty and longest <= evidence.timeout:
        return Account([])
    clock = f"the clock of {code(leader)} ran at {rate:.4g}× speed, so " if own else ""
    clauses = mechanism_text.describe(evidence, mechanisms.Mechanisms(hasty))
    return Account([*clauses, f"{clock}the heartbeat interval was {size_text(interval)}"], [*hasty, *own])


class _Candidacy(NamedTuple):
    peer: str
    term: int
    time: float


def _candidacies(evidence: Evidence, end: float) -> list[_Candidacy]:
    """Returns the elections that were started up to ``end``, without pre-votes."""
    if evidence.is_raft:
        elections = [one for one in periods_of(evidence.run.recorder).candidacies if not one.pre]
        return [_Candidacy(one.peer, one.term, one.stood) for one in elections if one.start <= end + TIME_TOLERANCE]

    # A user's protocol records no elections, so each term in the role "candidate" counts as one.
    spans = role_spans(evidence.state_rows(evidence.run.start, end), end)
    return [_Candidacy(span.peer, span.term, span.start) for span in spans if span.role == "candidate"]


def _deposed(analysis: Analysis, old: LeaderSpan) -> Account:
    """Traces a later term to the candidate that started it."""
    evidence, outage = analysis.evidence, analysis.outage
    later = [one for one in _candidacies(evidence, outage.start) if one.term > old.term]
    clause = f"the leader {code(old.leader)} of term {old.term} was displaced by"
    if not later:
        return Account([f"{clause} a later term"])
    last = max(later, key=lambda one: one.term)
    peer, own = code(last.peer), [one for one in later if one.peer == last.peer]
    clauses, first = [f"{clause} term {last.term}, which {peer} had started"], own[0].time
    if outage.reason == "timeout_now":
        faults = evidence.faults.touching(first, outage.start)
        orders = [span for span in faults if (span.kind, span.peer) == ("timeout_now", last.peer)]
        return Account([*clauses, f"{peer} had been told to start an election ({code('timeout_now')})"], orders)

    if len(own) > 1:
        clauses.append(f"{peer} had made {len(own)} attempts to become the leader since {time_text(first)}")
    separation = _separation(evidence, last.peer, old.leader, first)
    rule = mechanism_text.rule_off(evidence, "pre_vote", "even an attempt that failed raised the term")
    return Account([*clauses, *separation.clauses, rule], separation.faults)


def _separation(evidence: Evidence, peer: str, leader: str, until: float) -> Account:
    """Says what kept ``peer`` from hearing the leader, before its election timer expired at ``until``."""
    timer = evidence.timer(peer, before=until)
    # The timeout of a user's protocol is unknown, so only faults that lasted until about then are blamed.
    since = timer.start if timer else until - (evidence.timeout if evidence.is_raft else evidence.usual_round_trip)
    clauses, faults = [], []
    for span in evidence.faults.during(since, until):
        if span.kind in CUTTING and span.lies_between(peer, [leader], since):
            clauses.append(f"{fault_text.cut_name(span, evidence.peers)} had separated {code(peer)} from the leader")
            faults.append(span)
        elif span.kind in PAUSING and span.peer in (peer, leader):
            clauses.append(f"{code(span.peer)} had been {word_of(span.kind)}")
            faults.append(span)
    contact = mechanisms.of_contact(evidence, peer, [leader], since, until)
    for found in contact, mechanisms.Mechanisms(mechanisms.drift_of(evidence, timer)):
        clauses += mechanism_text.describe(evidence, found)
        faults += found.faults
    return Account(clauses, faults)
