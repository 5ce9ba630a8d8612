"""The shapes of the middle lane: the committed index of the group, and peers that are behind, restart or fall back.

Each line is read once for each column of pixels, so many commits cost no more than a few. A peer is drawn where it
can be seen to be behind: for some columns, and by some pixels. So slow motion shows what a long run hides. A label has
a few places beside what it names, and takes the first in which it touches no line and no other label. The label
of a lag never reaches beyond the time in which all its peers are behind. Peers that hold another history are not
behind. They share a second line, a *branch*, with the label "diverged".
"""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby, pairwise
from typing import Final, NamedTuple

from groupkit.timeline.analysis.branches import Branch
from groupkit.timeline.analysis.steps import Steps
from groupkit.timeline.figure.content import Commits, Fall, Restart
from groupkit.timeline.figure.measures import COMMITS_LABEL, LEAST_BRANCH
from groupkit.timeline.figure.reverts import lost_labels
from groupkit.timeline.figure.shapes import (
    ARROW_HEAD,
    BOLD,
    FONT,
    Area,
    Label,
    Line,
    Measure,
    Point,
    Ring,
    Scale,
    Shape,
    arrow_down,
    index_ticks,
)

# Pixels
LEAST_LAG: Final = 4  # in both directions; a smaller one would hide behind the line of the group
NAMED_LAG: Final = 10  # a smaller one has no label
SHARED_LABEL_DISTANCE: Final = 6.0  # marks that are closer share a label
RESTART_RADIUS: Final = 3.5  # of the mark of a restart
GROUP_LINE: Final = 2.2  # the width of the line of the group
BRANCH_LINE: Final = 1.5  # the width of the line of another history
HALF_LABEL_HEIGHT: Final = 7.0  # half the height of a label

MOST_RESTARTS: Final = 24  # more marks would hide the line


class Lag(NamedTuple):
    """A period in which a peer is behind. ``indexes``: its committed index in each column from ``first`` on."""

    peer: str
    first: int
    indexes: list[int]


class BranchLine(NamedTuple):
    """The visible part of a ``branch``. ``indexes``: its committed index in each column from ``first`` on."""

    branch: Branch
    first: int
    indexes: list[int]


def branch_lines(commits: Commits, times: Sequence[float]) -> list[BranchLine]:
    """Returns the branches that are long enough to be seen. ``times`` has the time of each column of pixels."""
    lines = []
    for branch in commits.branches:
        first, last = bisect_left(times, branch.start), bisect_left(times, branch.end)
        if last - first >= LEAST_BRANCH:
            indexes = branch.line.at_each(times[first:last])
            if branch.moved and first:  # it begins with a step up from the line of the group
                indexes[0] = branch.shared
            lines.append(BranchLine(branch, first, indexes))
    return lines


def waiting_peers(commits: Commits, branch: Branch, time: float) -> set[str]:
    """Returns the peers of a branch that are still at the index where it parts from the group."""
    return {name for name, line in commits.peers.items() if name in branch.peers and line.at(time) == branch.shared}


def guides(lines: Sequence[BranchLine], falls: Sequence[Fall], time: Scale, index: Scale) -> Iterator[Line]:
    """Yields a dashed line from where two histories part to the tip of the arrow, which would else point at nothing."""
    for fall in falls:
        start = min((one.branch.start for one in lines if one.branch.shared == fall.after), default=math.inf)
        if fall.lost and time.pixel(fall.time) - time.clipped(start) >= LEAST_BRANCH:
            y = index.clipped(fall.after)
            yield Line([(time.clipped(start), y), (time.pixel(fall.time), y)], "faint", 1.0, dashed=True)


