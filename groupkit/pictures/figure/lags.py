"""Draws a thin line for each *lag*: a period in which a peer's commit index is behind the group's.

A lag is drawn only if it is long enough and deep enough, and if its label fits. These limits are in pixels, so zooming
in reveals lags that are omitted from the chart of a long run. A label does not extend beyond the period in which all
the peers that it names are behind, except in the narrow image of a figure.

Peers that hold a conflicting history do not count as lagging; see ``histories.py``.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import Final, NamedTuple

from groupkit.pictures.figure.canvas import NO_LEADER, OFF, Canvas, Place, names_of
from groupkit.pictures.shapes import Area, Label, Shape
from groupkit.timeline.content.bars.bar import DOWN, PAUSED, Bar

# Pixels
MIN_LENGTH: Final = 60
MIN_DEPTH: Final = 9
NEAR: Final = 4  # Lines that are closer together than this look like a single line.
SOON: Final = 4  # If a restarted peer relearns its commit index this quickly, the dip is not drawn.


class Lag(NamedTuple):
    """A period in which a peer is behind. ``indexes`` maps each column of the period to the peer's commit index."""

    peer: str
    indexes: dict[int, int]


def lag_shapes(
    canvas: Canvas, faults: Sequence[Bar], colours: Sequence[str], narrowing: float = 1.0
) -> tuple[list[Shape], list[Label]]:
    """Returns the shapes (shading and lines) of the lags, and their labels.

    ``colours`` holds the colour of the group's line in each column. In the narrow image of a figure, ``narrowing`` is
    the chart's width as a fraction of that in the wide image. The limits are relaxed so that both show the same lags.
    """
    groups: list[list[Lag]] = []  # Lags that are drawn as one line, because the peers fall behind together.
    for peer in canvas.commits.peers:
        for lag in _lags(canvas, peer, MIN_LENGTH * narrowing):
            together = next((group for group in groups if _run_together(canvas, group[0], lag)), None)
            if together is None:
                groups.append([lag])
            else:
                together.append(lag)

    shapes: list[Shape] = []
    labels: list[Label] = []
    for group in sorted(groups, key=lambda group: -len(group[0].indexes)):
        lag = min(group, key=lambda lag: len(lag.indexes))
        # Join the line to the group's line at both ends, unless the peer is absent at that time.
        first, last = min(lag.indexes), max(lag.indexes)
        first -= _is_present(canvas, lag.peer, first - 1)
        last += _is_present(canvas, lag.peer, last + 1)
        points = canvas.curve(first, [lag.indexes.get(n, canvas.group[n]) for n in range(first, last + 1)])
        reserved = len(canvas.segments)
        line = canvas.line(points, "idle", 1.1, dashed=max(lag.indexes.values()) < canvas.index.low)
        label = _label(canvas, group, lag, faults)
        if not label and narrowing < 1:
            label = _label(canvas, group, lag, faults, overhang=len(lag.indexes) * (1 / narrowing - 1))
        if not label:
            del canvas.segments[reserved:]
            continue
        is_alone = not any(other is not group and other[0].indexes.keys() & lag.indexes.keys() for other in groups)
        # Shading looks muddy where it overlaps another lag or the band of an outage.
        if is_alone and colours[first:last].count(NO_LEADER) < MIN_LENGTH / 2:
            above = canvas.curve(first, canvas.group[first : last + 1])
            shapes.append(Area([*points, *reversed(above)], colours[(first + last) // 2], 0.07))
        shapes.append(line)
        labels += label
    return shapes, labels


def _label(canvas: Canvas, group: Sequence[Lag], lag: Lag, faults: Sequence[Bar], overhang: float = 0.0) -> list[Label]:
    """Returns a label such as "b, c behind" next to the line of ``lag``, naming all the peers in ``group``.

    The list is empty if the label does not fit. It may extend ``overhang`` pixels beyond each end of the lag.
    """
    first, last = max(min(one.indexes) for one in group), min(max(one.indexes) for one in group)
    peers = {one.peer for one in group}
    for tenth in (5, 4, 3, 6, 2, 7, 8, 1, 9) if first < last else ():
        column = first + (last - first) * tenth // 10
        index, time = lag.indexes[column], canvas.times[column]
        (x, y), left, right = canvas.point(column, index), canvas.xs[first], canvas.xs[last]
        word, reasons = _why_behind(peers, time, faults)
        for fault in reasons:  # "down" or "frozen" is accurate only while these faults last.
            left = max(left, canvas.time.clipped(fault.start))
            right = min(right, canvas.time.clipped(fault.end))
        # The line is below the chart, so the label states the index. That value is correct only in some columns.
        if index < canvas.index.low:
            level = [n for n in range(first, last + 1) if all(one.indexes[n] == index for one in group)]
            word = f"{word}, at {index}" if level else f"far {word}"
            if level:
                left, right = max(left, canvas.xs[level[0]]), min(right, canvas.xs[level[-1]])
        places: list[Place] = [(x, y + OFF, "center"), (x + 2, y + OFF, "left"), (x, y - OFF, "center")]
        if canvas.index.apart(index, canvas.group[column]) < 3 * OFF:
            places.pop()  # Above the line, the label would appear to belong to the group's line.
        within = left - overhang, right + overhang
        if label := canvas.label([f"{name} {word}" for name in names_of(peers)], places, "quiet", within=within):
            return label
    return []


def _why_behind(peers: set[str], time: float, faults: Sequence[Bar]) -> tuple[str, list[Bar]]:
    """Returns the word that describes these peers at ``time``, and the faults that justify it.

    The word is "down", or that of a pause such as "frozen", if it applies to all of the peers. Otherwise it is
    "behind", with no faults.
    """
    lasting = [bar for bar in faults if bar.start <= time < bar.end and not peers.isdisjoint(bar.members)]
    for kind in DOWN, *PAUSED:
        of_kind = [bar for bar in lasting if bar.subject == kind]
        if peers <= {peer for bar in of_kind for peer in bar.members}:
            return kind, of_kind
    return "behind", []


def _lags(canvas: Canvas, peer: str, min_length: float) -> Iterator[Lag]:
    """Yields the periods in which a peer is visibly behind the group."""
    commits, group = canvas.commits, canvas.group
    indexes = [max(commits.peers[peer].at(time), commits.kept[peer].at(time)) for time in canvas.times]
    # Smooth over brief dips. If the protocol has no log, what a restarted peer has kept becomes apparent only when it
    # commits again.
    for column in range(1, len(indexes)):
        if indexes[column] < indexes[column - 1] <= max(indexes[column : column + SOON]):
            indexes[column] = indexes[column - 1]
    for fall in (fall for fall in commits.falls if fall.lost):  # A peer that is down may never learn of a loss.
        column, stale = canvas.column(fall.time), commits.peers[peer].at(fall.time)
        is_lost = stale > max(fall.after, commits.group.at(fall.time))
        while is_lost and column < len(indexes) and indexes[column] == stale:
            indexes[column], column = fall.after, column + 1
    for name, start, end in commits.absences:
        if name == peer:
            first, last = canvas.column(start), canvas.column(end)
            indexes[first:last] = group[first:last]
    for first, last in _true_ranges(own < highest for own, highest in zip(indexes, group)):
        lag = Lag(peer, dict(enumerate(indexes[first:last], first)))
        start, end = canvas.times[first], canvas.times[last - 1] + 3 * canvas.time.unit
        # Skip a lag during which writes were lost. That loss is drawn as a red wedge (see ``fall_marks.py``).
        is_in_wedge = any(fall.lost and start <= fall.time <= end for fall in commits.falls)
        if not is_in_wedge and len(_deep(canvas, lag)) >= min_length:
            yield lag


def _deep(canvas: Canvas, lag: Lag) -> set[int]:
    """Returns the columns in which a lag is far enough below the group's line to be visible."""
    return {n for n, index in lag.indexes.items() if canvas.index.apart(index, canvas.group[n]) >= MIN_DEPTH}


def _run_together(canvas: Canvas, one: Lag, other: Lag) -> bool:
    """Whether two lags look like one line for most of their length."""
    columns = _deep(canvas, one) | _deep(canvas, other)
    both = columns & one.indexes.keys() & other.indexes.keys()
    return sum(abs(canvas.index.apart(one.indexes[n], other.indexes[n])) < NEAR for n in both) > 0.7 * len(columns)


def _is_present(canvas: Canvas, peer: str, column: int) -> bool:
    if not 0 <= column < len(canvas.times):
        return False
    return not any(name == peer and start <= canvas.times[column] < end for name, start, end in canvas.commits.absences)


def _true_ranges(flags: Iterable[bool]) -> Iterator[tuple[int, int]]:
    """Yields ``(start, stop)`` for each run of consecutive true flags. ``stop`` is exclusive."""
    position = 0
    for flag, same in groupby(list(flags)):
        length = len(list(same))
        if flag:
            yield position, position + length
        position += length
