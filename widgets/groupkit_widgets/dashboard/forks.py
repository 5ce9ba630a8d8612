"""*Try another future*: the fork that a dashboard shows in place of its cluster, and the cell that makes it again.

The cell must give exactly the same run. It moves the clock only with ``advance``, by whole microseconds, while a click
comes at any time. So before a click takes effect, the fork moves on to exactly the float at which that ``advance`` will
end. This takes a microsecond at most.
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
from groupkit_widgets.dashboard.actions import CLOCK_ACTIONS, MACHINES, Actions, name_of

MICROSECOND = 1e-6
MOST_POINTS = 4000  # of the original's committed index


class ForkActions(Actions):
    """The actions in a fork. ``lines`` begins with the lines that make the fork and put it in the variable ``name``."""

    def __init__(self, cluster: Cluster, name: str, lines: list[str]) -> None:
        super().__init__()
        self.lines, self._name = lines, name
        self._mark_last_line(cluster)

    def _mark_last_line(self, network: Network) -> None:
        self._last_line_at = run_of(network).world.now
        self._last_line_counts = _event_and_call_counts(network)

    def do(self, network: Network, request: dict[str, Any]) -> str:
        """Carries out one action, and returns its lines. An action on the clock gets none: it changes no run."""
        if request["do"] in CLOCK_ACTIONS:
            self._carry_out(network, request)
            return ""
        lines = [*self._advance(network), self._carry_out(network, request)]
        self._mark_last_line(network)
        self.lines += lines
        return "\n".join(lines)

    def all_lines(self, network: Network, until: float = 0.0) -> list[str]:
        """Returns the lines that lead to the fork as it is now. If the time ``until`` is later, runs up to it first."""
        return [*self.lines, *self._advance(network, until)]

    def _advance(self, network: Network, until: float = 0.0) -> list[str]:
        """Moves on to a time that ``advance`` reaches from the last line. Returns the line for that, if any."""
        world = run_of(network).world
        seconds = _rounded_up(max(network.clock.now, until), since=self._last_line_at)
        time = self._last_line_at + seconds
        while world.next_time() <= time + SAME:
            world.run(time, 1000)
        world.now = max(world.now, time)
        if seconds or _event_and_call_counts(network) != self._last_line_counts:
            return [f"await {self._name}.clock.advance({seconds!r})"]
        return []


class ShownFork:
    """A running fork that begins at the virtual ``time`` which a page shows, without the later faults.

    It is a fork of ``earlier`` if there is one, and otherwise of ``original``, the cluster of the cells.
    """

    def __init__(self, original: Network, earlier: ShownFork | None, time: float) -> None:
        name = _unused_name() if earlier is None else earlier.name
        if earlier is None:
            source, source_name, lines = original, name_of(original), []
        else:
            source, source_name = earlier.cluster, name
            # The earlier fork must first repeat all commands of its source, or its timeline would lack them.
            lines = earlier.actions.all_lines(source, earlier.calls_end)
        now = source.clock.now
        end = _rounded_up(now)
        at = min(round(time + MICROSECOND, 6), now)  # the page shows rows up to ``time`` after rounding
        with outside_cells():
            self.cluster: Cluster = fork(source.timeline.until(end), at, without="all", pace=source.clock.pace)
        lines.append(f'{name} = fork({source_name}.timeline.until({end!r}), {at!r}, without="all")')
        self.name: str = name  # of the fork's variable in the cell
        self.calls_end: float = now  # up to this virtual time the fork repeats recorded commands
        self.actions: ForkActions = ForkActions(self.cluster, name, lines)
        self.original_index = _committed_index(original)  # drawn beside that of the fork
        self.cluster.clock.resume()

    def as_cell(self) -> str:
        """Returns a cell that makes this fork as it is now, and shows it."""
        lines, machine = self.actions.all_lines(self.cluster), self.cluster.recorder.meta.get("machine")
        names = [machine] if machine in MACHINES and any(f"{machine}." in line for line in lines) else []
        imports = [f"from groupkit import {', '.join([*names, 'fork'])}", "from groupkit_widgets import Dashboard"]
        return "\n".join([*imports, "", *lines, f"Dashboard({self.name})  # its clock is paused: press Resume"])

    def close(self) -> None:
        """Ends the fork."""
        run_of(self.cluster).end("the dashboard has left this fork")


def _rounded_up(time: float, since: float = 0.0) -> float:
    """Returns the fewest seconds, in whole microseconds, that lead from ``since`` to ``time`` or beyond."""
    seconds = round(time - since, 6)
    return seconds if since + seconds >= time else round(seconds + MICROSECOND, 6)


def _event_and_call_counts(network: Network) -> tuple[int, int]:
    """Returns how many events and calls there were so far. Both can grow while the time stays the same."""
    return run_of(network).world.events, len(network.recorder.inputs)


def _unused_name() -> str:
    """Returns "other", or "other2" and so on if the notebook has that variable: it may hold the original."""
    names = (f"other{number if number > 1 else ''}" for number in count(1))
    return next(name for name in names if name not in vars(sys.modules["__main__"]))


def _committed_index(network: Network) -> list[tuple[float, int]]:
    """Returns the committed index of the group as points (time, index). The last point is now."""
    times, indexes = present_of(network.recorder).group
    points = [(round(time, 6), index) for time, index in zip(times, indexes)]
    return [*points[:: len(points) // MOST_POINTS + 1], (round(network.clock.now, 6), indexes[-1])]
