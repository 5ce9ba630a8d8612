"""Shrinks axes to their middle lane, to leave room for the heading and the other lanes.

matplotlib gives axes a *place* in the figure. Before each drawing it asks their *locator* where they really stand.
``Room`` is such a locator. A second run in the same axes is nested in the middle lane of the first::

    heading                                   Placement.headroom
    leaders of the first run       y = 0   }
      leaders of the second run            }  Placement.above
        the axes                              Placement.middle_height
      faults of the second run             }
    faults of the first run                }  Placement.below
    time axis

*Twins*, the axes that ``twinx`` and ``twiny`` make, share one ``Room`` and shrink together. A room keeps no sizes, so
none can be stale after a zoom or a resize. ``pixels.py`` explains pixels, points and dots.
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
    layouts: list[Layout]  # One for each run, from the outside to the inside. Each has y = 0 at its own top.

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
        """Returns the y of the top of the axes in ``layouts[depth]``."""
        own, *inner = self.layouts[depth:]
        return own.top + sum(layout.top for layout in inner)


class PaneArtist(Artist):
    """All that a room knows of a run: its pane, its axes and its font. The subclass ``Lanes`` adds the drawing.

    Pickled figures hold the attributes by name.
    """

    def __init__(self, ax: Axes, pane: Pane, room: Room) -> None:
        super().__init__()
        self.ax = ax
        self.pane = pane
        self.room = room  # All runs in these axes and their twins share it.
        self._name = ""  # The label that ``name_y_axis`` has set. If the axis has another one, that is the user's.

        # The style is read once: a figure is often drawn after its ``with plt.style.context(...)`` has ended.
        self._font = FontProperties()
        self._pixel = pixel_size()  # In inches.

    def points(self, pixels: float) -> float:
        """Converts a length from pixels to matplotlib's points."""
        return pixels * self._pixel * POINTS_PER_INCH

    def sized(self, box: Bbox) -> SizedPane:
        """Returns the pane as it stands in ``box``, the place of its room in dots."""
        return SizedPane(pane=self.pane, ax=self.ax, box=box, font=self._font, pixel=self._pixel)

    def name_y_axis(self, height: float) -> None:
        """Gives the y axis the longest name that fits into ``height`` pixels, unless the user has named it."""
        if self.ax.get_ylabel() == self._name:
            self._name = fitting(self.pane.middle.names, height, partial(width_in, self._font), TEXT)
            self.ax.yaxis.label.set_text(self._name)


class Room:
    """The locator of axes with lanes, and of their twins. After ``ax.clear()`` they get their whole place back.

    Pickled figures hold its attributes and the method ``whole`` by name.
    """

    def __init__(self, ax: Axes) -> None:
        self._ax = ax
        self._outer: Callable[..., Bbox] | None = ax.get_axes_locator()  # The one that it replaces. An inset has one.
        self._added: list[PaneArtist] = []  # It includes runs that the user has removed since, so read ``runs``.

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

    # -- questions, which change nothing

    @property
    def runs(self) -> list[PaneArtist]:
        """The lanes of each run, from the outside to the inside."""
        return [run for run in self._added if run in run.ax.artists]

    @property
    def twins(self) -> list[Axes]:
        """The axes and their twins."""
        return twins_of(self._ax)

    def whole(self, _ax: object = None, renderer: RendererBase | None = None) -> Bbox:
        """Returns the place of the heading and all lanes, in fractions of the figure. It can serve as a locator."""
        if self._outer is None:
            return self._ax.get_position(original=True)
        return self._outer(self._ax, renderer)

    @property
    def box(self) -> Bbox:
        """The place of the heading and all lanes, in dots."""
        return self.whole().transformed(self._ax.figure.transSubfigure)

    @property
    def panes(self) -> list[Pane]:
        """The pane of each run, from the outside to the inside."""
        return [run.pane for run in self.runs]

    @property
    def has_right_axis(self) -> bool:
        """Whether the axes or a twin have their y axis on the right."""
        return any(str(twin.yaxis.get_label_position()) == "right" for twin in self.twins)

    def placement(self) -> Placement:
        """Lays out all runs for the present size and limits of the axes. There must be at least one run."""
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
        """Returns the first run of each other axes in the figure whose place has the same top and bottom."""
        neighbours = []
        for ax in self._ax.figure.axes:
            runs = runs_in([ax])
            if runs and runs[0].room is not self and _are_level(runs[0].room.box, self.box):
                neighbours.append(runs[0])
        return neighbours

    def _middle_place(self, placement: Placement) -> Bbox:
        """Returns the place of the middle lane, in fractions of the figure."""
        box = self.box
        dots_per_pixel = self.runs[0].sized(box).dots_per_pixel
        bottom = box.y0 + placement.below * dots_per_pixel
        middle = Bbox.from_bounds(box.x0, bottom, box.width, placement.middle_height * dots_per_pixel)
        return middle.transformed(self._ax.figure.transSubfigure.inverted())

    # -- what matplotlib calls

    def __call__(self, ax: object, renderer: RendererBase) -> Bbox:
        """Runs ``_fit_axes``, and returns the place of the axes. No other hook comes before they are measured."""
        if not self.runs:
            return self.whole(ax, renderer)
        placement = _fit_axes(self)
        return self._middle_place(placement)

    def get_subplotspec(self) -> SubplotSpec | None:
        """Returns the place of the axes in their grid, which ``tight_layout`` asks for."""
        return self._ax.get_subplotspec()


