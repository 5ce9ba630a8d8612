"""Checks the arguments of a plot over time, and lays it out: the whole run above, and its close-ups below.

A *pane* is what one matplotlib axes shows: rows of bars for leaders and faults, and between them the *middle lane* with
the plot itself, such as the committed index. A *close-up* is a further pane that zooms in on a short outage.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from functools import partial
from numbers import Integral
from typing import TYPE_CHECKING, Any, NamedTuple

import matplotlib.pyplot as plt
from matplotlib.axes import Axes
from matplotlib.figure import FigureBase
from matplotlib.gridspec import SubplotSpec

from groupkit.internal.arguments import is_number
from groupkit.plot.alternative import describe
from groupkit.plot.checks import check_run, limits, window
from groupkit.plot.closeups import MAX_CLOSEUPS, MIN_CLOSEUP_WIDTH, NUMBERS_HEIGHT, CloseUp, choose
from groupkit.plot.lanes import Lanes, Pane, headroom, pixel_size, twins_of
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.figure.bars import REVERTED
from groupkit.timeline.figure.layout import TALL_FIGURE_HEIGHT, Layout
from groupkit.timeline.figure.shapes import Scale, time_text
from groupkit.timeline.figure.words import in_words

if TYPE_CHECKING:
    from groupkit.timeline.timeline import Timeline

Size = tuple[float, float]
# Gets the first and the last time, and whether it is a close-up. Returns the pane, and its middle lane's height.
PaneMaker = Callable[[float, float, bool], tuple[Pane, float]]

# All sizes in this file are pixels.
FIGURE_WIDTH = 768  # of a figure that is made here
SIDE_MARGINS = 100  # left and right of the lanes, together
TICKS_HEIGHT = 20  # below the time axis
BOTTOM_MARGIN = TICKS_HEIGHT + 8

MIN_HEIGHT_SHARE = 0.65  # panes stay readable down to this share of their height


class Request(NamedTuple):
    """The checked arguments of a plot. ``closeups``: None for as many as stay readable, True for at least one."""

    start: float
    end: float
    ax: Axes | FigureBase | None
    figsize: Size | None
    closeups: bool | int | None


def parse_request(
    timeline: Timeline, needs: str, ax: Any, start: Any, end: Any, around: Any, figsize: Any, closeups: Any, fold: Any
) -> Request:
    """Returns the arguments of a plot as a ``Request``. Close-ups are off by default if axes or times are given.

    Raises an error for wrong arguments, or if the run lacks the attribute that the plot ``needs``.

    ==========================================  ====================
    call                                        ``Request.closeups``
    ==========================================  ====================
    ``plot()``                                  None (automatic)
    ``plot(start=5)``, ``plot(ax=ax)``          False
    ``plot(start=5, closeups=2)``               2
    ``plot(fold=True)``                         True
    ``plot(fold=True, ax=ax.inset_axes(...))``  False
    ==========================================  ====================
    """
    check_run(timeline, None if isinstance(ax, FigureBase) else ax, needs, start=start, end=end, around=around)
    if fold not in (None, True, False):
        raise TypeError(f"fold is the old name of closeups, and is True, False, or None, not {fold!r}")
    if fold is not None and closeups is not None:
        raise ValueError(f"fold={fold!r} is the old name of closeups={closeups!r}: give only closeups")
    if closeups not in (None, True, False) and not (isinstance(closeups, Integral) and int(closeups) >= 0):
        error = ValueError if isinstance(closeups, Integral) else TypeError
        raise error(f"closeups is True, False, or the largest number of close-ups, such as 2, not {closeups!r}")
    if closeups and isinstance(ax, Axes) and ax.get_subplotspec() is None:
        raise ValueError(f"closeups={closeups!r} needs room below the axes: give axes of plt.subplots(), or a figure")
    if figsize is not None:
        if not isinstance(figsize, tuple | list) or len(figsize) != 2 or not all(map(is_number, figsize)):
            raise TypeError(f"figsize is (width, height) in inches, such as (8, 3.5), not {figsize!r}")
        if not all(0 < length < math.inf for length in figsize):
            raise ValueError(f"figsize is (width, height) in inches, both above 0, not {figsize!r}")
        if ax is not None:
            raise ValueError(f"give figsize={figsize!r} for a new figure, or ax, not both")
    if fold is not None:
        # Axes outside a grid, such as an inset, have no room below. ``fold`` accepts them, and then draws no close-ups.
        closeups = bool(fold) and not (isinstance(ax, Axes) and ax.get_subplotspec() is None)
    elif closeups is None and any(given is not None for given in (ax, start, end, around)):
        closeups = False
    elif closeups is not None and not isinstance(closeups, Integral):  # such as numpy's True
        closeups = bool(closeups)
    return Request(*limits(timeline, *window(timeline, start, end, around)), ax, figsize, closeups)


def draw(timeline: Timeline, make_pane: PaneMaker, request: Request) -> Axes:
    """Draws the whole run and its close-ups. Returns the axes of the whole run, which become the current ones."""
    start, end, ax, figsize, asked = request
    is_automatic = asked is None  # then close-ups are left out where they would show little, or do not fit
    width, height = _size(ax, figsize)
    whole, middle_height = make_pane(start, end, False)
    heights = [_height(whole, middle_height, width - SIDE_MARGINS)]  # of the whole run, and of the row of close-ups
    limit = _closeup_limit(asked, width)
    bars = whole.content.bars() if limit else []
    # Given the commits, ``choose`` leaves out the close-ups in which their line is flat.
    commits = whole.content.commits if is_automatic and whole.middle.line is not None else None
    time = Scale(start, end, 0, width - SIDE_MARGINS)
    closeups = choose(bars, time, election_time(timeline.meta), limit, timeline.end, commits)
    closeups = [_at_arrow(closeup, whole) for closeup in closeups]
    closeup_panes = [_close_up(make_pane, closeup, number) for number, closeup in enumerate(closeups, 1)]
    if closeups:
        closeup_width = width / len(closeups) - SIDE_MARGINS / 2
        heights[0] += NUMBERS_HEIGHT  # the row above the whole run, in which each close-up has its number
        heights.append(max(_height(pane, middle, closeup_width) for pane, middle in closeup_panes))
        # If the panes and margins want 600 pixels, a figure below 390 gets no close-ups. That happens only with a given
        # ``figsize``. The one pane then fills the figure, so its value in ``heights`` has no effect.
        if is_automatic and height < MIN_HEIGHT_SHARE * (sum(heights) + 2 * BOTTOM_MARGIN):
            closeups, closeup_panes, heights = [], [], heights[:1]
        whole = whole._replace(closeups=closeups)
    if ax is None:
        inches = FIGURE_WIDTH * pixel_size(), (sum(heights) + BOTTOM_MARGIN * len(heights)) * pixel_size()
        ax = plt.figure(figsize=figsize or inches, layout="constrained")
    axes, *below = _axes(ax, len(closeups), heights)
    Lanes(axes, whole)  # an artist, which adds itself to the axes
    for closeup_ax, (pane, _) in zip(below, closeup_panes):
        Lanes(closeup_ax, pane)
    describe(axes, in_words(timeline, start, end))
    return axes


def _closeup_limit(asked: bool | int | None, width: float) -> int:
    """Returns how many close-ups a plot may have: the number that was asked for, or else as many as fit its width."""
    if asked is None or asked is True:
        return min(MAX_CLOSEUPS, max(1, int(width / MIN_CLOSEUP_WIDTH)))
    return int(asked)


def _size(ax: Axes | FigureBase | None, figsize: Size | None) -> Size:
    """Returns the room for the plot in pixels. A new figure can have any height."""
    if ax is None:
        return (figsize[0] / pixel_size(), figsize[1] / pixel_size()) if figsize else (FIGURE_WIDTH, math.inf)
    box: Any = getattr(ax, "bbox", None)
    dots_per_pixel = ax.figure.dpi * pixel_size()
    margins = SIDE_MARGINS if isinstance(ax, Axes) else 0  # the box of a figure includes them, that of axes does not
    return box.width / dots_per_pixel + margins, box.height / dots_per_pixel


def _height(pane: Pane, middle_height: float, width: float) -> float:
    """Returns the pixels that a pane needs above its time axis: for bars, middle lane and headings.

    A middle lane of 230 with bars of 100 needs 330. With bars of 400 the middle lane grows to 300, so it needs 700.
    """
    time = Scale(pane.start, pane.end, 0, max(1.0, width))
    bars_height = Layout(pane.content, time, math.inf).wanted  # of all rows of bars, if room is no limit
    height = max(middle_height, bars_height * 0.75) + bars_height  # many rows of bars must not dwarf the plot
    is_whole_run = pane.number == 0
    # ``Layout`` gives faults extra rows for their labels only in a pane of at least ``TALL_FIGURE_HEIGHT``. If the bars
    # want less at ``height`` than without a limit, these rows are missing, so the pane is made that tall.
    if is_whole_run and Layout(pane.content, time, height).wanted < bars_height:
        height = max(height, TALL_FIGURE_HEIGHT + TICKS_HEIGHT)
    return height + headroom([pane])


def _at_arrow(closeup: CloseUp, whole: Pane) -> CloseUp:
    """Returns the same close-up. That of lost writes gets its number and its caption at the time of their arrow."""
    bar = closeup.outage
    if bar.style != REVERTED:
        return closeup
    ends = [whole.content.drawn_end(writes) for writes in whole.content.writes if writes.end == bar.end]
    time = min(closeup.end, max(ends, default=bar.end))
    return closeup._replace(outage=bar._replace(start=time, end=time))


def _close_up(make_pane: PaneMaker, closeup: CloseUp, number: int) -> tuple[Pane, float]:
    pane, height = make_pane(closeup.start, closeup.end, True)
    when = time_text(round(closeup.outage.start, 1))
    return pane._replace(captions=(f"close-up at {when}", f"at {when}", when), number=number), height


def _axes(ax: Axes | FigureBase, count: int, heights: Sequence[float]) -> list[Axes]:
    """Returns the axes of the whole run, and ``count`` new ones below them. Given axes share their place with these."""
    whole = ax if isinstance(ax, Axes) else ax.add_subplot()
    if not count:
        return [whole]
    figure: Any = whole.figure
    place: Any = whole.get_subplotspec()
    spaces = {} if figure.get_constrained_layout() else {"hspace": 0.25, "wspace": 0.45}  # for names and ticks
    # A nested grid, since ``tight_layout`` refuses a figure whose own grid has ``hspace`` or ``wspace``.
    grid = place.subgridspec(2, count, height_ratios=heights, **spaces)
    for twin in twins_of(whole):
        twin.set_subplotspec(grid[0, :])
    below = [figure.add_subplot(grid[1, column]) for column in range(count)]
    figure.sca(whole)
    _CloseUpAxes(whole, place, below)
    return [whole, *below]


class _CloseUpAxes:
    """Removes the axes ``below`` when the ``whole`` run is cleared, which then gets its ``place`` back.

    matplotlib has no hook for that, so the axes and their figure get a method ``clear`` of their own.
    """

    def __init__(self, whole: Axes, place: SubplotSpec, below: Sequence[Axes]) -> None:
        self._whole, self._place, self._below = whole, place, below
        self._earlier = vars(whole).get("clear")  # if another run in these axes has close-ups
        vars(whole)["clear"] = self.clear
        vars(whole.figure)["clear"] = partial(_clear_figure, whole.figure)

    def clear(self) -> None:
        whole = self._whole
        for ax in self._below:
            if ax in whole.figure.axes:
                whole.figure.delaxes(ax)
        for twin in twins_of(whole):
            twin.set_subplotspec(self._place)
        del vars(whole)["clear"]
        if self._earlier is not None:
            vars(whole)["clear"] = self._earlier
        whole.clear()


def _clear_figure(figure: Any, *args: Any, **options: Any) -> None:
    """Clears a figure. matplotlib clears each axes and then removes it, which fails if it is gone by then."""
    for ax in figure.axes:
        vars(ax).pop("clear", None)
    type(figure).clear(figure, *args, **options)
