"""Positions the rows and the labels of a history plot, for both SVG and matplotlib.

A label goes inside its bar, or else beside it. The *culprits*, which are the failed request and those that conflict
with it, are placed first. If there is no space in its row, a culprit is labelled above or below the row, and a vertical
*pointer* joins the label to its bar. The rows move apart to make space for these labels. Any other request is labelled
only if there is space in its row, unless the plot has so few bars that all of them can have pointers.

Lengths are in pixels at a font size of ``FONT_SIZE``. x is measured from the start of the time axis, and y downwards
from the top of the plot.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from textwrap import wrap
from typing import TYPE_CHECKING, Final, Literal

if TYPE_CHECKING:
    from groupkit.check.picture import CallBar, Drawing

FONT_SIZE: Final = 12
ROW_HEIGHT: Final = 30
BAR_HEIGHT: Final = 21
LINE_HEIGHT: Final = 15
MIN_BAR_WIDTH: Final = 0.1  # A browser would not draw the outline of an empty rectangle.
PADDING: Final = 4  # between a label and its bar or pointer
CLEARANCE: Final = 10  # between a label and the next bar or label, so that the reader sees which bar it belongs to
BOLD_WIDTH_RATIO: Final = 1.15
MAX_FULLY_LABELLED_BARS: Final = 6

Span = tuple[float, float]  # a left and a right x coordinate


@dataclass(frozen=True, slots=True)
class Label:
    """A text that extends to one ``side`` of ``x``, which is an edge of its bar or the position of its pointer."""

    lines: tuple[str, ...]
    x: float
    side: Literal["left", "right"]
    width: float  # including the padding
    y: float = 0  # the middle of the text, measured from the middle of its row; 0 if it has no pointer

    @property
    def span(self) -> Span:
        """The x coordinates that the label covers."""
        return (self.x - self.width, self.x) if self.side == "left" else (self.x, self.x + self.width)

    @property
    def reach(self) -> float:
        """The distance from the middle of the row to the far edge of the text."""
        return abs(self.y) + LINE_HEIGHT * len(self.lines) / 2

    @property
    def pointer(self) -> tuple[float, float] | None:
        """The y coordinates of the pointer's ends, measured from the middle of the row, or None if there is none."""
        if not self.y:
            return None
        direction = 1 if self.y > 0 else -1
        return direction * BAR_HEIGHT / 2, direction * (self.reach - LINE_HEIGHT / 3)


