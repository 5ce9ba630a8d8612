"""Turns the phases of an outage into the numbered steps of its card.

Each phase is one step, with three exceptions:

- Under heavy packet loss, for example, failed elections can alternate with other phases dozens of times. Such a series
  becomes a single step.
- A negligible phase, such as the few milliseconds of reconnecting after a restart, is folded into a neighbouring step.
- Consecutive steps with the same title, as in a crash loop, are merged.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import groupby, pairwise
from typing import Final, NamedTuple

from groupkit.internal.wording import listed
from groupkit.timeline.analysis.downtime.phases import Analysis, Phase, joined
from groupkit.timeline.postmortem import phase_text
from groupkit.timeline.postmortem.card import Step
from groupkit.timeline.postmortem.words import sentences, time_text
from groupkit.timeline.schema import KIND, TIME

MIN_FAILURES_IN_SERIES: Final = 4
MAX_DESCRIBED_PARTS: Final = 3  # If a step has more parts, it describes only the first and the last.
NEGLIGIBLE_TIMEOUTS: Final = 0.1  # A phase is negligible if it is shorter than this many election timeouts,
NEGLIGIBLE_SHARE: Final = 0.05  # and shorter than this fraction of its outage.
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


class _Part(NamedTuple):
    """A part of a step. Its times and ``clauses`` cover its main ``phase`` and the negligible phases around it."""

    phase: Phase
    start: float
    end: float
    clauses: list[str]


def steps_of(analysis: Analysis) -> tuple[Step, ...]:
    """Returns the steps in time order."""
    groups = list(_grouped(analysis.phases))
    kept = [position for position, phases in enumerate(groups) if not _is_negligible(analysis, phases)]
    if not kept:  # The outage consists of very many short phases.
        kept = list(range(len(groups)))

    before: dict[int, list[Phase]] = defaultdict(list)  # the phases that are folded into each kept group
    after: dict[int, list[Phase]] = defaultdict(list)
    for position, phases in enumerate(groups):
        if position not in kept:
            host = _host(groups, kept, position)
            (before if position < host else after)[host] += phases
    parts = [_part(analysis, before[position], groups[position], after[position]) for position in kept]
    by_title = groupby(parts, lambda part: _title(analysis, part.phase))
    return tuple(_step(analysis, title, list(alike)) for title, alike in by_title)


def failure_name(analysis: Analysis, phase: Phase) -> str:
    """Returns why the elections of a phase failed, such as "mainly split vote", or "" if that is not recorded."""
    if phase.reason not in FAILURES:
        return ""
    name = FAILURES[phase.reason]
    if phase.reason == "split_vote" and phase.round:  # A vote that did not arrive can leave a split undecided.
        missing = [outcome for outcome in ("late", "lost") if phase.round.tally.voters(outcome)]
        name = f"{listed(['split', *missing])} votes" if missing else name
    return f"mainly {name}" if _is_mixed(analysis, phase) else name


def _is_mixed(analysis: Analysis, phase: Phase) -> bool:
    """Whether a phase consists of several successive elections that failed for different reasons."""
    reasons = {one.result for one in analysis.rounds_in(phase) if one.is_costly and one.has_failed}
    return len(reasons) > 1 and phase.duration > 2 * analysis.evidence.timeout


def _is_negligible(analysis: Analysis, phases: Sequence[Phase]) -> bool:
    """An election is never negligible, because it shows how the outage ended."""
    outage, seconds = analysis.outage, phases[-1].end - phases[0].start
    limit = min(NEGLIGIBLE_TIMEOUTS * analysis.evidence.timeout, NEGLIGIBLE_SHARE * (outage.end - outage.start))
    return seconds < limit and phases[0].kind != "election"


def _host(groups: Sequence[Sequence[Phase]], kept: Sequence[int], position: int) -> int:
    """Returns the position of the group that takes a negligible one: the next one, unless that is an election."""
    following = bisect_right(kept, position)
    if following == len(kept) or (following > 0 and groups[kept[following]][0].kind == "election"):
        return kept[following - 1]
    return kept[following]


def _grouped(phases: Sequence[Phase]) -> Iterator[Sequence[Phase]]:
    for _, group in groupby(phases, lambda phase: phase.kind == "failed_election" or phase.kind in INTERLUDES):
        adjacent = list(group)
        failures = [position for position, phase in enumerate(adjacent) if phase.kind == "failed_election"]
        if len(failures) >= MIN_FAILURES_IN_SERIES:
            yield from ([phase] for phase in adjacent[: failures[0]])
            yield adjacent[failures[0] : failures[-1] + 1]
            adjacent = adjacent[failures[-1] + 1 :]
        yield from ([phase] for phase in adjacent)


def _part(analysis: Analysis, before: Sequence[Phase], phases: Sequence[Phase], after: Sequence[Phase]) -> _Part:
    """Returns the part for ``phases``, extended by the negligible phases ``before`` and ``after`` them."""
    whole = joined([phase for phase in phases if phase.kind == phases[0].kind])
    start, end = [*before, whole][0].start, [whole, *after][-1].end
    clauses = [clause for phase in before for clause in phase_text.outcome(analysis, phase)]
    clauses += [*phase_text.describe(analysis, whole), _interludes(phases)]
    clauses += [clause for phase in after for clause in phase_text.outcome(analysis, phase)]
    return _Part(whole, start, end, clauses)


def _step(analysis: Analysis, title: str, parts: Sequence[_Part]) -> Step:
    """Returns one step for consecutive parts that have the same title."""
    first, last = parts[0], parts[-1]
    if len(parts) > MAX_DESCRIBED_PARTS:
        omitted = f"{len(parts) - 2} similar intervals followed, until {time_text(last.start)}"
        clauses = [*first.clauses, omitted, *last.clauses]
    else:
        clauses = list(first.clauses)
        for previous, part in pairwise(parts):
            clauses += [clause for clause in part.clauses if clause not in previous.clauses]

    start, end = first.start, last.end
    longest = max((part.phase for part in parts), key=lambda phase: phase.duration)
    shown = last.phase if longest.kind == "election" else longest  # An election is shown with its result.
    return Step(
        phase=shown.kind,
        title=title,
        start=start,
        end=end,
        duration=time_text(end - start),
        text=sentences(clauses),
        instant=_telling_instant(analysis, shown),
    )


def _interludes(phases: Sequence[Phase]) -> str:
    seconds: dict[str, float] = defaultdict(float)
    for phase in phases:
        if phase.kind != phases[0].kind:
            seconds[phase.kind] += phase.duration
    parts = [f"{time_text(total)} {INTERLUDES[kind]}" for kind, total in seconds.items()]
    return f"this step includes {listed(parts)}" if parts else ""


def _title(analysis: Analysis, phase: Phase) -> str:
    if phase.kind == "old_leader" and phase_text.has_leader_resigned(analysis, phase):
        return "Delayed heartbeats"
    if phase.kind == "failed_election" and phase.reason in FAILURES:
        return f"Failed election{'s' if _is_mixed(analysis, phase) else ''}: {failure_name(analysis, phase)}"
    return TITLES[phase.kind]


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
