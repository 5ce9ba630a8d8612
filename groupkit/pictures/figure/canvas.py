"""The drawing area of the commit index chart. It converts indexes to curves, and finds free positions for labels.

Each line is sampled once per *column* of pixels, so drawing many commits costs no more than drawing a few. Each label
has a few candidate positions next to the thing that it describes, and uses the first one at which it overlaps neither
a line nor another label.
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
STEP: Final = 4.0  # If consecutive indexes are closer together than this, a line's steps are smoothed into a slope.
JUMP: Final = 8.0  # A rise that is higher than this is still drawn as a step.
PAUSE: Final = 7.0  # A flat section that is longer than this stays flat, unless it is typical of the line.
TOLERANCE: Final = 1.5  # How far a simplified line may deviate from the original.
HALF_LABEL: Final = 7.0  # Half the height of a label.
OFF: Final = 11.0  # The distance from a line to the middle of its label.
NO_LEADER: Final = "idle"  # The colour of a line while there is no leader.

Place = tuple[float, float, str]  # A position for a label: x, y and alignment.


class Box(NamedTuple):
    """The rectangle that a label or a symbol occupies."""

    left: float
    top: float
    right: float
    bottom: float

    def touches(self, other: Box) -> bool:
        """Whether the two boxes overlap."""
        across = self.left < other.right and other.left < self.right
        return across and self.top < other.bottom and other.top < self.bottom

    def is_crossed(self, start: Point, end: Point) -> bool:
        """Whether the segment from ``start`` to ``end`` crosses this box. ``end`` must not be left of ``start``."""
        (x, y), (end_x, end_y) = start, end
        if end_x < self.left or x > self.right:
            return False
        ys = [y, end_y]
        if end_x > x:
            ys = [y + (end_y - y) * (edge - x) / (end_x - x) for edge in (max(x, self.left), min(end_x, self.right))]
        return min(ys) - 1.5 < self.bottom and self.top < max(ys) + 1.5


class Canvas:
    """The commit index chart of ``content`` at one particular size.

    ``times``, ``xs`` and ``group`` have one item per pixel column: its virtual time, its x coordinate, and the group's
    commit index at that time.
    """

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
        self.segments: list[tuple[Point, Point]] = []  # Line segments that labels must avoid.
        self.boxes: list[Box] = []

    @property
    def top(self) -> float:
        """The y coordinate of the top edge, which is less than ``bottom``."""
        return self.index.last

    @property
    def bottom(self) -> float:
        """The y coordinate of the bottom edge."""
        return self.index.first

    @property
    def last_column(self) -> int:
        """The column that corresponds to the time ``end``."""
        return len(self.times) - 1

    def column(self, time: float) -> int:
        """Returns the first column at or after ``time``, or the number of columns if there is none."""
        return bisect_left(self.times, time)

    def point(self, column: int, index: int) -> Point:
        """Returns the pixel coordinates of a log index in a column, clamped to the chart."""
        return self.xs[column], self.index.clipped(index)

    def curve(self, first: int, indexes: Sequence[int]) -> list[Point]:
        """Returns the vertices of a line through ``indexes``, one index per column, starting at column ``first``."""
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
        fixed = set()  # The ends of long flat sections, which simplification must keep.
        for (left, right, y), (before, after) in zip(levels, pairwise(is_step)):
            is_pause = right - left > max(PAUSE, min(2.5 * usual, 5 * PAUSE))
            xs = [left] * (before or is_pause) + [right] * (after or is_pause)
            fixed |= {len(points), len(points) + 1} if is_pause else set()
            points += [(x, y) for x in xs or [(left + right) / 2]]
        return _simplified(points, fixed)

    def reserve_line(self, points: Sequence[Point]) -> None:
        """Prevents later labels from crossing the line through these points."""
        self.segments += pairwise(points)

    def reserve_box(self, box: Box) -> None:
        """Keeps later labels, and the grid, out of ``box``."""
        self.boxes.append(box)

    def line(self, points: Sequence[Point], colour: str, width: float, dashed: bool = False) -> Line:
        """Returns a line, and prevents later labels from crossing it."""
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
        """Returns a label with the first of ``texts`` that fits at one of ``places``, and reserves its space.

        The result is a list with one label, or an empty list if nothing fits. ``within`` is the range of x coordinates
        that the label must stay inside.
        """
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
        """Yields a horizontal grid line at each tick of the y axis, with gaps for labels and other reserved boxes."""
        for tick in index_ticks(self.index):
            x, y = self.time.first, self.index.pixel(tick)
            gaps = sorted((box.left, box.right) for box in self.boxes if box.top < y < box.bottom)
            for left, right in *gaps, (self.time.last, math.inf):
                if left - x > 4:
                    yield Line([(x, y), (left, y)], "grid", 1.0)
                x = max(x, right)


def _simplified(points: Sequence[Point], fixed: set[int]) -> list[Point]:
    """Simplifies a line to within ``TOLERANCE``, using the Douglas-Peucker algorithm.

    ``fixed`` holds the positions in ``points`` of vertices that must be kept.
    """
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
    """Returns the colour for a line's label. The grey of a leaderless line is too pale for text, so it is replaced."""
    return "quiet" if line_colour == NO_LEADER else line_colour


def names_of(peers: Iterable[str]) -> list[str]:
    """Returns alternative wordings for a set of peers: a list of their names, then a count such as "3 peers".

    The list is offered for one to six peers, and the count for three or more.
    """
    names = sorted(peers)
    return [", ".join(names)] * (0 < len(names) <= 6) + [f"{len(names)} peers"] * (len(names) > 2)
