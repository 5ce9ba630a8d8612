"""Draws client requests in a space-time diagram: each request above its peer's line, and the response below it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from groupkit.plain import opened, short_repr
from groupkit.plain.text import cut
from groupkit.plot.free_labels import FreeLabels
from groupkit.plot.scene import LegendEntry, Scene, StyleOptions, draw_marks
from groupkit.sim.recorder import Row
from groupkit.timeline.schema import TIME
from groupkit.timeline.short_texts import command_text

# The kinds of mark. These strings are also the legend labels.
CALL, ANSWER, FAILURE = "client request", "response", "error or no response"
MARK_OFFSET: Final = 0.13  # the distance between a mark and its peer's line, as a fraction of a lane's height
FONT_SIZE: Final = 8
MAX_LABEL_CHARS: Final = 24
# The candidate positions of a label, in points from its mark: to the right, and away from the peer's line. The left
# comes first, because the messages that a request triggers are drawn to the right.
LABEL_OFFSETS: Final = ((-1, 10), (1, 10), (-5, 10), (5, 10), (-5, 2), (5, 2))
MAX_LABELS: Final = 40
MAX_LABELLED_PEERS: Final = 12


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
            case (time, "command" | "call", peer, _, "lost", _):  # Unlike a "lost write", it was never acknowledged.
                yield CallMark(time, peer, FAILURE, "write discarded")
            case (time, "command" | "call", peer, _, "refused" | "unknown" | "offline" as outcome, _):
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
    """Draws the visible requests and responses. Returns the legend entries."""
    marks = _visible_marks(scene, lane_of)
    theme, legend = scene.theme, []
    for kind, colour in ((CALL, theme.accent), (ANSWER, theme.paper), (FAILURE, theme.slate)):
        points = [_point(mark, lane_of) for mark in marks if mark.kind == kind]
        if points:
            legend += draw_marks(
                scene, points, kind, clip=False, color=colour, marker="v", markersize=6, markeredgewidth=0.7
            )
    return legend


def label_calls(scene: Scene, lane_of: dict[str, int], labels: FreeLabels) -> None:
    """Labels the visible requests and responses where there is space, unless there are too many."""
    marks = _visible_marks(scene, lane_of)
    if len(marks) > MAX_LABELS or len(scene.peers) > MAX_LABELLED_PEERS:
        return
    for mark in marks:
        if mark.text:
            _label(scene, mark, _point(mark, lane_of), labels)


def _visible_marks(scene: Scene, lane_of: dict[str, int]) -> list[CallMark]:
    rows = [row for row in scene.rows if scene.start <= row[TIME] <= scene.end]
    return [mark for mark in call_marks(rows) if mark.peer in lane_of]


def _point(mark: CallMark, lane_of: dict[str, int]) -> tuple[float, float]:
    return mark.time, lane_of[mark.peer] + (-MARK_OFFSET if mark.kind == CALL else MARK_OFFSET)


def _label(scene: Scene, mark: CallMark, point: tuple[float, float], labels: FreeLabels) -> None:
    """Labels one mark, if there is space."""
    outwards = 1 if mark.kind == CALL else -1
    side = -1 if mark.kind == FAILURE else 1  # On the left, a failure would seem to describe the arriving message.
    offsets = [(right * side, away * outwards) for right, away in LABEL_OFFSETS]
    colour = scene.theme.slate if mark.kind == FAILURE else scene.theme.ink
    backing: StyleOptions = {"facecolor": scene.theme.paper, "edgecolor": "none", "alpha": 0.75, "pad": 0.5}
    text = cut(mark.text, MAX_LABEL_CHARS)
    labels.write(text, [point], offsets, fontsize=FONT_SIZE, fontweight="bold", color=colour, bbox=backing)
