"""Paints a finished drawing, such as a sequence diagram, into a figure of its own size.

The shapes are those of ``pictures/shapes.py``. They always fill the axes, whatever limits these get. If a title
or another size of the figure changes the size of the axes, the letters follow, so the labels keep their distances.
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
from groupkit.plot.alternative import describe
from groupkit.plot.axes import theme_of
from groupkit.plot.glyphs import drawable
from groupkit.plot.pixels import unit_width

PIXELS: Final = 100  # of the drawing to an inch: matplotlib's usual resolution
POINTS: Final = 72 / PIXELS  # to a pixel


def text_width(text: str, size: float) -> float:
    """Returns the width of a text in matplotlib's present font."""
    return unit_width(drawable(text), FontProperties()) * size


def figure_of_shapes(shapes: Sequence[Shape], width: float, height: float, alternative: str) -> Axes:
    """Paints areas, lines and labels into a new figure of ``width`` and ``height`` pixels. Returns its axes."""
    margins = ConstrainedLayoutEngine(w_pad=0, h_pad=0)
    ax = plt.figure(figsize=(width / PIXELS, height / PIXELS), layout=margins).subplots()
    ax.set(xlim=(0, width), ylim=(height, 0), xticks=[], yticks=[])
    ax.spines[:].set_visible(False)
    colours = palette(theme_of(ax))
    ax.set_facecolor(colours["paper"])
    place = Affine2D().scale(1 / width, -1 / height).translate(0, 1) + ax.transAxes
    common = {"transform": place, "in_layout": False, "zorder": 1}  # in the given order, below what users add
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
    ax.legend(handles=[]).set_visible(False)  # the drawing needs none, but programs move or remove that of a plot
    describe(ax, alternative)
    return ax


def _on_paper(colour: str, opacity: float, paper: str) -> tuple[float, float, float]:
    """Returns the opaque colour that a transparent one has on this paper. PostScript has no transparency."""
    red, green, blue = (opacity * own + (1 - opacity) * below for own, below in zip(to_rgb(colour), to_rgb(paper)))
    return red, green, blue


class _Letters(Artist):
    """Scales the texts with their axes, just before they are drawn. ``sizes`` has their sizes in pixels."""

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
