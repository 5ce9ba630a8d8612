"""Finds the histories that the plot of the committed index shows, who led them, and which parts of them were lost.

A *history* is the committed index of one log over time. The group has one. After a split brain there are further ones:
a *branch* is the history of peers that have committed other entries than the group (``analysis/branches.py``).

Each history is sampled once for each *column* of pixels of a ``Canvas``. So the result holds for one size and one zoom,
and a branch that is too small to be seen is not in it. Nothing here makes a shape, or changes the canvas.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from groupkit.internal.colours import colour_of_leader
from groupkit.pictures.figure.canvas import NO_LEADER, Canvas
from groupkit.timeline.analysis.branches import Branch
from groupkit.timeline.analysis.steps import Steps
from groupkit.timeline.content.bars.bar import LEADS, MINORITY, Bar
from groupkit.timeline.content.chart import Commits, Fall

MIN_BRANCH_COLUMNS: Final = 8  # A shorter branch is left out.
ROUNDING: Final = 1e-6  # Seconds. A column that is so little before a loss counts as the moment of the loss.


@dataclass(frozen=True, eq=False)
class History:
    """The committed index of one log. Both dicts have exactly the ``columns`` as their keys, in order."""

    columns: range  # Never empty. The history of the group has all columns of the canvas.
    indexes: dict[int, int]
    colours: dict[int, str]  # The colour of the leader's term, or ``NO_LEADER``.

    @property
    def first_index(self) -> int:
        """The committed index at the left end."""
        return self.indexes[self.columns[0]]

    @property
    def last_index(self) -> int:
        """The committed index at the right end."""
        return self.indexes[self.columns[-1]]

    @property
    def rises(self) -> bool:
        """Whether anything is committed in this history. Otherwise its peers only keep their old entries."""
        return self.first_index < self.last_index


class LostPart(NamedTuple):
    """The ``columns`` in which a ``history`` had the acknowledged writes that ``fall`` has lost. Never empty."""

    fall: Fall
    history: History
    columns: range


class Histories(NamedTuple):
    """All histories that can be seen on a canvas."""

    group: History
    branches: dict[Branch, History]
    lost_parts: list[LostPart]

    def lost_columns(self, history: History) -> set[int]:
        """Returns the columns in which a history has writes that are lost later."""
        columns: set[int] = set()
        for part in self.lost_parts:
            if part.history is history:
                columns.update(part.columns)
        return columns

    def is_lost(self, history: History, columns: Sequence[int]) -> bool:
        """Whether a history has writes that are lost later, in at least one of these columns."""
        return not self.lost_columns(history).isdisjoint(columns)


def find_histories(canvas: Canvas, leaders: Sequence[Bar] | None) -> Histories:
    """Returns the histories on a canvas. ``leaders`` is None if the protocol has no leaders."""
    group = _group_history(canvas, leaders)

    branches = {}
    for branch in canvas.commits.branches:
        history = _branch_history(canvas, leaders or (), branch)
        if history is not None:
            branches[branch] = history

    lost_parts = []
    for fall in canvas.commits.falls:
        # A loss after the right edge counts, too: the writes that it takes may be in the picture.
        if fall.lost and fall.time >= canvas.start:
            part = _lost_part(canvas, fall, group, branches)
            if part is not None:
                lost_parts.append(part)

    return Histories(group, branches, lost_parts)


def branch_of(commits: Commits, peer: str, time: float) -> Branch | None:
    """Returns the branch that a peer holds at this time, or None if it holds the history of the group."""
    for branch in commits.branches:
        if branch.start <= time and peer in branch.peers_at(time):
            return branch
    return None


# -- indexes and colours


def _group_history(canvas: Canvas, leaders: Sequence[Bar] | None) -> History:
    columns = range(len(canvas.times))
    if leaders is None:  # Grey would suggest an outage, but this protocol needs no leader.
        colours = dict.fromkeys(columns, colour_of_leader(None))
    else:
        with_majority = [bar for bar in leaders if bar.style == LEADS]
        colours = _colours(canvas, columns, with_majority, canvas.commits.group, branch=None)
    return History(columns, dict(enumerate(canvas.group)), colours)


def _branch_history(canvas: Canvas, leaders: Sequence[Bar], branch: Branch) -> History | None:
    """Returns the history of a branch, or None if it is too short to be seen, or above or below the plot."""
    columns = range(canvas.column(branch.start), canvas.column(branch.end))
    if len(columns) < MIN_BRANCH_COLUMNS:
        return None

    times = canvas.times[columns.start : columns.stop]
    indexes = dict(zip(columns, branch.line.at_each(times)))
    if branch.moved and columns.start > 0:  # It parts from the line of the group in the picture, with a step up.
        indexes[columns.start] = branch.shared

    # A faulty protocol commits without a majority, so such a leader gives a branch its colour, too.
    in_office = [bar for bar in leaders if bar.style in (LEADS, MINORITY)]
    history = History(columns, indexes, _colours(canvas, columns, in_office, branch.line, branch))
    if history.last_index < canvas.index.low or history.first_index > canvas.index.high:
        return None
    return history


def _colours(
    canvas: Canvas, columns: range, leaders: Sequence[Bar], line: Steps, branch: Branch | None
) -> dict[int, str]:
    """Returns for each column the colour of the leader that holds ``branch``, or for None the history of the group.

    Of two such leaders, the one that has committed more gives the colour. A leader whose own index was not recorded
    counts with ``line``, the index of the history.
    """
    colours = dict.fromkeys(columns, NO_LEADER)
    highest = dict.fromkeys(columns, 0)  # The committed index of the leader that has given the colour.
    for bar in leaders:
        committed = canvas.commits.peers.get(bar.leader, line)
        for column in _columns_of(canvas, bar, within=columns):
            time = canvas.times[column]
            index = committed.at(time)
            if branch_of(canvas.commits, bar.leader, time) is branch and index >= highest[column]:
                highest[column] = index
                colours[column] = colour_of_leader(bar.colour or bar.term)
    return colours


def _columns_of(canvas: Canvas, bar: Bar, within: range) -> range:
    """Returns the columns that a bar covers. Only a bar that still lasts includes the moment of its end."""
    start = canvas.column(bar.start)
    stop = canvas.column(bar.end)
    if bar.lasts:
        stop += 1
    return range(max(within.start, start), min(within.stop, stop))


# -- lost writes


def _lost_part(canvas: Canvas, fall: Fall, group: History, branches: dict[Branch, History]) -> LostPart | None:
    """Returns where the writes were that ``fall`` has lost, or None if that is not in the picture."""
    history = _losing_history(canvas, fall, group, branches)
    if history is None:
        return None

    # Go back from the loss for as long as the history is above the last index that survives.
    stop = min(_column_of_loss(canvas, fall), history.columns.stop)
    start = stop
    while start - 1 in history.columns and history.indexes[start - 1] > fall.after:
        start -= 1

    if start == stop:
        return None
    return LostPart(fall, history, range(start, stop))


def _losing_history(canvas: Canvas, fall: Fall, group: History, branches: dict[Branch, History]) -> History | None:
    """Returns the history that had the lost writes. A fall has only its indexes, so the best match is taken.

    That is a branch which has reached exactly the last lost index; or else the group, if its line goes down; or else
    the branch that came nearest to that index.
    """

    def distance(branch: Branch) -> int:
        return abs(branch.line.at(fall.time) - fall.before)

    candidates = [branch for branch in branches if _may_have_lost(canvas, branch, fall)]
    nearest = min(candidates, key=distance, default=None)

    if nearest is not None and distance(nearest) == 0:
        return branches[nearest]
    if canvas.commits.group_falls():
        return group
    if nearest is not None:
        return branches[nearest]
    return None


def _may_have_lost(canvas: Canvas, branch: Branch, fall: Fall) -> bool:
    """Whether the writes that ``fall`` has lost can have been in this branch."""
    if branch.shared > fall.after:  # The first lost entry is one that it shares with the group.
        return False

    columns_before_loss = _column_of_loss(canvas, fall) - canvas.column(branch.start)
    if columns_before_loss <= 1:
        return False

    if fall.time > canvas.end:  # Its line may be cut at the right edge, so it is unknown how far it gets.
        return True
    return branch.line.at(fall.time) > fall.after


def _column_of_loss(canvas: Canvas, fall: Fall) -> int:
    return canvas.column(fall.time - ROUNDING)