def _are_level(one: Bbox, other: Bbox) -> bool:
    """Whether two boxes have the same top and bottom, in whole dots."""
    return bool((one.intervaly.round() == other.intervaly.round()).all())


def _fit_axes(room: Room) -> Placement:
    """Makes all changes that the axes need before a drawing, and returns the placement that they then fit.

    matplotlib may ask for this any number of times. A second call changes nothing.
    """
    runs = room.runs
    for run in runs:
        _follow_scale(run.ax.xaxis, run.ax.set_xbound)
        _follow_scale(run.ax.yaxis, run.ax.set_ybound)
    placement = room.placement()  # It reads the limits, and nothing that is set below.

    for twin in room.twins:
        twin.set_axes_locator(room)  # The user may have made this twin after the plot.
        if twin.xaxis.get_label_position() == "top":
            _move_time_axis(twin, "top", runs[0].points(placement.above))
        else:
            _move_time_axis(twin, "bottom", runs[0].points(placement.below))
    for run in runs:
        run.name_y_axis(placement.middle_height)
    return placement


def _follow_scale(axis: Axis, set_bound: Callable[[float, float], None]) -> None:
    """Moves each limit of an axis that its scale cannot show, such as 0 on a log scale."""
    low, high = sorted(axis.get_view_interval())
    valid_low, valid_high = axis.limit_range_for_scale(low, high)
    if (valid_low, valid_high) != (low, high):
        set_bound(valid_low, valid_high)


def _move_time_axis(ax: Axes, side: Literal["top", "bottom"], points: float) -> None:
    """Moves the x axis away from the axes. To set a position resets the ticks, so only a new one is set."""
    spine = ax.spines[side]
    if ax.xaxis.get_visible() and spine.get_position() != ("outward", points):
        spine.set_position(("outward", points))


def runs_in(axes: Iterable[Axes]) -> list[PaneArtist]:
    """Returns the runs in these axes, without those of their twins."""
    return [artist for ax in axes for artist in ax.artists if isinstance(artist, PaneArtist)]


def twins_of(ax: Axes) -> list[Axes]:
    """Returns ``ax``, and then its twins: the axes that share an axis with it and have the same place."""
    sharing = {*ax.get_shared_x_axes().get_siblings(ax), *ax.get_shared_y_axes().get_siblings(ax)}
    place = ax.get_position(original=True).bounds

    twins = [ax]
    for other in ax.figure.axes:
        if other is not ax and other in sharing and other.get_position(original=True).bounds == place:
            twins.append(other)
    return twins
