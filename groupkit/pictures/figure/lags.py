"""The thin lines of peers that are behind the group. A *lag* is drawn only if it is long, deep, and has its name.

So slow motion shows what a long run hides. A label never reaches beyond the time in which all its peers are behind.
Peers that hold another history are not behind: see ``histories.py``.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import Final, NamedTuple

from groupkit.pictures.figure.canvas import NO_LEADER, OFF, Canvas, Place, names_of
from groupkit.pictures.shapes import Area, Label, Shape
from groupkit.timeline.content.bars.bar import DOWN, FROZEN, Bar

# Pixels
LEAST_LENGTH: Final = 60
LEAST_DEPTH: Final = 9
NEAR: Final = 4  # lines that are nearer look like one
SOON: Final = 4  # a peer that learns its index again so soon after a restart gets no spike


class Lag(NamedTuple):
    """A period in which a peer is behind. ``indexes`` has its committed index for each of these columns."""

    peer: str
    indexes: dict[int, int]


def lag_shapes(canvas: Canvas, faults: Sequence[Bar], colours: Sequence[str]) -> tuple[list[Shape], list[Label]]:
    """Returns the tints and lines of all lags, and their labels. ``colours`` has the group's for each column."""
    groups: list[list[Lag]] = []  # of peers that fall behind together
    for peer in canvas.commits.peers:
        for lag in _lags(canvas, peer):
            together = next((group for group in groups if _run_together(canvas, group[0], lag)), None)
            if together is None:
                groups.append([lag])
            else:
                together.append(lag)

    shapes: list[Shape] = []
    labels: list[Label] = []
    for group in sorted(groups, key=lambda group: -len(group[0].indexes)):
        lag = min(group, key=lambda lag: len(lag.indexes))
        # The line leaves that of the group and returns to it, unless the peer is absent then.
        first, last = min(lag.indexes), max(lag.indexes)
        first -= _is_present(canvas, lag.peer, first - 1)
        last += _is_present(canvas, lag.peer, last + 1)
        points = canvas.curve(first, [lag.indexes.get(n, canvas.group[n]) for n in range(first, last + 1)])
        reserved = len(canvas.segments)
        line = canvas.line(points, "idle", 1.1, dashed=max(lag.indexes.values()) < canvas.index.low)
        if not (label := _label(canvas, group, lag, faults)):
            del canvas.segments[reserved:]
            continue
        is_alone = not any(other is not group and other[0].indexes.keys() & lag.indexes.keys() for other in groups)
        if is_alone and colours[first:last].count(NO_LEADER) < LEAST_LENGTH / 2:  # two tints in one place look muddy
            above = canvas.curve(first, canvas.group[first : last + 1])
            shapes.append(Area([*points, *reversed(above)], colours[(first + last) // 2], 0.07))
        shapes.append(line)
        labels += label
    return shapes, labels


def _label(canvas: Canvas, group: Sequence[Lag], lag: Lag, faults: Sequence[Bar]) -> list[Label]:
    """Returns a label such as "b, c behind" at the line of ``lag``, for all peers of its ``group``."""
    first, last = max(min(one.indexes) for one in group), min(max(one.indexes) for one in group)
    peers = {one.peer for one in group}
    for tenth in (5, 4, 3, 6, 2, 7, 8, 1, 9) if first < last else ():
        column = first + (last - first) * tenth // 10
        index, time = lag.indexes[column], canvas.times[column]
        (x, y), left, right = canvas.point(column, index), canvas.xs[first], canvas.xs[last]
        word, reasons = _why_behind(peers, time, faults)
        for fault in reasons:  # The word is true only while these faults last.
            left = max(left, canvas.time.clipped(fault.start))
            right = min(right, canvas.time.clipped(fault.end))
        if index < canvas.index.low:  # below the axis: the label has the index, which is true only in some columns
            level = [n for n in range(first, last + 1) if all(one.indexes[n] == index for one in group)]
            word = f"{word}, at {index}" if level else f"far {word}"
            if level:
                left, right = max(left, canvas.xs[level[0]]), min(right, canvas.xs[level[-1]])
        places: list[Place] = [(x, y + OFF, "center"), (x + 2, y + OFF, "left"), (x, y - OFF, "center")]
        if canvas.index.apart(index, canvas.group[column]) < 3 * OFF:
            places.pop()  # it would seem to name the line of the group
        if label := canvas.label([f"{name} {word}" for name in names_of(peers)], places, "quiet", within=(left, right)):
            return label
    return []


def _why_behind(peers: set[str], time: float, faults: Sequence[Bar]) -> tuple[str, list[Bar]]:
    """Returns "down" or "frozen" with the faults, if that holds for all these peers at this time; or else "behind"."""
    lasting = [bar for bar in faults if bar.start <= time < bar.end and not peers.isdisjoint(bar.members)]
    for kind in DOWN, FROZEN:
        of_kind = [bar for bar in lasting if bar.subject == kind]
        if peers <= {peer for bar in of_kind for peer in bar.members}:
            return kind, of_kind
    return "behind", []


def _lags(canvas: Canvas, peer: str) -> Iterator[Lag]:
    """Yields the periods in which a peer is visibly behind the group."""
    commits, group = canvas.commits, canvas.group
    indexes = [max(commits.peers[peer].at(time), commits.kept[peer].at(time)) for time in canvas.times]
    for column in range(1, len(indexes)):  # without a log, what a peer has kept shows only when it commits again
        if indexes[column] < indexes[column - 1] <= max(indexes[column : column + SOON]):
            indexes[column] = indexes[column - 1]
    for fall in (fall for fall in commits.falls if fall.lost):  # a peer that is down may never learn of a loss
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
        is_in_wedge = any(fall.lost and start <= fall.time <= end for fall in commits.falls)  # of lost writes
        if not is_in_wedge and len(_deep(canvas, lag)) >= LEAST_LENGTH:
            yield lag


def _deep(canvas: Canvas, lag: Lag) -> set[int]:
    """Returns the columns in which a lag can be seen."""
    return {n for n, index in lag.indexes.items() if canvas.index.apart(index, canvas.group[n]) >= LEAST_DEPTH}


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
    """Yields for each range of true flags its first position, and the position after its last one."""
    position = 0
    for flag, same in groupby(list(flags)):
        length = len(list(same))
        if flag:
            yield position, position + length
        position += length
