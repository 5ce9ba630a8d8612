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

from collections.abc import Callable
from typing import TYPE_CHECKING, Literal, NamedTuple, cast

from matplotlib.axes import Axes
from matplotlib.backend_bases import RendererBase
from matplotlib.gridspec import SubplotSpec
from matplotlib.transforms import Bbox

from groupkit.timeline.figure.heading import height_of
from groupkit.timeline.figure.layout import Layout

if TYPE_CHECKING:
    from groupkit.plot.lanes import Lanes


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


class Room:
    """The locator of axes with lanes, and of their twins. After ``ax.clear()`` they get their whole place back.

    Pickled figures hold its attributes and the method ``whole`` by name.
    """

    def __init__(self, ax: Axes) -> None:
        self._ax = ax
        self._outer: Callable[..., Bbox] | None = ax.get_axes_locator()  # The one that it replaces. An inset has one.
        self._added: list[Lanes] = []  # It includes lanes that the user has removed since, so read ``runs``.

    @classmethod
    def of(cls, ax: Axes) -> Room:
        """Returns the room that these axes or a twin already have, or else a new one."""
        for twin in twins_of(ax):
            locator = twin.get_axes_locator()
            if isinstance(locator, Room):
                return locator
        return cls(ax)

    def add(self, lanes: Lanes) -> None:
        """Adds the lanes of a run, inside those of the earlier runs."""
        self._added = [*self.runs, lanes]
        for twin in self.twins:
            twin.set_axes_locator(self)

    # -- questions, which change nothing

    @property
    def runs(self) -> list[Lanes]:
        """The lanes of each run, from the outside to the inside."""
        return [lanes for lanes in self._added if lanes in lanes.ax.artists]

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

    def placement(self) -> Placement:
        """Lays out all runs for the present size and limits of the axes. There must be at least one run."""
        outermost, *inner = self.runs

        # Plots side by side are meant to be compared, so their headings and middle lanes get the same height.
        side_by_side = [outermost, *self._neighbours()]
        headroom = max(height_of(lanes.heading()) for lanes in side_by_side)
        height = max(1.0, self.box.height / outermost.dots_per_pixel - headroom)
        own, *others = [lanes.layout(height) for lanes in side_by_side]
        own.align_with([own, *others])

        layouts = [own]
        for lanes in inner:
            around = layouts[-1]
            layouts.append(lanes.layout(around.bottom - around.top))
        return Placement(headroom, layouts)

    def _neighbours(self) -> list[Lanes]:
        """Returns the first run of each other axes in the figure whose place has the same top and bottom."""
        neighbours = []
        for ax in self._ax.figure.axes:
            runs = lanes_in(ax)
            if runs and runs[0].room is not self and _are_level(runs[0].room.box, self.box):
                neighbours.append(runs[0])
        return neighbours

    # -- what matplotlib calls

    def __call__(self, ax: object, renderer: RendererBase) -> Bbox:
        """Returns the place of the middle lane, in fractions of the figure.

        It also fits the time axis and the label of the y axis to that place. That cannot wait for ``Lanes.draw``, since
        matplotlib measures both before it draws.
        """
        runs = self.runs
        if not runs:
            return self.whole(ax, renderer)

        for lanes in runs:
            lanes.follow_scales()
        placement = self.placement()

        outermost = runs[0]
        for twin in self.twins:
            twin.set_axes_locator(self)  # The user may have made this twin after the plot.
            if twin.xaxis.get_label_position() == "top":
                _move_time_axis(twin, "top", outermost.points(placement.above))
            else:
                _move_time_axis(twin, "bottom", outermost.points(placement.below))
        for lanes in runs:
            lanes.name_y_axis(placement.middle_height)

        box = self.box
        bottom = box.y0 + placement.below * outermost.dots_per_pixel
        height = placement.middle_height * outermost.dots_per_pixel
        middle = Bbox.from_bounds(box.x0, bottom, box.width, height)
        return middle.transformed(self._ax.figure.transSubfigure.inverted())

    def get_subplotspec(self) -> SubplotSpec | None:
        """Returns the place of the axes in their grid, which ``tight_layout`` asks for."""
        return self._ax.get_subplotspec()


def _are_level(one: Bbox, other: Bbox) -> bool:
    """Whether two boxes have the same top and bottom, in whole dots."""
    return bool((one.intervaly.round() == other.intervaly.round()).all())


def _move_time_axis(ax: Axes, side: Literal["top", "bottom"], points: float) -> None:
    """Moves the x axis away from the axes. To set a position resets the ticks, so only a new one is set."""
    spine = ax.spines[side]
    if ax.xaxis.get_visible() and spine.get_position() != ("outward", points):
        spine.set_position(("outward", points))


def lanes_in(ax: Axes) -> list[Lanes]:
    """Returns the lanes of each run in these axes, without those of their twins: the artists that have a room."""
    with_room = [artist for artist in ax.artists if isinstance(getattr(artist, "room", None), Room)]
    return cast("list[Lanes]", with_room)


def twins_of(ax: Axes) -> list[Axes]:
    """Returns ``ax``, and then its twins: the axes that share an axis with it and have the same place."""
    sharing = {*ax.get_shared_x_axes().get_siblings(ax), *ax.get_shared_y_axes().get_siblings(ax)}
    place = ax.get_position(original=True).bounds

    twins = [ax]
    for other in ax.figure.axes:
        if other is not ax and other in sharing and other.get_position(original=True).bounds == place:
            twins.append(other)
    return twins
