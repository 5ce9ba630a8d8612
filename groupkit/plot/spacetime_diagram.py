"""``plot.spacetime``: the space-time diagram, with a line for each peer and an arrow for each message.

``lifelines.py`` draws the peers' lines. Labels are added last, once the layout is known; see ``free_labels.py``.

A message's *fate* is what happened to it, such as "delivered" or "cut". An arrow's *family* selects its line style and
legend entry.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from statistics import median
from typing import TYPE_CHECKING, Any, NamedTuple

from matplotlib.axes import Axes
from matplotlib.collections import LineCollection
from matplotlib.lines import Line2D
from matplotlib.patches import FancyArrowPatch

from groupkit.internal.arguments import is_whole
from groupkit.internal.colours import term_colour
from groupkit.plot.axes import literal, theme_of
from groupkit.plot.call_marks import draw_calls, label_calls
from groupkit.plot.checks import check_run, window
from groupkit.plot.fault_marks import draw_cuts
from groupkit.plot.free_labels import FreeLabels
from groupkit.plot.lifelines import draw_lifelines, name_roles
from groupkit.plot.scene import (
    LegendEntry,
    Scene,
    StyleOptions,
    add_lanes,
    add_legend,
    add_title,
    height_of,
    make_scene,
)
from groupkit.timeline.content.feed import only_changes
from groupkit.timeline.protocols import carried, kind_of, recorded
from groupkit.timeline.schema import SENT_AT, TIME, rows_of_kind
from groupkit.timeline.short_texts import value_text

if TYPE_CHECKING:
    from groupkit.timeline.timeline import Timeline

# Kinds of messages that have a style of their own.
VOTES = ("prevote", "vote", "vote_reply")
ENTRIES = ("append", "snapshot", "fetched", "forward")
# Messages between user-defined nodes that carry a request key. A retry has the same key as the first attempt.
WITH_KEY = ("client_request", "answer", "refusal")
# While there are more than ``MAX_ARROWS`` arrows, these groups of message kinds are omitted, one group at a time.
LEFT_OUT_FIRST = (("heartbeat",), ("append_reply",), ("commit", "read", "read_reply", "forward_reply"))
MAX_ARROWS = 700
MAX_HEADS = 400
MAX_STEPS = 30  # the maximum number of step labels on the x axis
MAX_LABELS = 60  # the maximum number of arrow labels
MAX_NAMED_CHANGES = 8  # with more state changes than this, values are shown without their attribute names
REPEATS = 3  # A user-defined message with no payload counts as a heartbeat if it is sent this often on one link.
LABEL_PLACES = (0.45, 0.3, 0.6, 0.8)  # candidate positions for an arrow's label, as fractions of its length
STUB = (0.02, 0.3)  # the size of the arrow of an in-flight message, as fractions of the plot's width and of a lane
LOST = ("lost", "lost beat")  # families of arrows
PALE = ("other", "beat", "pre-request", "pre-vote")
ARRIVED = ("delivered", "duplicate")  # the fates of messages that arrived; other fates give the reason for the loss


class _Limit(NamedTuple):
    """Limits the diagram to ``most`` messages, of which ``before`` should precede ``time`` if there are enough."""

    most: int
    time: float
    before: int


def spacetime(
    timeline: Timeline,
    *,
    ax: Axes | None = None,
    start: float | None = None,
    end: float | None = None,
    around: float | None = None,
    messages: int = 150,
) -> Axes:
    """Draws a space-time (Lamport) diagram, with a horizontal line for each peer and an arrow for each message.

    A peer's line has the colour of its current term. The line is thick and more strongly coloured while the peer is the
    leader, dashed while it is a candidate, and hatched during a fault such as a freeze. × marks a crash, and ○ marks a
    restart. Client requests are marked above the peer's line, and responses below it.

    The style of an arrow shows the kind of message:

    - Vote requests are dotted, and votes are dashed. Both are pale in a pre-vote.
    - Log entries (labelled with their indexes) and snapshots are thick. Other messages are thin.
    - A hollow arrowhead marks a rejection.
    - An amber line that ends in × is a message that never arrived.
    - A short, pale line is a message that was still in flight when the run ended.

    If the diagram would have more than 700 arrows, Raft's heartbeats are omitted first, followed by its responses. The
    title reports what was omitted.

    If you plot your own protocol, a peer's line shows its ``role``, such as "primary", and changes to the attributes
    listed in its class's ``shows``. Messages are labelled with their kind where there is space, and requests and their
    replies also show their key. Repeated messages without a payload, such as "alive", are drawn in a pale colour and
    named only in the legend.

    Parameters
    ----------
    timeline : Timeline
        The run to plot, such as ``cluster.timeline``.
    ax : Axes, optional
        The axes to draw into. By default, a new figure is created.
    start, end : float, optional
        The time range to show, in virtual seconds. If you omit either one, it is chosen to fit the number of
        ``messages``. If you omit both, the diagram shows the last messages of the run.
    around : float, optional
        A time to zoom in on, such as the time of a crash. Cannot be combined with ``start`` or ``end``.
    messages : int, default 150
        The maximum number of messages to draw. Ignored if you pass both ``start`` and ``end``. With ``around``, about a
        third of this number is reserved for messages sent before that time. The title reports how many other messages
        were in flight during the period shown but are not drawn.

    Returns
    -------
    Axes
    """
    check_run(timeline, ax, start=start, end=end, around=around)
    if not is_whole(messages) or messages < 1:
        raise ValueError(
            f"messages must be an integer of at least 1 (the number of messages to show), not {messages!r}"
        )
    limit: _Limit | None = None  # there is no limit if both ``start`` and ``end`` are given
    if around is not None:
        limit = _Limit(messages, around, before=messages // 3)
        # Start with a window that can hold an election, and narrow it to the messages, keeping ``around`` inside it.
        earliest, latest = window(timeline, start, end, around)
        first_message, _ = _window_of_messages(timeline, None, around, max(1, messages // 3))
        start = max(earliest or 0.0, first_message or 0.0)
        _, last_message = _window_of_messages(timeline, start, None, messages)
        end = min(latest or 0.0, max(around, last_message or 0.0))
    elif start is None:  # the last messages
        limit = _Limit(messages, math.inf, before=messages)
    elif end is None:  # the first messages from ``start`` on
        limit = _Limit(messages, start, before=0)
    start, end = _window_of_messages(timeline, start, end, messages)
    return _diagram(timeline, ax, start, end, limit=limit)


def spacetime_around(timeline: Timeline, time: float, text: str, *, ax: Axes | None, start: float, end: float) -> Axes:
    """Draws ``spacetime`` from ``start`` to ``end``, with a red line labelled ``text`` at ``time``."""
    check_run(timeline, ax, start=start, end=end)
    return _diagram(timeline, ax, start, end, moment=(time, text))


def _diagram(
    timeline: Timeline,
    ax: Axes | None,
    start: float | None,
    end: float | None,
    moment: tuple[float, str] | None = None,
    limit: _Limit | None = None,
) -> Axes:
    scene = make_scene(timeline, ax, start, end, height=height_of(len(timeline.peers)) * 1.15 + 0.6)
    lane_of = add_lanes(scene, scene.peers)
    legend = draw_lifelines(scene, lane_of)
    arrows, left_out = _thinned(_arrows(scene, lane_of), limit)
    legend += _draw_arrows(scene, arrows)
    legend += draw_calls(scene, lane_of)
    legend += draw_cuts(scene)
    add_title(
        scene, f"Messages: {len(arrows)} from {scene.start:.4g} to {scene.end:.4g} s{left_out}", shows_messages=True
    )
    add_legend(scene, legend)
    red_line = None if moment is None else _mark_moment(scene, *moment)
    labels = FreeLabels(scene.ax)
    if red_line is not None:
        labels.avoid(red_line)
    name_roles(scene, lane_of, labels)
    label_calls(scene, lane_of, labels)
    _label_changes(scene, labels)
    _label_arrows(scene, arrows, labels)
    return scene.ax


def _mark_moment(scene: Scene, time: float, text: str) -> Line2D:
    """Draws a red line at ``time``, with ``text`` at its top. Returns the line."""
    ax, red = scene.ax, scene.theme.red
    line = ax.axvline(time, color=red, linewidth=1.6, zorder=7)
    left = time > (scene.start + scene.end) / 2
    ax.annotate(
        literal(text), (time, 1.0), (-4 if left else 4, -3), xycoords=("data", "axes fraction"),
        textcoords="offset points", ha="right" if left else "left", va="top", color=red,
        fontsize=9, fontweight="bold", zorder=8,
        bbox={"facecolor": ax.get_facecolor(), "edgecolor": "none", "alpha": 0.85, "pad": 1.5},
    )  # fmt: skip
    return line


def number_steps(ax: Axes, step: float, count: int) -> Axes:
    """Labels the time axis with step numbers instead of times. There are ``count`` steps, ``step`` seconds apart."""
    start, end = ax.get_xlim()
    numbers = [number for number in range(1, count + 1) if start <= number * step <= end]
    numbers = numbers[:: len(numbers) // MAX_STEPS + 1]
    ax.set_xticks([number * step for number in numbers], [str(number) for number in numbers])
    ax.set_xlabel("step")
    title = ax.get_title("left").replace(f" from {start:.4g} to {end:.4g} s", "")
    ax.set_title(title, loc="left", fontsize=10, fontweight="bold", verticalalignment="top")
    ax.grid(axis="x", color=theme_of(ax).faint, alpha=0.3, linewidth=0.6)
    return ax


class MessageArrow(NamedTuple):
    """The arrow of one message, from the lane ``src`` at the time ``start`` towards the lane ``dst`` at ``end``."""

    kind: str
    term: int
    start: float
    end: float
    src: int
    dst: int
    reach: float  # the fraction of the arrow that is drawn; 1.0 if the message arrived
    refuses: bool
    family: str  # selects the style in ``_draw_arrows``
    text: str  # the arrow's label

    def tip(self) -> tuple[float, float]:
        """Returns the point where the arrow ends, as (time, lane)."""
        return self.start + (self.end - self.start) * self.reach, self.src + (self.dst - self.src) * self.reach


def _window_of_messages(
    timeline: Timeline, start: float | None, end: float | None, count: int
) -> tuple[float | None, float | None]:
    """Chooses a missing ``start`` or ``end`` so that about ``count`` messages lie between them."""
    if start is not None and end is not None:
        return start, end
    sent = [record[SENT_AT] for record in timeline.recorder.sent]
    if start is not None:
        later = [time for time in sent if time >= start][:count]
        if len(later) < count:
            return start, timeline.end
        return start, later[-1] + _usual_latency(timeline) * 1.5
    earlier = [time for time in sent if end is None or time <= end][-count:]
    if not earlier:
        return start, end
    margin = (earlier[-1] - earlier[0]) * 0.02
    last = end if end is not None else min(timeline.end, earlier[-1] + _usual_latency(timeline) * 1.5 + margin)
    first = max(timeline.start, earlier[0] - margin)
    return (first, last) if first < last else (None, end)  # a window of zero length cannot be drawn


def _usual_latency(timeline: Timeline) -> float:
    """Returns the median latency of recent messages, in seconds. It is used to draw messages that never arrived."""
    recent = timeline.recorder.sent[-2000:]
    latencies = [arrival - sent for _, sent, arrival, _, _, _ in recent if arrival is not None]
    return median(latencies) if latencies else 0.01


def _arrows(scene: Scene, lane_of: dict[str, int]) -> list[MessageArrow]:
    """Returns an arrow for each message that is visible."""
    recorder, now = scene.timeline.recorder, scene.timeline.end
    usual_latency = _usual_latency(scene.timeline)
    explained = recorded(recorder).messages  # the kinds covered by the legend; empty unless this is groupkit's Raft
    heartbeats = _heartbeats(scene, explained)
    arrows = []
    for number, sent, arrival, src, dst, message in recorder.messages:
        if sent > scene.end:
            break
        end = sent + usual_latency if arrival is None else arrival
        if end < scene.start or src not in lane_of or dst not in lane_of:
            continue
        kind, payload = kind_of(message), message.payload
        fate, _ = recorder.fates.get(number, ("delivered", end))  # only losses and duplicates are recorded
        lanes = max(1, abs(lane_of[dst] - lane_of[src]))
        reach = _reach(fate, lanes)
        refuses = payload.get("granted") is False or payload.get("ok") is False
        family = _family(kind, payload, explained) if fate in ARRIVED else "lost"
        if kind in heartbeats:
            family = "beat" if fate in ARRIVED else "lost beat"
        text = "" if kind in heartbeats else _arrow_text(message, kind, family, explained)
        still_on_its_way = fate in ARRIVED and end > now
        if still_on_its_way:  # choose ``reach`` and ``end`` so that the part up to ``tip()`` has the size ``STUB``
            width, height = STUB
            reach = height / lanes
            family, end = "stub", sent + width * (scene.end - scene.start) / reach
        arrows.append(
            MessageArrow(kind, message.term, sent, end, lane_of[src], lane_of[dst], reach, refuses, family, text)
        )
    return arrows


def _arrow_text(message: Any, kind: str, family: str, explained: Sequence[str]) -> str:
    """Returns the label of a message's arrow, or "" if the legend is sufficient."""
    if kind not in explained:
        has_key = kind in WITH_KEY and "key" in message.payload
        return f"{kind.removeprefix('client_')}, key {value_text(message.payload['key'])}" if has_key else kind
    if kind == "snapshot":
        return f"snapshot up to {message.payload.get('index')}"
    if family == "refusal":
        index = message.payload.get("index")  # all logs match at index 0, so 0 means a rejection due to the term
        return f"no match at [{index}]" if index else "later term"
    return _entries_text(message) if family == "entries" else ""


