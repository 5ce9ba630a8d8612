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

    def add(self, kind: RequestKind, start: float | None, end: float) -> None:
        """Adds a request. Without a ``start``, as for a weak read, it is counted but not averaged."""
        self._times[kind].append(end)
        if start is not None:
            self._starts.append(start)
            self._ends.append(end)
            self._total_seconds.append(self._total_seconds[-1] + end - start)

    def count(self, kind: RequestKind, start: float, end: float) -> int:
        """Returns how many requests of one kind succeeded from ``start`` to ``end``, inclusive."""
        times = self._times[kind]
        return max(0, bisect_right(times, end) - bisect_left(times, start))

    def latency(self, start: float, end: float) -> Latency:
        """Averages the requests that succeeded by ``end``, from the first one that began at or after ``start``."""
        first, last = bisect_left(self._ends, start), bisect_right(self._ends, end)
        while first < last and self._starts[first] < start:
            first += 1
        if first >= last:
            return Latency(0, 0.0)
        return Latency(last - first, (self._total_seconds[last] - self._total_seconds[first]) / (last - first))
