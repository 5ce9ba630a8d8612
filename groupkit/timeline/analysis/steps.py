"""Indexes over time, as step lines."""

from __future__ import annotations

import math
from bisect import bisect_right
from collections.abc import Callable, Iterable, Sequence
from operator import attrgetter
from typing import TYPE_CHECKING, NamedTuple

from groupkit.timeline.analysis.state import PeerState, RunState

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row


class Steps(NamedTuple):
    """A step line: ``values[i]`` holds from ``times[i]`` (virtual seconds, strictly rising) until ``times[i + 1]``."""

    times: list[float]
    values: list[int]

    def at(self, time: float) -> int:
        """The value at ``time``; 0 before the first."""
        place = bisect_right(self.times, time)
        return self.values[place - 1] if place else 0

    def at_each(self, times: Iterable[float]) -> list[int]:
        """The value at each of ``times``, none of which is before the first."""
        return [self.values[bisect_right(self.times, time) - 1] for time in times]

    def between(self, start: float, end: float) -> Steps:
        """A copy of the line from ``start`` to ``end``."""
        start = max(start, self.times[0])
        first, last = bisect_right(self.times, start), bisect_right(self.times, end)
        return Steps([start, *self.times[first:last]], [self.at(start), *self.values[first:last]])

    def put(self, time: float, value: int) -> None:
        """Go to ``value`` at ``time``. Of several changes at one instant only the last is kept, but a step down is kept
        in any case: the change after it moves on by the smallest time there is."""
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


def committed_steps(rows: Iterable[Row], peers: Sequence[str], start: float = 0.0) -> dict[str, Steps]:
    """Each peer's committed index. A peer that is down keeps its last one; after its restart it begins again at 0."""
    return _steps(rows, peers, start, ("committed", "state"), attrgetter("committed"))


def log_steps(
    rows: Iterable[Row], peers: Sequence[str], start: float = 0.0, *, terms: bool = False
) -> dict[str, Steps]:
    """Each peer's last log index (``terms``: the term of that entry instead). A log is on the disk: it outlives a
    kill."""
    return _steps(rows, peers, start, ("log",), attrgetter("log.term" if terms else "log.last"))


def _steps(
    rows: Iterable[Row], peers: Sequence[str], start: float, kinds: tuple[str, ...], value: Callable[[PeerState], int]
) -> dict[str, Steps]:
    """What ``value`` gives for each peer over time; it changes only by rows of these ``kinds``."""
    lines = {peer: Steps([start], [0]) for peer in peers}
    state = RunState(peers)
    for row in rows:
        if row[1] in kinds and row[2] in lines:
            peer = state.peers[row[2]]
            peer.take(row)
            lines[row[2]].put(row[0], int(value(peer)))
    return lines