def _entries_text(message: Any) -> str:
    """Returns the index range of an append's entries, such as "[5–7]", or the entry count for other messages.

    The label uses brackets because "#" would break LaTeX rendering.
    """
    count = carried(message)
    if "prev_index" not in message.payload or not count:
        return str(count or "")
    first = message.payload["prev_index"] + 1
    return f"[{first}]" if count == 1 else f"[{first}–{first + count - 1}]"


def _heartbeats(scene: Scene, explained: Sequence[str]) -> set[str]:
    """Returns the visible user-defined message kinds that look like heartbeats: empty, and repeated on one link."""
    counts: Counter[tuple[str, str, str]] = Counter()
    with_content = set()
    for _, sent, _, src, dst, message in scene.timeline.recorder.messages:
        if sent > scene.end:
            break
        if sent >= scene.start and kind_of(message) not in explained:
            counts[kind_of(message), src, dst] += 1
            if message.payload:
                with_content.add(kind_of(message))
    return {kind for (kind, _, _), count in counts.items() if count >= REPEATS} - with_content


def _reach(fate: str, lanes: int) -> float:
    """Returns the fraction of the arrow to draw for a message with this fate, whose receiver is ``lanes`` away.

    A lost message ends less than one lane before its receiver, so that its cross is not on another peer's line.
    """
    if fate in ARRIVED:
        return 1.0
    lanes_left = 0.04 if fate in ("down", "no bond") else 0.5  # it was refused at its destination, or lost on the link
    return 1 - lanes_left / lanes


