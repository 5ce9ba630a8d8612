"""``Rows``: the main chart of ``leadership`` and ``roles``, with a row of labelled bars for each peer."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import chain

from groupkit.internal.colours import colour_of_leader, colour_of_term
from groupkit.pictures.figure.layers import Layers
from groupkit.pictures.figure.layout import Layout
from groupkit.pictures.figure.rows import worded
from groupkit.pictures.figure.styles import Paint, ends
from groupkit.pictures.shapes import TEXT, Area, Label, Line, Measure, Scale, Shape
from groupkit.plot.pane_content import Middle, Pane
from groupkit.plot.state_bars import STATE
from groupkit.timeline.content.bars.bar import DOWN, LEADERLESS, LEADS, MINORITY, Bar

# Lengths in pixels
ROW_HEIGHT = 30
PADDING = 5.0  # the total horizontal padding around a label inside a bar
TIP = 5.0  # the length of the pointed end of a bar that continues beyond the plot
SMALLEST = 9.0  # the font size for a label that is too tall for its bar at the normal size

LOW_BAR_SHARE = 0.62  # the height of a low bar, such as a follower's, as a fraction of a leader's
CANDIDATE, FOLLOWER, NO_WINNER = "candidate", "follower", "no winner"  # additional bar styles
NO_LEADER = "no leader"  # the name of a row


class Rows:
    """A middle lane with named rows of bars, the first at y = 0. Implements the ``Middle`` protocol."""

    beside = ""
    names = ()
    line = None

    def __init__(self, rows: Sequence[tuple[str, Sequence[Bar]]]) -> None:
        self._rows = rows
        self._order = [name for name, _ in rows]  # the row order on the y axis, which other runs may share

    def limits(self, sharing: Sequence[Middle]) -> tuple[float, float]:
        """Returns the bottom and top limits of the y axis, and gives all lanes in ``sharing`` the same row order.

        If one lane contains all the rows, its order is used. Otherwise the peers are sorted by name, followed by the
        "no leader" and "no winner" rows.
        """
        lanes = [other for other in sharing if isinstance(other, Rows)]
        names = [[name for name, _ in other._rows] for other in lanes]
        order = max(names, key=len)
        if not all(set(order).issuperset(others) for others in names):
            order = sorted(set(chain(*names)), key=lambda name: (name == NO_WINNER, name == NO_LEADER, name))
        for other in lanes:
            other._order = order
        return max(1, len(order)) - 0.5, -0.5

    def ticks(self, y: Scale) -> Sequence[float]:
        rows_per_label = int(y.unit * (TEXT + 2)) + 1  # ``y.unit``: rows per pixel
        return range(0, len(self._order), rows_per_label)

    def tick_text(self, value: float) -> str:
        return self._order[round(value)] if 0 <= round(value) < len(self._order) else ""

    def layers(self, layout: Layout, y: Scale, pane: Pane) -> Layers:
        return Layers(back=list(self._shapes(layout, y)))

    def _shapes(self, layout: Layout, y: Scale) -> Iterator[Shape]:
        time, half = layout.time, min(0.45 / y.unit, ROW_HEIGHT * 0.42)
        for name, bars in self._rows:
            number = self._order.index(name)
            if not y.low < number < y.high:
                continue
            middle = y.pixel(number)
            if all(bar.style != LEADERLESS for bar in bars):
                yield Line([(time.first, middle), (time.last, middle)], "grid", 1.0)
            for bar in (bar for bar in bars if bar.start <= time.high and bar.end >= time.low):
                reach = half * LOW_BAR_SHARE if bar.style in (CANDIDATE, FOLLOWER, NO_WINNER, DOWN) else half
                yield from _bar(bar, time, middle - reach, middle + reach, layout.measure)


def _style(bar: Bar) -> Paint:
    """Returns the colours of a bar. Only a leader with a majority has the full colour of its term."""
    full, pale = colour_of_leader(bar.colour or bar.term), colour_of_term(bar.term)
    return {
        LEADS: Paint(full, 1.0, "paper"),
        MINORITY: Paint(full, 0.35, "ink"),
        CANDIDATE: Paint(pale, 0.15, "ink"),
        FOLLOWER: Paint(pale, 0.3, "soft"),
        STATE: Paint(pale, 0.7, "on_term"),
        DOWN: Paint("amber", 0.75, "on_term"),
        NO_WINNER: Paint("slate", 1.0, "paper"),
        LEADERLESS: Paint("band", 0.25, "ink"),
    }[bar.style]


def _bar(bar: Bar, time: Scale, top: float, bottom: float, measure: Measure) -> Iterator[Shape]:
    """Yields the shapes of a bar, including the first of its labels that fits."""
    (left, right), (fill, opacity, ink), y = ends(bar, time), _style(bar), (top + bottom) / 2
    before, after = time.cuts(bar.start, bar.end)
    if bar.style == DOWN:
        bar, after = worded(bar), after or bar.lasts
    corners = [(left, top), (right, top), *[(right + TIP, y)] * after, (right, bottom), (left, bottom)]
    corners += [(left - TIP, y)] * before
    yield Area(corners, "paper")  # hides the row's grid line, which would show through a pale bar
    yield Area(corners, fill, opacity)
    if bar.style == CANDIDATE:
        yield Line([*corners, corners[0]], "soft", 1.0, dashed=True)
    for text in bar.texts():
        lines = text.split("\n")
        size = TEXT if len(lines) * (TEXT + 1) <= bottom - top else SMALLEST
        if len(lines) * (size + 1) <= bottom - top and all(
            measure(one, size) <= right - left - PADDING for one in lines
        ):
            for number, line in enumerate(lines):
                yield Label(line, (left + right) / 2, y + (number - (len(lines) - 1) / 2) * (size + 1), ink, size=size)
            return
