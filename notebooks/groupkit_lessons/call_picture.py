"""Draws the servers of lesson 11 and their logs, as they were when a rule of the student's went wrong."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from groupkit.internal.colours import colour_of_term
from groupkit.pictures.shapes import Area, Label, Line, Shape, rectangle
from groupkit_lessons.picture import WIDTH, Picture, arrow
from groupkit_lessons.wrong_calls import Server, WrongCall

TOP: Final = 46  # of the first row's centre; in pixels, like the other lengths
ROW_HEIGHT: Final = 24
NAME_X: Final = 36
LOG_LEFT: Final = 200
CELL_WIDTH: Final = 29
MAX_CELLS: Final = 9
LEGEND: Final = "A box is an entry, with its term. A pale one is not committed on that server."


def call_picture(call: WrongCall) -> Picture:
    """Draws a row for each server, with an arrow from the sender of the message to the server that was called."""
    title = f"The logs at {call.time:.3f} s, when {call.server} calls {call.method}"
    indexes = _shown_indexes(call)
    ys = {server.name: TOP + row * ROW_HEIGHT for row, server in enumerate(call.servers)}
    y = ys[call.server]
    shapes: list[Shape] = [
        Label(title, 2, 9, "ink", "left", size=13, bold=True),
        Area(rectangle(NAME_X - 10, y - 12, WIDTH, y + 12), "red", 0.12),
        Label("index", LOG_LEFT - 6, TOP - 19, "quiet", "right", size=10.5),
    ]
    for column, index in enumerate(indexes):
        shapes.append(Label(str(index), LOG_LEFT + (column + 0.5) * CELL_WIDTH, TOP - 19, "quiet", size=10.5))
    for server in call.servers:
        shapes += _row(server, indexes, ys[server.name], is_called=server.name == call.server)
    if call.sender:
        shapes.append(Line([(NAME_X - 10, ys[call.sender]), (6, ys[call.sender]), (6, y)], "red", 1.4))
        shapes += arrow((6, y), (NAME_X - 11, y), "red")
    bottom = TOP + len(call.servers) * ROW_HEIGHT
    shapes.append(Label(LEGEND, 2, bottom - 2, "quiet", "left", size=11))
    rows = [f"{one.name}: {_state(one)}, entries of the terms {[term for term, _ in one.log]}" for one in call.servers]
    return Picture(shapes, bottom + 8, "\n".join([f"{title}:", *rows]))


def _shown_indexes(call: WrongCall) -> range:
    """Returns all indexes of short logs, or else those around the one that the call is about."""
    longest = max(len(server.log) for server in call.servers)
    focus = next(call.arguments[name] for name in ("last_index", "prev_index", "index") if name in call.arguments)
    last = max(1, min(longest, max(MAX_CELLS, focus + MAX_CELLS // 2)))
    return range(max(1, last - MAX_CELLS + 1), last + 1)


def _state(server: Server) -> str:
    return "down" if server.role == "down" else f"{server.role} in term {server.term}"


def _row(server: Server, indexes: range, y: float, *, is_called: bool) -> Iterator[Shape]:
    yield Label(server.name, NAME_X, y, "red" if is_called else "ink", size=14, bold=True)
    yield Label(_state(server), NAME_X + 14, y, "amber_text" if server.role == "down" else "ink", "left")
    if len(server.log) < indexes.start:
        yield Label(f"ends at index {len(server.log)}" if server.log else "empty", LOG_LEFT + 2, y, "quiet", "left")
    if len(server.log) > indexes[-1]:
        yield Label("…", WIDTH - 5, y, "ink", size=10.5)
    for column, index in enumerate(range(indexes.start, min(indexes.stop, len(server.log) + 1))):
        term, left = server.log[index - 1][0], LOG_LEFT + column * CELL_WIDTH
        box, is_committed = rectangle(left + 1, y - 9, left + CELL_WIDTH - 2, y + 9), index <= server.committed
        yield Area(box, colour_of_term(term), 1.0 if is_committed else 0.35)
        if not is_committed:
            yield Line([*box, box[0]], "idle", 1, dashed=True)
        yield Label(str(term), left + CELL_WIDTH / 2, y, "on_term" if is_committed else "ink")
