"""``Window``: the part of a run that a figure shows."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from groupkit.sim.world import SAME
from groupkit.timeline.analysis.outages import Outage
from groupkit.timeline.analysis.stored_outages import stored_window, whole_run_end
from groupkit.timeline.recording import Recording


class Window(NamedTuple):
    """A run from ``start`` to ``end``, in virtual seconds. Always ``run.start <= start <= end <= run.end``."""

    run: Recording
    start: float
    end: float

    @classmethod
    def of(cls, run: Recording, start: float | None = None, end: float | None = None) -> Window:
        """Returns the window between these times, cut to the run. None stands for the run's own start or end."""
        if start is None:
            start = run.start
        if end is None:
            end = run.end
        end = max(run.start, min(float(end), run.end))
        start = min(max(float(start), run.start), end)
        return cls(run, start, end)

    @property
    def reaches_start(self) -> bool:
        """Whether the window begins where the recording begins."""
        return self.start <= self.run.start

    @property
    def reaches_end(self) -> bool:
        """Whether the window ends where the recording ends."""
        return self.end >= self.run.end

    @property
    def is_whole(self) -> bool:
        """Whether the window has the whole recording."""
        return self.reaches_start and self.reaches_end

    @property
    def inner_start(self) -> float:
        """A moment after ``start``, which leaves out what ends exactly there. The whole run's start is not moved."""
        is_cut = not self.reaches_start or (self.start > 0 and stored_window(self.run) is not None)
        return self.start + SAME if is_cut else self.start

    @property
    def inner_end(self) -> float:
        """A moment before ``end``, which leaves out what begins exactly there. The whole run's end is not moved."""
        return self.end if self.end >= whole_run_end(self.run) else self.end - SAME


def duration_of(outage: Outage) -> float:
    """Returns the whole length of an outage or a wait, also outside a window."""
    return outage.end - outage.start


def cost_of_outages(outages: Iterable[Outage], start: float, end: float) -> float:
    """Returns the seconds from ``start`` to ``end`` in these outages of the group. A harmless transfer has no cost."""
    overlaps = [min(outage.end, end) - max(outage.start, start) for outage in outages if not outage.is_harmless]
    return sum(seconds for seconds in overlaps if seconds > 0)
