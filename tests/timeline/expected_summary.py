"""Computes the figures of ``Timeline.summary`` from the DataFrames of a whole run, by the rules in its docstring.

Skipped requests are listed one by one. A figure that has no data, such as the median of no writes, is left out.
"""

import math
from itertools import accumulate

import pandas as pd
import pytest


def requests_of(run, query=None):
    """Returns the writes and reads in one DataFrame. ``query`` is the text of a client's read from a user's node."""
    writes, reads = run.commands(), run.queries()
    writes["is_read"] = (writes.command == query) & (writes.client != "")
    requests = pd.concat([writes, pd.DataFrame(reads).assign(is_read=True)], ignore_index=True)
    requests["succeeded"] = requests.outcome.isin(["committed", "answered"])
    requests["unresolved"] = (requests.outcome == "pending") | (requests.reason == "closed")
    return requests.assign(latency=requests.latency.round(9), age=(run.end - requests.submitted).round(9))


def counted_waits(run):
    """Returns the client outages, except those for an ordinary first election."""
    outages, waits = run.outages(), []
    for wait in run.outages(clients=True).itertuples():
        is_long = wait.duration > 4 + run.meta.get("config", {}).get("bootstrap_delay", 0)
        has_outage = ((outages.start < wait.end) & (outages.end >= wait.start)).any()
        if wait.reason != "start" or is_long or has_outage:
            waits.append(wait)
    return waits


def covered_seconds(waits, start, end):
    covered, total = start, 0
    for wait in waits:
        total += max(0, min(wait.end, end) - max(wait.start, covered))
        covered = max(covered, wait.end)
    return total


def client_arguments(run):
    """Returns ``every`` and ``peer`` for each client, by its name."""
    return {f"client {call[3]}": call[4:6] for call in run.recorder.inputs if call[2] == "client"}


def skipped_requests(run, requests):
    """Returns a row for each request that a closed-loop client has skipped. A failure has no latency."""
    arguments = client_arguments(run)
    stops = {f"client {call[3]}": call[1] for call in run.recorder.inputs if call[2] == "stop_client"}
    answered = requests[requests.latency.notna() & (requests.client != "")]
    medians = answered.groupby(["client", "is_read"], observed=True).latency.quantile(0.5, interpolation="lower")

    rows = []
    for wait in counted_waits(run):
        every, _ = arguments.get(wait.client, (None, None))
        if every is None:
            continue
        interval = every + max(medians.get(wait.client, medians), default=0)
        own = requests[requests.client == wait.client]
        for one in own[own.submitted.between(wait.start, wait.end)].itertuples():
            waited = one.age if one.unresolved else one.waited
            time, rest = one.submitted + interval, waited - interval
            while rest >= interval - 1e-7 and time <= stops.get(wait.client, math.inf):
                latency = round(rest, 9) if one.succeeded else math.nan
                rows.append((time, one.client, one.origin, latency, own.is_read.mean()))
                time, rest = time + interval, rest - interval
    return pd.DataFrame(rows, columns=["time", "client", "origin", "latency", "read_share"])


def percentile(weighted, percent):
    """Returns the lowest latency up to which the (latency, weight) pairs have this percentage of their weight."""
    latencies, weights = zip(*sorted(weighted))
    sums = list(accumulate(weights))
    return next(latency for latency, so_far in zip(latencies, sums) if so_far >= sums[-1] * percent / 100 - 1e-9)


def request_figures(run, start=0, end=math.inf, within=None, query=None, is_chosen=lambda client, peer: True):
    """Returns the figures from ``client_downtime`` onwards, for the clients and peers that ``is_chosen`` accepts."""
    end = min(end, run.end)
    requests = requests_of(run, query)
    chosen = pd.Series(map(is_chosen, requests.client, requests.origin), dtype=bool)
    own = requests[requests.submitted.between(start, end) & chosen]
    waits = [wait for wait in counted_waits(run) if is_chosen(wait.client, wait.peer)]
    skipped = skipped_requests(run, requests).itertuples()
    skipped = [one for one in skipped if start <= one.time <= end and is_chosen(one.client, one.origin)]
    figures = {
        "client_downtime": covered_seconds(waits, start, end),
        "lost_writes": ((own.outcome == "reverted") & ~own.is_read).sum(),
    }

    young = min(max(requests.latency[requests.succeeded], default=0), within or math.inf)
    stuck = {wait.client or wait.peer for wait in run.outages(clients=True).itertuples() if wait.open}
    for kind in ["write", "read"] if requests.is_read.any() else ["write"]:
        rows = own[own.is_read == (kind == "read")]
        unresolved = list(rows[rows.unresolved].itertuples())
        excused = [one for one in unresolved if one.age < young and (one.client or one.origin) not in stuck]
        extra = [(one.latency, one.read_share if kind == "read" else 1 - one.read_share) for one in skipped]
        judged = len(rows) - (0 if run.outages().open.any() else len(excused)) + sum(weight for _, weight in extra)
        successes = [(latency, 1) for latency in rows.latency[rows.succeeded]]
        successes += [(latency, weight) for latency, weight in extra if weight and not math.isnan(latency)]

        figures |= {f"{kind}_count": len(rows), f"{kind}_pending": len(unresolved)}
        if judged:
            figures[f"{kind}_success"] = sum(weight for _, weight in successes) / judged
        if successes:
            figures |= {f"{kind}_p{percent}": percentile(successes, percent) for percent in (50, 99)}
        if within and judged:
            figures[f"{kind}_on_time"] = sum(weight for latency, weight in successes if latency <= within) / judged
    return figures


def expected(run, start=0, end=math.inf, within=None, query=None):
    """Returns the figures of a window of ``run``, which must have leaders."""
    end = min(end, run.end)
    outages, leaders = run.outages(), run.leadership().start.sort_values()
    inside = outages[(outages.start <= end) & ((outages.end > start) | outages.open | (outages.start >= start))]
    lengths = inside.end.clip(upper=end) - inside.start.clip(lower=start)
    return {
        "duration": end - start,
        "leader_changes": leaders.iloc[1:].between(start, end, inclusive="right").sum(),
        "violations": sum(start <= violation.time <= end for violation in run.violations),
        "outages": len(inside),
        "downtime": lengths.sum(),
        "longest_outage": max(lengths, default=0),
        **request_figures(run, start, end, within, query),
    }


def assert_agrees(summary, figures):
    """Asserts that ``summary`` has a number for exactly these figures. A NaN in place of one of them fails."""
    assert summary.dropna().to_dict() == pytest.approx(figures, abs=1e-6)
