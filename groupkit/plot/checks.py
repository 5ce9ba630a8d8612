"""Validates the arguments of the plot functions, and derives a time range from ``start``, ``end`` and ``around``."""

from __future__ import annotations

import math
from typing import Any

from matplotlib.axes import Axes

from groupkit.internal.arguments import is_number
from groupkit.sim.places import Latencies
from groupkit.timeline.analysis.timers import election_timeouts
from groupkit.timeline.protocols import NO_ELECTIONS, attributes_of
from groupkit.timeline.timeline import Timeline


def check_run(timeline: Any, ax: Any, needs: str = "", **moments: Any) -> None:
    """Validates the timeline, the axes and the time arguments (``moments``) of a plot.

    ``needs`` is the name of a node attribute that the plot requires. Raises ``ValueError`` if the run does not record
    it.
    """
    if not isinstance(timeline, Timeline):
        raise TypeError(f"timeline must be a Timeline, such as cluster.timeline, not {timeline!r}")
    check_axes(ax)
    for name, moment in moments.items():
        if moment is not None and not is_number(moment):
            raise TypeError(f"{name} must be a number of virtual seconds, not {moment!r}")
        if moment is not None and moment != moment:  # NaN
            raise ValueError(f"{name} must be a finite number of virtual seconds, not {moment!r}")
    if needs and needs not in attributes_of(timeline.recorder):
        if needs == "election":
            raise ValueError(NO_ELECTIONS)
        raise ValueError(
            f"this plot needs the node attribute `{needs}`, which this run does not have; plot.spacetime(timeline) "
            "works for any run"
        )


def check_axes(ax: Any) -> None:
    """Raises ``TypeError`` unless ``ax`` is a matplotlib ``Axes`` or None."""
    if ax is not None and not isinstance(ax, Axes):
        raise TypeError(f"ax must be a matplotlib Axes, such as plt.figure().subplots(), not {ax!r}")


def check_scale(scale: Any) -> None:
    """Raises an error unless ``scale`` is a finite number."""
    if not is_number(scale):
        raise TypeError(f"scale must be a number to multiply the values by, not {scale!r}")
    if not math.isfinite(scale):
        raise ValueError(f"scale must be a finite number to multiply the values by, not {scale!r}")


def window(
    timeline: Timeline, start: float | None, end: float | None, around: float | None
) -> tuple[float | None, float | None]:
    """Returns ``start`` and ``end``. If ``around`` is given, returns a range around it that can hold an election."""
    if around is None:
        return start, end
    if start is not None or end is not None:
        raise ValueError(f"pass either around={around:g} or start and end, not both")
    if not timeline.start <= around <= timeline.end + 0.001:  # a violation ends a run, and reports round its time
        run = f"{timeline.start:g} to {timeline.end:g} s"
        raise ValueError(f"around={around:g} is outside the run, which goes from {run}")
    _, highest_latency = Latencies.from_meta(timeline.meta).extremes()
    longest = max(election_timeouts(timeline.meta), default=20 * (highest_latency or 0.01))
    return max(timeline.start, around - longest / 2), min(timeline.end, around + longest * 2)


def limits(timeline: Timeline, start: float | None, end: float | None) -> tuple[float, float]:
    """Returns the time limits of a plot, in virtual seconds. ``start`` and ``end`` default to those of the run."""
    first = timeline.start if start is None else float(start)
    last = timeline.end if end is None else float(end)
    if not (math.isfinite(first) and math.isfinite(last)):
        raise ValueError(f"start and end must be finite numbers of seconds, not start={start!r}, end={end!r}")
    if last < first or (last == first and end is not None):
        raise ValueError(
            f"the window from {first:g} s to {last:g} s is empty: start must be before end, and the run goes from "
            f"{timeline.start:g} s to {timeline.end:g} s"
        )
    if last == first:
        last = first + 1.0  # avoids a zero-width axis, for example if the run has not started
    return first, last
