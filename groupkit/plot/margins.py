"""Shrinks an ``Axes`` to the middle lane of a plot, leaving space for the heading and the other lanes.

matplotlib allocates an area of the figure to each ``Axes``. Before each draw, it asks the axes' *locator* for their
actual position. ``Room`` is such a locator: it divides the allocated area between the heading, the lanes and the axes.
If a second run is plotted in the same axes, it is nested in the middle lane of the first::

    heading                                   Placement.headroom
    leaders of the first run       y = 0   }
      leaders of the second run            }  Placement.above
        the axes                              Placement.middle_height
      faults of the second run             }
    faults of the first run                }  Placement.below
    time axis

*Twins*, the axes created by ``twinx`` and ``twiny``, share one ``Room`` and shrink together. A room caches no sizes, so
none can be stale after a zoom or a resize. See ``pixels.py`` for the units: pixels, points and dots.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial
from typing import Literal, NamedTuple

from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.axis import Axis
from matplotlib.backend_bases import RendererBase
from matplotlib.font_manager import FontProperties
from matplotlib.gridspec import SubplotSpec
from matplotlib.transforms import Bbox

from groupkit.pictures.figure.layout import Layout
from groupkit.pictures.heading import height_of
from groupkit.pictures.shapes import TEXT, fitting
from groupkit.plot.pane_content import Pane
from groupkit.plot.pixels import POINTS_PER_INCH, pixel_size, width_in
from groupkit.plot.sized_pane import SizedPane


class Placement(NamedTuple):
    """How the height of a room is divided, in pixels."""

    headroom: float  # The height of the heading.
    layouts: list[Layout]  # One per run, from outermost to innermost. Each has y = 0 at its own top.

    @property
    def above(self) -> float:
        """The height of all lanes above the axes."""
        return sum(layout.top for layout in self.layouts)

    @property
    def middle_height(self) -> float:
        """The height of the axes."""
        innermost = self.layouts[-1]
        return innermost.bottom - innermost.top

    @property
    def below(self) -> float:
        """The height of all lanes below the axes."""
        return self.layouts[0].height - self.above - self.middle_height

    def axes_top(self, depth: int) -> float:
        """Returns the y coordinate of the top of the axes, relative to ``layouts[depth]``."""
        own, *inner = self.layouts[depth:]
        return own.top + sum(layout.top for layout in inner)


class PaneArtist(Artist):
    """The base class of ``Lanes``. It holds what a ``Room`` needs to know about a run: its pane, axes and font.

    Pickled figures refer to the attributes by name.
    """

    def __init__(self, ax: Axes, pane: Pane, room: Room) -> None:
        super().__init__()
        self.ax = ax
        self.pane = pane
        self.room = room  # All runs in these axes and their twins share it.
        self._name = ""  # The label last set by ``name_y_axis``. Any other label was set by the user.

        # Capture the style here, since a figure is often drawn after its ``with plt.style.context(...)`` has ended.
        self._font = FontProperties()
        self._pixel = pixel_size()  # In inches.

    def points(self, pixels: float) -> float:
        """Converts a length from pixels to matplotlib's points."""
        return pixels * self._pixel * POINTS_PER_INCH

    def sized(self, box: Bbox) -> SizedPane:
        """Returns the pane sized to ``box``, which is the area of its room in dots."""
        return SizedPane(pane=self.pane, ax=self.ax, box=box, font=self._font, pixel=self._pixel)

    def name_y_axis(self, height: float) -> None:
        """Labels the y axis with the longest name that fits in ``height`` pixels, unless the user has labelled it."""
        if self.ax.get_ylabel() == self._name:
            self._name = fitting(self.pane.middle.names, height, partial(width_in, self._font), TEXT)
            self.ax.yaxis.label.set_text(self._name)


