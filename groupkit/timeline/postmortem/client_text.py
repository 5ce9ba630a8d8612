"""Describes what clients experienced. The waits, failures and lost writes are those that a plot's headline uses."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Final

from groupkit.internal.wording import counted
from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.derived_rows import applied_of, losses_of
from groupkit.timeline.analysis.downtime import impact, mechanisms
from groupkit.timeline.analysis.outages import Outage, attempts_of, client_outages_since, outages_since
from groupkit.timeline.analysis.request_outcomes import client_settings_of
from groupkit.timeline.content.bars.reverts import Reverted, largest_of, loss_sentence
from groupkit.timeline.content.bars.run_bars import run_bars_of
from groupkit.timeline.content.findings.window import duration_of
from groupkit.timeline.content.times import duration_text
from groupkit.timeline.postmortem import fault_text, mechanism_text
from groupkit.timeline.postmortem.words import code, time_text, with_names_marked
from groupkit.timeline.sentences import lost_text
from groupkit.timeline.verbs import DISABLING, word_of

if TYPE_CHECKING:
    from groupkit.timeline.analysis.attempts import Failure
    from groupkit.timeline.analysis.downtime.evidence import Evidence
    from groupkit.timeline.analysis.downtime.fault_spans import FaultSpan
    from groupkit.timeline.recording import Recording

OUTCOMES: Final = {
    "timed out": "timed out, and may have been applied",
    "unknown": "ended without a result, and may have been applied",
    "timed out, committed": "timed out, but {were} committed",
    "unknown, committed": "ended without a result, but {were} committed",
    "offline": "could not be submitted",
    "lost": "{were} overwritten by a later leader",
    "refused": "{were} refused",
    "unanswered": "got no answer",
}


def client_name(run: Recording, wait: Outage) -> str:
    """Returns a name such as "client 1 in west", even for requests that did not come from ``cluster.client()``."""
    if not wait.client:
        return f"a caller at {code(wait.peer)}"
    settings = client_settings_of(run).get(wait.client)
    if settings is None or settings.peer is None:  # A client that may use any peer has no place.
        return wait.client
    places = [place for place, peers in run.meta.get("places", {}).items() if wait.peer in peers]
    return f"{wait.client} in {code(places[0])}" if places else wait.client


def failed_requests(evidence: Evidence, failures: Iterable[Failure]) -> Iterator[str]:
    """Counts unsuccessful requests by their outcome."""
    counts = Counter(_outcome(evidence, failure) for failure in failures)
    for outcome, template in OUTCOMES.items():
        if count := counts[outcome]:
            noun = "read" if outcome == "unanswered" else "write"
            subject = counted(count, noun if evidence.is_raft else "request", ",")
            yield f"{subject} {template.format(were='was' if count == 1 else 'were')}"


def _outcome(evidence: Evidence, failure: Failure) -> str:
    """Returns a key of ``OUTCOMES``. The recorded logs may show a commit that the client never heard of."""
    if failure.outcome != "unknown":
        return failure.outcome
    outcome = "timed out" if failure.reason == "no_answer" else "unknown"
    (applied,) = applied_of(evidence.run.recorder, [failure.number])
    return f"{outcome}, committed" if applied == failure.commands else outcome


def during_outage(evidence: Evidence, outage: Outage) -> Iterator[str]:
    """Describes the longest wait of any client, and the unsuccessful requests that overlapped the outage."""
    waits = [wait for wait in client_outages_since(evidence.run, outage.start, outage.end) if wait.end > outage.start]
    longest = max(waits, key=duration_of, default=None)
    if longest:
        yield from _longest_wait(evidence, outage, longest, len(waits))
    if outage.has_served:
        yield "at least one request still succeeded during the outage"

    attempts = attempts_of(evidence.run)
    failures = attempts.failures_of(outage.start, outage.end)
    counts = list(failed_requests(evidence, failures))
    if counts and longest and not set(failures).issuperset(attempts.failures_of(longest.start, longest.end)):
        yield f"of the requests that overlapped this outage, {'; '.join(counts)}"  # The whole wait had more failures.
    else:
        yield from counts


def _longest_wait(evidence: Evidence, outage: Outage, wait: Outage, count: int) -> Iterator[str]:
    verb = "had no success for" if wait.has_failed else "waited"
    bound = "at least " if wait.open or wait.is_partial else ""
    clause = f"{client_name(evidence.run, wait)} {verb} {bound}{duration_text(duration_of(wait))}"
    if count > 1:
        clause += f" (the longest of {count} waits)"

    outages, margin = outages_since(evidence.run, wait.start, wait.end), evidence.timeout / 2
    if len(outages) > 1:
        yield f"{clause}, across {len(outages)} outages"
    elif not outage.open and wait.end - outage.end > margin:
        yield f"{clause}, including {duration_text(wait.end - outage.end)} after the outage"
        yield from wait_cause(evidence, wait, since=outage.end)
    elif outage.start - wait.start > margin:
        yield f"{clause}, from {time_text(wait.start)}"
    else:
        yield clause


def wait_cause(evidence: Evidence, wait: Outage, since: float) -> Iterator[str]:
    """Says where a client was waiting from ``since`` on, and what was wrong there."""
    stay = impact.longest_stay(wait, since)
    if stay is None:
        yield "it tried several peers in turn"
        return
    clause = f"it was using {code(stay.peer)}"
    if stay.end < wait.end:
        clause = f"until {time_text(stay.end)}, {clause}"
    if any(time <= stay.start for time, _ in wait.moves or ()):  # The client had used another peer before.
        clause = f"from {time_text(stay.start)}{' ' if stay.end < wait.end else ', '}{clause}"

    obstacle = impact.obstacle_during(evidence, stay)
    yield f"{clause}, which was {_state(evidence, obstacle, stay)}" if obstacle else clause
    is_explained = obstacle is not None and obstacle.end - obstacle.start > (stay.end - stay.start) / 2
    if is_explained or since > wait.start:  # In the second case, a group outage has described any slow disks or links.
        return
    leader = evidence.leader_at(stay.start)
    found = mechanisms.of_contact(
        evidence, leader.leader if leader else stay.peer, evidence.peers, stay.start, stay.end
    )
    yield from mechanism_text.describe(evidence, found)
    if obstacle:
        return
    if wait.reason != "unknown":
        yield with_names_marked(wait.brief, evidence.names)
    elif not found.faults:
        yield "the recording does not show a definite cause"


def _state(evidence: Evidence, fault: FaultSpan, stay: impact.Stay) -> str:
    if fault.peer == stay.peer and fault.kind in DISABLING and not fault.healed_at:
        state = word_of(fault.kind)
    else:
        state = f"separated from the leader by {fault_text.cut_name(fault, evidence.peers)}"
    if fault.healed_at:
        return f"{state} for some of that time"
    if fault.start > stay.start:
        state += f" from {time_text(fault.start)}"
    return f"{state} until {time_text(fault.end)}" if fault.end < stay.end else state


def _losses(evidence: Evidence, start: float, end: float) -> list[Reverted]:
    """Returns the losses of writes that were acknowledged by ``end``, between ``start`` and the next outage."""
    run = evidence.run
    if not losses_of(run.recorder):  # This is much faster than finding the bars.
        return []
    losses = []
    for loss in run_bars_of(run.recorder).reverts.bars:
        overlaps = loss.start <= end and loss.newest.time >= start - TIME_TOLERANCE
        if overlaps and not any(outage.start > end for outage in outages_since(run, end, loss.time)):
            losses.append(loss)
    return losses


def lost_count(evidence: Evidence, start: float, end: float) -> int:
    """Returns the number of writes that ``lost_writes`` reports."""
    return sum(loss.count for loss in _losses(evidence, start, end))


def lost_writes(evidence: Evidence, start: float, end: float) -> str:
    """Reports the writes that were acknowledged by ``end``, and lost between ``start`` and the next outage."""
    losses = _losses(evidence, start, end)
    if not losses:
        return ""
    count, largest = sum(loss.count for loss in losses), largest_of(losses)
    first, last = min(loss.time for loss in losses), max(loss.newest.time for loss in losses)
    when = (
        f"at {time_text(first)}"
        if time_text(first) == time_text(last)
        else f"from {time_text(first)} to {time_text(last)}"
    )
    why = with_names_marked(loss_sentence(losses, None, largest.arrow).why, evidence.peers)
    share = f". For {largest.count:,} of them" if len(losses) > 1 else ""
    return f"{lost_text(count)} lost {when}{share}: {why}"
