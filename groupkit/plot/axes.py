"""Shared by all plots: argument checks, the axes of a run, background bands and labels."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

import matplotlib.pyplot as plt
from matplotlib.axes import Axes
from matplotlib.colors import to_rgb
from matplotlib.lines import Line2D
from matplotlib.patches import Patch
from matplotlib.text import Text
from matplotlib.transforms import ScaledTranslation

from groupkit.arguments import is_number
from groupkit.sim.places import Latencies
from groupkit.timeline.analysis.faults import Fault, faults
from groupkit.timeline.analysis.periods import Band, history_of
from groupkit.timeline.analysis.spans import RoleSpan, role_spans
from groupkit.timeline.analysis.state import shown_role
from groupkit.timeline.analysis.timers import election_timeouts
from groupkit.timeline.figure.bars import short_names
from groupkit.timeline.pictures.colours import Theme, theme
from groupkit.timeline.protocols import attributes_of
from groupkit.timeline.recording import rules_note
from groupkit.timeline.timeline import Timeline
from groupkit.timeline.verbs import CUTTING

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row

Look = dict[str, Any]  # keyword arguments of matplotlib
Entry = Line2D | Patch  # of a legend
WIDTH = 9.0  # inches, of a figure made here
GAP = 4.0  # points around a title
HATCH_FAILED = ".."
FAULT_DASHES = ("-", ":", "--", "-.", (0, (1, 3)))


def check_run(timeline: Any, ax: Any, needs: str = "", **moments: Any) -> None:
    """Refuse what is no timeline, axes or moment, and a run whose protocol does not record what the plot ``needs``."""
    if not isinstance(timeline, Timeline):
        raise TypeError(f"a plot takes a Timeline, such as cluster.timeline, not {timeline!r}")
    check_axes(ax)
    for name, moment in moments.items():
        if moment is not None and not is_number(moment):
            raise TypeError(f"{name} is a number of virtual seconds, not {moment!r}")
        if moment is not None and moment != moment:
            raise ValueError(f"{name} is a finite number of virtual seconds, not {moment!r}")
    if needs and needs not in attributes_of(timeline.recorder):
        what = "elections" if needs == "election" else f"the attribute `{needs}`"
        raise ValueError(
            f"this plot needs {what} of the nodes, and this run has none; plot.spacetime(timeline) draws every run"
        )


def check_axes(ax: Any) -> None:
    """Refuse what is neither matplotlib axes nor None."""
    if ax is not None and not isinstance(ax, Axes):
        raise TypeError(f"ax takes matplotlib axes, such as plt.figure().subplots(), not {ax!r}")


def check_scale(scale: Any) -> None:
    """Refuse what is no finite number."""
    if not is_number(scale):
        raise TypeError(f"scale is a number to multiply the values by, not {scale!r}")
    if not math.isfinite(scale):
        raise ValueError(f"scale is a finite number to multiply the values by, not {scale!r}")


def window(
    timeline: Timeline, start: float | None, end: float | None, around: float | None
) -> tuple[float | None, float | None]:
    """``start`` and ``end`` of a plot. ``around``: a moment that it shows, with the time that an election takes."""
    if around is None:
        return start, end
    if start is not None or end is not None:
        raise ValueError(f"give around={around:g}, or start and end, not both")
    if not timeline.start <= around <= timeline.end:
        run = f"{timeline.start:g} to {timeline.end:g} s"
        raise ValueError(f"around={around:g} is outside the run, which goes from {run}")
    longest = max(election_timeouts(timeline.meta), default=20 * Latencies.of_run(timeline.meta).extremes()[1])
    return max(timeline.start, around - longest / 2), min(timeline.end, around + longest * 2)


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


def limits(timeline: Timeline, start: float | None, end: float | None) -> tuple[float, float]:
    """The first and the last time of a plot (virtual seconds; default: the whole run)."""
    first = timeline.start if start is None else float(start)
    last = timeline.end if end is None else float(end)
    if not (math.isfinite(first) and math.isfinite(last)):
        raise ValueError(f"start and end are finite numbers of seconds, not start={start!r}, end={end!r}")
    if last < first or (last == first and end is not None):
        raise ValueError(
            f"the window from {first:g} s to {last:g} s is empty: the run goes from {timeline.start:g} s "
            f"to {timeline.end:g} s; give start before end"
        )
    if last == first:
        last = first + 1.0  # a run that has not begun
    return first, last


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


def literal(text: str) -> str:
    """``text`` for matplotlib, which would take what stands between two dollar signs as a formula."""
    return text.replace("$", r"\$")


def theme_of(ax: Axes) -> Theme:
    """The theme that suits the background of ``ax``."""
    face: Any = ax.get_facecolor()
    if face[3] < 0.5:
        face = ax.figure.get_facecolor()
    red, green, blue = to_rgb(face)
    return theme(0.2126 * red + 0.7152 * green + 0.0722 * blue < 0.5)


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


BAR = 0.018  # the height of a bar along the time axis, as a share of the axes' height


def axis_bars(at: Scene, stretches: Iterable[tuple[float, float]], lane: int, colour: str, label: str) -> Patch:
    """Thin bars along the time axis for a state that lasts, in a lane above others. Returns an entry for the legend."""
    wide = [(start, max(end, start + at.seconds(2))) for start, end in stretches]
    bars(at, wide, (lane * BAR * 1.4, BAR), full=True, facecolor=colour, linewidth=0, zorder=1.2)
    return Patch(facecolor=colour, linewidth=0, label=label)


def draw_cuts(at: Scene, label: bool = True, y: float = BAR * 1.4) -> list[Entry]:
    """A bar along the time axis while links are cut, with the verb and the sides. Returns entries for the legend."""
    cuts = [f for f in faults(at.rows, at.peers, at.timeline.end) if f.verb in CUTTING and at.inside(f.start, f.end)]
    if not cuts:
        return []
    legend = axis_bars(at, [(f.start, f.end) for f in cuts], 0, at.theme.faint, "links cut")
    named: list[list[Fault]] = []
    for fault in cuts if label else ():
        if named and at.pixels(fault.start - max(at.start, named[-1][0].start)) < 8:
            named[-1].append(fault)  # at about the same moment: one label for all of them
        else:
            named.append([fault])
    for place, several in enumerate(named):
        until = min([max(f.end for f in several), *(later[0].start for later in named[place + 1 :])])
        fitting_text(at, several[0].start, until, [cuts_text(several), several[0].verb, "cut"], y, at.theme.ink)
    return [legend]


def draw_peer_faults(at: Scene, place: dict[str, int] | None = None) -> list[Entry]:
    """A line while a peer has a fault with a label, such as a slow disk: beside its lane in ``place``, or else at the
    top of the axes. Returns an entry for each verb, with its peers."""
    by_verb: dict[str, list[Band]] = {}
    for band, labels in history_of(at.timeline.recorder).faulty(at.timeline.end, at.start):
        for verb in labels if at.inside(band.start, band.end) else ():
            by_verb.setdefault(verb, []).append(band)
    legend: list[Entry] = []
    for number, (verb, found) in enumerate(sorted(by_verb.items())):
        look: Look = {"color": at.theme.accent, "linewidth": 2, "linestyle": FAULT_DASHES[number % len(FAULT_DASHES)]}
        for band in found:
            times = at.clip(band.start, band.end)
            if place is not None and band.label in place:
                at.ax.plot(times, [place[band.label] + 0.45 - 0.08 * number] * 2, scaley=False, **look)
            else:
                at.ax.plot(times, [0.985 - 0.02 * number] * 2, transform=at.ax.get_xaxis_transform(), **look)
        peers = short_names(sorted({band.label for band in found}))
        legend.append(Line2D([], [], label=literal(f"{verb.replace('_', ' ')}: {peers}"), **look))
    return legend


def cuts_text(cuts: Sequence[Fault]) -> str:
    """``isolated: a b`` of several peers; other faults one after the other."""
    if all(f.verb == "isolate" for f in cuts):
        return f"isolated: {short_names(sorted(str(f.peer) for f in cuts))}"
    return "; ".join(dict.fromkeys(cut_text(f.verb, f.peer, f.args) for f in cuts))


def cut_text(verb: str, peer: str | None, args: Sequence[Any]) -> str:
    """``split: a b | c d e``, ``cut: a – b``, ``isolated: e``."""
    if verb == "partition":
        return f"split: {' | '.join(short_names(sorted(side)) for side in args)}"
    if verb == "isolate":
        return f"isolated: {peer}"
    return f"cut: {peer} {'→' if args[1:] else '–'} {args[0]}"


def fitting_text(at: Scene, start: float, end: float, choices: Sequence[str], y: float, colour: str) -> None:
    """Write the first of ``choices`` that fits into a stretch of time, at ``y`` (a share of the axes' height)."""
    left, right = at.clip(start, end)
    if text := at.fitting(choices, 8, at.pixels(right - left)):
        look: Look = {"ha": "left", "va": "bottom", "color": colour, "fontsize": 8}
        at.ax.text(left + at.seconds(3), y, literal(text), transform=at.ax.get_xaxis_transform(), **look)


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


def left_title(ax: Axes, text: str, above: float = 0) -> None:
    """A title on the left. One that the user sets later, ``ax.set_title()``, goes above it."""
    height = float(ax.get_window_extent().height) / ax.figure.dpi * 72
    ax.inset_axes((0, 1, 1, (above + GAP) / max(1.0, height))).set_axis_off()  # matplotlib puts titles above insets
    title = ax.set_title(literal(text), loc="left", fontsize=10, verticalalignment="top")
    title.__class__ = _LeftTitle


class _LeftTitle(Text):
    """Hangs below its position. matplotlib gives all titles of axes the same one, and the others stand on it."""

    def convert_yunits(self, y: Any) -> Any:
        """Used to draw and to measure this text, but not to place the others."""
        ax = self.axes
        if not isinstance(ax, Axes):
            return y
        return y - GAP * ax.figure.dpi / 72 / max(1.0, float(ax.get_window_extent().height))


def add_legend(at: Scene, entries: Sequence[Entry], points: float = 38) -> None:
    """A legend so many ``points`` below the axes: under the label of the time axis."""
    if entries:
        below = ScaledTranslation(0, -points / 72, at.ax.figure.dpi_scale_trans)
        at.ax.legend(
            handles=list(entries), loc="upper left", bbox_to_anchor=(0, 0), bbox_transform=at.ax.transAxes + below,
            ncols=7, frameon=False, fontsize=8, borderaxespad=0, columnspacing=1.4, handletextpad=0.6,
        )  # fmt: skip
