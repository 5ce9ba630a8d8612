"""Lays out a sequence diagram, with a vertical lifeline for each peer and one row per step, from top to bottom.

Labels cannot overlap, because each gets its own line of text, and long labels are wrapped. Only the peers' names and
values are placed side by side, each in its peer's column. Lengths are in pixels, and y increases downwards.
"""

from __future__ import annotations

import math
import re
from collections.abc import Collection, Mapping, Sequence
from typing import Final

from groupkit.experiments.explore.sequence.rows import Arrow, Diagram, Row, Words
from groupkit.experiments.explore.sequence.values import Values, changed, shared_and_own
from groupkit.pictures.shapes import BOLD, FONT, SMALL, Area, Label, Line, Measure, Shape, rectangle
from groupkit.plain import cut
from groupkit.plain.text import valid_xml

WIDTH: Final = 750
LEFT: Final = 40  # the left margin, which holds the step numbers
LINE: Final = 17  # the height of a line of text
PAD: Final = 4  # the padding beside a label, and above and below a row
WRAP: Final = 480  # the maximum width of a label, unless its arrow is longer
MIN_WRAP_WIDTH: Final = 290
COLUMN: Final = 130  # in narrower columns, position does not show whose a label is, so the peer's name is added
NAMES_AFTER: Final = 440  # the names are repeated after this height, to stay in view on a small screen
TINT: Final = 0.22  # the opacity of the colour behind values
LONGEST_NAME: Final = 24  # characters
LONGEST_VIOLATION: Final = 1000

# Where to wrap a text that is too wide, in order of preference: before a remark, after a prefix such as "to itself:",
# at commas, at spaces, or anywhere.
BREAKS: Final = (r".+ (?=– )|.+", r"^[\w ]+: |.+", r".*?, |.+", r"\S+ *| +", ".")
STYLES: Final = {  # the colour and the size of the text, and whether it is bold
    "event": ("ink", FONT, False),
    "values": ("ink", FONT, False),
    "client": ("ink", FONT, True),
    "crash": ("amber_text", FONT, True),
    "error": ("red", FONT, True),
    "aside": ("quiet", SMALL, False),
}


