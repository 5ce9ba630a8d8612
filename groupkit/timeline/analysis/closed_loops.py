"""Collects what the estimate in ``estimated_requests.py`` needs to know about each closed-loop client.

The estimate for a time window depends on more than the requests in that window. An excerpt therefore stores a
``ClosedLoop`` for each client in ``meta["window"]["closed_loops"]``. It has only a few requests.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import chain
from typing import Any, NamedTuple

from groupkit.timeline.analysis.counted_waits import counted_waits, is_for_ordinary_election
from groupkit.timeline.analysis.incremental import seen_in
from groupkit.timeline.analysis.outages import Outage, client_outages_since, fault_history_of, outages_since
from groupkit.timeline.analysis.periods import Band
from groupkit.timeline.analysis.request_outcomes import Outcome, corrections_of, positions_between, requests_of
from groupkit.timeline.analysis.spans import union
from groupkit.timeline.analysis.stored_outages import stored_window
from groupkit.timeline.recording import Recording

type Span = tuple[float, float]


class Sent(NamedTuple):
    """A request with its final outcome. ``seconds`` is its latency if it succeeded, and its age if it is unresolved."""

    submitted: float
    released: float  # when its client stopped waiting, or else the end of the run
    peer: str
    is_read: bool
    outcome: Outcome
    seconds: float


class ClosedLoop(NamedTuple):
    """What the whole run knows about a closed-loop client, as far as it matters for one time window."""

    client: str
    rate: float  # its requests per second when the service is at its best
    read_share: float
    end: float  # when it stopped, or else the end of the run
    uncorrected: list[Span]  # when it waited for an ordinary first election
    outages: list[Span]  # when it could neither write nor read; they are in order, and do not overlap
    final: list[Sent]  # its last write and its last read in the whole run
    before: list[Sent]  # its last request before the window, if there is one
    after: list[Sent]  # its next write and read after the window, and its next successful ones


def closed_loops(run: Recording, start: float, end: float) -> list[ClosedLoop]:
    """Returns the clients whose requests are corrected. A run without faults and client outages has none."""
    window = stored_window(run) or {}
    if "closed_loops" in window:
        loops = [_from_json(fields) for fields in window["closed_loops"]]
    elif "skipped" in window:  # An excerpt from groupkit 2.3 has its own estimate.
        loops = []
    else:
        loops = list(_of_whole_run(run, start, end))
    return [_with_neighbours(run, loop, start, end) for loop in loops]


def sent_between(run: Recording, client: str, start: float, end: float) -> list[Sent]:
    """Returns the requests that a client submitted from ``start`` to ``end``, inclusive."""
    return list(_sent_at(run, client, positions_between(requests_of(run).logs[client].requests, start, end)))


def estimate_for(run: Recording, excerpt: Recording) -> dict[str, Any]:
    """Returns the item of ``meta["window"]`` from which an excerpt of ``run`` computes its estimate."""
    window = stored_window(run) or {}
    if "skipped" in window:
        return {"skipped": window["skipped"]}
    return {"closed_loops": [_as_lists(loop) for loop in closed_loops(run, excerpt.start, excerpt.end)]}


def _as_lists(value: Any) -> Any:
    """Replaces tuples with lists, so that ``meta`` is the same before and after saving."""
    return [_as_lists(item) for item in value] if isinstance(value, (tuple, list)) else value


def _from_json(fields: list[Any]) -> ClosedLoop:
    loop = ClosedLoop(*fields)
    final, before, after = ([Sent(*one) for one in stored] for stored in (loop.final, loop.before, loop.after))
    return loop._replace(final=final, before=before, after=after)


def _of_whole_run(run: Recording, start: float, end: float) -> Iterator[ClosedLoop]:
    reader = requests_of(run)
    names = [client.name for client in reader.clients.values() if client.is_closed_loop]
    if not names or not (seen_in(run.recorder).faults or counted_waits(run, run.start, run.end)):
        return

    # A client that has never succeeded takes the latency of the slowest client that has.
    default_latency = max((log.fastest for log in reader.logs.values() if log.fastest is not None), default=0.0)
    for name in names:
        log = reader.logs[name]
        pause = log.pause()  # An excerpt from before groupkit 2.3 may not show it.
        if not log.requests or pause is None:
            continue
        interval = pause + (default_latency if log.fastest is None else log.fastest)
        # Even if the client is stopped immediately, its last request keeps the weight of one request.
        stopped = min(max(log.stopped, log.requests[-1].submitted + interval), run.end)
        if stopped < start:
            continue

        inside = positions_between(log.requests, start, end)
        since = log.requests[inside.start - 1].submitted if inside.start else start
        until = log.requests[inside.stop].submitted if inside.stop < len(log.requests) else run.end
        uncorrected, outages = _waits_of(run, name, since, until)
        read_share = log.read_count / len(log.requests)
        final = list(_sent_at(run, name, log.last_positions.values()))
        yield ClosedLoop(name, 1 / interval, read_share, stopped, uncorrected, outages, final, before=[], after=[])


def _waits_of(run: Recording, client: str, start: float, end: float) -> tuple[list[Span], list[Span]]:
    """Returns the fields ``uncorrected`` and ``outages`` of a client's ``ClosedLoop``."""
    uncorrected, outages = [], outages_since(run, start, end)
    for wait in client_outages_since(run, start, end):
        if wait.client != client:
            continue
        if is_for_ordinary_election(run, wait):
            uncorrected.append((wait.start, wait.end))
        # An unexplained wait may concern only one request. But a peer answers no request while it writes to its disk.
        elif wait.reason != "unknown" or _had_slow_disk(run, wait):
            outages.append(wait)
    bands = union([Band("", outage.start, outage.end) for outage in outages])
    return uncorrected, [(band.start, band.end) for band in bands]


def _had_slow_disk(run: Recording, wait: Outage) -> bool:
    faults = fault_history_of(run).by_number
    return any(faults[number].verb == "slow_disk" for number in wait.faults)


def _with_neighbours(run: Recording, loop: ClosedLoop, start: float, end: float) -> ClosedLoop:
    """Sets ``before`` and ``after`` for a window of ``run``."""
    requests = requests_of(run).logs[loop.client].requests
    inside = positions_between(requests, start, end)
    before = list(_sent_at(run, loop.client, [inside.start - 1])) if inside.start else loop.before
    later = chain(_sent_at(run, loop.client, range(inside.stop, len(requests))), loop.after)
    return loop._replace(before=before, after=_first_of_each_kind(later, loop.read_share))


def _first_of_each_kind(requests: Iterable[Sent], read_share: float) -> list[Sent]:
    """Returns the first write and the first read, and the first successful ones, in their order."""
    shares = {True: read_share, False: 1 - read_share}
    awaiting_success = {is_read for is_read, share in shares.items() if share}
    found: list[Sent] = []
    for request in requests:
        is_first = all(other.is_read != request.is_read for other in found)
        is_first_success = request.outcome == "succeeded" and request.is_read in awaiting_success
        if is_first or is_first_success:
            found.append(request)
        if is_first_success:
            awaiting_success.remove(request.is_read)
        if not awaiting_success:
            break
    return found


def _sent_at(run: Recording, client: str, positions: Iterable[int]) -> Iterator[Sent]:
    requests, corrections = requests_of(run).logs[client].requests, corrections_of(run)
    for position in positions:
        request = requests[position]
        result = corrections.get(request.key) or request.result()
        yield Sent(request.submitted, min(request.released, run.end), request.peer, request.is_read, *result)
