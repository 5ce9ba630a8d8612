"""Puts a plot over time into a figure: the whole run above, and its close-ups in axes of their own below."""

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
from groupkit.plot.closeups import MARKS, MOST, NARROWEST, CloseUp, choose
from groupkit.plot.lanes import Lanes, Pane, headroom, pixel_size, twins_of
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.figure.layout import HIGH, Layout
from groupkit.timeline.figure.shapes import Scale, time_text
from groupkit.timeline.figure.words import in_words

if TYPE_CHECKING:
    from groupkit.timeline.timeline import Timeline

Size = tuple[float, float]
# Gets the first and the last time, and whether it is a close-up. Returns the pane, and the pixels of its middle lane.
PaneMaker = Callable[[float, float, bool], tuple[Pane, float]]

# Pixels
WIDTH = 768  # of a figure that is made here
BESIDE = 100  # left and right of the lanes, together
TICKS = 20  # below the time axis
BELOW = TICKS + 8

SQUEEZED = 0.65  # panes stay readable down to this share of their height


class Request(NamedTuple):
    """The checked arguments of a plot. ``closeups``: None for as many as stay readable, True for at least one."""

    start: float
    end: float
    ax: Axes | FigureBase | None
    figsize: Size | None
    closeups: bool | int | None


def checked(
    timeline: Timeline, needs: str, ax: Any, start: Any, end: Any, around: Any, figsize: Any, closeups: Any, fold: Any
) -> Request:
    """Raises an error for wrong arguments, or if the run lacks the attribute that the plot ``needs``."""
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
        closeups = bool(fold) and not (isinstance(ax, Axes) and ax.get_subplotspec() is None)
    elif closeups is None and any(given is not None for given in (ax, start, end, around)):
        closeups = False
    elif closeups is not None and not isinstance(closeups, Integral):  # such as numpy's True
        closeups = bool(closeups)
    return Request(*limits(timeline, *window(timeline, start, end, around)), ax, figsize, closeups)


def draw(timeline: Timeline, make_pane: PaneMaker, request: Request) -> Axes:
    """Draws the whole run and its close-ups. Returns the axes of the whole run, which become the current ones."""
    start, end, ax, figsize, asked = request
    width, height = _size(ax, figsize)
    whole, middle_height = make_pane(start, end, False)
    heights = [_height(whole, middle_height, width - BESIDE)]
    bars = whole.content.bars() if asked != 0 else []
    most = min(MOST, max(1, int(width / NARROWEST))) if asked is None or asked is True else asked
    commits = whole.content.commits if asked is None and whole.middle.line is not None else None
    time = Scale(start, end, 0, width - BESIDE)
    chosen = choose(bars, time, election_time(timeline.meta), most, timeline.end, commits)
    made = [_close_up(make_pane, near, number) for number, near in enumerate(chosen, 1)]
    if made:
        heights[0] += MARKS
        heights.append(max(_height(*pane, width / len(made) - BESIDE / 2) for pane in made))
        if asked is None and height < SQUEEZED * (sum(heights) + 2 * BELOW):
            chosen, made, heights = [], [], heights[:1]
        whole = whole._replace(closeups=chosen)
    if ax is None:
        inches = WIDTH * pixel_size(), (sum(heights) + BELOW * len(heights)) * pixel_size()
        ax = plt.figure(figsize=figsize or inches, layout="constrained")
    axes, *below = _axes(ax, len(made), heights)
    Lanes(axes, whole)
    for near, (pane, _) in zip(below, made):
        Lanes(near, pane)
    describe(axes, in_words(timeline, start, end))
    return axes


def _size(ax: Axes | FigureBase | None, figsize: Size | None) -> Size:
    """Returns the room for the plot in pixels. A new figure can have any height."""
    if ax is None:
        return (figsize[0] / pixel_size(), figsize[1] / pixel_size()) if figsize else (WIDTH, math.inf)
    box: Any = getattr(ax, "bbox", None)
    dots = ax.figure.dpi * pixel_size()
    return box.width / dots + BESIDE * isinstance(ax, Axes), box.height / dots


def _height(pane: Pane, middle: float, width: float) -> float:
    """Returns the pixels that a pane needs above its time axis."""
    time = Scale(pane.start, pane.end, 0, max(1.0, width))
    bars = Layout(pane.content, time, math.inf).wanted
    height = max(middle, bars * 0.75) + bars
    if not pane.number and Layout(pane.content, time, height).wanted < bars:  # only a high one has rows for all labels
        height = max(height, HIGH + TICKS)
    return height + headroom([pane])


def _close_up(make_pane: PaneMaker, near: CloseUp, number: int) -> tuple[Pane, float]:
    pane, height = make_pane(near.start, near.end, True)
    when = time_text(round(near.outage.start, 1))
    return pane._replace(captions=(f"close-up at {when}", f"at {when}", when), number=number), height


def _axes(ax: Axes | FigureBase, count: int, heights: Sequence[float]) -> list[Axes]:
    """Returns the axes of the whole run, and ``count`` new ones below them. Given axes share their place with these."""
    whole = ax if isinstance(ax, Axes) else ax.add_subplot()
    if not count:
        return [whole]
    figure: Any = whole.figure
    place: Any = whole.get_subplotspec()
    spaces = {} if figure.get_constrained_layout() else {"hspace": 0.25, "wspace": 0.45}  # for names and ticks
    grid = place.subgridspec(2, count, height_ratios=heights, **spaces)  # the tight layout refuses spaces in a top grid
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
