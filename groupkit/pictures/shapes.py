"""The shapes of which a figure consists, and its scales. Lengths are pixels, 96 to an inch; y goes down.

A colour is a name: one of the fields of ``colours.Theme``, or that of a term. ``term0`` to ``term5`` are pale, and text
on them has the colour ``on_term``. ``leader1`` to ``leader5`` are the full colours, for leaders and their lines.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence
from typing import Final, NamedTuple

from groupkit.internal.colours import Theme

Point = tuple[float, float]
Measure = Callable[[str, float], float]  # the width of a text in a font size

TEXT: Final = 11.0  # the font size in the figure of a run
FONT: Final = 12.0  # that in other drawings
SMALL: Final = 10.5
BADGE_RADIUS: Final = 7.5
BOLD: Final = 1.15  # bold text is so many times as wide


class Area(NamedTuple):
    """A filled polygon."""

    points: Sequence[Point]
    colour: str
    opacity: float = 1.0


class Line(NamedTuple):
    """A line through points."""

    points: Sequence[Point]
    colour: str
    width: float
    dashed: bool = False


class Ring(NamedTuple):
    """A small hollow circle."""

    x: float
    y: float
    radius: float
    colour: str


class Label(NamedTuple):
    """One line of text. ``y`` is its middle; ``align`` says what ``x`` is: "left", "center" or "right"."""

    text: str
    x: float
    y: float
    colour: str
    align: str = "center"
    size: float = FONT
    bold: bool = False


Shape = Area | Line | Ring | Label


def rectangle(left: float, top: float, right: float, bottom: float) -> list[Point]:
    """Returns the corners of a rectangle."""
    return [(left, top), (right, top), (right, bottom), (left, bottom)]


def disc(x: float, y: float, radius: float) -> list[Point]:
    """Returns the outline of a circle."""
    corners = 20 if radius > 2 else 10  # a long run has hundreds of tiny ones
    angles = [math.tau * n / corners for n in range(corners)]
    return [(x + radius * math.cos(angle), y + radius * math.sin(angle)) for angle in angles]


def badge(number: int, x: float, y: float) -> list[Shape]:
    """Returns a number in a circle. Few fonts have such characters."""
    return [Ring(x, y, BADGE_RADIUS, "idle"), Label(str(number), x, y, "soft", size=SMALL)]


def fitting(texts: Iterable[str], width: float, measure: Measure, size: float = FONT) -> str:
    """Returns the first of ``texts`` that is at most ``width`` wide; "" if none is."""
    return next((text for text in texts if measure(text, size) <= width), "")


def palette(theme: Theme) -> dict[str, str]:
    """Returns the colours of a theme by their names."""
    named = {name: colour for name, colour in theme._asdict().items() if isinstance(colour, str)}
    named |= {f"leader{number}": colour for number, colour in enumerate(theme.deep, 1)}
    return named | {f"term{number}": colour for number, colour in enumerate((theme.none, *theme.terms))}


class Scale:
    """Maps the values from ``low`` to ``high`` to the pixels from ``first`` to ``last``.

    A value first becomes a *place*, which is linear in pixels. Here both are equal; a subclass overrides ``place`` and
    ``value`` for a logarithmic axis. ``unit``: the difference of two places that are one pixel apart.
    """

    def __init__(self, low: float, high: float, first: float, last: float) -> None:
        self.low, self.high, self.first, self.last = map(float, (low, high, first, last))  # and not those of numpy
        self._origin, self._length = self.place(self.low), self.place(self.high) - self.place(self.low)
        self.unit = self._length / max(1.0, abs(self.last - self.first))

    def place(self, value: float) -> float:
        """Returns the place of a value on the axis."""
        return value

    def value(self, place: float) -> float:
        """Returns the value at a place."""
        return place

    def pixel(self, value: float) -> float:
        """Returns the pixel of a value."""
        return self.first + (self.place(value) - self._origin) / self._length * (self.last - self.first)

    def clipped(self, value: float) -> float:
        """Returns the pixel of a value, or the nearer end of the scale if the value is outside it."""
        return self.pixel(min(max(value, self.low), self.high))

    def cuts(self, start: float, end: float) -> tuple[bool, bool]:
        """Returns whether a period begins before the scale, and whether it ends after it."""
        # With a tolerance, since a browser gets times that are rounded to six digits, and must agree.
        return bool(start < self.low - 1e-6), bool(end > self.high + 1e-6)

    def apart(self, low: float, high: float) -> float:
        """Returns by how many pixels ``high`` is beyond ``low``."""
        return (self.place(high) - self.place(low)) / self.unit

    def ticks(self, apart: float, least: float = 0.0) -> list[float]:
        """Returns round values from 0 on that are at least ``apart`` pixels apart, and differ by at least ``least``."""
        return _round_values(max(0.0, self.low), self.high, max(least, apart * self.unit), least)


def _round_values(low: float, high: float, rough: float, least: float) -> list[float]:
    """Returns the multiples of a round step of at least ``rough``. If none is in the range, it tries smaller steps."""
    power = 10.0 ** math.floor(math.log10(rough))
    step = power * next((factor for factor in (1, 2, 5) if factor * power >= rough), 10)
    values = [number * step for number in range(math.ceil(low / step - 1e-9), math.floor(high / step + 1e-9) + 1)]
    if values:
        return values
    for smaller in power, power / 10:
        near_middle = math.floor((low + high) / 2 / smaller + 0.5) * smaller
        if smaller >= least and low <= near_middle <= high:
            return [near_middle]
    return []


def time_ticks(time: Scale, measure: Measure) -> list[float]:
    """Returns round times whose labels have room on the axis."""
    widest = max((measure(time_text(tick), TEXT) for tick in time.ticks(48)), default=0.0)
    return time.ticks(max(48, widest + 20, abs(time.last - time.first) / 9))


def index_ticks(index: Scale) -> list[float]:
    """Returns round indexes whose labels have room on the axis."""
    return index.ticks(max(22, abs(index.last - index.first) / 6), least=1)


def time_text(time: float) -> str:
    """Returns the label of a time on the axis, such as ``12.5 s``."""
    return f"{time:.9f}".rstrip("0").rstrip(".") + " s"