def _thinned(arrows: list[MessageArrow], limit: _Limit | None) -> tuple[list[MessageArrow], str]:
    """Drops the arrows beyond ``limit``, and then heartbeats and responses for as long as there are too many.

    Returns the remaining arrows and a note for the title.
    """
    left_out: list[str] = []
    if limit is not None and len(arrows) > limit.most:  # on slow links, many other messages are also in flight
        earlier = sum(arrow.start < limit.time for arrow in arrows)
        first = max(0, min(earlier - limit.before, len(arrows) - limit.most))
        left_out.append(f"{len(arrows) - limit.most:,} sent earlier or later")
        arrows = arrows[first : first + limit.most]
    for kinds in LEFT_OUT_FIRST:
        if len(arrows) <= MAX_ARROWS:
            break
        fewer = [arrow for arrow in arrows if arrow.kind not in kinds or arrow.family in ("lost", "refusal")]
        if len(fewer) < len(arrows):
            left_out.append(f"{len(arrows) - len(fewer):,} {'/'.join(kinds[:2])}")
        arrows = fewer
    return arrows, f"; not drawn: {', '.join(left_out)}" if left_out else ""


def _draw_arrows(scene: Scene, arrows: Sequence[MessageArrow]) -> list[LegendEntry]:
    """Draws the arrows, and returns the legend entries. Votes and entries get an underlay in their term's colour."""
    ink, dots, dashes = scene.theme.ink, (0, (1, 1.6)), (0, (3, 1.6))
    beats = literal(", ".join(sorted({arrow.kind for arrow in arrows if arrow.family in ("beat", "lost beat")})))
    styles: dict[str, tuple[float, float, Any, str, str]] = {  # underlay width, width, dashes, colour, label
        "pre-request": (0.0, 0.9, dots, scene.theme.faint, "pre-vote request"),
        "pre-vote": (0.0, 0.9, dashes, scene.theme.faint, "pre-vote"),
        "request": (0.0, 1.1, dots, ink, "vote request"),
        "vote": (3.2, 0.9, dashes, ink, "vote"),
        "entries": (3.6, 1.2, "solid", ink, "entries"),
        "refusal": (0.0, 0.9, "solid", ink, "refusal"),
        "other": (0.0, 0.5, "solid", scene.theme.faint, "heartbeat, reply, other"),
        "beat": (0.0, 0.5, "solid", scene.theme.faint, beats),
        "lost beat": (0.0, 0.5, "solid", scene.theme.faint, f"{beats}, never arrived"),
        "named": (0.0, 0.9, "solid", ink, "message"),
        "stub": (0.0, 1.0, "solid", scene.theme.faint, "still in flight"),
        "lost": (0.0, 1.1, "solid", scene.theme.amber, "never arrived"),
    }
    legend: list[LegendEntry] = []
    for family, (width_below, width, line_style, colour, label) in styles.items():
        alike = [arrow for arrow in arrows if arrow.family == family]
        if not alike:
            continue
        lines = [[(arrow.start, arrow.src), arrow.tip()] for arrow in alike]
        if width_below:
            terms = [term_colour(arrow.term, scene.theme.dark) for arrow in alike]
            scene.ax.add_collection(
                LineCollection(lines, colors=terms, linewidths=width_below, alpha=0.75, zorder=2), autolim=False
            )
        scene.ax.add_collection(
            LineCollection(lines, colors=colour, linewidths=width, linestyles=line_style, zorder=3), autolim=False
        )
        mark: StyleOptions = {"marker": "x", "markersize": 5} if family in LOST else {}
        if family == "refusal":
            mark = {"marker": ">", "markersize": 5, "markerfacecolor": scene.theme.paper}
        legend.append(Line2D([], [], color=colour, linewidth=width + 0.4, linestyle=line_style, label=label, **mark))
        if family in LOST:
            tips = [arrow.tip() for arrow in alike]
            style: StyleOptions = {"marker": "x", "c": colour, "s": 24 * width, "linewidths": width + 0.4, "zorder": 5}
            scene.ax.scatter([x for x, _ in tips], [y for _, y in tips], **style)
    _draw_heads(scene, [arrow for arrow in arrows if arrow.family not in LOST])
    return legend


