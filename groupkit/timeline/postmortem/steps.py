"""Turns the phases of an outage into the numbered steps of its card.

Each phase is one step, with one exception. Under heavy packet loss, for example, failed elections can alternate with
other phases dozens of times. Such a series becomes a single step.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Final

from groupkit.internal.wording import listed
from groupkit.timeline.analysis.downtime.phases import Analysis, Phase, joined
from groupkit.timeline.postmortem import phase_text
from groupkit.timeline.postmortem.card import Step
from groupkit.timeline.postmortem.words import sentences, time_text
from groupkit.timeline.schema import KIND, TIME

MIN_FAILURES_IN_SERIES: Final = 4
MICROSECOND: Final = 1e-6
TIMEOUT_SHOWN_AT: Final = 0.8  # A timeout is shown when this share of it has passed.
SETTLING_ROUND_TRIPS: Final = 3  # A new leader is shown after its first heartbeats have been answered.
TITLES: Final = {
    "no_majority": "No majority",
    "reconnecting": "Reconnecting",
    "old_leader": "Old leader still active",
    "timeout": "Election timeout",
    "failed_election": "Failed election",
    "election": "Election",
    "unknown": "Not recorded",
}
FAILURES: Final = {
    "split_vote": "split vote",
    "leader_alive": "refused votes",
    "stale_term": "outdated term",
    "catching_up": "abstentions",
    "voters_unavailable": "too few voters",
    "lost_votes": "lost messages",
    "late_votes": "late votes",
    "candidate_stopped": "stopped candidate",
    "superseded": "uncounted votes",
    "leadership_lost": "short-lived leader",
}
INTERLUDES: Final = {  # the phases that a series of failures may include
    "reconnecting": "of reconnecting",
    "timeout": "of further election timeouts",
    "old_leader": "under a leader without a majority",
}


def steps_of(analysis: Analysis) -> tuple[Step, ...]:
    """Returns the steps in time order."""
    return tuple(_step(analysis, phases) for phases in _grouped(analysis.phases))


def _grouped(phases: Sequence[Phase]) -> Iterator[Sequence[Phase]]:
    for _, group in groupby(phases, lambda phase: phase.kind == "failed_election" or phase.kind in INTERLUDES):
        adjacent = list(group)
        failures = [position for position, phase in enumerate(adjacent) if phase.kind == "failed_election"]
        if len(failures) >= MIN_FAILURES_IN_SERIES:
            yield from ([phase] for phase in adjacent[: failures[0]])
            yield adjacent[failures[0] : failures[-1] + 1]
            adjacent = adjacent[failures[-1] + 1 :]
        yield from ([phase] for phase in adjacent)


def _step(analysis: Analysis, phases: Sequence[Phase]) -> Step:
    whole = joined([phase for phase in phases if phase.kind == phases[0].kind])
    return Step(
        phase=whole.kind,
        title=_title(analysis, whole),
        start=whole.start,
        end=whole.end,
        duration=time_text(whole.duration),
        text=sentences([*phase_text.describe(analysis, whole), _interludes(phases)]),
        instant=_telling_instant(analysis, whole),
    )


def _interludes(phases: Sequence[Phase]) -> str:
    seconds: dict[str, float] = defaultdict(float)
    for phase in phases:
        if phase.kind != phases[0].kind:
            seconds[phase.kind] += phase.duration
    parts = [f"{time_text(total)} {INTERLUDES[kind]}" for kind, total in seconds.items()]
    return f"this step includes {listed(parts)}" if parts else ""


def _title(analysis: Analysis, phase: Phase) -> str:
    if phase.kind != "failed_election" or phase.reason not in FAILURES:
        return TITLES[phase.kind]
    reasons = {one.result for one in analysis.rounds_in(phase) if one.is_costly and one.has_failed}
    if len(reasons) > 1 and phase.duration > 2 * analysis.evidence.timeout:
        return f"Failed elections: mainly {FAILURES[phase.reason]}"
    return f"Failed election: {FAILURES[phase.reason]}"


def _telling_instant(analysis: Analysis, phase: Phase) -> float:
    """Returns the time at which the state of the peers best shows what the group was waiting for."""
    flight, middle = analysis.evidence.usual_round_trip / 2, phase.start + phase.duration / 2
    match phase.kind:
        case "timeout":
            return phase.start + TIMEOUT_SHOWN_AT * phase.duration
        case "old_leader":  # By now, any candidates have been refused.
            return max(middle, phase.end - flight - MICROSECOND)
        case "failed_election" if phase.round:  # The last response has arrived, but the candidate has not yet retried.
            election = phase.round.election
            counted = max(vote.time for vote in phase.round.tally.votes.values()) + flight
            time = election.end + flight if election.outcome == "won" else min(counted, election.end - MICROSECOND)
            return time if phase.start < time < phase.end else middle
        case "election" if phase.end == analysis.outage.end and not analysis.outage.open:
            return _after_victory(analysis)
    return middle


def _after_victory(analysis: Analysis) -> float:
    """Returns a time at which the winner has its followers, but before any further fault."""
    evidence, won = analysis.evidence, analysis.outage.end
    settled = min(evidence.run.end, won + SETTLING_ROUND_TRIPS * evidence.usual_round_trip)
    faults = (row[TIME] for row in evidence.state_rows(won, settled) if row[KIND] == "fault" and row[TIME] >= won)
    return max(won, float(next(faults, settled)) - MICROSECOND)
