"""Finds the kinds of phase that made an outage longer than a normal failover, and the faults responsible for them.

The answers come from the recording alone. A fault is blamed if it cost the majority or a vote, or delayed a timer.
Whether the outage would really have been shorter without it is a question for a fork.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from groupkit.timeline.analysis.downtime import mechanisms, timeouts
from groupkit.timeline.analysis.downtime.votes import ABSENT
from groupkit.timeline.verbs import KINDS

if TYPE_CHECKING:
    from groupkit.timeline.analysis.downtime.connectivity import View
    from groupkit.timeline.analysis.downtime.evidence import Evidence
    from groupkit.timeline.analysis.downtime.fault_spans import FaultSpan
    from groupkit.timeline.analysis.downtime.phases import Analysis, Phase

ELECTION_ROUND_TRIPS: Final = 3  # for the last heartbeat, the pre-vote and the election, with some time to spare
MAX_SHARES: Final = 3
NOTABLE_SHARE: Final = 0.25  # A delay is always reported if it exceeds this fraction of the outage.


class Share(NamedTuple):
    """All ``phases`` of one kind. They took ``excess`` seconds more than this kind does in a normal failover."""

    phases: Sequence[Phase]
    excess: float

    @property
    def kind(self) -> str:
        """The kind of the phases."""
        return self.phases[0].kind

    @property
    def seconds(self) -> float:
        """The total duration of the phases."""
        return sum(phase.duration for phase in self.phases)


def main_shares(analysis: Analysis) -> list[Share]:
    """Returns the shares that account for most of an outage, or [] for a normal failover.

    They are in time order, except that a share without any excess comes last.
    """
    evidence, duration = analysis.evidence, analysis.outage.end - analysis.outage.start
    normal = {
        "timeout": max(evidence.timeouts, default=2 * evidence.timeout),
        "election": ELECTION_ROUND_TRIPS * evidence.usual_round_trip,
    }
    if duration <= sum(normal.values()):
        return []

    by_kind = defaultdict(list)
    for phase in analysis.phases:
        if phase.kind != "unknown":
            by_kind[phase.kind].append(phase)
    shares = [
        Share(phases, sum(one.duration for one in phases) - normal.get(kind, 0)) for kind, phases in by_kind.items()
    ]
    shares.sort(key=lambda share: share.excess, reverse=True)

    chosen = shares[:1] + [share for share in shares[1:] if share.excess > NOTABLE_SHARE * duration]
    for share in sorted(shares, key=lambda share: share.seconds, reverse=True):
        if share not in chosen and sum(one.seconds for one in chosen) <= duration / 2:
            chosen.append(share)
    return sorted(chosen[:MAX_SHARES], key=lambda share: (share.excess <= 0, share.phases[0].start))


def causes_of(analysis: Analysis, phase: Phase) -> list[FaultSpan]:
    """Returns the faults that are responsible for a phase."""
    evidence = analysis.evidence
    match phase.kind:
        case "no_majority":
            views = analysis.views.between(phase.start, phase.end)
            return [fault for view in views for fault in _against_majority(evidence, view, phase)]
        case "old_leader":
            return _against_old_leader(analysis, phase)
        case "timeout":
            held = [one.fault for one in timeouts.held_timers(analysis, phase)]
            return [*mechanisms.of_phase(analysis, phase).faults, *held, *_slow_clocks(analysis, phase)]
    found = list(mechanisms.of_phase(analysis, phase).faults)
    if phase.round and phase.reason in ("voting", "late_votes"):
        found += filter(None, [mechanisms.backlog(evidence, phase.round)])
    if phase.kind == "failed_election":  # Most of this phase is spent waiting for the next attempt.
        found += _slow_clocks(analysis, phase)
    return found + _against_round(analysis, phase)


def missed_voters(analysis: Analysis, phase: Phase) -> list[FaultSpan]:
    """Returns the faults that kept voters out of the failed elections of a phase, so that each other vote counted."""
    if phase.kind != "failed_election" or phase.round is None or analysis.views.are_intact:
        return []
    rounds = [phase.round, *(one for one in analysis.rounds_in(phase) if one.is_costly)]
    faults = [
        obstacle(analysis.evidence, one.candidate, voter, one.tally.votes[voter].time)
        for one in rounds
        for voter in sorted(one.tally.voters(*ABSENT))
    ]
    return [*filter(None, faults), *(held.fault for held in timeouts.held_timers(analysis, phase))]


def obstacle(evidence: Evidence, peer: str, voter: str, time: float) -> FaultSpan | None:
    """Returns the fault that had stopped ``voter`` just after ``time``, or had cut it off from ``peer``."""
    return evidence.faults.halting(voter, time) or evidence.faults.cutting(peer, voter, time)


def obstacles(evidence: Evidence, view: View, peer: str, time: float) -> list[FaultSpan]:
    """Returns the ``obstacle`` of each voter that ``peer`` could not reach at ``time``."""
    return list(filter(None, (obstacle(evidence, peer, voter, time) for voter in view.absences(peer))))


def _against_majority(evidence: Evidence, view: View, phase: Phase) -> list[FaultSpan]:
    """Returns faults that were enough to prevent a majority in this view, leaving out each one that was not needed.

    Faults that end early are left out first, so that the answer changes as little as possible during the phase.
    """
    time = max(view.time, phase.start)
    together = defaultdict(list)  # Faults that began and ended together are kept or left out together.
    for fault in evidence.faults.at(time):
        if KINDS[fault.kind].halts or fault.blocks_links:
            start, end = evidence.faults.extent(fault)
            together[min(end, phase.end), -start, fault.kind].append(fault)

    needed = [fault for faults in together.values() for fault in faults]
    for _, faults in sorted(together.items()):
        others = [fault for fault in needed if fault not in faults]
        if not _has_majority(view, others, time):
            needed = others
    return needed


def _has_majority(view: View, faults: Collection[FaultSpan], time: float) -> bool:
    """Whether a voter could have reached a majority if these had been the only faults."""
    halted = {fault.peer for fault in faults if KINDS[fault.kind].halts}
    running = [peer for peer, role in view.roles.items() if role and peer not in halted]
    cut = {pair for fault in faults if fault.blocks_links for pair in fault.pairs_at(time)}
    electorate = view.electorates[view.best_linked]
    return any(
        electorate.is_majority({other for other in running if cut.isdisjoint([(peer, other), (other, peer)])})
        for peer in electorate.voters.intersection(running)
    )


def _against_old_leader(analysis: Analysis, phase: Phase) -> list[FaultSpan]:
    evidence, view = analysis.evidence, analysis.views.at(phase.start)
    if leaders := sorted(set(view.held.values())):
        return [fault for leader in leaders for fault in obstacles(evidence, view, leader, phase.start)]
    if analysis.old_leader is None:
        return []
    leader = analysis.old_leader.leader
    voters = view.electorates[leader].voters
    return list(mechanisms.of_contact(evidence, leader, voters, analysis.outage.start, phase.end).faults)


def _slow_clocks(analysis: Analysis, phase: Phase) -> Iterator[FaultSpan]:
    """Yields the drifts that stretched the timers of the peers that could have started an election."""
    evidence = analysis.evidence
    for peer in sorted(analysis.views.before(phase.end).connected):
        drifts = mechanisms.drift_of(evidence, evidence.timer(peer, before=phase.end))
        yield from (drift for drift in drifts if drift.size[0] < 1)


def _against_round(analysis: Analysis, phase: Phase) -> list[FaultSpan]:
    """Returns the faults other than ``Mechanisms`` that explain the reason of an election or a failed election."""
    evidence, one = analysis.evidence, phase.round
    if one is None:
        return []
    found: list[FaultSpan | None] = []
    match phase.reason:
        case "voters_unavailable":
            found += missed_voters(analysis, phase)
        case "candidate_stopped":
            faults = evidence.faults.touching(one.start, one.election.end)
            found += [fault for fault in faults if fault.peer == one.candidate and KINDS[fault.kind].halts]
        case "leadership_lost":
            for view in analysis.views.between(max(phase.start, one.election.end), phase.end):
                if one.candidate not in view.linked:
                    time = max(view.time, phase.start)
                    own = evidence.faults.halting(one.candidate, time)
                    found += [own] if own else obstacles(evidence, view, one.candidate, time)
        case "leader_alive":
            refusing = sorted(one.tally.voters("leader_alive"))
            found += [mechanisms.delayed_heartbeats(evidence, voter, one.tally.votes[voter]) for voter in refusing]
        case "split_vote":
            found.append(timeouts.alignment(evidence, one))
    return list(filter(None, found))
