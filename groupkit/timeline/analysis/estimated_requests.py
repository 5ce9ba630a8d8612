"""Estimates what a request would have met at each point in time, for the shares and percentiles of a summary.

A *closed-loop* client waits for each response, so it sends few requests while the service is slow, and many while they
fail immediately. Its own requests therefore misrepresent the run, which is known as *coordinated omission*. To correct
this, each request stands for the time until the client's next request. A request made in that time has the same
outcome, and is answered with the next success, but never more slowly than this one.

If the client both writes and reads, that time also needs an estimate for the other kind of request. In an outage, both
kinds share the outcome. Otherwise the next request of the other kind decides, because a slow write does not show that
a read would have been slow.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from operator import itemgetter
from typing import NamedTuple

from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.closed_loops import ClosedLoop, Sent, Span, sent_between
from groupkit.timeline.analysis.request_outcomes import Outcome, Result
from groupkit.timeline.analysis.stored_outages import stored_window
from groupkit.timeline.recording import Recording


class Stream(NamedTuple):
    """Requests that are made from ``start`` to ``end``, at a steady ``rate`` per second, and share an outcome.

    A successful request that is made at the time t has the latency ``min(answered - t, seconds)``. If the requests are
    unresolved, ``seconds`` is the age of the real request that they are derived from.
    """

    outcome: Outcome
    start: float
    end: float
    rate: float
    answered: float
    seconds: float


# The client, the peer, whether it is a read, and either a stream or a real request that counts once.
type Estimate = tuple[str, str, bool, Stream | Result]


def estimated_requests(run: Recording, loop: ClosedLoop) -> Iterator[Estimate]:
    """Yields what replaces the real requests of a closed-loop client in ``run``, from the last one to the first."""
    inside = sent_between(run, loop.client, run.start, run.end)
    # Without a request that was sent or pending in an excerpt, there is nothing to estimate from.
    before = [request for request in loop.before if inside or request.released > run.start]
    outlook = _Outlook(loop)
    for request in reversed(loop.after):
        outlook.move_back_over(request)

    for position, request in enumerate(reversed([*before, *inside])):
        is_at_end = outlook.next_time - request.submitted <= TIME_TOLERANCE  # It would have no weight at all.
        if is_at_end or _includes(loop.uncorrected, request.submitted):
            if position < len(inside):
                yield loop.client, request.peer, request.is_read, Result(request.outcome, request.seconds)
        elif run.start < outlook.next_time and request.submitted < run.end:
            start, end = max(request.submitted, run.start), min(outlook.next_time, run.end)
            for is_read, rate in outlook.rates:
                outcome, answered, seconds = outlook.fate_behind(request, is_read=is_read)
                yield loop.client, request.peer, is_read, Stream(outcome, start, end, rate, answered, seconds)
        outlook.move_back_over(request)


def _includes(spans: Sequence[Span], time: float) -> bool:
    return any(start <= time < end for start, end in spans)


class _Outlook:
    """What follows a request of a closed-loop client. It takes the client's requests from the last to the first."""

    def __init__(self, loop: ClosedLoop) -> None:
        shares = (True, loop.read_share), (False, 1 - loop.read_share)
        self.rates = [(is_read, loop.rate * share) for is_read, share in shares if share]
        self.next_time = loop.end  # when the next request was submitted
        self._outages = loop.outages
        # The keys of these two are the values of ``is_read``.
        self._next_request = {request.is_read: request for request in loop.final}  # or else the last of its kind
        self._next_latency: dict[bool, float] = {}  # of the next successful request

    def move_back_over(self, request: Sent) -> None:
        self.next_time = request.submitted
        self._next_request[request.is_read] = request
        if request.outcome == "succeeded":
            self._next_latency[request.is_read] = request.seconds

    def fate_behind(self, request: Sent, *, is_read: bool) -> tuple[Outcome, float, float]:
        """Returns ``outcome``, ``answered`` and ``seconds`` for the stream of one kind that ``request`` stands for."""
        next_latency = self._next_latency.get(is_read, request.seconds)
        if is_read == request.is_read:
            return request.outcome, self.next_time + next_latency, request.seconds
        if self._has_met_outage(request):
            return request.outcome, self.next_time + next_latency, max(request.seconds, next_latency)
        model = self._next_request[is_read]
        return model.outcome, self.next_time + model.seconds, model.seconds

    def _has_met_outage(self, request: Sent) -> bool:
        begun = bisect_left(self._outages, self.next_time, key=itemgetter(0))
        if not begun:
            return False
        _, end = self._outages[begun - 1]
        return end > request.submitted


def skipped_in_old_excerpt(run: Recording) -> Iterator[Estimate]:
    """Yields the estimate that groupkit 2.3 has stored in an excerpt. It adds to the real requests."""
    window = stored_window(run) or {}
    for client, peer, first, interval, number, latency, read_share in window.get("skipped", ()):
        outcome: Outcome = "failed" if latency is None else "succeeded"
        seconds = latency or 0.0
        start, end = max(first, run.start), min(first + number * interval, run.end)
        for is_read, share in (True, read_share), (False, 1 - read_share):
            if share and start < end:
                yield client, peer, is_read, Stream(outcome, start, end, share / interval, first + seconds, seconds)