def _family(kind: str, fields: Mapping[str, Any], explained: Sequence[str]) -> str:
    """Returns the family of a message that arrived. ``explained`` lists the kinds that the legend covers."""
    if kind in explained:  # groupkit's Raft. In a user-defined protocol, "vote" may be the response, not the request.
        if kind == "prevote":
            return "pre-request"
        if kind == "vote":
            return "request"
        if kind == "vote_reply" and fields["pre"]:
            return "pre-vote"
        if kind == "append_reply" and not fields["ok"]:
            return "refusal"
    if kind in VOTES:
        return "vote"
    if kind in ENTRIES:
        return "entries"
    return "other" if kind in explained else "named"


def _draw_heads(scene: Scene, arrows: Sequence[MessageArrow]) -> None:
    """Draws the arrowheads. If there are too many arrows, only those for votes, entries and refusals get one."""
    if len(arrows) > MAX_HEADS:
        arrows = [arrow for arrow in arrows if arrow.family not in (*PALE, "named")][:MAX_HEADS]
    for arrow in arrows:
        x, y = arrow.tip()
        if arrow.reach < 1.0 or x > scene.end:
            continue
        share = 0.7
        tail = (arrow.start + (x - arrow.start) * share, arrow.src + (y - arrow.src) * share)
        quiet = arrow.family in PALE
        colour = scene.theme.faint if quiet else scene.theme.ink
        scene.ax.add_patch(
            FancyArrowPatch(
                tail, (x, y), arrowstyle="-|>", mutation_scale=6 if quiet else 9, shrinkA=0, shrinkB=0, linewidth=0.7,
                edgecolor=colour, facecolor=scene.theme.paper if arrow.refuses else colour, zorder=4,
            )
        )  # fmt: skip


