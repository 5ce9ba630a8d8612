"""Paints the lanes of ``timeline/figure/`` with matplotlib.

The axes that users get are the middle lane, with times as x and indexes as y, so ``ax.axvline`` and ``sharey`` work as
usual. They shrink inside their place to leave room for the lanes above and below, and their time axis moves down.

Which label fits is known only when the figure has its final size. So one artist, ``Lanes``, makes the shapes again
each time that matplotlib draws it.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from itertools import groupby
from typing import Any, Protocol

import matplotlib.pyplot as plt
from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.backend_bases import RendererBase
from matplotlib.collections import LineCollection, PolyCollection
from matplotlib.colors import to_rgba
from matplotlib.font_manager import FontProperties
from matplotlib.patches import Circle
from matplotlib.text import Text
from matplotlib.textpath import text_to_path
from matplotlib.ticker import FuncFormatter, Locator
from matplotlib.transforms import Affine2D, Bbox, ScaledTranslation, Transform

from groupkit.plot.axes import literal, theme_of
from groupkit.timeline.figure.content import Content
from groupkit.timeline.figure.layout import NAMES, Layout
from groupkit.timeline.figure.shapes import (
    BOLD,
    FONT,
    Area,
    Label,
    Line,
    Measure,
    Ring,
    Scale,
    Shape,
    fitting,
    palette,
    time_text,
    time_ticks,
)

PIXELS = 96  # to an inch
CAPTION = 20.0  # pixels above the lanes, if there is one


class Middle(Protocol):
    """The content of the middle lane. ``limits``: of its y axis. ``beside``: the widest text at its right end."""

    limits: tuple[float, float]
    beside: str

    @property
    def names(self) -> Sequence[str]:
        """The possible labels of the y axis, from the longest to the shortest."""

    def ticks(self, y: Scale) -> Sequence[float]:
        """Returns the values that have a label on the y axis."""

    def tick_text(self, value: float) -> str:
        """Returns the label of a value on the y axis."""

    def shapes(self, layout: Layout, y: Scale, measure: Measure) -> Iterable[Shape]:
        """Returns all shapes in the lane."""


class Lanes(Artist):
    """The figure of a run in ``ax``, from ``start`` to ``end``. ``captions``: the first one that fits stands above."""

    zorder = 1  # below what users add

    def __init__(
        self, ax: Axes, content: Content, middle: Middle, start: float, end: float, captions: Sequence[str]
    ) -> None:
        super().__init__()
        self.ax, self.content, self.middle, self.captions = ax, content, middle, captions
        self._colours = palette(theme_of(ax))
        self._font = FontProperties()
        self._pixel = pixel_size()
        self._parts: list[Artist] = []
        self._name = ""  # the label of the y axis
        self._set_limits((start, end))
        self._style_axes()
        self.set_clip_on(False)
        ax.add_artist(self)
        ax.set_axes_locator(_MiddleLane(self))
        above = ax.inset_axes((0, 1, 1, 0.1))  # matplotlib puts a title above insets
        above.set_axes_locator(self._above)
        above.set(in_layout=False, navigate=False, visible=False)

    def _set_limits(self, times: tuple[float, float]) -> None:
        """Sets the limits of the axes. Axes that are shared with other runs get limits that hold all of them."""
        ax, limits = self.ax, self.middle.limits
        if any(map(_lanes_in, ax.get_shared_x_axes().get_siblings(ax))):
            times = min(*times, *ax.get_xlim()), max(*times, *ax.get_xlim())
        bottom, top = limits  # a lane of rows counts downwards, and keeps its own limits
        if any(map(_lanes_in, ax.get_shared_y_axes().get_siblings(ax))) and bottom < top:
            limits = min(*limits, *ax.get_ylim()), max(*limits, *ax.get_ylim())
        ax.set(xlim=times, ylim=limits)

    def _style_axes(self) -> None:
        ax = self.ax
        ax.spines[["left", "right", "top"]].set_visible(False)
        ax.spines["bottom"].set(color=self._colours["faint"], linewidth=self.points(1))
        ax.grid(False)
        ax.tick_params(color=self._colours["faint"], labelcolor=self._colours["quiet"], labelsize=self.points(FONT))
        ax.tick_params(axis="x", length=self.points(3), pad=self.points(3))
        ax.tick_params(axis="y", length=0, pad=self.points(8))
        ax.yaxis.label.set(color=self._colours["quiet"], fontsize=self.points(FONT))
        ax.xaxis.set_major_locator(_Ticks(self.time_ticks))
        ax.yaxis.set_major_locator(_Ticks(self.middle_ticks))
        ax.xaxis.set_major_formatter(FuncFormatter(_time_text))
        ax.yaxis.set_major_formatter(FuncFormatter(self._tick_text))

    # -- sizes, in the pixels of the shapes

    def points(self, pixels: float) -> float:
        """Converts a length to matplotlib's points."""
        return pixels * self._pixel * 72

    @property
    def _dots(self) -> float:
        """The number of dots of the picture in one pixel of the shapes."""
        return self._pixel * float(self.ax.figure.dpi)

    def measure(self, text: str, size: float) -> float:
        """Returns the width of a text in this font size."""
        return _width(text, self._font) * size

    @property
    def _place(self) -> Bbox:
        """The room of all lanes, in dots."""
        return self.ax.get_position(original=True).transformed(self.ax.figure.transSubfigure)

    @property
    def _time(self) -> Scale:
        start, end = self.ax.get_xbound()
        return Scale(start, end, 0.0, self._place.width / self._dots)

    def _layout(self) -> Layout:
        """Returns the layout for the present size. Runs side by side get their middle lanes at the same height."""
        level = self._place.intervaly.round().tolist()
        row = [lanes for lanes in map(_lanes_in, self.ax.figure.axes) if lanes]
        row = [lanes for lanes in row if lanes._place.intervaly.round().tolist() == level]
        height = self._place.height / self._dots - CAPTION * any(lanes.captions for lanes in row)
        layouts = {lanes: Layout(lanes.content, lanes._time, height) for lanes in row}
        layouts[self].align_with(list(layouts.values()))
        return layouts[self]

    def time_ticks(self) -> Sequence[float]:
        """Returns the times that have a label on the x axis."""
        return time_ticks(self._time, self.measure)

    def middle_ticks(self) -> Sequence[float]:
        """Returns the values that have a label on the y axis."""
        return self.middle.ticks(Scale(*self.ax.get_ylim(), self.ax.bbox.height / self._dots, 0.0))

    def _tick_text(self, value: float, _: int) -> str:
        return literal(self.middle.tick_text(value))

    def locate_middle(self) -> Bbox:
        """Moves the time axis below all lanes. Returns the place of the middle lane, in parts of the figure."""
        layout, place, spine = self._layout(), self._place, self.ax.spines["bottom"]
        below = layout.height - layout.bottom
        if spine.get_position() != ("outward", self.points(below)):
            spine.set_position(("outward", self.points(below)))
        if self.ax.get_ylabel() == self._name:  # or else it is the user's
            self._name = fitting(self.middle.names, layout.bottom - layout.top, self.measure)
            self.ax.yaxis.label.set_text(self._name)
        middle = Bbox.from_bounds(
            place.x0, place.y0 + below * self._dots, place.width, (layout.bottom - layout.top) * self._dots
        )
        return middle.transformed(self.ax.figure.transSubfigure.inverted())

    def _above(self, *_: object) -> Bbox:
        return self.ax.get_position(original=True)

    # -- as an artist

    def get_window_extent(self, renderer: RendererBase | None = None) -> Bbox:
        """Returns the box of the lanes, with their names on the left and the last index on the right."""
        left = NAMES
        right = self.measure(self.middle.beside, FONT) * BOLD + 7
        place = self._place
        return Bbox.from_extents(place.x0 - left * self._dots, place.y0, place.x1 + right * self._dots, place.y1)

    def get_children(self) -> list[Artist]:
        """Returns the artists that were drawn last."""
        return self._parts

    def draw(self, renderer: RendererBase) -> None:
        """Lays the lanes out for the present size and limits of the axes, and draws them."""
        if not self.get_visible():
            return
        layout = self._layout()
        y = Scale(*self.ax.get_ylim(), layout.bottom, layout.top)
        shapes = [*self.middle.shapes(layout, y, self.measure), *layout.bars(self.measure)]
        if caption := fitting(self.captions, layout.time.last, self.measure):
            shapes.append(Label(caption, 0, -CAPTION / 2 - 1, "ink", "left"))
        inches = Affine2D().translate(0, -layout.top).scale(self._pixel, -self._pixel)
        corner = ScaledTranslation(0, 1, self.ax.transAxes)  # type: ignore[arg-type]
        transform = inches + self.ax.figure.dpi_scale_trans + corner
        self._parts = list(self._artists(shapes, transform))
        for part in self._parts:
            part.set_figure(self.ax.figure)
            part.draw(renderer)
        self.stale = False

    def _artists(self, shapes: Iterable[Shape], transform: Transform) -> Iterator[Artist]:
        """Yields artists for the shapes. Consecutive areas or lines become one artist: a long run has thousands."""
        colours = self._colours
        for kind, group in groupby(shapes, type):
            alike: list[Any] = list(group)
            if kind is Area:
                fills = [to_rgba(colours[area.colour], area.opacity) for area in alike]
                yield PolyCollection(
                    [area.points for area in alike], facecolors=fills, linewidths=0, transform=transform
                )
            elif kind is Line:
                yield LineCollection(
                    [line.points for line in alike],
                    colors=[colours[line.colour] for line in alike],
                    linewidths=[self.points(line.width) for line in alike],
                    linestyles=[(0, (3.5, 2)) if line.dashed else "solid" for line in alike],
                    joinstyle="round",
                    transform=transform,
                )
            elif kind is Ring:
                for x, y, radius, colour in alike:
                    look = {"facecolor": colours["paper"], "edgecolor": colours[colour], "linewidth": self.points(1.5)}
                    yield Circle((x, y), radius, transform=transform, **look)
            else:
                yield from (self._text(label, transform) for label in alike)

    def _text(self, label: Label, transform: Transform) -> Text:
        text = Text(label.x, label.y + 0.35 * label.size, literal(label.text), fontproperties=self._font)
        align = "center" if label.align == "upright" else label.align
        text.set(color=self._colours[label.colour], fontsize=self.points(label.size), horizontalalignment=align)
        text.set(fontweight="bold" if label.bold else "normal", transform=transform, usetex=False)
        if label.align == "upright":
            text.set(x=label.x + 0.35 * label.size, y=label.y, rotation=90, rotation_mode="anchor")
        return text


