"""Converts the shapes of a plot's lanes to matplotlib artists. It makes no decisions about content or layout."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import cast

from matplotlib.artist import Artist
from matplotlib.collections import LineCollection, PolyCollection
from matplotlib.colors import to_rgba
from matplotlib.font_manager import FontProperties
from matplotlib.patches import Circle
from matplotlib.text import Text
from matplotlib.transforms import Transform

from groupkit.pictures.shapes import Area, Label, Line, Ring, Shape
from groupkit.plot.axes import literal
from groupkit.plot.glyphs import drawable
from groupkit.plot.group_line import DASHES

RING_WIDTH = 1.3  # Pixels.
# Dash lengths are multiples of the line width, so lines up to this width (in pixels) need a longer pattern.
THIN_LINE_WIDTH = 1.5
THIN_DASHES = (0, (3, 3))
BASELINE_DROP = 0.35  # The distance from a label's vertical centre to its baseline, as a fraction of the font size.


@dataclass(frozen=True)
class Painter:
    """Creates the artists for one draw of a ``Lanes`` object."""

    colours: Mapping[str, str]  # Maps the colour names used by shapes to matplotlib colours.
    font: FontProperties
    points: Callable[[float], float]  # Converts a length from pixels to points.
    transform: Transform  # Converts a position from pixels to dots.

    def artists(self, shapes: Iterable[Shape]) -> list[Artist]:
        """Returns artists for the shapes, in order.

        Consecutive areas or lines are merged into one collection, because a long run has thousands of them.
        """
        artists: list[Artist] = []
        for kind, group in groupby(shapes, type):
            alike = list(group)
            if kind is Area:
                artists.append(self._areas(cast(list[Area], alike)))
            elif kind is Line:
                artists.append(self._lines(cast(list[Line], alike)))
            elif kind is Ring:
                artists += map(self._ring, cast(list[Ring], alike))
            else:
                artists += map(self._text, cast(list[Label], alike))
        return artists

    def _areas(self, areas: Sequence[Area]) -> PolyCollection:
        return PolyCollection(
            [area.points for area in areas],
            facecolors=[to_rgba(self.colours[area.colour], area.opacity) for area in areas],
            linewidths=0,
            transform=self.transform,
        )

    def _lines(self, lines: Sequence[Line]) -> LineCollection:
        return LineCollection(
            [line.points for line in lines],
            colors=[self.colours[line.colour] for line in lines],
            linewidths=[self.points(line.width) for line in lines],
            linestyles=[_line_style(line) for line in lines],
            joinstyle="round",
            capstyle="round",
            transform=self.transform,
        )

    def _ring(self, ring: Ring) -> Circle:
        return Circle(
            (ring.x, ring.y),
            ring.radius,
            facecolor=self.colours["paper"],
            edgecolor=self.colours[ring.colour],
            linewidth=self.points(RING_WIDTH),
            transform=self.transform,
        )

    def _text(self, label: Label) -> Text:
        baseline = label.y + BASELINE_DROP * label.size
        text = Text(label.x, baseline, literal(drawable(label.text, label.bold)), font=self.font)
        text.set(
            color=self.colours[label.colour],
            fontsize=self.points(label.size),
            fontweight="bold" if label.bold else "normal",
            horizontalalignment=label.align,
            transform=self.transform,
            usetex=False,
        )
        return text


def _line_style(line: Line) -> str | tuple[float, tuple[float, float]]:
    if not line.dashed:
        return "solid"
    if line.width <= THIN_LINE_WIDTH:
        return THIN_DASHES
    return DASHES
