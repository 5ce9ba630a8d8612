"""Computes the figures of ``Timeline.summary``, whose docstring defines them."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Final

import pandas as pd

from groupkit.runtime.diagnostics.repeated_hints import hint_unless_repeated
from groupkit.timeline.analysis.outages import Outage, client_outages_since, needs_leader, outages_of, outages_since
from groupkit.timeline.analysis.past import Past
from groupkit.timeline.analysis.periods import Band, periods_of
from groupkit.timeline.analysis.request_outcomes import UNRESOLVED, Result, clients_of, has_reads, results_of
from groupkit.timeline.analysis.spans import union
from groupkit.timeline.protocols import attributes_of
from groupkit.timeline.recording import Recording
from groupkit.timeline.schema import client_name, rows_of_kind

CLOSED_LOOP_NOTE: Final = (
    "A client that waits for each response was stuck, and sent almost nothing in that time. The shares and percentiles "
    "of `summary()` therefore look too good. To keep sending requests, use `cluster.client(rate=...)`."
)
NEEDED_FOR_LOSSES: Final = frozenset({"leader", "committed", "log"})  # the attributes of a user's node


def summary(run: Recording, within: float | None) -> pd.Series[float]:
    """Implements ``Timeline.summary``."""
    writes, reads = results_of(run)
    waits = _waits_after_first_election(run)
    lengths = [outage.end - outage.start for outage in outages_of(run)]
    figures = {
        "duration": run.end - run.start,
        "leader_changes": _leader_changes(run),
        # ``run.violations`` would mark the violations as read, and a test would then pass despite them.
        "violations": len(rows_of_kind(run.recorder.rows, "violation")),
        "outages": len(lengths),
        "downtime": sum(lengths),
        "longest_outage": max(lengths, default=0),
        "client_downtime": sum(band.end - band.start for band in union(Band("", one.start, one.end) for one in waits)),
        "lost_writes": _lost_writes(run, writes),
    }
    if not needs_leader(run):
        figures |= dict.fromkeys(("leader_changes", "outages", "downtime", "longest_outage"), math.nan)
    figures |= _request_figures("write", writes, within)
    if has_reads(run):
        figures |= _request_figures("read", reads, within)

    closed_loops = {client_name(client.number) for client in clients_of(run) if client.is_closed_loop}
    if any(wait.client in closed_loops for wait in waits):
        hint_unless_repeated(CLOSED_LOOP_NOTE, topic=CLOSED_LOOP_NOTE)
    return pd.Series(figures, dtype=float)


def _leadership_starts(run: Recording) -> list[float]:
    return sorted(leadership.start for leadership in periods_of(run.recorder).leaderships(run.end))


def _leader_changes(run: Recording) -> int:
    """Returns how many leaderships began after the start of ``run``, except for the first one of the whole run."""
    starts = _leadership_starts(run)
    changes = starts if Past.at_start(run.recorder).had_leader else starts[1:]
    return sum(start > run.start for start in changes)


def _waits_after_first_election(run: Recording) -> list[Outage]:
    """Returns the client outages, clipped to ``run`` and without a normal first election.

    A client that only waited for that election is omitted altogether, although its first response comes a little later.
    """
    start = max(run.start, _end_of_first_election(run))
    waits = []
    for wait in client_outages_since(run, run.start, run.end):
        is_for_election = wait.reason == "start" and not outages_since(run, wait.start, wait.end)
        if not is_for_election and wait.end >= start:
            waits.append(wait._replace(start=max(wait.start, start), end=min(wait.end, run.end)))
    return waits


def _end_of_first_election(run: Recording) -> float:
    """Returns when the first election was won, or when it became an outage. Returns 0 if that was before ``run``."""
    if not needs_leader(run) or Past.at_start(run.recorder).had_leader:
        return 0.0
    return min([*_leadership_starts(run), *(outage.start for outage in outages_of(run))], default=math.inf)


def _lost_writes(run: Recording, writes: Sequence[Result]) -> float:
    """Returns the number of reverted writes, or NaN if the protocol would not show the loss of an acknowledged one."""
    outcomes = [write.outcome for write in writes]
    if "succeeded" in outcomes and not NEEDED_FOR_LOSSES.issubset(attributes_of(run.recorder)):
        return math.nan
    return outcomes.count("reverted")


def _request_figures(kind: str, results: Sequence[Result], within: float | None) -> dict[str, float]:
    """Returns the figures whose names begin with ``kind``, which is "write" or "read"."""
    latencies = sorted(seconds for outcome, seconds in results if outcome == "succeeded")
    deadline = math.inf if within is None else within
    too_young = sum(outcome == "under way" and age < deadline for outcome, age in results)
    judged = len(results) - too_young
    figures = {
        "count": len(results),
        "pending": sum(result.outcome in UNRESOLVED for result in results),
        "success": len(latencies) / judged if judged else math.nan,
        "p50": _percentile(latencies, 50),
        "p99": _percentile(latencies, 99),
    }
    if within is not None:
        figures["on_time"] = sum(latency <= within for latency in latencies) / judged if judged else math.nan
    return {f"{kind}_{name}": value for name, value in figures.items()}


def _percentile(ascending: Sequence[float], percent: int) -> float:
    """Returns a percentile by nearest rank, so that the result is a latency that did occur."""
    return ascending[math.ceil(len(ascending) * percent / 100) - 1] if ascending else math.nan
