"""Describes the actions of an operator that shaped an outage, for the opening of its card."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING

from groupkit.internal.wording import listed
from groupkit.timeline.analysis.downtime import operations
from groupkit.timeline.postmortem import cause_text, fault_text
from groupkit.timeline.postmortem.words import code, names, time_text, were

if TYPE_CHECKING:
    from groupkit.timeline.analysis.downtime.fault_spans import FaultSpan
    from groupkit.timeline.analysis.downtime.phases import Analysis


def describe(analysis: Analysis, blamed: Collection[FaultSpan], *, has_lost_writes: bool) -> Iterator[str]:
    """Yields a clause for each action. ``blamed`` are the faults that the opening holds responsible."""
    yield _transfer(analysis)
    yield _voter_changes(analysis)
    yield from _failed_restarts(analysis, blamed)
    yield from _wipes(analysis, has_lost_writes)


def _transfer(analysis: Analysis) -> str:
    transfer = operations.transfer(analysis)
    if transfer is None:
        return ""
    leader, target = code(transfer.leader), code(transfer.target)
    if transfer.failed_at is not None:
        failure = f"the transfer from {leader} to {target} was reported as failed at {time_text(transfer.failed_at)}"
        effect = "it still took effect" if transfer.outcome == "won" else f"{target} still started an election"
        return f"{failure}, but {effect}"
    if analysis.outage.reason == "transfer":  # The first sentence of the card has said so.
        return ""
    began = f"{leader} had begun to transfer its leadership to {target} at {time_text(transfer.time)}"
    return f"{began}, so {target} started an election without waiting for its timer"


def _voter_changes(analysis: Analysis) -> str:
    changes, old = operations.voter_changes(analysis), analysis.old_leader
    if not changes or (old and cause_text.voter_change(analysis, old.leader, analysis.outage.start)):
        return ""
    clauses = []
    for time, added, removed in changes:
        parts = [f"{names(peers)} had been {how}" for peers, how in ((added, "added"), (removed, "removed")) if peers]
        clauses.append(f"{listed(parts)} at {time_text(time)}")
    return f"the former voters would have had a majority, but {listed(clauses)}"


def _failed_restarts(analysis: Analysis, blamed: Collection[FaultSpan]) -> Iterator[str]:
    faults = analysis.evidence.faults
    crashes = [fault for fault in blamed if faults.is_failed_restart(fault)]
    for alike in fault_text.grouped(sorted(crashes, key=lambda fault: fault.number)):
        peers = {fault.peer for fault in alike}
        when = listed(list(dict.fromkeys(time_text(fault.start) for fault in alike)))
        yield f"{names(peers)} failed to restart at {when}, because of {fault_text.crash_cause(alike[0])}"


def _wipes(analysis: Analysis, has_lost_writes: bool) -> Iterator[str]:
    """Mentions a wipe if the peer then could not win an election or did not vote, or if writes were lost."""
    outage = analysis.outage
    by_effect: dict[str, list[operations.Wipe]] = {}
    for wipe in operations.wipes(analysis, outage.start - analysis.evidence.timeout, outage.end):
        later = [one for one in analysis.rounds if one.start >= wipe.time]
        if any((one.candidate, one.result) == (wipe.peer, "stale_log") for one in later):
            by_effect.setdefault(", and could not win an election", []).append(wipe)
        elif any(wipe.peer in one.tally.voters("catching_up") for one in later):
            by_effect.setdefault(", and abstained while catching up", []).append(wipe)
        elif has_lost_writes:
            by_effect.setdefault("", []).append(wipe)
    for effect, wipes in by_effect.items():
        peers, when = {wipe.peer for wipe in wipes}, listed(list(dict.fromkeys(time_text(wipe.time) for wipe in wipes)))
        yield f"{names(peers)} {were(peers)} wiped and restarted at {when}{effect}"
