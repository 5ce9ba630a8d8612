"""Draws the commit index chart: the group's commit index, any conflicting histories, and lost writes.

``histories.py`` works out what there is to show: the group's history, the *branches* of peers that have committed
different entries, and the parts of each that were lost. This module draws their lines and assembles the lane. A line
has the colour of its leader's term, and is grey while there is no leader. Where two histories compete, the one that is
lost is dashed.

Two orders matter in ``commit_lane``:

- The order in which shapes are *created* decides which labels fit. Lines, arrows and labels reserve space on the
  ``Canvas``, and a label that finds no free space is omitted. Lines and arrows are therefore created first, then the
  labels in order of importance, and finally the grid.
- The order of the shapes in the ``Layers`` decides which are drawn on top.

Lengths are in pixels. Pickled matplotlib figures refer to ``GroupLine`` and ``index_range`` in this module, so do not
rename or move them.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import groupby
from typing import Final

from groupkit.pictures.figure.canvas import NO_LEADER, Canvas
from groupkit.pictures.figure.fall_marks import arrow, fall_labels, wedge
from groupkit.pictures.figure.histories import Histories, History, find_histories
from groupkit.pictures.figure.history_labels import history_labels
from groupkit.pictures.figure.lags import lag_shapes
from groupkit.pictures.figure.layers import Layers
from groupkit.pictures.figure.line_marks import closeup_number, last_index, original_label, rate_label, violation_mark
from groupkit.pictures.figure.rows import shown
from groupkit.pictures.figure.styles import ends
from groupkit.pictures.shapes import Area, Line, Shape, rectangle
from groupkit.timeline.content.bars.bar import Bar
from groupkit.timeline.content.chart import Commits, Content
from groupkit.timeline.content.findings import Rate

LINE_WIDTH: Final = 2.5  # For the group's line, and for solid branches.
DASHED_BRANCH_WIDTH: Final = 1.7
ORIGINAL_WIDTH: Final = 1.4  # For the line of the original run in a fork.
SLOW_OPACITY: Final = 0.1  # For the shading behind a period of slow commits.

# The range of the y axis
MIN_INDEX_SPAN: Final = 3
INDEX_MARGIN: Final = 0.07  # The margin above and below the lines, as a fraction of their span.
MAX_LAG_FACTOR: Final = 3  # Lagging peers may stretch the range to this many times its span,
SMALL_INDEX_SPAN: Final = 12  # or to this many indexes, whichever is larger.
JUST_BEFORE: Final = 1e-5  # In seconds. A line is sampled this long before a drop to get its old index.


class GroupLine(Line):
    """A piece of the group's commit index line."""


def commit_lane(
    content: Content,
    canvas: Canvas,
    *,
    violations: Sequence[Bar],
    total: bool,
    rates: Sequence[Rate],
    badges: Sequence[tuple[int, float]],
    narrowing: float = 1.0,
) -> Layers:
    """Returns the shapes of the commit index chart. This reserves space on ``canvas``, so each call needs a new one.

    ``violations`` are marked on the group's line. If ``total`` is true, the final index is written at the end of that
    line. ``rates`` are the commit rates that the headline compares: the usual rate, followed by the slow ones.
    ``badges`` has a ``(number, x)`` pair for each close-up to be marked. For ``narrowing``, see ``lag_shapes``.
    """
    histories = find_histories(canvas, content.leaders)
    falls = [fall for fall in canvas.commits.falls if canvas.start <= fall.time <= canvas.end]
    original = _original_indexes(canvas)

    # Labels may overlap areas, so areas reserve no space.
    wedges = [wedge(canvas, histories, part) for part in histories.lost_parts]
    tints = [_slow_tint(canvas, rate) for rate in rates[1:]]

    # Lines and arrows are always drawn.
    original_line = _original_line(canvas, original)
    branch_lines = _branch_lines(canvas, histories)
    group_line = _group_line(canvas, histories)
    marks: list[Shape] = []
    for fall in falls:
        marks += arrow(canvas, fall)

    # Labels are positioned in this order, so earlier ones have priority.
    if total:
        marks += last_index(canvas, group_line[-1].colour)
    for number, x in badges:
        marks += closeup_number(canvas, number, x, falls)
    marks += fall_labels(canvas, falls)
    for violation in violations:
        marks += violation_mark(canvas, violation)
    for rate in rates:
        marks += rate_label(canvas, histories.group, rate)
    marks += history_labels(canvas, histories)
    marks += original_label(canvas, original)

    # Lagging peers use the remaining space. The grid comes last, because it leaves a gap for each label.
    _reserve_edges(canvas, content.outages)
    lags, lag_labels = lag_shapes(canvas, content.faults, list(histories.group.colours.values()), narrowing)
    grid = canvas.grid()

    return Layers(
        back=[*grid, *wedges, *tints, *original_line, *lags, *branch_lines],
        line=group_line,
        front=[*marks, *lag_labels],
    )