class Layout:
    """The ``shapes`` of a diagram in drawing order, and its ``height``."""

    def __init__(self, diagram: Diagram, measure: Measure, width: int = WIDTH) -> None:
        self._measure = measure
        self._full_width, self._right = width, width - PAD
        self._column = (self._right - LEFT) / len(diagram.peers)
        self._x = {peer: LEFT + self._column * (place + 0.5) for place, peer in enumerate(diagram.peers)}
        self._y: float = PAD  # everything above this y has been laid out
        self._names_end = 0.0  # the y at which the most recent row of names ends
        self._lifelines: list[Shape] = []
        self._patches: list[tuple[float, float, float]] = []  # (left, right, top) of each label in the current row
        self._stripes: list[Shape] = []
        self._front: list[Shape] = []

        self._names()
        self._values(diagram.first, ())
        down: Collection[str] = diagram.rows[0].down
        for row in diagram.rows:
            if self._y - self._names_end > NAMES_AFTER:
                self._names()
            self._row(row, down)
            down = row.down
        self._foot(diagram, down)
        self.height = math.ceil(self._y + PAD)
        self.shapes = [*self._stripes, *self._lifelines, *self._front]

    # The parts of a diagram, each below the one before.

    def _names(self) -> None:
        """Adds the names of the peers. Names that are wider than their columns are staggered over several lines."""
        names = {peer: cut(_printable(peer), LONGEST_NAME) for peer in self._x}
        widths = {peer: self._width(name, "client") for peer, name in names.items()}
        ends: list[float] = []  # for each line, the right edge of its last name
        for peer, name in names.items():
            left = _inside(self._x[peer], widths[peer], 0, self._right)
            line = next((line for line, end in enumerate(ends) if end <= left), len(ends))
            ends[line : line + 1] = [left + widths[peer]]
            self._front.append(Label(name, left + widths[peer] / 2, self._y + LINE * (line + 0.6), "ink", bold=True))
        self._y = self._names_end = self._y + LINE * len(ends) + PAD

    def _values(self, values: Mapping[str, Values], down: Collection[str]) -> None:
        """Adds the peers' attribute values. Values that all peers have in common are shown only once."""
        shared, own = shared_and_own(values)
        own = {peer: ["down"] if peer in down else own.get(peer, []) for peer in self._x}
        if self._column >= COLUMN:
            top = bottom = self._y
            for peer, texts in own.items():
                self._y = top
                self._write(texts, self._x[peer], "values", self._column - PAD)
                bottom = max(bottom, self._y)
            self._y = bottom
        else:
            alike: list[list[str]] = []  # groups of peers with equal values; equal shortened texts are not enough
            for peer in own:
                for peers in alike:
                    if own[peer] == own[peers[0]] and not changed(values.get(peer, {}), values.get(peers[0], {})):
                        peers.append(peer)
                        break
                else:
                    alike.append([peer])
            for peers in alike:
                self._write_values_of(", ".join(peers), own[peers[0]])
        if shared:  # span all columns, so that these do not look like the values of the middle peer
            who = "each running peer" if down else "each peer"
            top = self._y
            self._write([f"{who} has {shared[0]}", *shared[1:]], (LEFT + self._right) / 2, "event", self._right - LEFT)
            self._stripes.append(Area(rectangle(LEFT, top + 1, self._right, self._y - 1), "accent", TINT))
        self._y += PAD

    def _write_values_of(self, who: str, texts: Sequence[str]) -> None:
        if texts:
            self._write([f"{who}: {', '.join(texts)}"], (LEFT + self._right) / 2, "values", self._right - LEFT)

    def _row(self, row: Row, down: Collection[str]) -> None:
        """Adds a step with its number. ``down`` lists the peers that were already down, which get no lifeline."""
        if not row.parts:
            return
        top, self._patches = self._y, []
        self._y += PAD
        if row.number:
            self._front.append(Label(str(row.number), LEFT - 12, self._y + LINE / 2, "ink", "right", bold=True))
        for part in row.parts:
            if isinstance(part, Words):
                self._words(part, with_name=self._column < COLUMN and part is row.parts[0])
            else:
                self._arrow(part)
        self._y += PAD
        if row.number % 2:
            self._stripes.append(Area(rectangle(0, top, self._full_width, self._y), "ink", 0.05))
        for peer, x in self._x.items():
            if peer not in down:
                self._lifeline(x, top, top + PAD if peer in row.down else self._y)

    def _lifeline(self, x: float, top: float, bottom: float) -> None:
        """Adds a peer's lifeline in one row, leaving a gap for each label."""
        gaps = [y for left, right, y in self._patches if left <= x <= right and y < bottom]
        for start, end in zip([top, *[y + LINE for y in gaps]], [*gaps, bottom]):
            if start < end:
                self._lifelines.append(Line([(x, start), (x, end)], "faint", 1.0))

    def _words(self, words: Words, with_name: bool) -> None:
        """Adds labels on their peer's lifeline. Near an edge, they wrap earlier to stay close to the lifeline."""
        x, (first, *rest) = self._x[words.peer], words.texts
        room = min(WRAP, max(MIN_WRAP_WIDTH, 2 * min(x - LEFT, self._right - x)))
        self._write([f"{words.peer}: {first}" if with_name else first, *rest], x, words.style, room)

    def _arrow(self, arrow: Arrow) -> None:
        """Adds a message's label and arrow. Unless the message arrives, the arrow is dashed and stops short."""
        start, arrives = self._x[arrow.sender], arrow.fate == "arrives"
        short = 0 if arrives else min(24, self._column / 3)
        tips = [self._x[peer] - math.copysign(short, self._x[peer] - start) for peer in arrow.receivers]
        left, right = min(start, *tips), max(start, *tips)
        style = "event" if arrives else "aside"
        self._write([arrow.text], (left + right) / 2, style, max(WRAP, right - left))
        y, colour = self._y + 4, "ink" if arrives else "quiet"
        self._front.append(Line([(left, y), (right, y)], colour, 1.3 if arrives else 1.0, dashed=not arrives))
        self._front.append(Area(rectangle(start - 2, y - 2, start + 2, y + 2), colour))
        for tip in tips:
            back = tip - math.copysign(9 if arrives else 6, tip - start)
            if arrow.fate == "lost":
                self._front += [Line([(tip - 4, y - up), (tip + 4, y + up)], "amber_text", 1.8) for up in (4, -4)]
            elif arrives:
                self._front.append(Area([(tip, y), (back, y - 4), (back, y + 4)], colour))
            else:
                self._front.append(Line([(back, y - 3), (tip, y), (back, y + 3)], colour, 1.0))
        self._y += 9

    def _foot(self, diagram: Diagram, down: Collection[str]) -> None:
        """Adds the violation, and the values after the last step."""
        self._front.append(
            Line([(0, self._y), (self._full_width, self._y)], "red" if diagram.violation else "faint", 1.5)
        )
        self._y += PAD
        if diagram.violation:
            self._write(
                [cut(diagram.violation, LONGEST_VIOLATION)], (LEFT + self._right) / 2, "error", self._right - LEFT
            )
        if len(diagram.rows) > 1:  # if there are no steps, the same values are already shown just above
            self._names()
            self._values(diagram.last, down)

    # Text.

    def _write(self, texts: Sequence[str], middle: float, style: str, room: float) -> None:
        """Adds texts centred on the x coordinate ``middle``, wrapped to a width of at most ``room``."""
        colour, size, bold = STYLES[style]
        for line in self._wrapped(texts, style, min(room, self._right - LEFT)):
            width, y = self._width(line, style), self._y
            left = _inside(middle, width, LEFT, self._right)
            box = rectangle(left, y + 1, left + width, y + LINE - 1)
            self._patches.append((left, left + width, y))
            if style == "values":
                self._front.append(Area(box, "accent", TINT))
            self._front.append(Label(line, left + width / 2, y + LINE / 2, colour, size=size, bold=bold))
            self._y += LINE

    def _wrapped(self, texts: Sequence[str], style: str, room: float) -> list[str]:
        """Joins the texts with commas, and wraps them into lines. Where possible, lines break between two texts."""
        pieces = [f"{_printable(text)}, " for text in texts[:-1]] + [_printable(text) for text in texts[-1:]]
        for pattern in BREAKS:
            smaller: list[str] = []
            for piece in pieces:
                smaller += [piece] if self._width(piece.rstrip(), style) <= room else re.findall(pattern, piece)
            pieces = smaller
        lines: list[str] = []
        for piece in pieces:
            if lines and self._width((lines[-1] + piece).rstrip(), style) <= room:
                lines[-1] += piece
            else:
                lines.append(piece)
        return [line.strip() for line in lines]

    def _width(self, text: str, style: str) -> float:
        """Returns the width of a label, including its padding."""
        _, size, bold = STYLES[style]
        return self._measure(text, size) * (BOLD if bold else 1) + 2 * PAD


def _inside(middle: float, width: float, least: float, right: float) -> float:
    """Returns the left edge of a label that is centred on ``middle``, shifted if necessary to fit into the diagram."""
    return max(least, min(middle - width / 2, right - width))


def _printable(text: str) -> str:
    """Replaces line breaks and other unprintable characters with spaces, so that the text fits on one line."""
    return "".join(letter if letter.isprintable() else " " for letter in valid_xml(text))
