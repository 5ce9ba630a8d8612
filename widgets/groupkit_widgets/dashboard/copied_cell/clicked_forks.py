"""Writes the cell for a fork that a dashboard has created.

The cell first repeats the user's cluster, and then forks that copy as the dashboard did. The new fork therefore repeats
the same recorded calls, so only the clicks on it need lines of their own.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from groupkit import Network, fork
from groupkit_widgets.dashboard.copied_cell.call_lines import CallWriter
from groupkit_widgets.dashboard.copied_cell.script import Script
from groupkit_widgets.dashboard.copied_cell.snapshot import Point, Snapshot
from groupkit_widgets.dashboard.copied_cell.values import Code
from groupkit_widgets.dashboard.copied_cell.whole_run import script_of, upcoming_lines
from groupkit_widgets.dashboard.notebook_names import free_name


class Click(NamedTuple):
    """A click on a fork, and the positions of the inputs that it has recorded."""

    point: Point
    positions: range


class ClickedFork(NamedTuple):
    """How a fork was created, and what was done to it.

    Either it omits all faults from the time ``at`` on, or it omits the rows of its source's timeline that the code
    ``rows`` selects, such as ".faults().iloc[[0]]". It was paused at ``start``, after ``first_input`` inputs.
    """

    at: float
    rows: str
    start: Point
    first_input: int
    clicks: list[Click]


def cell_of_fork(network: Network, original: Snapshot, forks: Sequence[tuple[ClickedFork, Snapshot]]) -> str:
    """Returns the cell for ``network``, the last of some ``forks``. Each is a fork of the one before it."""
    script = script_of(original)
    if later_calls := upcoming_lines(script, original):  # The original is a fork too, and its fork inherits these.
        script.go_to(original.end)
        for call in later_calls:
            script.go_to(call.point)
            script.add_call(call)
    else:
        script.stop_at_end(original)

    variable = free_name("other")
    for clicked, run in forks:
        _add_fork(script, variable, clicked)
        _add_clicks(script, clicked, run)
    return script.as_cell(network)


def _add_fork(script: Script, variable: str, clicked: ClickedFork) -> None:
    timeline = f"{script.variable}.timeline"
    script.add(Code(""))
    if clicked.rows:
        rows = free_name("rows")
        script.add(Code(f"{rows} = {timeline}{clicked.rows}"))
        script.add(Code(f"{variable} = fork({timeline}, without={rows})", [fork]))
    else:
        script.add(Code(f"{variable} = fork({timeline}, {clicked.at!r}, without='all')", [fork]))
    script.variable, script.end = variable, clicked.start


def _add_clicks(script: Script, clicked: ClickedFork, run: Snapshot) -> None:
    writer, inputs_so_far = CallWriter(run, script.variable), clicked.first_input
    for click in clicked.clicks:
        script.go_to(click.point, has_due_calls=click.positions.start > inputs_so_far)
        for call in writer.lines(click.positions):
            script.add_call(call)
        inputs_so_far = click.positions.stop
    script.stop_at_end(run, has_due_calls=run.call_count > inputs_so_far)
