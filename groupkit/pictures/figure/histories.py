"""Works out which histories the commit index chart shows, who led them, and which parts of them were lost.

Here, a *history* is the commit index of one log over time. The group has one history, and a split brain creates more. A
*branch* is the history of peers whose committed entries conflict with the group's (see ``analysis/branches.py``).

Each history is sampled once per pixel *column* of a ``Canvas``. The result is therefore valid for only one size and
zoom level, and omits branches that are too small to see. This module creates no shapes and does not modify the canvas.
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

MIN_BRANCH_COLUMNS: Final = 8  # Branches that are shorter than this are omitted.
ROUNDING: Final = 1e-6  # In seconds. A column up to this long before a loss counts as the time of the loss.


@dataclass(frozen=True, eq=False)
class History:
    """The commit index of one log over time. The keys of both dicts are exactly ``columns``, in order."""

    columns: range  # Never empty. The group's history covers all columns of the canvas.
    indexes: dict[int, int]
    colours: dict[int, str]  # The colour of the leader's term, or ``NO_LEADER``.

    @property
    def first_index(self) -> int:
        """The commit index at the left end."""
        return self.indexes[self.columns[0]]

    @property
    def last_index(self) -> int:
        """The commit index at the right end."""
        return self.indexes[self.columns[-1]]

    @property
    def rises(self) -> bool:
        """Whether the commit index increases over these columns. If not, the peers are just keeping old entries."""
        return self.first_index < self.last_index


class LostPart(NamedTuple):
    """The ``columns`` in which ``history`` contained the acknowledged writes that were lost in ``fall``.

    ``columns`` is never empty.
    """

    fall: Fall
    history: History
    columns: range


class Histories(NamedTuple):
    """All the histories that are visible on a canvas."""

    group: History
    branches: dict[Branch, History]
    lost_parts: list[LostPart]

    def lost_columns(self, history: History) -> set[int]:
        """Returns the columns in which ``history`` contains writes that are later lost."""
        columns: set[int] = set()
        for part in self.lost_parts:
            if part.history is history:
                columns.update(part.columns)
        return columns

    def is_lost(self, history: History, columns: Sequence[int]) -> bool:
        """Whether, in at least one of ``columns``, ``history`` contains writes that are later lost."""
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
        # Include losses after the right edge, because the writes that they affect may be visible.
        if fall.lost and fall.time >= canvas.start:
            part = _lost_part(canvas, fall, group, branches)
            if part is not None:
                lost_parts.append(part)

    return Histories(group, branches, lost_parts)


def branch_of(commits: Commits, peer: str, time: float) -> Branch | None:
    """Returns the branch that ``peer`` is on at ``time``, or None if it is on the group's history."""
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
    """Returns the history of a branch, or None if it is too short to see, or lies above or below the chart."""
    columns = range(canvas.column(branch.start), canvas.column(branch.end))
    if len(columns) < MIN_BRANCH_COLUMNS:
        return None

    times = canvas.times[columns.start : columns.stop]
    indexes = dict(zip(columns, branch.line.at_each(times)))
    # The branch leaves the group's line within the chart, so begin with a step up from the shared index.
    if branch.moved and columns.start > 0:
        indexes[columns.start] = branch.shared

    # A buggy protocol can commit without a majority, so a leader that has none can also colour a branch.
    in_office = [bar for bar in leaders if bar.style in (LEADS, MINORITY)]
    history = History(columns, indexes, _colours(canvas, columns, in_office, branch.line, branch))
    if history.last_index < canvas.index.low or history.first_index > canvas.index.high:
        return None
    return history


def _colours(
    canvas: Canvas, columns: range, leaders: Sequence[Bar], line: Steps, branch: Branch | None
) -> dict[int, str]:
    """Returns, for each column, the colour of the leader on ``branch``. None stands for the group's history.

    If there are several such leaders, the one with the highest commit index determines the colour. For a leader whose
    own index was not recorded, ``line`` (the commit index of the history) is used instead.
    """
    colours = dict.fromkeys(columns, NO_LEADER)
    highest = dict.fromkeys(columns, 0)  # The commit index of the leader whose colour is currently used.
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
    """Returns the columns that a bar covers. The column at its end is included only if the bar is ongoing."""
    start = canvas.column(bar.start)
    stop = canvas.column(bar.end)
    if bar.lasts:
        stop += 1
    return range(max(within.start, start), min(within.stop, stop))


# -- lost writes


def _lost_part(canvas: Canvas, fall: Fall, group: History, branches: dict[Branch, History]) -> LostPart | None:
    """Returns the part of a history that held the writes lost in ``fall``, or None if that part is not visible."""
    history = _losing_history(canvas, fall, group, branches)
    if history is None:
        return None

    # Walk back from the loss for as long as the history is above the last surviving index.
    stop = min(_column_of_loss(canvas, fall), history.columns.stop)
    start = stop
    while start - 1 in history.columns and history.indexes[start - 1] > fall.after:
        start -= 1

    if start == stop:
        return None
    return LostPart(fall, history, range(start, stop))


def _losing_history(canvas: Canvas, fall: Fall, group: History, branches: dict[Branch, History]) -> History | None:
    """Returns the history that contained the lost writes, or None if there is no candidate.

    A ``Fall`` does not record its history, so this chooses the best match by index. In order of preference, that is:

    1. a branch that reached exactly the last lost index;
    2. the group's history, if its line ever drops;
    3. the branch that came closest to the last lost index.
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
    """Whether ``branch`` could have contained the writes that were lost in ``fall``."""
    if branch.shared > fall.after:  # The first lost entry is one that the branch shares with the group.
        return False

    columns_before_loss = _column_of_loss(canvas, fall) - canvas.column(branch.start)
    if columns_before_loss <= 1:
        return False

    # The branch's line may be cut off at the right edge, so we cannot tell how far it rises.
    if fall.time > canvas.end:
        return True
    return branch.line.at(fall.time) > fall.after


def _column_of_loss(canvas: Canvas, fall: Fall) -> int:
    return canvas.column(fall.time - ROUNDING)
