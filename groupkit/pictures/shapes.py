"""The basic shapes that make up a figure, and the scales that map values to pixels.

Lengths are in pixels, at 96 per inch, and y increases downwards.

Shapes refer to colours by name (see ``palette``). A name is either a field of ``colours.Theme`` or the colour of a Raft
term. ``term0`` to ``term5`` are pale fills, and text on them uses the colour ``on_term``. ``leader1`` to ``leader5``
are the full-strength colours, used for leaders and their lines.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence
from typing import Final, NamedTuple

from groupkit.internal.colours import Theme

Point = tuple[float, float]
Measure = Callable[[str, float], float]  # Returns the width of a text at a given font size.

TEXT: Final = 11.0  # The font size in the figure of a run.
FONT: Final = 12.0  # The font size in other drawings.
SMALL: Final = 10.5
BADGE_RADIUS: Final = 7.5
BOLD: Final = 1.15  # Bold text is wider than regular text by this factor.


class Area(NamedTuple):
    """A filled polygon."""

    points: Sequence[Point]
    colour: str
    opacity: float = 1.0


class Line(NamedTuple):
    """A polyline through ``points``."""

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
    """One line of text, centred vertically on ``y``.

    ``align`` says which part of the text is at ``x``: "left", "center" or "right".
    """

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
    """Returns the vertices of a polygon that approximates a circle."""
    corners = 20 if radius > 2 else 10  # A long run has hundreds of tiny discs.
    angles = [math.tau * n / corners for n in range(corners)]
    return [(x + radius * math.cos(angle), y + radius * math.sin(angle)) for angle in angles]


def badge(number: int, x: float, y: float) -> list[Shape]:
    """Returns the shapes for a circled number. It is drawn from shapes because few fonts include circled digits."""
    return [Ring(x, y, BADGE_RADIUS, "idle"), Label(str(number), x, y, "soft", size=SMALL)]


def fitting(texts: Iterable[str], width: float, measure: Measure, size: float = FONT) -> str:
    """Returns the first of ``texts`` that fits in ``width``, or "" if none does."""
    return next((text for text in texts if measure(text, size) <= width), "")


def palette(theme: Theme) -> dict[str, str]:
    """Returns a mapping from each colour name to its value in ``theme``."""
    named = {name: colour for name, colour in theme._asdict().items() if isinstance(colour, str)}
    named |= {f"leader{number}": colour for number, colour in enumerate(theme.deep, 1)}
    return named | {f"term{number}": colour for number, colour in enumerate((theme.none, *theme.terms))}


class Scale:
    """Maps the values from ``low`` to ``high`` onto the pixels from ``first`` to ``last``.

    A value is first transformed into a *place*, a coordinate that maps linearly to pixels. In this class the transform
    is the identity. For a logarithmic axis, a subclass overrides ``place`` and its inverse, ``value``. ``unit`` is the
    size of one pixel, measured in places.
    """

    def __init__(self, low: float, high: float, first: float, last: float) -> None:
        self.low, self.high, self.first, self.last = map(float, (low, high, first, last))  # Avoid NumPy scalars.
        self._origin, self._length = self.place(self.low), self.place(self.high) - self.place(self.low)
        self.unit = self._length / max(1.0, abs(self.last - self.first))

    def place(self, value: float) -> float:
        """Transforms a value into the linear coordinate of the axis."""
        return value

    def value(self, place: float) -> float:
        """Transforms a linear coordinate back into a value. This is the inverse of ``place``."""
        return place

    def pixel(self, value: float) -> float:
        """Returns the pixel position of a value."""
        return self.first + (self.place(value) - self._origin) / self._length * (self.last - self.first)

    def clipped(self, value: float) -> float:
        """Returns the pixel position of a value, clamped to the ends of the scale."""
        return self.pixel(min(max(value, self.low), self.high))

    def cuts(self, start: float, end: float) -> tuple[bool, bool]:
        """Returns two flags: whether an interval starts before ``low``, and whether it ends after ``high``."""
        # The tolerance keeps the result consistent with the browser, which receives times rounded to six decimals.
        return bool(start < self.low - 1e-6), bool(end > self.high + 1e-6)

    def apart(self, low: float, high: float) -> float:
        """Returns the distance in pixels between two values. It is negative if ``high`` is less than ``low``."""
        return (self.place(high) - self.place(low)) / self.unit

    def ticks(self, apart: float, least: float = 0.0, *, negative: bool = False) -> list[float]:
        """Returns round tick values that are at least ``apart`` pixels apart.

        ``least`` is the minimum difference between two tick values. They are below 0 only if ``negative`` is true.
        """
        low = self.low if negative else max(0.0, self.low)
        return _round_values(low, self.high, max(least, apart * self.unit), least)


def _round_values(low: float, high: float, rough: float, least: float) -> list[float]:
    """Returns the multiples of a round step that lie between ``low`` and ``high``. The step is at least ``rough``.

    If there are none, it tries smaller steps, no smaller than ``least``, to find a single value near the middle.
    """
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
    """Returns round times for the ticks of the time axis, spaced so that their labels fit."""
    widest = max((measure(tick_time_text(tick), TEXT) for tick in time.ticks(48)), default=0.0)
    return time.ticks(max(48, widest + 20, abs(time.last - time.first) / 9))


def index_ticks(index: Scale) -> list[float]:
    """Returns round log indexes for the ticks of the y axis, spaced so that their labels fit."""
    return index.ticks(max(22, abs(index.last - index.first) / 6), least=1)


def tick_time_text(time: float) -> str:
    """Formats a time as a tick label, such as ``12.5 s``."""
    return f"{time:.9f}".rstrip("0").rstrip(".") + " s"