class Room:
    """The locator for an ``Axes`` that has lanes, and for its twins.

    After ``ax.clear()``, the axes get their full area back. Pickled figures refer to the attributes and the method
    ``whole`` by name.
    """

    def __init__(self, ax: Axes) -> None:
        self._ax = ax
        self._outer: Callable[..., Bbox] | None = ax.get_axes_locator()  # The locator being replaced, as in an inset.
        self._added: list[PaneArtist] = []  # May include runs that the user has since removed. Use ``runs`` instead.

    @classmethod
    def of(cls, ax: Axes) -> Room:
        """Returns the room that these axes or a twin already have, or else a new one."""
        for twin in twins_of(ax):
            locator = twin.get_axes_locator()
            if isinstance(locator, Room):
                return locator
        return cls(ax)

    def add(self, run: PaneArtist) -> None:
        """Adds the lanes of a run, inside those of the earlier runs."""
        self._added = [*self.runs, run]
        for twin in self.twins:
            twin.set_axes_locator(self)

    # -- read-only queries

    @property
    def runs(self) -> list[PaneArtist]:
        """The artist of each run, from outermost to innermost."""
        return [run for run in self._added if run in run.ax.artists]

    @property
    def twins(self) -> list[Axes]:
        """The axes and their twins."""
        return twins_of(self._ax)

    def whole(self, _ax: object = None, renderer: RendererBase | None = None) -> Bbox:
        """Returns the area of the heading and all lanes, in figure coordinates. Can be used as a locator."""
        if self._outer is None:
            return self._ax.get_position(original=True)
        return self._outer(self._ax, renderer)

    @property
    def box(self) -> Bbox:
        """The area of the heading and all lanes, in dots."""
        return self.whole().transformed(self._ax.figure.transSubfigure)

    @property
    def panes(self) -> list[Pane]:
        """The pane of each run, from outermost to innermost."""
        return [run.pane for run in self.runs]

    @property
    def has_right_axis(self) -> bool:
        """Whether the axes or a twin have their y axis on the right."""
        return any(str(twin.yaxis.get_label_position()) == "right" for twin in self.twins)

    def placement(self) -> Placement:
        """Lays out all runs for the current size and limits of the axes. There must be at least one run."""
        outermost, *inner = [run.sized(self.box) for run in self.runs]

        # Plots side by side are meant to be compared, so their headings and middle lanes get the same height.
        side_by_side = [outermost]
        headroom = height_of(outermost.heading(self.panes))
        for neighbour in self._neighbours():
            sized = neighbour.sized(neighbour.room.box)
            side_by_side.append(sized)
            headroom = max(headroom, height_of(sized.heading(neighbour.room.panes)))

        height = max(1.0, outermost.height - headroom)
        own, *others = [sized.layout(height) for sized in side_by_side]
        own.align_with([own, *others])

        layouts = [own]
        for sized in inner:
            around = layouts[-1]
            layouts.append(sized.layout(around.bottom - around.top))
        return Placement(headroom, layouts)

    def _neighbours(self) -> list[PaneArtist]:
        """Returns the first run of every other ``Axes`` in the figure whose area has the same top and bottom."""
        neighbours = []
        for ax in self._ax.figure.axes:
            runs = runs_in([ax])
            if runs and runs[0].room is not self and _are_level(runs[0].room.box, self.box):
                neighbours.append(runs[0])
        return neighbours

    def _middle_place(self, placement: Placement) -> Bbox:
        """Returns the area of the middle lane, in figure coordinates."""
        box = self.box
        dots_per_pixel = self.runs[0].sized(box).dots_per_pixel
        bottom = box.y0 + placement.below * dots_per_pixel
        middle = Bbox.from_bounds(box.x0, bottom, box.width, placement.middle_height * dots_per_pixel)
        return middle.transformed(self._ax.figure.transSubfigure.inverted())

    # -- methods called by matplotlib

    def __call__(self, ax: object, renderer: RendererBase) -> Bbox:
        """Returns the position of the axes.

        This also runs ``_fit_axes``, because matplotlib offers no other hook before it measures the axes.
        """
        if not self.runs:
            return self.whole(ax, renderer)
        placement = _fit_axes(self)
        return self._middle_place(placement)

    def get_subplotspec(self) -> SubplotSpec | None:
        """Returns the grid cell of the axes. ``tight_layout`` calls this method."""
        return self._ax.get_subplotspec()


def _are_level(one: Bbox, other: Bbox) -> bool:
    """Whether two boxes have the same top and bottom, rounded to whole dots."""
    return bool((one.intervaly.round() == other.intervaly.round()).all())


def _fit_axes(room: Room) -> Placement:
    """Adjusts the limits, spines and labels of the axes before a draw, and returns the resulting placement.

    This function is idempotent, because matplotlib may call the locator any number of times.
    """
    runs = room.runs
    for run in runs:
        _follow_scale(run.ax.xaxis, run.ax.set_xbound)
        _follow_scale(run.ax.yaxis, run.ax.set_ybound)
    placement = room.placement()  # This depends on the limits, but not on anything that is set below.

    for twin in room.twins:
        twin.set_axes_locator(room)  # The user may have created this twin after plotting.
        if twin.xaxis.get_label_position() == "top":
            _move_time_axis(twin, "top", runs[0].points(placement.above))
        else:
            _move_time_axis(twin, "bottom", runs[0].points(placement.below))
    for run in runs:
        run.name_y_axis(placement.middle_height)
    return placement


def _follow_scale(axis: Axis, set_bound: Callable[[float, float], None]) -> None:
    """Corrects any axis limit that is invalid for the axis's scale, such as 0 on a log scale."""
    low, high = sorted(axis.get_view_interval())
    valid_low, valid_high = axis.limit_range_for_scale(low, high)
    if (valid_low, valid_high) != (low, high):
        set_bound(valid_low, valid_high)


def _move_time_axis(ax: Axes, side: Literal["top", "bottom"], points: float) -> None:
    """Moves the x axis outwards by ``points``. Setting a position resets the ticks, so it is set only if it changed."""
    spine = ax.spines[side]
    if ax.xaxis.get_visible() and spine.get_position() != ("outward", points):
        spine.set_position(("outward", points))


def runs_in(axes: Iterable[Axes]) -> list[PaneArtist]:
    """Returns the artists of the runs plotted in ``axes``, excluding those in their twins."""
    return [artist for ax in axes for artist in ax.artists if isinstance(artist, PaneArtist)]


def twins_of(ax: Axes) -> list[Axes]:
    """Returns ``ax`` followed by its twins: the axes that share an axis with it and have the same position."""
    sharing = {*ax.get_shared_x_axes().get_siblings(ax), *ax.get_shared_y_axes().get_siblings(ax)}
    place = ax.get_position(original=True).bounds

    twins = [ax]
    for other in ax.figure.axes:
        if other is not ax and other in sharing and other.get_position(original=True).bounds == place:
            twins.append(other)
    return twins
