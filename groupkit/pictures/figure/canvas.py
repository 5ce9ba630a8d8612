"""The room of the plot: turns indexes into curves, and finds free places for labels.

Each line is read once for each *column* of pixels, so many commits cost no more than a few. A label has a few places
beside what it names, and takes the first in which it touches no line and no other label.
"""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby, pairwise
from statistics import median
from typing import Final, NamedTuple

from groupkit.pictures.shapes import BOLD, TEXT, Label, Line, Measure, Point, Scale, index_ticks
from groupkit.timeline.content.chart import Content

# Pixels
STEP: Final = 4.0  # if one commit is lower, the steps of a line become a slope
JUMP: Final = 8.0  # but a higher rise stays a step
PAUSE: Final = 7.0  # and a longer pause stays level, unless the line pauses so long all the time
TOLERANCE: Final = 1.5  # a slope is straight where it stays so near to the truth
HALF_LABEL: Final = 7.0  # half the height of a label
OFF: Final = 11.0  # from a line to the middle of its label
NO_LEADER: Final = "idle"  # the colour of a history without one

Place = tuple[float, float, str]  # x, y, and the alignment of a label


class Box(NamedTuple):
    """The room of a label, or of a sign."""

    left: float
    top: float
    right: float
    bottom: float

    def touches(self, other: Box) -> bool:
        """Whether the two boxes overlap."""
        across = self.left < other.right and other.left < self.right
        return across and self.top < other.bottom and other.top < self.bottom

    def is_crossed(self, start: Point, end: Point) -> bool:
        """Whether a straight line, which goes to the right, runs through it."""
        (x, y), (end_x, end_y) = start, end
        if end_x < self.left or x > self.right:
            return False
        ys = [y, end_y]
        if end_x > x:
            ys = [y + (end_y - y) * (edge - x) / (end_x - x) for edge in (max(x, self.left), min(end_x, self.right))]
        return min(ys) - 1.5 < self.bottom and self.top < max(ys) + 1.5


