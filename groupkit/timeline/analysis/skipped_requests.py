"""Estimates the requests that a stuck closed-loop client did not send, for the shares and percentiles of a summary.

A *closed-loop* client waits for each response, so it sends almost nothing during an outage. Its own requests therefore
hide the outage, which is known as *coordinated omission*. The correction is that of HdrHistogram: a request that waited
W also stands for requests with the same outcome that waited W - interval, W - 2 * interval and so on, for as long as a
whole interval remains. A client's *interval* is its ``every`` plus its usual latency.

Only requests in one of the client's ``counted_waits`` are corrected, so a calm run keeps its figures. An excerpt stores
the whole run's estimate in ``meta["window"]["skipped"]``, because the stuck request may lie before the excerpt.
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from operator import attrgetter
from typing import Final, NamedTuple

from groupkit.timeline.analysis.counted_waits import counted_waits
from groupkit.timeline.analysis.outages import Outage
from groupkit.timeline.analysis.request_outcomes import ClientLog, Key, Result, corrections_of, requests_of
from groupkit.timeline.analysis.stored_outages import stored_window
from groupkit.timeline.recording import Recording

STEP_DIGITS: Final = 6  # A number of intervals is rounded to this many digits, so that 0.3 / 0.1 is 3 intervals.


class Skipped(NamedTuple):
    """The ``number`` requests that ``client`` would have sent to ``peer``, one in each ``interval`` from ``start`` on.

    They are not listed one by one, because a short interval and a long outage make millions of them.
    """

    client: str
    peer: str
    start: float
    interval: float
    number: int
    latency: float | None  # That of the first, or None if none succeeds. Each further one waits an interval less.
    read_share: float  # The share of the client's requests that are reads.

    def between(self, start: float, end: float) -> Skipped:
        """Returns those that were due from ``start`` to ``end``, inclusive. Their ``number`` can be 0."""
        first = max(0, math.ceil(_intervals_in(start - self.start, self.interval)))
        last = min(self.number - 1, math.floor(_intervals_in(end - self.start, self.interval)))
        shift = first * self.interval
        latency = None if self.latency is None else self.latency - shift
        return self._replace(start=self.start + shift, number=max(0, last - first + 1), latency=latency)


def _intervals_in(seconds: float, interval: float) -> float:
    return round(seconds / interval, STEP_DIGITS)


def skipped_requests(run: Recording, start: float, end: float) -> list[Skipped]:
    """Returns the requests that closed-loop clients would have sent from ``start`` to ``end``, if not stuck."""
    window = stored_window(run)
    if window is not None and "skipped" in window:
        found = [Skipped(*fields) for fields in window["skipped"]]
    else:
        found = list(_estimated(run, start, end))
    clipped = (skipped.between(start, end) for skipped in found)
    return [skipped for skipped in clipped if skipped.number]


def closed_loop_waits(run: Recording, start: float, end: float) -> list[Outage]:
    """Returns those of the ``counted_waits`` whose client is a closed loop."""
    names = {client.name for client in requests_of(run).clients.values() if client.is_closed_loop}
    return [wait for wait in counted_waits(run, start, end) if wait.client in names] if names else []


def _estimated(run: Recording, start: float, end: float) -> Iterator[Skipped]:
    waits = closed_loop_waits(run, start, end)
    if not waits:
        return
    logs, corrections = requests_of(run).logs, corrections_of(run)
    for name in dict.fromkeys(wait.client for wait in waits):
        log = logs[name]
        pause = log.pause()
        if pause is not None:
            interval = pause + _usual_latency(log, list(logs.values()))
            for wait in waits:
                if wait.client == name:
                    yield from _skipped_in(wait, log, interval, corrections, run.end)


def _usual_latency(log: ClientLog, all_logs: Sequence[ClientLog]) -> float:
    """Returns a client's median latency. A client that has never succeeded takes the highest one of all clients.

    Writes and reads have a median each, and the higher one is used. Otherwise, fast reads would make each ordinary
    write look like several skipped requests.
    """
    medians = log.median_latencies() or [median for other in all_logs for median in other.median_latencies()]
    return max(medians, default=0.0)


def _skipped_in(
    wait: Outage, log: ClientLog, interval: float, corrections: dict[Key, Result], now: float
) -> Iterator[Skipped]:
    """Yields what the client has skipped behind each request of one wait, until the client was stopped."""
    time = attrgetter("submitted")
    first, last = bisect_left(log.requests, wait.start, key=time), bisect_right(log.requests, wait.end, key=time)
    for request in log.requests[first:last]:
        waited = min(request.released, now) - request.submitted
        number = math.floor(_intervals_in(waited, interval)) - 1
        if number > 0:
            outcome, seconds = corrections.get(request.key) or request.result()
            latency = seconds - interval if outcome == "succeeded" else None
            start, read_share = request.submitted + interval, log.read_count / len(log.requests)
            skipped = Skipped(wait.client, request.peer, start, interval, number, latency, read_share)
            yield skipped.between(start, min(log.stopped, now))
