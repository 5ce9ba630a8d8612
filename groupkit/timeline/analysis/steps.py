"""``Steps``: a step function, used to represent an integer such as a commit index over time."""

from __future__ import annotations

import math
from bisect import bisect_right
from collections.abc import Iterable
from typing import NamedTuple


class Steps(NamedTuple):
    """A step function, in which ``values[i]`` applies from ``times[i]`` until ``times[i + 1]``.

    The times are in virtual seconds, and are strictly increasing.
    """

    times: list[float]
    values: list[int]

    def at(self, time: float) -> int:
        """Returns the value at ``time``; 0 before the line begins."""
        position = bisect_right(self.times, time)
        return self.values[position - 1] if position else 0

    def at_each(self, times: Iterable[float]) -> list[int]:
        """Returns the value at each of ``times``, which must not be before the line begins."""
        return [self.values[bisect_right(self.times, time) - 1] for time in times]

    def between(self, start: float, end: float) -> Steps:
        """Returns a copy of the line from ``start`` to ``end``."""
        start = max(start, self.times[0])
        first, last = bisect_right(self.times, start), bisect_right(self.times, end)
        return Steps([start, *self.times[first:last]], [self.at(start), *self.values[first:last]])

    def put(self, time: float, value: int) -> None:
        """Adds a step to ``value`` at ``time``.

        If there are several changes at the same time, only the last is kept. The exception is a decrease followed by an
        increase. The decrease is then kept, and the increase is moved to the next larger float.
        """
        times, values = self.times, self.values
        if values[-1] == value:
            return
        if time > times[-1]:
            times.append(time)
            values.append(value)
        elif len(values) > 1 and values[-1] < values[-2] and value > values[-1]:
            times.append(math.nextafter(times[-1], math.inf))
            values.append(value)
        else:
            values[-1] = value
            if len(values) > 1 and values[-2] == value:
                del times[-1], values[-1]
