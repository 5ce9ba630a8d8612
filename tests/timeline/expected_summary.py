"""Computes the figures of ``Timeline.summary`` from the DataFrames of a whole run, by the rules in its docstring.

It looks at the whole run for each window, and searches forwards from each request of a closed-loop client. A figure
that has no data, such as the median of no writes, is left out.
"""

import math
from collections import namedtuple

import pandas as pd
import pytest

# From ``start`` to ``end``, there are ``rate`` requests a second like ``model``. One that is made at the time t takes
# min(answered - t, longest). A real request that counts once has a period of one second, and the rate 1.
Period = namedtuple("Period", "client origin is_read model start end rate answered longest")
EARLY = 1e-11  # A client's outages begin when it really sent its request, which is just before that was due.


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


def once(request):
    return Period(request.client, request.origin, request.is_read, request, 0, 1, 1, math.inf, request.latency)


def corrected_clients(run):
    is_calm = run.faults().empty and not counted_waits(run)
    return {client: every for client, (every, _) in client_arguments(run).items() if every and not is_calm}


def periods_of_client(run, requests, client, start, end):
    """Yields what the requests of a closed-loop client stand for from ``start`` to ``end``."""
    own = list(requests[requests.client == client].sort_values("submitted").itertuples())
    if not any(start <= one.submitted <= end or one.submitted < start < one.submitted + one.waited for one in own):
        return
    fastest = requests[requests.client != ""].groupby("client", observed=True).latency.min().dropna()
    interval = corrected_clients(run)[client] + fastest.get(client, max(fastest, default=0))
    stops = {f"client {call[3]}": call[1] for call in run.recorder.inputs if call[2] == "stop_client"}
    last_end = min(max(stops.get(client, math.inf), own[-1].submitted + interval), run.end)
    counted = [wait for wait in counted_waits(run) if wait.client == client]
    ordinary = [one for one in run.outages(clients=True).itertuples() if one.client == client and one not in counted]
    outages = [*run.outages().itertuples(), *(wait for wait in counted if wait.reason != "unknown")]

    for position, one in enumerate(own):
        later = own[position + 1 :]
        until = later[0].submitted if later else last_end
        if until - one.submitted < EARLY or any(wait.start <= one.submitted < wait.end for wait in ordinary):
            if start <= one.submitted <= end:
                yield once(one)
            continue
        is_in_outage = any(outage.start < until - EARLY and outage.end > one.submitted for outage in outages)
        for is_read in {other.is_read for other in own}:
            rate = sum(other.is_read == is_read for other in own) / len(own) / interval
            alike = [other for other in later if other.is_read == is_read]
            following = next((other.latency for other in alike if other.succeeded), one.latency)
            if is_read == one.is_read:
                model, answered, longest = one, until + following, one.latency
            elif is_in_outage:
                model, answered, longest = one, until + following, max(one.latency, following)
            else:
                model = alike[0] if alike else [other for other in own if other.is_read == is_read][-1]
                answered, longest = math.inf, model.latency
            if max(one.submitted, start) < min(until, end):
                window = max(one.submitted, start), min(until, end)
                yield Period(client, one.origin, is_read, model, *window, rate, answered, longest)


def successes_within(periods, seconds):
    total = 0
    for one in periods:
        if one.model.succeeded:
            first = one.start if one.longest <= seconds else max(one.start, one.answered - seconds)
            total += one.rate * max(0, one.end - first)
    return total


def percentile(periods, percent):
    """Returns the lowest latency within which this percentage of the successes lies, by bisection."""
    rank, low, high = successes_within(periods, math.inf) * percent / 100 - 1e-9, 0, 1e4
    while high - low > 1e-8:
        middle = (low + high) / 2
        low, high = (low, middle) if successes_within(periods, middle) >= rank else (middle, high)
    return high


def request_figures(run, start=0, end=math.inf, within=None, query=None, is_chosen=lambda client, peer: True):
    """Returns the figures from ``client_downtime`` onwards, for the clients and peers that ``is_chosen`` accepts."""
    end = min(end, run.end)
    requests = requests_of(run, query)
    chosen = pd.Series(map(is_chosen, requests.client, requests.origin), dtype=bool)
    own = requests[requests.submitted.between(start, end) & chosen]
    waits = [wait for wait in counted_waits(run) if is_chosen(wait.client, wait.peer)]
    corrected = corrected_clients(run)
    periods = [once(one) for one in own.itertuples() if one.client not in corrected]
    periods += [one for client in corrected for one in periods_of_client(run, requests, client, start, end)]
    periods = [one for one in periods if is_chosen(one.client, one.origin)]
    figures = {
        "client_downtime": covered_seconds(waits, start, end),
        "lost_writes": ((own.outcome == "reverted") & ~own.is_read).sum(),
    }

    young = min(max(requests.latency[requests.succeeded], default=0), within or math.inf)
    stuck = {wait.client or wait.peer for wait in run.outages(clients=True).itertuples() if wait.open}
    has_open_outage = run.outages().open.any()

    def is_excused(one):
        return one.unresolved and one.age < young and (one.client or one.origin) not in stuck and not has_open_outage

    for kind in ["write", "read"] if requests.is_read.any() else ["write"]:
        rows = own[own.is_read == (kind == "read")]
        judged = [one for one in periods if one.is_read == (kind == "read") and not is_excused(one.model)]
        total, successes = sum(one.rate * (one.end - one.start) for one in judged), successes_within(judged, math.inf)

        figures |= {f"{kind}_count": len(rows), f"{kind}_pending": rows.unresolved.sum()}
        if total:
            figures[f"{kind}_success"] = successes / total
        if successes:
            figures |= {f"{kind}_p{percent}": percentile(judged, percent) for percent in (50, 99)}
        if within and total:
            figures[f"{kind}_on_time"] = successes_within(judged, within) / total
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