def _label_changes(scene: Scene, labels: FreeLabels) -> None:
    """Labels each peer's line with changes to the attributes in its node's ``shows``, unless there are too many."""
    changes = only_changes(rows_of_kind(scene.rows, "values"), {})
    rows = [row for row in changes if scene.start <= row[TIME] <= scene.end]
    if len(rows) > 40 or len(scene.peers) > 12:
        return
    for time, _, peer, values in rows:
        point = (time, list(scene.peers).index(peer))
        texts = [
            f"{name}={value_text(value)}" if len(rows) <= MAX_NAMED_CHANGES else value_text(value)
            for name, value in values
        ]
        scene.ax.plot(*point, marker="o", markersize=4, color=scene.theme.ink, zorder=6)
        up = 11 if point[1] < len(scene.peers) / 2 else -12  # try the outer side first: it has fewer arrows
        offsets = [(4, up), (4, -up), (-4, up), (-4, -up)]
        labels.write(", ".join(texts), [point], offsets, fontsize=8, color=scene.theme.ink, bbox=_backing(scene))


def _label_arrows(scene: Scene, arrows: Sequence[MessageArrow], labels: FreeLabels) -> None:
    """Labels the arrows where there is space. If there are too many labels or peers, only snapshots are labelled."""
    named = [arrow for arrow in arrows if arrow.text]
    if len(named) > MAX_LABELS or len(scene.peers) > 12:
        named = [arrow for arrow in named if arrow.kind == "snapshot"][:MAX_LABELS]
    named.sort(key=lambda arrow: arrow.family == "stub")  # in-flight messages get whatever space is left
    written = set()
    for arrow in named:
        sending = arrow.src, arrow.start, arrow.text  # the arrows of a broadcast share one label
        if sending not in written and _label_arrow(scene, arrow, labels):
            written.add(sending)


def _label_arrow(scene: Scene, arrow: MessageArrow, labels: FreeLabels) -> bool:
    """Labels one arrow, and returns whether there was space for the label."""
    x, y = arrow.tip()
    if arrow.family == "stub":
        return labels.write(arrow.text, [(x, y)], [(2, 0), (2, -8), (2, 8)], fontsize=7, color=scene.theme.quiet)
    points = [(arrow.start + (x - arrow.start) * part, arrow.src + (y - arrow.src) * part) for part in LABEL_PLACES]
    visible = [(time, lane) for time, lane in points if scene.start <= time <= scene.end]
    return labels.write(arrow.text, visible, [(6, 0), (-6, 0)], fontsize=7, color=scene.theme.ink, bbox=_backing(scene))


def _backing(scene: Scene) -> StyleOptions:
    """Returns the box behind a label, which keeps it readable where an arrow crosses it."""
    return {"facecolor": scene.theme.paper, "edgecolor": "none", "alpha": 0.7, "pad": 0.3}