def owners(commits: Commits, lines: Sequence[BranchLine], times: Sequence[float]) -> Iterator[tuple[str, list[int]]]:
    """Yields whose history the group's line is before a loss, such as "b, e", and the columns to try for that label.

    Nothing is said while all peers have that history, or if the lost one has a single line of its own.
    """
    last = 0
    for fall in sorted(fall for fall in commits.falls if fall.lost and times[0] <= fall.time <= times[-1]):
        first, last = last, bisect_left(times, fall.time)
        if sum(one.branch.shared == fall.after and one.indexes[0] < one.indexes[-1] for one in lines) == 1:
            continue
        columns_of: dict[tuple[str, ...], list[int]] = {}
        for column in range(first, last):
            if peers := _side_beyond(commits, fall.after, times[column]):
                columns_of.setdefault(peers, []).append(column)
        for peers, columns in columns_of.items():
            if len(columns) >= COMMITS_LABEL / 2:
                text = ", ".join(peers) if len(peers) <= 3 else f"{len(peers)} peers"
                yield text, [columns[len(columns) * eighth // 8] for eighth in (5, 6, 7, 4, 3)]


def _side_beyond(commits: Commits, index: int, time: float) -> tuple[str, ...]:
    """Returns the peers that have committed the group's history beyond ``index``; none if all have."""
    if commits.group.at(time) <= index:
        return ()
    present = commits.peers.keys() - {name for name, start, end in commits.absences if start <= time < end}
    side = sorted(name for name in present if commits.peers[name].at(time) > index)
    has_others = len(side) < len(present) or any(one.start <= time < one.end for one in commits.branches)
    return tuple(side) if has_others else ()


class Box(NamedTuple):
    """A rectangle that a label or a piece of a line takes."""

    left: float
    top: float
    right: float
    bottom: float

    def touches(self, other: Box) -> bool:
        """Whether the two boxes overlap."""
        across = self.left < other.right and other.left < self.right
        return across and self.top < other.bottom and other.top < self.bottom


def index_range(commits: Commits, start: float, end: float) -> tuple[float, float]:
    """Returns the lowest and highest index of the lane. A peer that would make the group's line flat stays outside."""
    lines = [commits.group] if commits.original is None else [commits.group, commits.original]
    falls = [fall for fall in commits.falls if start <= fall.time <= end]
    # Between two falls a line only rises. So its extremes are at the ends of the lane, and on both sides of each fall.
    times = [start, end, *(max(start, fall.time - 1e-5) for fall in falls)]
    shown = [line.at(max(time, line.times[0])) for line in lines for time in times]
    shown += [index for fall in falls for index in (fall.before, fall.after)]
    # A level branch, such as that of a dead peer, may be far away. Only those that rise extend the range.
    shown += [index for one in commits.branches if len(one.line.values) > 1 for index in one.line.values]
    low, high = min(shown), max(shown)
    # Peers that are behind extend the range downwards, to at most three times its size, or 12 indexes if that is more.
    floor = high - max(12, 3 * (high - low))
    low = min([low, *(index for line in commits.peers.values() if (index := line.at(start)) >= floor)])
    high = max(high, low + 3)
    margin = (high - low) * 0.07
    return low - margin, high + margin


class CommitLane:
    """The middle lane at one size. Its lines end at the time ``now``."""

    def __init__(self, commits: Commits, time: Scale, index: Scale, now: float, measure: Measure) -> None:
        self.commits, self.time, self.index, self.measure = commits, time, index, measure
        self.start = max(time.low, commits.group.times[0])
        self.end = max(self.start, min(now, time.high))
        # The columns stand at multiples of their distance, so that a line keeps its shape while it scrolls.
        first, last = time.place(self.start) / time.unit, time.place(self.end) / time.unit
        between = (time.value(number * time.unit) for number in range(math.floor(first) + 1, math.ceil(last)))
        self.times = [self.start, *between, self.end]
        self.xs = [time.pixel(moment) for moment in self.times]
        self.group = commits.group.at_each(self.times)
        original = commits.original  # its line ends with its last point
        self.original = (
            [original.at(moment) for moment in self.times if moment <= original.times[-1]] if original else []
        )
        self.lines: list[Box] = []  # what labels keep clear of
        self.labels: list[Box] = []

    def keep_clear(self, xs: Iterable[float]) -> None:
        """Reserves the room of upright lines through the lane."""
        self.lines += [Box(x - 1, self.index.last, x + 1, self.index.first) for x in xs]

    def shapes(self, total: bool, counts: bool = True) -> list[Shape]:
        """Returns all shapes of the lane, from the back to the front. A line that leaves the lane is dashed.

        ``total``: the last index is written at the end. ``counts``: the arrow of a loss gets its label here.
        """
        lags = [lag for peer, line in self.commits.peers.items() for lag in self._lags(peer, line)]
        falls = [fall for fall in self.commits.falls if self.start <= fall.time <= self.end]
        restarts = self._restarts()
        lines = [self._line(self._stairs(0, self.original), "quiet", 1.4, dashed=True)] if self.original else []
        lines += [self._line(self._lag_points(lag), "quiet", 1.1, min(lag.indexes) < self.index.low) for lag in lags]
        branches = [one for one in branch_lines(self.commits, self.times) if self._is_inside(one)]
        for guide in guides(branches, falls, self.time, self.index):
            lines.append(self._line(list(guide.points), guide.colour, guide.width, dashed=True))
        lines += [self._line(self._stairs(one.first, one.indexes), "quiet", BRANCH_LINE) for one in branches]
        lines.append(self._line(self._stairs(0, self.group), "ink", GROUP_LINE))
        marks = [shape for fall in falls for shape in self._fall(fall)]
        marks += [self._ring(point) for point, _ in self._restarts(RESTART_RADIUS) or restarts]
        labels = [
            *(self._total() if total else ()),
            *self._original_label(),
            *self._fall_labels([fall for fall in falls if counts or not fall.lost]),
            *(label for one in branches for label in self._branch_label(one)),
            *self._lag_labels(lags),
        ]
        labels += [label for point, peers in restarts for label in self._restart_label(point, peers)]
        for text, columns in owners(self.commits, branches, self.times):
            points = [(self.xs[column], self.index.clipped(self.group[column])) for column in columns]
            labels += self._place([text], [(x - 4, y - HALF_LABEL_HEIGHT - 3, "right") for x, y in points], "ink")
        return [*self._shade(lags), *self._grid(), *lines, *marks, *labels]

    # -- lines

    def _stairs(self, first: int, indexes: Sequence[int]) -> list[Point]:
        """Returns the corners of a line with these indexes, from the column ``first`` on.

        Where the index changes in every column, the line is a slope.
        """
        ys = [self.index.clipped(index) for index in indexes]
        points = [(self.xs[first], ys[0])]
        for step in range(1, len(ys)):
            x = self.xs[first + step]
            if ys[step] != ys[step - 1]:
                was_level = step == 1 or ys[step - 1] == ys[step - 2]
                is_jump = abs(ys[step] - ys[step - 1]) > SHARED_LABEL_DISTANCE
                if was_level or is_jump:  # this corner makes the change a vertical step, and not a slope
                    points.append((x, ys[step - 1]))
                points.append((x, ys[step]))
        return [*points, (self.xs[first + len(ys) - 1], ys[-1])]

    def _line(self, points: list[Point], colour: str, width: float, dashed: bool = False) -> Line:
        """Returns a line, and reserves its room so that no label touches it."""
        for (x, y), (next_x, next_y) in pairwise(points):
            self.lines.append(Box(x - 1.5, min(y, next_y) - 1.5, next_x + 1.5, max(y, next_y) + 1.5))
        return Line(points, colour, width, dashed)

    def _grid(self) -> Iterator[Line]:
        """Yields a line at each round index, with gaps for the labels."""
        for tick in index_ticks(self.index):
            x, y = self.time.first, self.index.pixel(tick)
            for label in sorted(label for label in self.labels if label.top < y < label.bottom):
                yield Line([(x, y), (label.left, y)], "grid", 1.0)
                x = label.right
            yield Line([(x, y), (self.time.last, y)], "grid", 1.0)

    # -- peers that have diverged

    def _is_inside(self, line: BranchLine) -> bool:
        return line.indexes[-1] >= self.index.low and line.indexes[0] <= self.index.high

    def _branch_label(self, line: BranchLine) -> Iterator[Label]:
        """Yields a label such as "a, b diverged" at a branch, if possible on the side away from the group's line."""
        peers = line.branch.peers_at(self.times[line.first + len(line.indexes) // 2])
        outer, inner, level = [], [], []
        for eighth in 4, 5, 3, 6, 2, 7, 1:
            step = len(line.indexes) * eighth // 8
            column, index = line.first + step, line.indexes[step]
            if index != self.group[column] and peers and line.branch.peers_at(self.times[column]) == peers:
                x, y = self.xs[column], self.index.clipped(index)
                above, below = (x - 2, y - HALF_LABEL_HEIGHT - 3, "right"), (x + 4, y + HALF_LABEL_HEIGHT + 3, "left")
                if index == line.branch.shared:  # they have not diverged yet, so only their names may stand here
                    level.append((column, (x, y + HALF_LABEL_HEIGHT + 3, "center")))
                    continue
                outer.append(above if index > self.group[column] else below)
                if abs(self.index.apart(index, self.group[column])) > 4 * HALF_LABEL_HEIGHT:
                    inner.append(below if index > self.group[column] else above)
        texts = [*(f"{subject} diverged" for subject in _names(peers)), "diverged"]
        labels = list(self._place(texts, [*outer, *inner], "quiet"))
        for column, place in level:
            if not labels and (waiting := waiting_peers(self.commits, line.branch, self.times[column])):
                labels += self._place(_names(waiting), [place], "quiet")
        yield from labels

    # -- peers that are behind

    def _lags(self, peer: str, line: Steps) -> Iterator[Lag]:
        """Yields the periods in which a peer is visibly behind the group."""
        indexes = line.at_each(self.times)
        for first, last in _true_ranges(index == 0 for index in indexes):
            # A restart resets the index to 0. If the peer soon learns it again, keep the old index, and draw no spike.
            if first > 0 and last - first < LEAST_LAG:
                indexes[first:last] = [indexes[first - 1]] * (last - first)
            elif last < len(indexes) and self._are_all_reset(first, last):  # nor after a power cut that is over
                indexes[first:last] = self.group[first:last]
        for restart in self.commits.restarts:  # the same for a peer that begins at the index of its snapshot
            if restart.peer != peer:
                continue
            first = bisect_left(self.times, restart.time)
            soon = indexes[first : first + LEAST_LAG]
            if first and soon and soon[-1] >= indexes[first - 1]:
                indexes[first : first + LEAST_LAG] = [max(index, indexes[first - 1]) for index in soon]
        for name, start, end in self.commits.absences:
            if name == peer:
                first, last = bisect_left(self.times, start), bisect_left(self.times, end)
                indexes[first:last] = self.group[first:last]
        for first, last in _true_ranges(
            peer_index < group_index for peer_index, group_index in zip(indexes, self.group)
        ):
            lag = Lag(peer, first, indexes[first:last])
            if self._is_lag(lag, LEAST_LAG):
                yield lag

    def _are_all_reset(self, first: int, last: int) -> bool:
        """Whether all peers have the index 0 in the columns ``first:last``, apart from a few at both ends."""
        margin = min(LEAST_LAG, (last - first - 1) // 2)
        times = self.times[first + margin], self.times[last - 1 - margin]
        return not any(line.at(time) for line in self.commits.peers.values() for time in times)

    def _is_lag(self, lag: Lag, pixels: int) -> bool:
        """Whether the lag is at least ``pixels`` long and deep."""
        depths = (self.index.apart(index, self.group[column]) for column, index in enumerate(lag.indexes, lag.first))
        return len(lag.indexes) >= pixels and any(depth >= pixels for depth in depths)

    def _lag_points(self, lag: Lag) -> list[Point]:
        """Returns the corners of the line of a lag, from the line of the group and back to it."""
        last = lag.first + len(lag.indexes)
        before, after = self._group_at(lag.first - 1, lag.peer), self._group_at(last, lag.peer)
        return self._stairs(lag.first - len(before), [*before, *lag.indexes, *after])

    def _group_at(self, column: int, peer: str) -> list[int]:
        """Returns the index of the group in a column; nothing outside the lane, or if the peer is absent then."""
        if not 0 <= column < len(self.times):
            return []
        absent = any(name == peer and start <= self.times[column] < end for name, start, end in self.commits.absences)
        return [] if absent else [self.group[column]]

    def _shade(self, lags: Sequence[Lag]) -> Iterator[Area]:
        """Yields the area between the group and the peer that is furthest behind."""
        lowest = list(self.group)
        for lag in lags:
            for column, index in enumerate(lag.indexes, lag.first):
                lowest[column] = min(lowest[column], index)
        if lags:
            yield Area([*self._stairs(0, self.group), *reversed(self._stairs(0, lowest))], "ink", 0.06)

    def _lag_labels(self, lags: Sequence[Lag]) -> Iterator[Label]:
        """Yields labels such as "b, c behind". Peers whose lines run together share one.

        A label stands at the longest level (horizontal) piece of a line. The lags with the longest pieces choose first.
        """
        unnamed = [(self._longest_level(lag), lag) for lag in lags if self._is_lag(lag, NAMED_LAG)]
        unnamed.sort(key=lambda level_and_lag: _length(level_and_lag[0]), reverse=True)
        while unnamed:
            (first, last), lag = unnamed[0]
            index = lag.indexes[first - lag.first]
            (first, last), together = self._longest_shared_piece(lags, first, last, index)
            unnamed = [(level, other) for level, other in unnamed if other not in together]  # always removes ``lag``
            yield from self._lag_label(together, first, last, index)

    def _lag_label(self, lags: Sequence[Lag], first: int, last: int, index: int) -> Iterator[Label]:
        """Yields the one label of ``lags``, if it has room. They pass ``index`` in the columns ``first:last``."""
        x, right, y = self.xs[(first + last) // 2], self.xs[last - 1], self.index.clipped(index)
        below, above = y + HALF_LABEL_HEIGHT + 3, y - HALF_LABEL_HEIGHT - 3
        places = [(x, below, "center"), (right, below, "right"), (self.xs[first], below, "left")]
        places += [(right - 6, above, "right"), (x, above, "center")]
        names = _names({lag.peer for lag in lags})
        if index < self.index.low:  # below the axis: the label names the index, which is true only in these columns
            endings = f" far behind, at {index}", f" at {index}"
        else:  # the label may use all columns in which each of the peers is behind
            endings = " behind", ""
            first = max(lag.first for lag in lags)
            last = min(lag.first + len(lag.indexes) for lag in lags)
        texts = [subject + ending for ending in endings for subject in names]
        yield from self._place(texts, places, "quiet", within=(self.xs[first], self.xs[last - 1]))

    def _longest_shared_piece(
        self, lags: Sequence[Lag], first: int, last: int, index: int
    ) -> tuple[tuple[int, int], list[Lag]]:
        """Returns the longest piece of these columns in which the same lags pass ``index``, and those lags."""
        near = [lag for lag in lags if lag.first < last and first < lag.first + len(lag.indexes)]
        pieces = []
        for together, piece in groupby(range(first, last), lambda c: [x for x in near if self._passes(x, c, index)]):
            columns = list(piece)
            pieces.append(((columns[0], columns[-1] + 1), together))
        return max(pieces, key=lambda piece: _length(piece[0]))

    def _longest_level(self, lag: Lag) -> tuple[int, int]:
        """Returns the first column of the longest level piece apart from the group's line, and the column after it."""
        levels, column = [], lag.first
        for index, piece in groupby(lag.indexes):
            last = column + len(list(piece))
            apart = [c for c in range(column, last) if self.index.apart(index, self.group[c]) >= LEAST_LAG]
            levels += [(apart[0], apart[-1] + 1)] if apart else []
            column = last
        return max(reversed(levels), key=_length)

    def _passes(self, lag: Lag, column: int, index: int) -> bool:
        """Whether the line of a lag passes ``index`` in this column, or is too near to it to be seen apart."""
        if not lag.first <= column < lag.first + len(lag.indexes):
            return False
        lag_index = lag.indexes[column - lag.first]
        return lag_index == index or (index >= self.index.low and abs(self.index.apart(lag_index, index)) < LEAST_LAG)

    # -- restarts, and indexes that fall

    def _restarts(self, distance: float = SHARED_LABEL_DISTANCE) -> list[tuple[Point, set[str]]]:
        """Returns the points at which peers restart, each with its peers. Those within ``distance`` become one."""
        marks: list[tuple[Point, set[str]]] = []
        for restart in self.commits.restarts:
            if self.start <= restart.time <= self.end:
                point = self._restart_point(restart)
                peers = next((peers for other, peers in marks if math.dist(point, other) < distance), None)
                if peers is None:
                    marks.append((point, {restart.peer}))
                else:
                    peers.add(restart.peer)
        return marks if len(marks) <= MOST_RESTARTS else []

    def _restart_point(self, restart: Restart) -> Point:
        """Returns the point on the peer's line just before the restart, which resets its index."""
        time = max(self.start, restart.time - self.time.unit / 100)
        before = self.commits.peers[restart.peer].at(time)
        if not any(one.start <= time and restart.peer in one.peers_at(time) for one in self.commits.branches):
            before = min(before, self.commits.group.at(time))  # above that its entries are lost, and it has no line
        return self.time.pixel(restart.time), self.index.clipped(before)

    def _ring(self, point: Point) -> Ring:
        x, y = point
        self.lines.append(Box(x - RESTART_RADIUS, y - RESTART_RADIUS, x + RESTART_RADIUS, y + RESTART_RADIUS))
        return Ring(x, y, RESTART_RADIUS, "quiet")

    def _restart_label(self, point: Point, peers: set[str]) -> Iterator[Label]:
        x, y = point
        texts = [f"{subject} restart{'s' * (len(peers) == 1)}" for subject in _names(peers)]
        places = [
            (x + 8, y, "left"),
            (x, y + HALF_LABEL_HEIGHT + 5, "center"),
            (x - 4, y + HALF_LABEL_HEIGHT + 5, "right"),
        ]
        places.append((x + 4, y + HALF_LABEL_HEIGHT + 5, "left"))
        below_group = y - self.index.clipped(self.group[bisect_left(self.xs, x - 1)])
        group_is_just_above = 1 <= below_group <= 3 * HALF_LABEL_HEIGHT
        if not group_is_just_above:  # otherwise its line would run between the mark and a label above
            places += [
                (x, y - HALF_LABEL_HEIGHT - 5, "center"),
                (x + 4, y - HALF_LABEL_HEIGHT - 5, "right"),
                (x + 8, y - HALF_LABEL_HEIGHT - 5, "left"),
            ]
        yield from self._place(texts, places, "quiet")

    def _fall(self, fall: Fall) -> Iterator[Shape]:
        """Yields the red arrow of an index that falls."""
        x, top = self.time.pixel(fall.time), self.index.clipped(fall.before)
        tip = max(self.index.clipped(fall.after), top + ARROW_HEAD)
        self.lines.append(Box(x - 4, top, x + 4, tip))
        yield from arrow_down(x, top, tip)

    def _fall_labels(self, falls: Sequence[Fall]) -> Iterator[Label]:
        """Yields the labels of falls, the deepest first. Equal falls at about the same time share a label."""
        unnamed = sorted(falls, key=lambda fall: fall.after - fall.before)
        while unnamed:
            time, _, before, after, lost = unnamed[0]
            near = [fall for fall in unnamed if abs(self.time.apart(fall.time, time)) < 3 * SHARED_LABEL_DISTANCE]
            together = [fall for fall in near if (fall.before, fall.after) == (before, after)]
            unnamed = [fall for fall in unnamed if fall not in together]
            peers, change = {fall.peer for fall in together}, f"{before} → {after}"
            texts = [f"{subject} fall{'s' * (len(peers) == 1)} back: {change}" for subject in _names(peers)]
            texts += [*(f"{subject}: {change}" for subject in _names(peers)), change]
            if lost:
                texts = lost_labels(lost)
            xs = [self.time.pixel(fall.time) for fall in together]
            top, tip = self.index.clipped(before), self.index.clipped(after)
            ys = ((top + tip) / 2, tip, top, tip + HALF_LABEL_HEIGHT + 4, top - HALF_LABEL_HEIGHT - 4)
            places = [place for y in ys for place in ((max(xs) + 8, y, "left"), (min(xs) - 8, y, "right"))]
            if lost:  # the lines of marks, such as of wiped disks, often stand just before the arrow
                places.append((min(xs) - 24, (top + tip) / 2, "right"))
            yield from self._place(texts, places, "red")

    # -- labels

    def _total(self) -> Iterator[Label]:
        """Yields the last index of the group, which may stand beside the lane."""
        text, x, y = str(self.group[-1]), self.xs[-1] + 7, self.index.clipped(self.group[-1])
        box = Box(x - 2, y - HALF_LABEL_HEIGHT, x + self.measure(text, FONT) * BOLD + 2, y + HALF_LABEL_HEIGHT)
        self.labels.append(box._replace(left=min(box.left, self.time.last), right=min(box.right, self.time.last)))
        yield Label(text, x, y, "ink", "left", bold=True)

    def _original_label(self) -> Iterator[Label]:
        distances = [abs(index - own) for index, own in zip(self.original, self.group)]
        if any(distances):  # it stands where the two lines are far apart
            widest, places = max(distances), []
            far = [column for column, distance in enumerate(distances) if 2 * distance >= widest]
            for column in (far[-1], far[len(far) // 2]):
                x, y = self.xs[column], self.index.clipped(self.original[column])
                away = HALF_LABEL_HEIGHT + 3 if self.original[column] < self.group[column] else -HALF_LABEL_HEIGHT - 3
                places += [(x + 7, y, "left"), (x, y + away, "left"), (x, y + away, "right")]
            yield from self._place(["original"], places, "quiet")

    def _place(
        self,
        texts: Sequence[str],
        places: Sequence[tuple[float, float, str]],
        colour: str,
        within: tuple[float, float] = (-math.inf, math.inf),
    ) -> Iterator[Label]:
        """Yields the first of ``texts`` that has room at one of ``places``, which are (x, y, alignment)."""
        first, last = within
        for text in texts:
            width = self.measure(text, FONT)
            for x, y, align in places:
                left = x - width * {"left": 0.0, "center": 0.5, "right": 1.0}[align]
                inside = first - 0.01 <= left and left + width <= last + 0.01
                if inside and self._reserve(
                    Box(left - 2, y - HALF_LABEL_HEIGHT, left + width + 2, y + HALF_LABEL_HEIGHT)
                ):
                    yield Label(text, x, y, colour, align)
                    return

    def _reserve(self, box: Box) -> bool:
        """Reserves the room for a label, if it is free. Returns whether it was."""
        if box.left < self.time.first or box.right > self.time.last + 2:
            return False
        if box.top < self.index.last or box.bottom > self.index.first + 2:
            return False
        roomy = box._replace(left=box.left - 4, right=box.right + 4)
        if any(map(roomy.touches, self.labels)) or any(map(box.touches, self.lines)):
            return False
        self.labels.append(box)
        return True


def _true_ranges(flags: Iterable[bool]) -> list[tuple[int, int]]:
    """Returns for each range of true flags its first position, and the position after its last one."""
    ranges, position = [], 0
    for flag, same_flags in groupby(flags):
        length = len(list(same_flags))
        if flag:
            ranges.append((position, position + length))
        position += length
    return ranges


def _length(columns: tuple[int, int]) -> int:
    first, after_last = columns
    return after_last - first


def _names(peers: set[str]) -> list[str]:
    """Returns the ways to name some peers, the longest first."""
    listed = [", ".join(sorted(peers))] if len(peers) <= 6 else []
    return listed + ([f"{len(peers)} peers"] if len(peers) > 2 else [])
