"""The space-time diagram: a line for each peer, and messages as arrows between them."""

from __future__ import annotations

from collections.abc import Sequence
from statistics import median
from typing import TYPE_CHECKING, Any, NamedTuple

from matplotlib.axes import Axes
from matplotlib.collections import LineCollection
from matplotlib.lines import Line2D
from matplotlib.patches import FancyArrowPatch

from groupkit.arguments import is_whole
from groupkit.plot.axes import literal, theme_of
from groupkit.plot.checks import check_run, window
from groupkit.plot.fault_marks import draw_cuts, draw_peer_faults
from groupkit.plot.scene import Entry, Look, Scene, add_legend, add_title, bars, height_of, lanes, marks, scene
from groupkit.timeline.analysis.periods import DOWN
from groupkit.timeline.pictures.colours import term_colour
from groupkit.timeline.pictures.feed import only_changes
from groupkit.timeline.protocols import carried, kind_of, recorded
from groupkit.timeline.short_texts import value_text

if TYPE_CHECKING:
    from groupkit.timeline.timeline import Timeline

# Kinds of messages that have a look of their own.
VOTES = ("prevote", "vote", "vote_reply")
ENTRIES = ("append", "snapshot", "fetched", "forward")
LEFT_OUT_FIRST = (("heartbeat",), ("append_reply",), ("commit", "read", "read_reply", "forward_reply"))
MOST_ARROWS = 700
MOST_HEADS = 400
MOST_STEPS = 30  # numbers on the axis
ARRIVED = ("delivered", "duplicate")