class _MiddleLane:
    """The locator of the axes. After ``ax.clear()`` they get their whole place back."""

    def __init__(self, lanes: Lanes) -> None:
        self._lanes = lanes

    def __call__(self, ax: Any, renderer: RendererBase) -> Bbox:
        return self._lanes.locate_middle() if _lanes_in(ax) is self._lanes else ax.get_position(original=True)

    def get_subplotspec(self) -> Any:
        """Returns the place of the axes in their grid, which ``tight_layout`` asks for."""
        return self._lanes.ax.get_subplotspec()


class _Ticks(Locator):
    """A locator that asks a function for the ticks each time that the axis is drawn."""

    def __init__(self, ticks: Any) -> None:
        self._ticks = ticks

    def __call__(self) -> Sequence[float]:
        return list(self._ticks())


def pixel_size() -> float:
    """Returns the size of a pixel of the shapes, in inches. It grows with matplotlib's font size, as for a talk."""
    return float(plt.rcParams["font.size"]) / 10 / PIXELS


def _lanes_in(ax: Axes) -> Lanes | None:
    return next((artist for artist in reversed(ax.artists) if isinstance(artist, Lanes)), None)


def _time_text(time: float, _: int) -> str:
    return time_text(time)


@lru_cache(maxsize=4096)
def _width(text: str, font: FontProperties) -> float:
    """Returns the width of a text in font size 1, and a little more: letters that are fitted to dots can be wider."""
    width, _, _ = text_to_path.get_text_width_height_descent(text, font, ismath=False)
    return 1.04 * width / font.get_size_in_points()
