"""Converts a row of bars into shapes: thin bars with round or pointed ends, and the labels above them.

Lengths are in pixels, and y increases downwards.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from groupkit.pictures.figure.row_labels import place_labels
from groupkit.pictures.figure.styles import BAR_HEIGHT, DOT_WIDTH, Anchor, ends, look_of, paint_of
from groupkit.pictures.shapes import TEXT, Area, Label, Measure, Point, Scale, Shape, disc
from groupkit.timeline.content.bars.bar import Bar

# The two possible outlines of a bar's right end, from top to bottom. (0, 0) is the middle of that end.
_RADIUS: Final = BAR_HEIGHT / 2
_HALF_CIRCLE: Final = [step * math.pi / 6 for step in range(7)]
ROUND_END: Final = [(_RADIUS * math.sin(angle) - _RADIUS, -_RADIUS * math.cos(angle)) for angle in _HALF_CIRCLE]
ARROWHEAD: Final[list[Point]] = [(-3, -_RADIUS), (-3, -4.5), (4, 0), (-3, 4.5), (-3, _RADIUS)]


class Row(NamedTuple):
    """Bars that are drawn side by side."""

    name: str  # Drawn to the left of the row.
    bars: Sequence[Bar]
    is_original: bool = False  # In a fork, whether the bars belong to the original run.

    def shapes(self, time: Scale, bottom: float) -> Iterator[Shape]:
        """Yields the shapes of the bars, with their bottom edge at ``bottom``."""
        for bar in self.bars:
            paint = paint_of(bar, is_original=self.is_original)
            if paint.opacity > 0:
                yield Area(_outline(bar, time, bottom - BAR_HEIGHT / 2), paint.fill, paint.opacity)

    def labels(self, time: Scale, y: float, measure: Measure) -> Iterator[Label]:
        """Yields the labels that fit, centred vertically on ``y``."""
        for label in place_labels(self.bars, time, measure):
            colour = paint_of(label.bar, is_original=self.is_original).text
            if look_of(label.bar).anchor is Anchor.START:
                yield Label(label.text, label.left, y, colour, "left", TEXT)
            else:
                yield Label(label.text, label.middle, y, colour, "center", TEXT)


def lane(name: str, bars_by_row: Iterable[Sequence[Bar]], *, is_original: bool = False) -> list[Row]:
    """Returns the non-empty rows of a lane. Only the first row shows the lane's name."""
    rows = [Row("", bars, is_original) for bars in bars_by_row if bars]
    if rows:
        rows[0] = rows[0]._replace(name=name)
    return rows


def _outline(bar: Bar, time: Scale, y: float) -> list[Point]:
    """Returns the outline of a bar centred vertically on ``y``. An arrowhead shows that it continues on that side."""
    look = look_of(bar)
    points_left = points_right = False
    if look.points_if_cut:
        points_left, points_right = time.cuts(bar.start, bar.end)
    if look.points_if_lasting and bar.lasts:
        points_right = True

    left, right = ends(bar, time)
    if right - left < DOT_WIDTH and not (points_left or points_right):
        return disc((left + right) / 2, y, look.dot_radius)

    right_end = ARROWHEAD if points_right else ROUND_END
    left_end = ARROWHEAD if points_left else ROUND_END
    outline = [(right + dx, y + dy) for dx, dy in right_end]
    outline += [(left - dx, y - dy) for dx, dy in left_end]  # The left end is a right end rotated by 180°.
    return outline
