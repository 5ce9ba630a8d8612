"""Renders a finished drawing, such as a sequence diagram, into a matplotlib figure of the same size.

A drawing is a list of shapes from ``pictures/shapes.py``. The shapes fill the axes regardless of the axis limits. If
the axes change size, for example because the user adds a title or resizes the figure, the text is scaled with them so
that the labels keep their spacing.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import matplotlib.pyplot as plt
from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.backend_bases import RendererBase
from matplotlib.colors import to_rgb
from matplotlib.font_manager import FontProperties
from matplotlib.layout_engine import ConstrainedLayoutEngine
from matplotlib.lines import Line2D
from matplotlib.patches import Polygon
from matplotlib.text import Text
from matplotlib.transforms import Affine2D

from groupkit.pictures.shapes import Area, Label, Line, Shape, palette
from groupkit.plot.alt_text import describe
from groupkit.plot.axes import theme_of
from groupkit.plot.glyphs import drawable
from groupkit.plot.pixels import unit_width

PIXELS: Final = 100  # drawing pixels per inch, which is matplotlib's default resolution
POINTS: Final = 72 / PIXELS  # points per pixel


def text_width(text: str, size: float) -> float:
    """Returns the width of ``text`` in matplotlib's current font, in the same unit as ``size``."""
    return unit_width(drawable(text), FontProperties()) * size


def figure_of_shapes(shapes: Sequence[Shape], width: float, height: float, alternative: str) -> Axes:
    """Draws areas, lines and labels in a new figure of ``width`` by ``height`` pixels, and returns its axes."""
    margins = ConstrainedLayoutEngine(w_pad=0, h_pad=0)
    ax = plt.figure(figsize=(width / PIXELS, height / PIXELS), layout=margins).subplots()
    ax.set(xlim=(0, width), ylim=(height, 0), xticks=[], yticks=[])
    ax.spines[:].set_visible(False)
    colours = palette(theme_of(ax))
    ax.set_facecolor(colours["paper"])
    place = Affine2D().scale(1 / width, -1 / height).translate(0, 1) + ax.transAxes
    common = {"transform": place, "in_layout": False, "zorder": 1}  # drawn in order, below anything the user adds
    sizes: dict[Text, float] = {}
    for shape in shapes:
        match shape:
            case Area(points, colour, opacity):
                face = _on_paper(colours[colour], opacity, colours["paper"])
                ax.add_artist(Polygon(points, facecolor=face, linewidth=0)).set(**common)
            case Line(points, colour, thickness, dashed):
                line = Line2D([x for x, _ in points], [y for _, y in points], color=colours[colour], marker="")
                line.set(linewidth=thickness * POINTS, linestyle=(0, (5, 3)) if dashed else "-", solid_capstyle="butt")
                ax.add_artist(line).set(**common)
            case Label(words, x, y, colour, align, size, bold):
                drawn = drawable(words, bold)
                text = ax.text(x, y + 0.35 * size, drawn, color=colours[colour], parse_math=False, usetex=False)
                text.set(ha=align, size=size * POINTS, weight="bold" if bold else "normal", **common)
                sizes[text] = size
    ax.add_artist(_Letters(ax, sizes, width, height))
    ax.legend(handles=[]).set_visible(False)  # unused, but user code may move or remove a plot's legend
    describe(ax, alternative)
    return ax


def _on_paper(colour: str, opacity: float, paper: str) -> tuple[float, float, float]:
    """Blends a translucent colour with the background colour ``paper``, because PostScript has no transparency."""
    red, green, blue = (opacity * own + (1 - opacity) * below for own, below in zip(to_rgb(colour), to_rgb(paper)))
    return red, green, blue


class _Letters(Artist):
    """Scales the labels to match their axes just before they are drawn. ``sizes`` holds their font sizes in pixels."""

    zorder = 0

    def __init__(self, ax: Axes, sizes: dict[Text, float], width: float, height: float) -> None:
        super().__init__()
        self._ax, self._sizes, self._width, self._height = ax, sizes, width, height
        self.set_in_layout(False)

    def draw(self, renderer: RendererBase) -> None:
        box = self._ax.bbox
        points = min(box.width / self._width, box.height / self._height) * 72 / self._ax.figure.dpi
        for text, size in self._sizes.items():
            text.set_fontsize(size * points)
