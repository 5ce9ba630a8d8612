"""Draws client requests in a space-time diagram: each request above its peer's line, and the response below it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from math import inf
from typing import Final, NamedTuple

from groupkit.plain import opened, short_repr
from groupkit.plain.text import cut
from groupkit.plot.axes import literal
from groupkit.plot.scene import LegendEntry, Scene, StyleOptions, draw_marks
from groupkit.sim.recorder import Row
from groupkit.timeline.schema import TIME
from groupkit.timeline.short_texts import command_text

# The kinds of mark. These strings are also the legend labels.
CALL, ANSWER, FAILURE = "client request", "response", "error or no response"
MARK_OFFSET: Final = 0.13  # the distance between a mark and its peer's line, as a fraction of a lane's height
FONT_SIZE: Final = 8
MAX_LABEL_CHARS: Final = 24
MAX_LABELS: Final = 40
MAX_LABELLED_PEERS: Final = 12
CHAR_WIDTH: Final = 0.55  # the average width of a character, as a fraction of the font size


class CallMark(NamedTuple):
    """A marker for the arrival of a request at ``peer``, or for the outcome of that request."""

    time: float
    peer: str
    kind: str
    text: str


def call_marks(rows: Iterable[Row]) -> Iterator[CallMark]:
    """Yields a mark for each command, query and request in the recorded events ``rows``, and for each outcome.

    Rows of kind "command" are Raft writes. Rows of kind "call" are requests to a user-defined node, or to a peer that
    is down.
    """
    for row in rows:
        match row:
            case (time, "command" | "call", peer, _, "submitted", (count, (first, *_))):
                more = f" and {count - 1:,} more" if count > 1 else ""
                yield CallMark(time, peer, CALL, _call_text(first) + more)
            case (time, "command", peer, _, "committed", _):
                yield CallMark(time, peer, ANSWER, "committed")
            case (time, "call", peer, _, "answered", answer):  # older recordings do not store the response
                yield CallMark(time, peer, ANSWER, str(answer or ""))
            case (time, "command" | "call", peer, _, "refused" | "lost" | "unknown" | "offline" as outcome, _):
                yield CallMark(time, peer, FAILURE, outcome)
            case (time, "query", peer, _, _, query):
                yield CallMark(time, peer, CALL, _call_text(query))
            case (time, "unanswered", peer, _, _):
                yield CallMark(time, peer, FAILURE, "no response")
            case (time, "answer", peer, _, result):
                yield CallMark(time, peer, ANSWER, short_repr(result))


def _call_text(value: object) -> str:
    """Returns a short label for a request. A tuple that starts with a name is shown as in a history: ``write 7``."""
    match call := opened(value):
        case (str(name), *arguments) if type(call) is tuple:
            return f"{name} {', '.join(map(short_repr, arguments))}".rstrip()
    return command_text(call)


def draw_calls(scene: Scene, lane_of: dict[str, int]) -> list[LegendEntry]:
    """Draws the visible requests and responses, with labels if there are not too many. Returns the legend entries."""
    rows = [row for row in scene.rows if scene.start <= row[TIME] <= scene.end]
    marks = [mark for mark in call_marks(rows) if mark.peer in lane_of]
    theme, legend = scene.theme, []
    for kind, colour in ((CALL, theme.accent), (ANSWER, theme.paper), (FAILURE, theme.slate)):
        points = [_point(mark, lane_of) for mark in marks if mark.kind == kind]
        if points:
            legend += draw_marks(
                scene, points, kind, clip=False, color=colour, marker="v", markersize=6, markeredgewidth=0.7
            )
    if len(marks) <= MAX_LABELS and len(scene.peers) <= MAX_LABELLED_PEERS:
        _label(scene, marks, lane_of)
    return legend


def _point(mark: CallMark, lane_of: dict[str, int]) -> tuple[float, float]:
    return mark.time, lane_of[mark.peer] + (-MARK_OFFSET if mark.kind == CALL else MARK_OFFSET)


def _label(scene: Scene, marks: Iterable[CallMark], lane_of: dict[str, int]) -> None:
    """Labels each mark, skipping any label that would overlap the previous one."""
    free_from: dict[float, float] = {}  # maps the y of a mark to the time at which the last label at that y ends
    for mark in marks:
        time, y = _point(mark, lane_of)
        text = cut(mark.text, MAX_LABEL_CHARS)
        width = scene.seconds(len(text) * FONT_SIZE * CHAR_WIDTH * scene.dpi / 72)  # converts pixels to seconds
        # The label extends to the left, because the messages that the request triggers are drawn to the right.
        left = max(scene.start, time + scene.seconds(6) - width)
        if not text or left < free_from.get(y, -inf):
            continue
        free_from[y], is_above = left + width, mark.kind == CALL
        style: StyleOptions = {"ha": "center", "va": "bottom" if is_above else "top", "fontweight": "bold", "zorder": 7}
        style["bbox"] = {"facecolor": scene.theme.paper, "edgecolor": "none", "alpha": 0.75, "pad": 0.5}
        scene.ax.annotate(
            literal(text), (left + width / 2, y), (0, 7 if is_above else -5), textcoords="offset points",
            fontsize=FONT_SIZE, color=scene.theme.slate if mark.kind == FAILURE else scene.theme.ink, **style,
        )  # fmt: skip
