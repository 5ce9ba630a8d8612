"""*Try another future*: the fork that a dashboard shows in place of its cluster, and the cell that makes it again.

The cell gives exactly the same run. It moves the clock only with ``advance``, by whole microseconds. So before a click
takes effect, the fork moves on to the very float at which that ``advance`` will end: by a microsecond at most.
"""

from __future__ import annotations

import sys
from itertools import count
from typing import Any

from groupkit import Cluster, Network, fork
from groupkit.cluster.network import run_of
from groupkit.runtime.notebook.cells import outside_cells
from groupkit.sim.world import SAME
from groupkit.timeline.analysis.present import present_of
from groupkit_widgets.dashboard.actions import MACHINES, OF_THE_CLOCK, Actions, name_of

MICROSECOND = 1e-6
MOST_POINTS = 4000  # of the original's committed index


class ForkActions(Actions):
    """The clicks in a fork. ``lines`` are those that have made it, with the fork in the variable ``name``."""

    def __init__(self, cluster: Cluster, name: str, lines: list[str]) -> None:
        super().__init__()
        self.lines, self._name = lines, name
        self._last, self._place = run_of(cluster).world.now, _place_of(cluster)

    def do(self, network: Network, asked: dict[str, Any]) -> str:
        """Carry out one action. Those of the clock get no line: they do not change the run."""
        if asked["do"] in OF_THE_CLOCK:
            self._carry_out(network, asked)
            return ""
        lines = [*self._advance(network), self._carry_out(network, asked)]
        self._last, self._place = run_of(network).world.now, _place_of(network)
        self.lines += lines
        return "\n".join(lines)

    def all_lines(self, network: Network, until: float = 0.0) -> list[str]:
        """The lines that lead to the fork as it is now. If the time ``until`` is later, it runs up to that first."""
        return [*self.lines, *self._advance(network, until)]

    def _advance(self, network: Network, until: float = 0.0) -> list[str]:
        """Move on to a time that ``advance`` reaches from the last line. Returns that line, if it is needed."""
        world = run_of(network).world
        pause = _rounded_up(max(network.clock.now, until), since=self._last)
        time = self._last + pause
        while world.next_time() <= time + SAME:
            world.run(time, 1000)
        world.now = max(world.now, time)
        return [f"await {self._name}.clock.advance({pause!r})"] if pause or _place_of(network) != self._place else []


class ShownFork:
    """A running fork at the virtual ``time`` that a page shows, without the later faults.

    It is a fork of ``earlier`` if there is one, and otherwise of ``original``, the cluster of the cells."""

    def __init__(self, original: Network, earlier: ShownFork | None, time: float) -> None:
        name = _unused_name() if earlier is None else earlier.name
        if earlier is None:
            source, source_name, lines = original, name_of(original), []
        else:
            source, source_name = earlier.cluster, name
            lines = earlier.actions.all_lines(source, earlier.calls_end)  # or it has not recorded all commands yet
        now = source.clock.now
        end = _rounded_up(now)
        at = min(round(time + MICROSECOND, 6), now)  # the page shows rows up to ``time`` after rounding
        with outside_cells():
            self.cluster: Cluster = fork(source.timeline.until(end), at, without="all", pace=source.clock.pace)
        lines.append(f'{name} = fork({source_name}.timeline.until({end!r}), {at!r}, without="all")')
        self.name: str = name
        self.calls_end: float = now  # recorded commands come until then
        self.actions: ForkActions = ForkActions(self.cluster, name, lines)
        self.original_index = _committed_index(original)
        self.cluster.clock.resume()

    def as_cell(self) -> str:
        """A cell that makes this fork as it is now, and shows it."""
        lines, machine = self.actions.all_lines(self.cluster), self.cluster.recorder.meta.get("machine")
        names = [machine] if machine in MACHINES and any(f"{machine}." in line for line in lines) else []
        imports = [f"from groupkit import {', '.join([*names, 'fork'])}", "from groupkit_widgets import Dashboard"]
        return "\n".join([*imports, "", *lines, f"Dashboard({self.name})  # its clock is paused: press Resume"])

    def close(self) -> None:
        """End the fork."""
        run_of(self.cluster).end("the dashboard has left this fork")


def _rounded_up(time: float, since: float = 0.0) -> float:
    """The fewest seconds, in whole microseconds, that lead from ``since`` to ``time`` or beyond."""
    seconds = round(time - since, 6)
    return seconds if since + seconds >= time else round(seconds + MICROSECOND, 6)


def _place_of(network: Network) -> tuple[int, int]:
    """How many events and calls there were so far."""
    return run_of(network).world.events, len(network.recorder.inputs)


def _unused_name() -> str:
    """``other``, unless the notebook has such a variable: it may be the original."""
    names = (f"other{number if number > 1 else ''}" for number in count(1))
    return next(name for name in names if name not in vars(sys.modules["__main__"]))


def _committed_index(network: Network) -> list[tuple[float, int]]:
    """The committed index of the group as (time, index). The last point is now."""
    times, indexes = present_of(network.recorder).group
    points = [(round(time, 6), index) for time, index in zip(times, indexes)]
    return [*points[:: len(points) // MOST_POINTS + 1], (round(network.clock.now, 6), indexes[-1])]
