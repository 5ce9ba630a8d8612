"""``RequestSample``: computes the counts, shares and percentiles of writes or of reads, for ``summary.py``."""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final

from groupkit.timeline.analysis.request_outcomes import UNRESOLVED, Result
from groupkit.timeline.analysis.skipped_requests import Skipped

NANOSECONDS: Final = 10**9  # in a second
WEIGHT_TOLERANCE: Final = 1e-9  # Sums of weights that differ by less than this are equal but for rounding.


@dataclass(slots=True)
class RequestSample:
    """The requests of one kind that were ``sent``, and those that stuck clients have ``skipped``.

    Each series of skipped requests has a weight, which is the share of its requests that are of this kind.
    """

    sent: list[Result] = field(default_factory=list)
    skipped: list[tuple[Skipped, float]] = field(default_factory=list)

    def figures(self, within: float | None) -> dict[str, float]:
        """Returns the figures by the second part of their names, such as "count" for ``write_count``."""
        deadline = math.inf if within is None else within
        too_young = sum(outcome == "under way" and age < deadline for outcome, age in self.sent)
        judged = len(self.sent) - too_young + sum(weight * skipped.number for skipped, weight in self.skipped)
        successes = _Successes(self)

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
    """The latencies of the successful requests in a sample.

    They are whole nanoseconds, so that a series of skipped requests is a ``range``, which takes no memory.
    """

    def __init__(self, sample: RequestSample) -> None:
        sent = sorted(_nanoseconds(seconds) for outcome, seconds in sample.sent if outcome == "succeeded")
        self._series: list[tuple[Sequence[int], float]] = [(sent, 1.0)]  # ascending latencies, and the weight of each
        for skipped, weight in sample.skipped:
            if skipped.latency is not None:
                longest, interval = _nanoseconds(skipped.latency), _nanoseconds(skipped.interval)
                descending = range(longest, longest - skipped.number * interval, -interval)
                self._series.append((descending[::-1], weight))
        self.total = sum(weight * len(latencies) for latencies, weight in self._series)

    def up_to(self, nanoseconds: float) -> float:
        """Returns the number of successes with at most this latency."""
        return sum(weight * bisect_right(latencies, nanoseconds) for latencies, weight in self._series)

    def percentile(self, percent: int) -> float:
        """Returns a percentile in seconds, by nearest rank. It is therefore one of the latencies of the sample."""
        if not self.total:
            return math.nan
        longest = max(latencies[-1] for latencies, _ in self._series if latencies)
        rank = self.total * percent / 100 - WEIGHT_TOLERANCE
        return bisect_left(range(longest), rank, key=self.up_to) / NANOSECONDS


def _nanoseconds(seconds: float) -> int:
    return round(seconds * NANOSECONDS)
