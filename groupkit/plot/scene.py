"""Axes with a lane for each peer."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

import matplotlib.pyplot as plt
from matplotlib.axes import Axes
from matplotlib.lines import Line2D
from matplotlib.patches import Patch
from matplotlib.transforms import ScaledTranslation

from groupkit.plot.axes import WIDTH, left_title, literal, theme_of
from groupkit.plot.checks import limits
from groupkit.sim.places import Latencies
from groupkit.timeline.analysis.periods import Band, history_of
from groupkit.timeline.analysis.spans import RoleSpan, role_spans
from groupkit.timeline.analysis.state import shown_role
from groupkit.timeline.pictures.colours import Theme
from groupkit.timeline.protocols import attributes_of
from groupkit.timeline.recording import rules_note
from groupkit.timeline.timeline import Timeline

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row

Look = dict[str, Any]  # keyword arguments of matplotlib
Entry = Line2D | Patch  # of a legend


class Scene(NamedTuple):
    """One plot: its axes, colours and data, from ``start`` to ``end`` (virtual seconds).

    ``has``: which of ``protocols.ATTRIBUTES`` the protocol of this run records.
    """

    ax: Axes
    theme: Theme
    timeline: Timeline
    rows: Sequence[Row]
    has: frozenset[str]
    peers: Sequence[str]
    start: float
    end: float

    @property
    def width(self) -> float:
        """The width of the axes in pixels."""
        return max(1.0, float(self.ax.get_window_extent().width))

    @property
    def dpi(self) -> float:
        """The figure's dots per inch."""
        return float(self.ax.figure.dpi)

    @property
    def roles(self) -> list[RoleSpan]:
        """See ``roles_of``."""
        return roles_of(self.timeline)

    def bands(self, kind: str) -> list[Band]:
        """What ``periods.py`` has found of one kind, as far as it is visible. The bands are not clipped."""
        found = history_of(self.timeline.recorder).bands(kind, self.timeline.end, self.timeline.start)
        return [band for band in found if self.inside(band.start, band.end)]

    def fitting(self, choices: Sequence[str], size: float, pixels: float) -> str:
        """The first of ``choices`` that fits into so many pixels in this font size; "" if none does."""
        return next((text for text in choices if len(text) * size * 0.6 * self.dpi / 72 <= pixels), "")

    def pixels(self, seconds: float) -> float:
        """How many pixels wide so many seconds are."""
        return seconds / (self.end - self.start) * self.width

    def seconds(self, pixels: float) -> float:
        """How many seconds so many pixels are."""
        return pixels * (self.end - self.start) / self.width

    def inside(self, start: float, end: float) -> bool:
        """Whether a stretch of time is visible."""
        return end >= self.start and start <= self.end

    def clip(self, start: float, end: float) -> tuple[float, float]:
        """The visible part of a stretch of time."""
        return max(start, self.start), min(end, self.end)


def roles_of(timeline: Timeline) -> list[RoleSpan]:
    """Every stretch of one role in one term, with the roles that pictures show."""
    states = (row for row in timeline.recorder.rows if row[1] == "state")
    shown = ((t, kind, peer, shown_role(peer, role, leader), term) for t, kind, peer, role, term, leader in states)
    return role_spans(shown, timeline.end)


def scene(timeline: Timeline, ax: Axes | None, start: float | None, end: float | None, *, height: float = 3.6) -> Scene:
    """Axes for a plot from ``start`` to ``end`` (virtual seconds; default: the whole run)."""
    first, last = limits(timeline, start, end)
    if ax is None:
        ax = plt.figure(figsize=(WIDTH, height), layout="constrained").subplots()
    ax.set_xlim(first, last)
    ax.set_xlabel("virtual time (s)")
    has = attributes_of(timeline.recorder)
    return Scene(ax, theme_of(ax), timeline, timeline.recorder.rows, has, peers_by_place(timeline), first, last)


def peers_by_place(timeline: Timeline) -> Sequence[str]:
    """The peers in the order of their names; those of one place stand together."""
    places = Latencies.of_run(timeline.meta).places
    order = list(dict.fromkeys(places.values()))
    return sorted(timeline.peers, key=lambda peer: order.index(places[peer]) if peer in places else len(order))


def lane_names(timeline: Timeline) -> dict[str, str]:
    """What stands at the lane of each peer, in the order of the lanes: its place and its name."""
    places = Latencies.of_run(timeline.meta).places
    return {peer: f"{places[peer]} · {peer}" if peer in places else str(peer) for peer in peers_by_place(timeline)}


def bars(
    at: Scene,
    stretches: Iterable[tuple[float, float]],
    y: tuple[float, float] = (0.0, 1.0),
    *,
    full: bool = False,
    **look: Any,
) -> None:
    """Rectangles over the visible ``stretches`` of time. ``full``: ``y`` is a share of the axes' height."""
    shown = [at.clip(*stretch) for stretch in stretches if at.inside(*stretch)]
    if shown:
        place: Look = {"transform": at.ax.get_xaxis_transform()} if full else {}
        at.ax.broken_barh([(a, b - a) for a, b in shown], y, **place, **look)


def marks(at: Scene, points: Sequence[tuple[float, float]], label: str, clip: bool = True, **look: Any) -> list[Entry]:
    """A marker at each visible (time, y). Returns entries for the legend."""
    shown = [point for point in points if at.start <= point[0] <= at.end]
    look |= {"linestyle": "none", "markeredgecolor": at.theme.ink}
    at.ax.plot(*zip(*shown), zorder=6, clip_on=clip, **look)
    return [Line2D([], [], label=label, **look)] if shown else []


def lanes(at: Scene, names: Sequence[str]) -> dict[str, int]:
    """A lane for each name, the first on top, with the place of a peer. Returns their y. If there are very many, only
    some names are written."""
    count = len(names)
    at.ax.set_ylim(count - 0.4, -0.6)
    points = float(at.ax.get_window_extent().height) / at.dpi * 72 / max(1, count)
    size = min(10.0, max(5.5, points * 0.8))
    step = max(1, math.ceil(size * 0.9 / max(points, 0.1)))
    texts = [lane_names(at.timeline)[name] for name in names[::step]]
    at.ax.set_yticks(range(0, count, step), list(map(literal, texts)), fontsize=size)
    at.ax.tick_params(axis="y", length=0)
    for side in ("left", "right", "top"):
        at.ax.spines[side].set_visible(False)
    return {name: place for place, name in enumerate(names)}


def height_of(lanes: int) -> float:
    """A good height in inches for a figure with so many lanes."""
    return min(12.0, max(2.4, 1.3 + 0.3 * lanes))


def add_title(at: Scene, title: str, above: float = 0) -> None:
    """A title with what a reader must know: rules off, missing records. It stands so many points ``above`` the axes."""
    lines = [title, rules_note(at.timeline.meta), at.timeline.note]
    left_title(at.ax, "\n".join(filter(None, lines)), above)


def add_legend(at: Scene, entries: Sequence[Entry], points: float = 38) -> None:
    """A legend so many ``points`` below the axes: under the label of the time axis."""
    if entries:
        below = ScaledTranslation(0, -points / 72, at.ax.figure.dpi_scale_trans)
        at.ax.legend(
            handles=list(entries), loc="upper left", bbox_to_anchor=(0, 0), bbox_transform=at.ax.transAxes + below,
            ncols=7, frameon=False, fontsize=8, borderaxespad=0, columnspacing=1.4, handletextpad=0.6,
        )  # fmt: skip
