"""Validates the time window that is passed to ``Timeline.between``, and clips it to the run."""

from __future__ import annotations

import math

from groupkit.internal.arguments import is_number
from groupkit.timeline.recording import Recording


def clipped(run: Recording, start: object, end: object) -> tuple[float, float]:
    """Returns the start and end of a window, clipped to ``run``. ``Timeline.between`` explains the arguments."""
    first = -math.inf if start is None else _time(start, "start")
    last = math.inf if end is None else _time(end, "end")
    if first > last:
        raise ValueError(f"the start {first:g} is after the end {last:g}: write between({last:g}, {first:g})")

    if first < 0 and last == math.inf:
        first += run.end
    return min(max(first, run.start), run.end), min(max(last, run.start), run.end)


def _time(value: object, name: str) -> float:
    if isinstance(value, tuple | list):
        raise TypeError(f"between takes two numbers, not {value!r}; for a pair, write between(*window)")
    if not is_number(value):
        raise TypeError(f"the {name} of between() must be a number of seconds or None, not {value!r}")
    if math.isnan(value):
        raise ValueError(f"the {name} of between() must be a number of seconds or None, not nan")
    return float(value)
