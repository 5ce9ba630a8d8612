"""``RequestSample``: computes the counts, shares and percentiles of writes or of reads, for ``summary.py``."""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from dataclasses import dataclass, field
from typing import Final

import numpy as np

from groupkit.timeline.analysis.estimated_requests import Stream
from groupkit.timeline.analysis.request_outcomes import UNRESOLVED, Result

NANOSECONDS: Final = 10**9  # in a second
RANK_TOLERANCE: Final = 1e-12  # Shares that differ by less than this are equal but for rounding.


@dataclass(slots=True)
class RequestSample:
    """The requests of one kind. The counts cover those that were ``sent``, and all other figures those that count."""

    sent: list[Result] = field(default_factory=list)
    singles: list[Result] = field(default_factory=list)
    streams: list[Stream] = field(default_factory=list)

    def count(self, requests: Result | Stream) -> None:
        """Includes one real request, or a stream of estimated ones, in the shares and percentiles."""
        if isinstance(requests, Stream):
            self.streams.append(requests)
        else:
            self.singles.append(requests)

    def figures(self, within: float | None) -> dict[str, float]:
        """Returns the figures by the second part of their names, such as "count" for ``write_count``."""
        deadline = math.inf if within is None else within

        def is_judged(requests: Result | Stream) -> bool:
            return requests.outcome != "under way" or requests.seconds >= deadline

        successes = _Successes(self)
        others = [stream for stream in self.streams if stream.outcome != "succeeded" and is_judged(stream)]
        judged = sum(map(is_judged, self.singles)) + successes.in_streams(math.inf)
        judged += sum(stream.rate * (stream.end - stream.start) for stream in others)

        figures = {
            "count": len(self.sent),
            "pending": sum(result.outcome in UNRESOLVED for result in self.sent),
            "success": successes.total / judged if judged else math.nan,
            "p50": successes.percentile(50),
            "p99": successes.percentile(99),
        }
        if within is not None:
            figures["on_time"] = successes.up_to(round(within * NANOSECONDS, 3)) / judged if judged else math.nan
        return figures


class _Successes:
    """The latencies of the successful requests in a sample, in nanoseconds, so that equal latencies compare equal."""

    def __init__(self, sample: RequestSample) -> None:
        self._singles = sorted(_nanoseconds(seconds) for outcome, seconds in sample.singles if outcome == "succeeded")

        # A stream's latency is ``longest`` at first, and may then fall by a second each second, down to ``last``.
        streams = [stream for stream in sample.streams if stream.outcome == "succeeded"]
        self._rates = np.array([stream.rate for stream in streams])
        self._durations = np.array([stream.end - stream.start for stream in streams])
        self._longest = np.rint(np.array([stream.seconds for stream in streams]) * NANOSECONDS)
        self._last = np.rint(np.array([stream.answered - stream.end for stream in streams]) * NANOSECONDS)
        self.total = self.up_to(math.inf)

    def in_streams(self, nanoseconds: float) -> float:
        """Returns the number of estimated successes with at most this latency."""
        final_seconds = np.clip((nanoseconds - self._last) / NANOSECONDS, 0, self._durations)
        seconds = np.where(self._longest <= nanoseconds, self._durations, final_seconds)
        return float((self._rates * seconds).sum())

    def up_to(self, nanoseconds: float) -> float:
        """Returns the number of all successes with at most this latency."""
        return bisect_right(self._singles, nanoseconds) + self.in_streams(nanoseconds)

    def percentile(self, percent: int) -> float:
        """Returns a percentile in seconds, by nearest rank."""
        if not self.total:
            return math.nan
        longest = max([*self._singles[-1:], int(self._longest.max(initial=0))])
        rank = self.total * (percent / 100 - RANK_TOLERANCE)
        return bisect_left(range(longest), rank, key=self.up_to) / NANOSECONDS


def _nanoseconds(seconds: float) -> int:
    return round(seconds * NANOSECONDS)