class Layout:
    """The positions of everything in a drawing whose time axis is ``width`` pixels long.

    - ``labels``: maps the index of a bar in the drawing to its label. Bars without space for a label are missing.
    - ``middles``: the y coordinate of the middle of each row.
    - ``height``: the height of all rows together.
    """

    def __init__(self, drawn: Drawing, width: float) -> None:
        self._drawn, self._width = drawn, width
        self.labels: dict[int, Label] = {}
        self.middles: list[float] = []
        self.height = 0.0
        for row in range(len(drawn.rows)):
            self._add_row({index: bar for index, bar in enumerate(drawn.bars) if bar.row == row})

    def x(self, time: float) -> float:
        """Returns the x coordinate of a time."""
        return (time - self._drawn.start) / (self._drawn.end - self._drawn.start) * self._width

    def time(self, x: float) -> float:
        """Returns the time at an x coordinate."""
        return self._drawn.start + x / self._width * (self._drawn.end - self._drawn.start)

    def span(self, bar: CallBar) -> Span:
        """Returns the x coordinates of the part of a bar that is on the time axis."""
        left = max(0.0, self.x(bar.start))
        return left, max(self.x(bar.end), left + MIN_BAR_WIDTH)

    def _add_row(self, bars: dict[int, CallBar]) -> None:
        taken = [self.span(bar) for bar in bars.values()]
        labels: dict[int, Label] = {}
        outside: dict[int, Label] = {}
        # Among the other requests, the latest say the most about a failure.
        for index, bar in sorted(bars.items(), key=lambda item: (item[1].is_culprit, item[1].start), reverse=True):
            if label := self._label_in_row(bar, taken):
                labels[index] = label
                taken.append(label.span)
            elif bar.is_culprit or len(self._drawn.bars) <= MAX_FULLY_LABELLED_BARS:
                outside[index] = self._label_with_pointer(bar)

        above = _stacked({index: label for index, label in outside.items() if label.side == "left"}, upwards=True)
        below = _stacked({index: label for index, label in outside.items() if label.side == "right"}, upwards=False)
        self.labels |= labels | above | below
        self.middles.append(self.height + _space_for(above))
        self.height = self.middles[-1] + _space_for(below)

    def _label_in_row(self, bar: CallBar, taken: Sequence[Span]) -> Label | None:
        """Returns a label inside or beside the bar, or None if it would come too close to a span that is ``taken``."""
        left, right = self.span(bar)
        lines, width = (bar.marked_label,), PADDING + text_width(bar.marked_label, is_bold=bar.failed)
        if width <= right - left:
            return Label(lines, left, "right", width)

        def is_free(start: float, end: float) -> bool:
            return not any(start < other_end and other_start < end for other_start, other_end in taken)

        if right + width <= self._width and is_free(right, right + width + CLEARANCE):
            return Label(lines, right, "right", width)
        if left - width >= 0 and is_free(left - width - CLEARANCE, left):
            return Label(lines, left, "left", width)
        return None

    def _label_with_pointer(self, bar: CallBar) -> Label:
        """Returns a label to the left of a pointer if it fits there, and otherwise on the side with more space."""
        x = sum(self.span(bar)) / 2
        space_left, space_right = x - PADDING, self._width - x - PADDING
        goes_left = space_left >= min(text_width(bar.marked_label, is_bold=bar.failed), space_right)
        lines = _wrapped(bar.marked_label, space_left if goes_left else space_right, is_bold=bar.failed)
        width = PADDING + max(text_width(line, is_bold=bar.failed) for line in lines)
        return Label(lines, x, "left" if goes_left else "right", width)


def _stacked(labels: dict[int, Label], *, upwards: bool) -> dict[int, Label]:
    """Moves labels that all extend to the same side away from their row, until none covers a label or a pointer.

    The labels are placed in an order in which each one extends towards those that are already placed. It therefore
    only has to be further from the row than the labels whose pointers it would cover.
    """
    nearest = BAR_HEIGHT / 2 + (1 if upwards else PADDING)  # Triangles stick out below the bars.
    placed: dict[int, Label] = {}
    for index, label in sorted(labels.items(), key=lambda item: item[1].x if item[1].side == "left" else -item[1].x):
        covered = [other.reach for other in placed.values() if abs(other.x - label.x) < label.width + CLEARANCE]
        distance = max(covered, default=nearest) + LINE_HEIGHT * len(label.lines) / 2
        placed[index] = replace(label, y=-distance if upwards else distance)
    return placed


def _space_for(labels: dict[int, Label]) -> float:
    """Returns the height of the half of a row that contains these labels."""
    return max((label.reach + PADDING for label in labels.values()), default=ROW_HEIGHT / 2)


def _wrapped(text: str, width: float, *, is_bold: bool) -> tuple[str, ...]:
    """Breaks a text into lines that fit into ``width``."""
    for characters in range(len(text), 1, -1):
        lines = wrap(text, characters, break_on_hyphens=False)
        if lines and all(text_width(line, is_bold=is_bold) <= width for line in lines):
            return tuple(lines)
    return (text,)


def text_width(text: str, *, is_bold: bool = False) -> float:
    """Estimates the width of a text in DejaVu Sans, which is matplotlib's font and wider than that of most browsers."""
    return sum(map(_character_width, text)) * FONT_SIZE * (BOLD_WIDTH_RATIO if is_bold else 1)


def _character_width(character: str) -> float:
    """Returns the width of a character, as a multiple of the font size."""
    if character in " ',.:;-ijlI":
        return 0.33
    if character in "()[]frt":
        return 0.41
    if character in "mwMW@%" or not character.isascii():
        return 1.05
    return 0.84 if character.isupper() or character in "<>=+#&~^" else 0.64