class Canvas:
    """The plot of ``content`` at one size. ``times``, ``xs`` and the index of the ``group`` are by column."""

    def __init__(self, content: Content, time: Scale, index: Scale, measure: Measure) -> None:
        assert content.commits is not None
        self.commits, self.time, self.index, self.measure = content.commits, time, index, measure
        self.start = max(time.low, self.commits.group.times[0])
        self.end = max(self.start, min(content.now, time.high))
        first, last = time.place(self.start) / time.unit, time.place(self.end) / time.unit
        between = (time.value(number * time.unit) for number in range(math.floor(first) + 1, math.ceil(last)))
        self.times = [self.start, *between, self.end]
        self.xs = [time.pixel(moment) for moment in self.times]
        self.group = self.commits.group.at_each(self.times)
        self.segments: list[tuple[Point, Point]] = []  # what labels keep clear of
        self.boxes: list[Box] = []

    @property
    def top(self) -> float:
        """The y of the upper edge. It is less than ``bottom``."""
        return self.index.last

    @property
    def bottom(self) -> float:
        """The y of the lower edge."""
        return self.index.first

    @property
    def last_column(self) -> int:
        """The column of the time ``end``."""
        return len(self.times) - 1

    def column(self, time: float) -> int:
        """Returns the first column that is not before ``time``; the number of columns if there is none."""
        return bisect_left(self.times, time)

    def point(self, column: int, index: int) -> Point:
        """Returns where an index stands in a column."""
        return self.xs[column], self.index.clipped(index)

    def curve(self, first: int, indexes: Sequence[int]) -> list[Point]:
        """Returns the corners of a line with these indexes, from the column ``first`` on."""
        levels, column, last = [], first, first + len(indexes) - 1
        for y, same in groupby(map(self.index.clipped, indexes)):
            after = column + len(list(same))
            levels.append((self.xs[column], self.xs[min(after, last)], y))
            column = after
        if self.index.apart(1, 2) >= STEP:
            return [(x, y) for left, right, y in levels for x in (left, right)]
        usual = median(right - left for left, right, _ in levels) if len(levels) > 8 else 0.0
        is_step = [True, *(not 0 < one[2] - following[2] <= JUMP for one, following in pairwise(levels)), True]
        points: list[Point] = []
        fixed = set()  # the corners of pauses, which no straight line may cut
        for (left, right, y), (before, after) in zip(levels, pairwise(is_step)):
            is_pause = right - left > max(PAUSE, min(2.5 * usual, 5 * PAUSE))
            xs = [left] * (before or is_pause) + [right] * (after or is_pause)
            fixed |= {len(points), len(points) + 1} if is_pause else set()
            points += [(x, y) for x in xs or [(left + right) / 2]]
        return _simplified(points, fixed)

    def reserve_line(self, points: Sequence[Point]) -> None:
        """Keeps all further labels from crossing a line through these points."""
        self.segments += pairwise(points)

    def reserve_box(self, box: Box) -> None:
        """Keeps all further labels, and the grid, out of a box."""
        self.boxes.append(box)

    def line(self, points: Sequence[Point], colour: str, width: float, dashed: bool = False) -> Line:
        """Returns a line, and reserves its room."""
        self.reserve_line(points)
        return Line(points, colour, width, dashed)

    def label(
        self,
        texts: Iterable[str],
        places: Sequence[Place],
        colour: str,
        bold: bool = False,
        within: tuple[float, float] = (-math.inf, math.inf),
    ) -> list[Label]:
        """Returns the first of ``texts`` that has room at one of ``places``, and reserves that; or else nothing."""
        first, last = max(within[0], self.time.first + 2), min(within[1], self.time.last)
        for text in texts:
            width = self.measure(text, TEXT) * (BOLD if bold else 1)
            for x, y, align in places:
                left = x - width * {"left": 0.0, "center": 0.5, "right": 1.0}[align]
                box = Box(left - 2, y - HALF_LABEL, left + width + 2, y + HALF_LABEL)
                if first - 0.01 <= left and left + width <= last + 0.01 and self._is_free(box):
                    self.reserve_box(box)
                    return [Label(text, x, y, colour, align, TEXT, bold)]
        return []

    def _is_free(self, box: Box) -> bool:
        if box.top < self.top - 2 or box.bottom > self.bottom + 2:
            return False
        is_crossed = any(box.is_crossed(start, end) for start, end in self.segments)
        return not is_crossed and not any(map(box.touches, self.boxes))

    def grid(self) -> Iterator[Line]:
        """Yields a line at each round index, with gaps for the labels."""
        for tick in index_ticks(self.index):
            x, y = self.time.first, self.index.pixel(tick)
            gaps = sorted((box.left, box.right) for box in self.boxes if box.top < y < box.bottom)
            for left, right in *gaps, (self.time.last, math.inf):
                if left - x > 4:
                    yield Line([(x, y), (left, y)], "grid", 1.0)
                x = max(x, right)


def _simplified(points: Sequence[Point], fixed: set[int]) -> list[Point]:
    """Returns the ``fixed`` corners, and those that the line needs to stay within ``TOLERANCE`` (Douglas, Peucker)."""
    kept = {0, len(points) - 1, *fixed}
    parts = list(pairwise(sorted(kept)))
    while parts:
        first, last = parts.pop()
        (x, y), (end_x, end_y) = points[first], points[last]
        length = math.hypot(end_x - x, end_y - y) or 1.0
        farthest, corner = TOLERANCE, None
        for number in range(first + 1, last):
            own_x, own_y = points[number]
            distance = abs((end_x - x) * (own_y - y) - (own_x - x) * (end_y - y)) / length
            if distance > farthest:
                farthest, corner = distance, number
        if corner is not None:
            kept.add(corner)
            parts += [(first, corner), (corner, last)]
    return [points[number] for number in sorted(kept)]


def text_colour(line_colour: str) -> str:
    """Returns the colour for the label of a line. The grey of a line without a leader is too pale for text."""
    return "quiet" if line_colour == NO_LEADER else line_colour


def names_of(peers: Iterable[str]) -> list[str]:
    """Returns the ways to name some peers, the longest first."""
    names = sorted(peers)
    return [", ".join(names)] * (0 < len(names) <= 6) + [f"{len(names)} peers"] * (len(names) > 2)
