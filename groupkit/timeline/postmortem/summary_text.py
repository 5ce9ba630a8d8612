"""Says where most of the time of a long outage went, and which faults were responsible."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence
from operator import attrgetter
from typing import TYPE_CHECKING, Final

from groupkit.timeline.analysis.downtime import blame, mechanisms
from groupkit.timeline.analysis.downtime.phases import joined
from groupkit.timeline.content.times import length_text
from groupkit.timeline.postmortem import fault_text, timer_text
from groupkit.timeline.postmortem.cause_text import Account
from groupkit.timeline.postmortem.steps import failure_name
from groupkit.timeline.postmortem.words import code, names, size_text, time_text, were
from groupkit.timeline.verbs import KINDS, LINK_SETTINGS

if TYPE_CHECKING:
    from groupkit.timeline.analysis.downtime.blame import Share
    from groupkit.timeline.analysis.downtime.evidence import Evidence
    from groupkit.timeline.analysis.downtime.fault_spans import FaultSpan
    from groupkit.timeline.analysis.downtime.phases import Analysis

MAX_CAUSES: Final = 4  # the most faults that one sentence names
NOTABLE_GAP: Final = 0.1  # The times of a fault are stated if it missed this fraction of the interval that it explains.
LIGHT_LOSS: Final = 0.1  # Less packet loss than this can cost a vote, but is rarely the main cause of a delay.
MIN_RESTARTS_IN_LOOP: Final = 3
DELAYS: Final = {
    "no_majority": "there was no majority for {}",
    "reconnecting": "reconnecting took {}",
    "old_leader": "the old leader prevented an election for {}",
    "timeout": "waiting for an election timer took {}",
    "failed_election": "elections failed for {}",
    "election": "the election took {}",
}


def summary(analysis: Analysis, onset: Account) -> Account:
    """Returns a sentence for each main share of the outage. ``onset`` is what the card has said before."""
    clauses: list[str] = []
    blamed: list[FaultSpan] = []
    shares = blame.main_shares(analysis)
    for position, share in enumerate(shares):
        amount = length_text(share.seconds) if position else _part_of_outage(analysis, share.seconds)
        clause = DELAYS[share.kind].format(amount)
        if share.kind == "failed_election" and (failure := failure_name(analysis, joined(share.phases))):
            clause += f" ({failure})"
        if share.excess > 0:
            account = _with_causes(analysis, share, clause, [*onset.faults, *blamed])
            clauses += account.clauses
            blamed += account.faults
        else:
            clauses.append(f"{clause}, as usual")
    if shares:
        clauses += _crash_loop(analysis, shares)
    return Account(clauses, blamed)


def _crash_loop(analysis: Analysis, shares: Sequence[Share]) -> Iterator[str]:
    """Names the peers that restarted repeatedly. Each of their crashes may be too brief to be blamed for a share."""
    evidence, outage = analysis.evidence, analysis.outage
    kills = (fault for fault in evidence.faults.touching(outage.start, outage.end) if fault.kind == "kill")
    ends = {(kill.peer, evidence.faults.extent(kill)[1]) for kill in kills}
    restarts = Counter(peer for peer, end in sorted(ends) if outage.start <= end <= outage.end)
    looping = {peer: count for peer, count in restarts.items() if count > 1}
    if (total := sum(looping.values())) >= MIN_RESTARTS_IN_LOOP:
        yield f"{names(looping)} {were(looping)} in a crash loop, with {total} restarts"
        if evidence.is_raft and any(share.kind == "timeout" and share.excess > 0 for share in shares):
            yield "a restart resets the peer's election timer"


def _part_of_outage(analysis: Analysis, seconds: float) -> str:
    """Returns a text such as "12 of these 14.1 s"."""
    duration = analysis.outage.end - analysis.outage.start
    part, whole = length_text(seconds), length_text(duration)
    if part == whole:
        return "all of this time" if len(analysis.phases) == 1 else "almost all of this time"
    return f"{part.removesuffix(' s')} of these {whole}"


def _with_causes(analysis: Analysis, share: Share, clause: str, known: Collection[FaultSpan]) -> Account:
    """Completes ``clause`` with the causes of a share. The card has already blamed the ``known`` faults."""
    evidence = analysis.evidence
    faults = list(dict.fromkeys(fault for phase in share.phases for fault in blame.causes_of(analysis, phase)))
    remarks = list(dict.fromkeys(_other_causes(analysis, share)))
    is_repetition = faults and not remarks and set(faults).issubset(known)
    if is_repetition and all(KINDS[fault.kind].effect for fault in faults):
        clause += f", because of {fault_text.mentioned(faults)}"
    elif is_repetition and set(faults) == set(known):
        clause = f"as a result, {clause}"
    elif causes := [*_conditions(evidence, faults, share), *remarks]:
        clause += f", {'mainly ' if len(causes) > MAX_CAUSES else ''}because {_joined(causes)}"

    missed = dict.fromkeys(fault for phase in share.phases for fault in blame.missed_voters(analysis, phase))
    further = [fault for fault in missed if fault not in faults and fault not in known]
    clauses = [clause]
    if further:
        clauses.append(f"fewer voters could take part, since {_joined(_conditions(evidence, further, share))}")
    return Account(clauses, [*faults, *missed])


def _conditions(evidence: Evidence, faults: Sequence[FaultSpan], share: Share) -> list[str]:
    """Says that these faults were in effect, and when.

    The faults that overlap most of ``share`` come first, except that light packet loss comes last.
    """
    by_period = defaultdict(list)
    for fault in sorted(faults, key=attrgetter("number")):
        by_period[_period(_extent(evidence, fault, faults), share)].append(fault)

    periods: dict[str, list[str]] = defaultdict(list)  # by clause
    seconds: dict[str, float] = defaultdict(float)
    is_light: dict[str, bool] = {}
    for period, simultaneous in by_period.items():
        for clause, alike in fault_text.conditions(simultaneous, evidence.peers, share.phases[0].start):
            start, end = _extent(evidence, alike[0], faults)
            periods[clause].append(period)
            is_light[clause] = all(fault.kind == "loss" and fault.size[0] < LIGHT_LOSS for fault in alike)
            seconds[clause] += sum(max(0, min(end, phase.end) - max(start, phase.start)) for phase in share.phases)
    ranked = sorted(periods, key=lambda clause: (is_light[clause], -round(seconds[clause], 3)))
    return [clause + (" at times" if len(periods[clause]) > 1 else periods[clause][0]) for clause in ranked]


def _joined(clauses: Sequence[str]) -> str:
    """Joins the first ``MAX_CAUSES`` clauses. A comma precedes "and", because a clause can contain a list itself."""
    *others, last = clauses[:MAX_CAUSES]
    return f"{', '.join(others)}, and {last}" if others else last


def _extent(evidence: Evidence, fault: FaultSpan, faults: Sequence[FaultSpan]) -> tuple[float, float]:
    """Returns the start and the end of a fault. All changes of one link setting among ``faults`` count as one fault."""
    if fault.kind not in LINK_SETTINGS:
        return evidence.faults.extent(fault)
    changes = [other for other in faults if other.kind == fault.kind]
    return min(change.start for change in changes), max(change.end for change in changes)


def _period(extent: tuple[float, float], share: Share) -> str:
    """Returns a text such as " from 9.00 s", or "" if the fault lasted for about as long as ``share``."""
    (start, end), first, last = extent, share.phases[0].start, share.phases[-1].end
    if start == end:
        return f" at {time_text(start)}"
    gap = NOTABLE_GAP * (last - first)
    since = f" from {time_text(start)}" if start > first + gap else ""
    return since + (f" until {time_text(end)}" if end < last - gap else "")


def _other_causes(analysis: Analysis, share: Share) -> Iterator[str]:
    """Yields the causes that are not faults."""
    evidence = analysis.evidence
    longest = max(share.phases, key=attrgetter("duration"))
    match share.kind:
        case "no_majority":
            yield from _absent_voters(analysis, share)
        case "old_leader" if "check_quorum" in evidence.rules_off:
            yield f"the rule {code('check_quorum')} was off"
        case "timeout":
            rounds = (one for phase in share.phases for one in analysis.rounds_in(phase))
            if behind := {one.candidate for one in rounds if one.result == "stale_log"}:
                yield f"{names(behind)} {were(behind)} too far behind to win"
            yield from filter(None, [timer_text.late_start(analysis, longest)])
        case "failed_election" | "election":
            found = mechanisms.of_phase(analysis, longest)
            if found.round_trip and not any(fault.kind == "latency" for fault in found.faults):
                yield f"a round trip took {size_text(*found.round_trip)}"


def _absent_voters(analysis: Analysis, share: Share) -> Iterator[str]:
    """Names the voters that had left the group, or had not joined it yet."""
    views = [view for phase in share.phases for view in analysis.views.between(phase.start, phase.end)]
    absent = [{peer for peer, why in view.absences(view.best_linked).items() if why == "left"} for view in views]
    always = set.intersection(*absent)
    if always:
        yield f"{names(always)} {were(always)} not in the group"
    if sometimes := set.union(*absent) - always:
        yield f"{names(sometimes)} {were(sometimes)} not in the group for some of that time"