def spacetime(
    timeline: Timeline,
    *,
    ax: Axes | None = None,
    start: float | None = None,
    end: float | None = None,
    around: float | None = None,
    messages: int = 150,
) -> Axes:
    """Space-time diagram: a horizontal line for each peer, messages as arrows between them, from ``start`` to ``end``
    (virtual seconds). Without one of the two, it shows ``messages`` messages. ``around`` a moment it shows at most so
    many, a third of them before it.

    The line of a peer has the colour of its term. It is thick with a gold edge while the peer leads, and dashed while
    it is a candidate; × is a crash, ○ a restart. Arrows: dashed for votes, thick for log entries (with their number),
    thin for the rest; a hollow head is a refusal; red with an × never arrived. If there are too many arrows, heartbeats
    and then answers are left out, and the title says so.

    Messages of your own protocol have their kind as a label. New values of the attributes that a class ``shows`` stand
    at the line of their peer.
    """
    check_run(timeline, ax, start=start, end=end, around=around)
    if not is_whole(messages) or messages < 1:
        raise ValueError(f"messages is how many to show, 1 or more, not {messages!r}")
    if around is not None:
        first, last = window(timeline, start, end, around)
        start = max(first or 0.0, _window(timeline, None, around, max(1, messages // 3))[0] or 0.0)
        end = min(last or 0.0, _window(timeline, start, None, messages)[1] or 0.0)
    start, end = _window(timeline, start, end, messages)
    at = scene(timeline, ax, start, end, height=height_of(len(timeline.peers)) * 1.15 + 0.6)
    place = lanes(at, at.peers)
    legend = _lifelines(at, place)
    arrows, left_out = _thinned(_arrows(at, place))
    legend += _draw_arrows(at, arrows)
    legend += draw_cuts(at)
    add_title(at, f"Messages: {len(arrows)} from {at.start:.4g} to {at.end:.4g} s{left_out}")
    add_legend(at, legend)
    return at.ax


def spacetime_around(timeline: Timeline, time: float, text: str, *, ax: Axes | None, start: float, end: float) -> Axes:
    """``spacetime`` from ``start`` to ``end`` with a line at ``time`` (virtual seconds) labelled ``text``."""
    ax = spacetime(timeline, ax=ax, start=start, end=end)
    red = theme_of(ax).red
    ax.axvline(time, color=red, linewidth=1.6, zorder=7)
    left = time > (start + end) / 2
    ax.annotate(
        literal(text), (time, 1.0), (-4 if left else 4, -3), xycoords=("data", "axes fraction"),
        textcoords="offset points", ha="right" if left else "left", va="top", color=red,
        fontsize=9, fontweight="bold", zorder=8,
        bbox={"facecolor": ax.get_facecolor(), "edgecolor": "none", "alpha": 0.85, "pad": 1.5},
    )  # fmt: skip
    return ax


def number_steps(ax: Axes, step: float, count: int) -> Axes:
    """Label the time axis with the numbers of ``count`` steps, of which one happens every ``step`` seconds."""
    start, end = ax.get_xlim()
    numbers = [number for number in range(1, count + 1) if start <= number * step <= end]
    numbers = numbers[:: len(numbers) // MOST_STEPS + 1]
    ax.set_xticks([number * step for number in numbers], [str(number) for number in numbers])
    ax.set_xlabel("step")
    title = ax.get_title("left").replace(f" from {start:.4g} to {end:.4g} s", "")
    ax.set_title(title, loc="left", fontsize=10, verticalalignment="top")
    ax.grid(axis="x", color=theme_of(ax).faint, alpha=0.3, linewidth=0.6)
    return ax


class Arrow(NamedTuple):
    """A message. ``reach``: which part of the way it came (1.0: it arrived). ``no``: it refuses something.
    ``family``: how it is drawn, see ``_draw_arrows``. ``text`` stands beside it."""

    kind: str
    term: int
    start: float
    end: float
    src: int
    dst: int
    reach: float
    no: bool
    family: str
    text: str

    def tip(self) -> tuple[float, float]:
        """Where it ends, (time, lane)."""
        return self.start + (self.end - self.start) * self.reach, self.src + (self.dst - self.src) * self.reach


def _window(
    timeline: Timeline, start: float | None, end: float | None, count: int
) -> tuple[float | None, float | None]:
    if start is not None and end is not None:
        return start, end
    sent = [m[1] for m in timeline.recorder.sent]
    if start is not None:
        later = [time for time in sent if time >= start][:count]
        return start, later[-1] + _latency(timeline) * 1.5 if len(later) == count else timeline.end
    earlier = [time for time in sent if end is None or time <= end][-count:]
    if not earlier:
        return start, end
    margin = (earlier[-1] - earlier[0]) * 0.02
    last = end if end is not None else min(timeline.end, earlier[-1] + _latency(timeline) * 1.5 + margin)
    return max(timeline.start, earlier[0] - margin), last


def _latency(timeline: Timeline) -> float:
    """How long a message usually takes, in seconds: for drawing those that never arrived."""
    some = [m[2] - m[1] for m in timeline.recorder.sent[-2000:] if m[2] is not None]
    return median(some) if some else 0.01


def _arrows(at: Scene, place: dict[str, int]) -> list[Arrow]:
    usual = _latency(at.timeline)
    fates, explained = at.timeline.recorder.fates, recorded(at.timeline.recorder).messages
    found = []
    for number, sent, arrival, src, dst, message in at.timeline.recorder.messages:
        if sent > at.end:
            break
        end = sent + usual if arrival is None else arrival
        if end < at.start or src not in place or dst not in place:
            continue
        kind = kind_of(message)
        fate = fates.get(number, ("delivered",))[0]
        reach = 1.0 if fate in ARRIVED else 0.96 if fate in ("down", "no bond") else 0.5
        if fate == "delivered" and end > at.timeline.end:  # on its way
            reach = (at.timeline.end - sent) / (end - sent)
        payload = message.payload
        no = payload.get("granted") is False or payload.get("ok") is False
        family = _family(kind, explained) if fate in ARRIVED else "lost"
        text = kind if kind not in explained else str(carried(message) or "") if family == "entries" else ""
        found.append(Arrow(kind, message.term, sent, end, place[src], place[dst], reach, no, family, text))
    return found


def _thinned(arrows: list[Arrow]) -> tuple[list[Arrow], str]:
    """At most ``MOST_ARROWS`` if possible, without heartbeats and answers, and a text that says what was left out."""
    gone: list[str] = []
    for kinds in LEFT_OUT_FIRST:
        if len(arrows) <= MOST_ARROWS:
            break
        fewer = [arrow for arrow in arrows if arrow.kind not in kinds or arrow.family == "lost"]
        if len(fewer) < len(arrows):
            gone.append(f"{len(arrows) - len(fewer):,} {'/'.join(kinds[:2])}")
        arrows = fewer
    return arrows, f"; not drawn: {', '.join(gone)}" if gone else ""


def _lifelines(at: Scene, place: dict[str, int]) -> list[Entry]:
    away = [b for b in at.bands(DOWN) if b.label in place]
    for spell in at.roles:
        if spell.role == "down" or spell.peer not in place:
            continue
        lane = place[spell.peer]
        high = {"leader": 0.2, "candidate": 0.12}.get(spell.role, 0.06)
        look: Look = {"facecolor": term_colour(spell.term, at.theme.dark), "linewidth": 0.0}
        if spell.role == "leader":
            look |= {"edgecolor": at.theme.gold, "linewidth": 1.2}
        elif spell.role == "candidate":
            look |= {"edgecolor": at.theme.ink, "linewidth": 0.8, "linestyle": (0, (2, 1.5))}
        bars(at, [(spell.start, spell.end)], (lane - high / 2, high), zorder=1, **look)
    for band in away:
        look = {"facecolor": at.theme.red, "linewidth": 0.0, "alpha": 0.35}
        bars(at, [(band.start, band.end)], (place[band.label] - 0.015, 0.03), zorder=0.9, **look)
    crashes = [(b.start, place[b.label]) for b in away]
    restarts = [(b.end, place[b.label]) for b in away if b.end < at.timeline.end]
    legend = draw_peer_faults(at, place) + marks(at, crashes, "crash", color=at.theme.red, marker="X", markersize=8)
    return legend + marks(at, restarts, "restart", color=at.theme.paper, marker="o")


def _draw_arrows(at: Scene, arrows: Sequence[Arrow]) -> list[Entry]:
    """Each arrow is a thin dark line on a thicker one in the colour of its term."""
    ink, dashes = at.theme.ink, (0, (3, 1.6))
    looks: dict[str, tuple[float, float, Any, str, str]] = {  # width below, width, dashes, colour, label
        "vote": (3.2, 0.9, dashes, ink, "vote"),
        "entries": (3.6, 1.2, "solid", ink, "entries"),
        "other": (0.0, 0.5, "solid", at.theme.faint, "heartbeat, answer, other"),
        "named": (0.0, 0.9, "solid", ink, "message"),
        "lost": (0.0, 1.1, "solid", at.theme.red, "never arrived"),
    }
    legend: list[Entry] = []
    for family, (glow, width, style, colour, label) in looks.items():
        some = [arrow for arrow in arrows if arrow.family == family]
        if not some:
            continue
        lines = [[(a.start, a.src), a.tip()] for a in some]
        if glow:
            terms = [term_colour(a.term, at.theme.dark) for a in some]
            at.ax.add_collection(
                LineCollection(lines, colors=terms, linewidths=glow, alpha=0.75, zorder=2), autolim=False
            )
        at.ax.add_collection(
            LineCollection(lines, colors=colour, linewidths=width, linestyles=style, zorder=3), autolim=False
        )
        mark: Look = {"marker": "x", "markersize": 5} if family == "lost" else {}
        legend.append(Line2D([], [], color=colour, linewidth=width + 0.4, linestyle=style, label=label, **mark))
    tips = [a.tip() for a in arrows if a.family == "lost"]
    look: Look = {"marker": "x", "c": at.theme.red, "s": 26, "linewidths": 1.5, "zorder": 5}
    at.ax.scatter([x for x, _ in tips], [y for _, y in tips], **look)
    _heads(at, [a for a in arrows if a.family != "lost"])
    _label(at, [a for a in arrows if a.text])
    _label_changes(at)
    return legend


def _family(kind: str, explained: Sequence[str]) -> str:
    return "vote" if kind in VOTES else "entries" if kind in ENTRIES else "other" if kind in explained else "named"


def _heads(at: Scene, arrows: Sequence[Arrow]) -> None:
    """Arrow heads; of very many arrows only votes and entries have them."""
    if len(arrows) > MOST_HEADS:
        arrows = [a for a in arrows if a.family in ("vote", "entries")][:MOST_HEADS]
    for arrow in arrows:
        x, y = arrow.tip()
        if arrow.reach < 1.0 or x > at.end:
            continue
        share = 0.7
        tail = (arrow.start + (x - arrow.start) * share, arrow.src + (y - arrow.src) * share)
        quiet = arrow.family == "other"
        at.ax.add_patch(
            FancyArrowPatch(
                tail, (x, y), arrowstyle="-|>", mutation_scale=6 if quiet else 9, shrinkA=0, shrinkB=0, linewidth=0.7,
                edgecolor=at.theme.faint if quiet else at.theme.ink,
                facecolor=at.theme.paper if arrow.no else at.theme.faint if quiet else at.theme.ink, zorder=4,
            )
        )  # fmt: skip


def _label_changes(at: Scene) -> None:
    """The new values of the attributes that a user's node shows, above the line of its peer, if there are few."""
    rows = [row for row in only_changes(at.rows, {}) if row[1] == "values" and at.inside(row[0], row[0])]
    if len(rows) > 40 or len(at.peers) > 12:
        return
    for time, _, peer, values in rows:
        place = (time, list(at.peers).index(peer))
        text = literal(", ".join([value_text(value) for _, value in values]))
        at.ax.plot(*place, marker="o", markersize=4, color=at.theme.ink, zorder=6)
        at.ax.annotate(text, place, (3, 5), textcoords="offset points", fontsize=8, color=at.theme.ink, zorder=6)


def _label(at: Scene, arrows: Sequence[Arrow]) -> None:
    """Write a text beside each arrow if there is room for all of them."""
    if len(arrows) > 60 or len(at.peers) > 12:
        return
    for arrow in arrows:
        x, y = arrow.start + (arrow.end - arrow.start) * 0.4, arrow.src + (arrow.dst - arrow.src) * 0.4
        if at.start <= x <= at.end:
            at.ax.annotate(
                literal(arrow.text), (x, y), (4, 0), textcoords="offset points", fontsize=7, color=at.theme.ink,
                zorder=5,
            )  # fmt: skip
