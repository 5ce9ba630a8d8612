"""The shapes of the plot: the committed index in the colours of its leaders, other histories, and lost writes.

``histories.py`` finds what there is to see: the history of the group, the *branches* of peers that have committed other
entries, and the parts of them that were lost. This file makes their lines, and puts the lane together. A line has the
colour of its leader's term, and is grey without a leader. Of two histories, the one that is lost is dashed.

Two orders matter, and ``commit_lane`` has both:

- The order of *making* decides which label gets room. Lines, arrows and labels reserve their room on the ``Canvas``,
  and a label that finds none is left out. So lines and arrows come first, then the labels by importance, then the grid.
- The order in the ``Layers`` decides what covers what.

Lengths are pixels. Pickled matplotlib figures refer to ``GroupLine`` and ``index_range`` in this module.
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
from groupkit.pictures.figure.looks import ends
from groupkit.pictures.figure.rows import shown
from groupkit.pictures.shapes import Area, Line, Shape, rectangle
from groupkit.timeline.content.bars.bar import Bar
from groupkit.timeline.content.chart import Commits, Content
from groupkit.timeline.content.findings import Rate

LINE_WIDTH: Final = 2.5  # Of the group, and of a branch that is solid.
DASHED_BRANCH_WIDTH: Final = 1.7
ORIGINAL_WIDTH: Final = 1.4  # Of the run that was forked.
SLOW_OPACITY: Final = 0.1  # Of the tint behind a period of slow commits.

# The range of the y axis
MIN_INDEX_SPAN: Final = 3
INDEX_MARGIN: Final = 0.07  # Above and below the lines, as a share of their span.
MAX_LAG_FACTOR: Final = 3  # Peers that are behind may stretch the range to so many times its span,
SMALL_INDEX_SPAN: Final = 12  # or to so many indexes, if that is more.
JUST_BEFORE: Final = 1e-5  # Seconds. So long before a fall, a line still has its old index.


class GroupLine(Line):
    """A piece of the line of the group."""


def commit_lane(
    content: Content,
    canvas: Canvas,
    *,
    violations: Sequence[Bar],
    total: bool,
    rates: Sequence[Rate],
    badges: Sequence[tuple[int, float]],
) -> Layers:
    """Returns the shapes of the plot. It fills the ``canvas``, so each call needs a new one.

    ``total`` says whether the last index is written. ``rates`` are those that the headline compares: the usual one, and
    then the slow ones. ``badges`` are the numbers of close-ups, each with its x.
    """
    histories = find_histories(canvas, content.leaders)
    falls = [fall for fall in canvas.commits.falls if canvas.start <= fall.time <= canvas.end]
    original = _original_indexes(canvas)

    # Areas take no room from labels.
    wedges = [wedge(canvas, histories, part) for part in histories.lost_parts]
    tints = [_slow_tint(canvas, rate) for rate in rates[1:]]

    # Lines and arrows are always drawn.
    original_line = _original_line(canvas, original)
    branch_lines = _branch_lines(canvas, histories)
    group_line = _group_line(canvas, histories)
    marks: list[Shape] = []
    for fall in falls:
        marks += arrow(canvas, fall)

    # Labels choose their places in this order.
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

    # Peers that are behind get the room that is left, and the grid has a gap for each label.
    _reserve_edges(canvas, content.outages)
    lags, lag_labels = lag_shapes(canvas, content.faults, list(histories.group.colours.values()))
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
    """Keeps all further labels from crossing an edge of the grey band of an outage."""
    for outage in shown(outages, canvas.time):
        for x in ends(outage, canvas.time):
            canvas.reserve_line([(x, canvas.top), (x, canvas.bottom)])


# -- lines


def _group_line(canvas: Canvas, histories: Histories) -> list[Line]:
    """Returns the line of the group. A lost part is dashed only where a branch competes with it."""
    contested: set[int] = set()
    for history in histories.branches.values():
        if history.rises:
            contested.update(history.columns)

    dashed = histories.lost_columns(histories.group) & contested
    return [GroupLine(*piece) for piece in _pieces(canvas, histories.group, LINE_WIDTH, dashed)]


def _branch_lines(canvas: Canvas, histories: Histories) -> list[Line]:
    """Returns the lines of the branches. One that loses writes or commits nothing is dashed from end to end."""
    lines = []
    for history in histories.branches.values():
        if histories.lost_columns(history) or not history.rises:
            lines += _pieces(canvas, history, DASHED_BRANCH_WIDTH, dashed=set(history.columns))
        else:
            lines += _pieces(canvas, history, LINE_WIDTH, dashed=set())
    return lines


def _pieces(canvas: Canvas, history: History, width: float, dashed: set[int]) -> list[Line]:
    """Returns a history as lines of one look each, and reserves their room. ``dashed`` is a set of columns."""

    def look(column: int) -> tuple[str, bool]:
        return history.colours[column], column in dashed

    pieces = []
    for (colour, is_dashed), alike in groupby(history.columns, look):
        columns = _with_joints(history, list(alike))
        points = canvas.curve(columns.start, [history.indexes[column] for column in columns])
        pieces.append(canvas.line(points, colour, width, is_dashed))
    return pieces


def _with_joints(history: History, columns: Sequence[int]) -> range:
    """Returns the columns of a piece, extended so that the line has no gaps.

    The step between two pieces belongs to the later one. But the step into an outage belongs to the earlier one, or the
    index would seem to rise without a leader.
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
    """Returns the index of the run that was forked, for each column up to its end. Empty if it shows nothing new."""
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
    """Returns the lowest and the highest index of the lane, for the time from ``start`` to ``end``."""
    needed = _needed_indexes(commits, start, end)
    low, high = min(needed), max(needed)

    # A peer that is far behind stays below the range, or the line of the group would look flat.
    floor = high - max(SMALL_INDEX_SPAN, MAX_LAG_FACTOR * (high - low))
    for line in commits.peers.values():
        if line.at(start) >= floor:
            low = min(low, line.at(start))

    high = max(high, low + MIN_INDEX_SPAN)
    margin = (high - low) * INDEX_MARGIN
    return low - margin, high + margin


def _needed_indexes(commits: Commits, start: float, end: float) -> list[int]:
    """Returns indexes that the lane must show: the extremes of its arrows and of its lines."""
    indexes = []

    # Between two falls a line only rises. So its extremes are at the ends of the lane, and on both sides of each fall.
    times = [start, end]
    for fall in commits.falls:
        if start <= fall.time <= end:
            times.append(max(start, fall.time - JUST_BEFORE))
            indexes += [fall.before, fall.after]
    for line in commits.group, commits.original:
        if line is not None:
            indexes += [line.at(max(time, line.times[0])) for time in times]

    # A level branch, such as that of a dead peer, may be far away. Only those that rise extend the range.
    for branch in commits.branches:
        if len(branch.line.values) > 1:
            indexes += branch.line.values
    return indexes
