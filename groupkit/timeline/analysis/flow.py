"""``Flow``: the moments at which the flow of commits changes. A single write is such a moment; a steady load has none.

Two rules find them, and both look only at the steps of the committed index near a moment:

- A *pause* is a long time between two commits, with few of about its length around it. Both of its ends are changes.
- The steps are cut into blocks. If the blocks before and after one have very different rates, the rate has changed
  where the line bends most.
"""

from __future__ import annotations

from itertools import pairwise
from typing import Final

from groupkit.timeline.analysis.steps import Steps

AROUND: Final = 24  # commits on each side with which a pause is compared
ALIKE: Final = 6  # so many pauses among them are the rhythm of a slow client
BLOCK: Final = 32  # steps, at least. With fewer, a client that writes at random times would seem to change its rate
FACTOR: Final = 2.5  # between two rates that differ


class Flow:
    """The changes in the flow of ``line``, which may grow. ``least``: the shortest pause and block, in seconds."""

    def __init__(self, line: Steps, least: float) -> None:
        self._line, self._least = line, least
        self._found: list[float] = []
        self._read = 0  # steps whose pauses are in ``_found``: later commits cannot change these
        self._blocks = [0]  # the first step of each of the newest blocks

    def changes(self, now: float, most: int | None = None) -> list[float]:
        """Returns the times of the changes up to ``now`` in order, or of about the newest ``most``."""
        steps = len(self._line.times)
        while self._read < steps - AROUND - 1:
            self._found += self._pause_after(self._read, now) + self._bend_before(self._read)
            self._read += 1
        newest = [time for step in range(self._read, steps) for time in self._pause_after(step, now)]
        return sorted({*self._found[-most if most else 0 :], *newest} - {now})

    def _pause_after(self, step: int, now: float) -> list[float]:
        """Returns both ends of the pause after a step, if there is one. The last one ends ``now``."""
        times = self._line.times
        start, end = times[step], times[step + 1] if step + 1 < len(times) else now
        if end - start <= self._least:
            return []
        around = pairwise(times[max(0, step - AROUND) : step + AROUND + 1])
        alike = sum(later - earlier >= (end - start) / 4 for earlier, later in around)
        return [start, end] if alike < ALIKE else []

    def _bend_before(self, step: int) -> list[float]:
        """Ends a block at this step if it is long enough. Returns where the rate has changed in the last three."""
        times, indexes = self._line
        if step - self._blocks[-1] < BLOCK or times[step] - times[self._blocks[-1]] < self._least:
            return []
        self._blocks = [*self._blocks[-3:], step]

        def rate(first: int, last: int) -> float:
            return (indexes[last] - indexes[first]) / (times[last] - times[first])

        rates = [rate(first, last) for first, last in pairwise(self._blocks)]
        if max(rates[0], rates[-1]) <= FACTOR * min(rates[0], rates[-1]):
            return []
        first, mean = self._blocks[0], rate(self._blocks[0], step)
        bend = max(
            range(first, step), key=lambda n: abs(indexes[n] - indexes[first] - mean * (times[n] - times[first]))
        )
        return [times[bend]]