def _slow_tint(canvas: Canvas, slow: Rate) -> Area:
    left = canvas.time.clipped(slow.start)
    right = canvas.time.clipped(slow.end)
    return Area(rectangle(left, canvas.top, right, canvas.bottom), "amber", SLOW_OPACITY)


def _reserve_edges(canvas: Canvas, outages: Sequence[Bar]) -> None:
    """Prevents later labels from crossing the edges of the grey bands that mark outages."""
    for outage in shown(outages, canvas.time):
        for x in ends(outage, canvas.time):
            canvas.reserve_line([(x, canvas.top), (x, canvas.bottom)])


# -- lines


def _group_line(canvas: Canvas, histories: Histories) -> list[Line]:
    """Returns the pieces of the group's line. A lost part is dashed only where a rising branch competes with it."""
    contested: set[int] = set()
    for history in histories.branches.values():
        if history.rises:
            contested.update(history.columns)

    dashed = histories.lost_columns(histories.group) & contested
    return [GroupLine(*piece) for piece in _pieces(canvas, histories.group, LINE_WIDTH, dashed)]


def _branch_lines(canvas: Canvas, histories: Histories) -> list[Line]:
    """Returns the lines of the branches. A branch that loses writes or commits nothing is dashed throughout."""
    lines = []
    for history in histories.branches.values():
        if histories.lost_columns(history) or not history.rises:
            lines += _pieces(canvas, history, DASHED_BRANCH_WIDTH, dashed=set(history.columns))
        else:
            lines += _pieces(canvas, history, LINE_WIDTH, dashed=set())
    return lines


def _pieces(canvas: Canvas, history: History, width: float, dashed: set[int]) -> list[Line]:
    """Splits a history into lines of uniform colour and style, and reserves their space on the canvas.

    ``dashed`` is the set of columns in which the line is dashed.
    """

    def look(column: int) -> tuple[str, bool]:
        return history.colours[column], column in dashed

    pieces = []
    for (colour, is_dashed), alike in groupby(history.columns, look):
        columns = _with_joints(history, list(alike))
        points = canvas.curve(columns.start, [history.indexes[column] for column in columns])
        pieces.append(canvas.line(points, colour, width, is_dashed))
    return pieces


def _with_joints(history: History, columns: Sequence[int]) -> range:
    """Returns the columns of one piece of a line, extended so that there is no gap between adjacent pieces.

    The step between two pieces normally belongs to the later one. However, the step into an outage belongs to the
    earlier piece; otherwise the index would appear to rise without a leader.
    """
    first, last = columns[0], columns[-1]
    if first - 1 in history.columns and not _loses_leader_at(history, first):
        first -= 1
    if last + 1 in history.columns and _loses_leader_at(history, last + 1):
        last += 1
    return range(first, last + 1)


def _loses_leader_at(history: History, column: int) -> bool:
    return history.colours[column - 1] != NO_LEADER and history.colours[column] == NO_LEADER


def _original_indexes(canvas: Canvas) -> list[int]:
    """In a fork, returns the original run's commit index for each column, up to the end of that run.

    The list is empty if the run is not a fork, or if the original's line coincides with the group's.
    """
    line = canvas.commits.original
    if line is None:
        return []

    indexes = [line.at(time) for time in canvas.times if time <= line.times[-1]]
    if indexes == canvas.group[: len(indexes)]:
        return []
    return indexes


def _original_line(canvas: Canvas, indexes: Sequence[int]) -> list[Line]:
    if not indexes:
        return []
    return [canvas.line(canvas.curve(0, indexes), "idle", ORIGINAL_WIDTH, dashed=True)]


# -- the range of the y axis


def index_range(commits: Commits, start: float, end: float) -> tuple[float, float]:
    """Returns the lower and upper limits of the y axis for the time window from ``start`` to ``end``."""
    needed = _needed_indexes(commits, start, end)
    low, high = min(needed), max(needed)

    # Exclude peers that are far behind, because including them would make the group's line look flat.
    floor = high - max(SMALL_INDEX_SPAN, MAX_LAG_FACTOR * (high - low))
    for line in commits.peers.values():
        if line.at(start) >= floor:
            low = min(low, line.at(start))

    high = max(high, low + MIN_INDEX_SPAN)
    margin = (high - low) * INDEX_MARGIN
    return low - margin, high + margin


def _needed_indexes(commits: Commits, start: float, end: float) -> list[int]:
    """Returns the indexes that must be within the y axis: the extremes of the arrows and lines."""
    indexes = []

    # A line never goes down between two falls, so its extremes are at the ends of the window and on either side of each
    # fall.
    times = [start, end]
    for fall in commits.falls:
        if start <= fall.time <= end:
            times.append(max(start, fall.time - JUST_BEFORE))
            indexes += [fall.before, fall.after]
    for line in commits.group, commits.original:
        if line is not None:
            indexes += [line.at(max(time, line.times[0])) for time in times]

    # A flat branch, such as that of a crashed peer, may be far away. Only branches that rise extend the range.
    for branch in commits.branches:
        if len(branch.line.values) > 1:
            indexes += branch.line.values
    return indexes
