"""``Responses``: counts the successful requests of any interval, and averages their durations."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from typing import Literal, NamedTuple

RequestKind = Literal["write", "read", "request"]  # A "request" is one to a user-defined node.


class Latency(NamedTuple):
    """The ``mean`` duration, in seconds, of this many ``requests``."""

    requests: int
    mean: float


class Responses:
    """The successful requests of a run, in the order in which they finished."""

    def __init__(self) -> None:
        self._times: dict[RequestKind, list[float]] = defaultdict(list)
        self._starts: list[float] = []
        self._ends: list[float] = []
        self._total_seconds = [0.0]  # Item n is the total duration of the first n requests in ``_ends``.
        self._longest_seconds = 0.0

    def add(self, kind: RequestKind, start: float | None, end: float) -> None:
        """Adds a request. Without a ``start``, as for a weak read, it is counted but not averaged."""
        self._times[kind].append(end)
        if start is not None:
            self._starts.append(start)
            self._ends.append(end)
            self._total_seconds.append(self._total_seconds[-1] + end - start)
            self._longest_seconds = max(self._longest_seconds, end - start)

    def count(self, kind: RequestKind, start: float, end: float) -> int:
        """Returns how many requests of one kind succeeded from ``start`` to ``end``, inclusive."""
        times = self._times[kind]
        return max(0, bisect_right(times, end) - bisect_left(times, start))

    def latency(self, start: float, end: float) -> Latency:
        """Averages the requests that began at or after ``start``, and succeeded by ``end``."""
        first, last = bisect_left(self._ends, start), bisect_right(self._ends, end)
        # An older request can finish after newer ones, but not later than the longest duration after ``start``.
        last_older = min(last, bisect_right(self._ends, start + self._longest_seconds))
        older = [self._ends[n] - self._starts[n] for n in range(first, last_older) if self._starts[n] < start]
        requests = last - first - len(older)
        if requests <= 0:
            return Latency(0, 0.0)
        return Latency(requests, (self._total_seconds[last] - self._total_seconds[first] - sum(older)) / requests)
