"""Draws two sets of servers, to show whether they overlap: the quorums of lesson 9, and the majorities of lesson 14.

The servers form one row. The first set is named above the row and the second below it, and a line leads from each
name to each member. The upper half of a server has the colour of the first set, and the lower half that of the second,
so a server that is in both sets has both colours.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from groupkit.pictures.shapes import Area, Label, Line, Shape, disc
from groupkit_lessons.picture import WIDTH, Picture

HEIGHT: Final = 116  # in pixels, like the other lengths
RADIUS: Final = 22
SPACING: Final = 64
LINE_HEIGHT: Final = 19


class Servers(NamedTuple):
    """A set of servers, with the name under which it is drawn."""

    name: str
    members: Collection[str]


class Sentence(NamedTuple):
    """A line of text below the servers."""

    text: str
    colour: str = "ink"
    bold: bool = False


def overlap_shapes(
    row: Mapping[str, str], first: Servers, second: Servers, *, crashed: Collection[str] = (), width: float = WIDTH
) -> Iterator[Shape]:
    """Yields the shapes of the servers and of the two sets. ``row`` maps each server to the text on it."""
    middle, y = width / 2, HEIGHT / 2
    positions = {server: middle + SPACING * (index - (len(row) - 1) / 2) for index, server in enumerate(row)}

    for servers, number, side in (first, 1, -1), (second, 3, 1):  # ``number`` selects one of the colours of terms.
        line_start = y + side * (HEIGHT / 2 - LINE_HEIGHT)
        bar = y + side * (RADIUS + 10)
        yield Label(servers.name, middle, line_start + side * LINE_HEIGHT / 2, f"leader{number}", bold=True)
        for server, x in positions.items():
            is_member = server in servers.members
            if is_member:
                yield Line(
                    [(middle, line_start), (middle, bar), (x, bar), (x, y + side * RADIUS)], f"leader{number}", 1.8
                )
            half = [(x + right, y + down) for right, down in disc(0, 0, RADIUS) if side * down > -0.001]
            yield Area(half, f"term{number}" if is_member else "card")

    for server, x in positions.items():
        is_shared = server in first.members and server in second.members
        outline = disc(x, y, RADIUS)
        yield Line([*outline, outline[0]], "ink" if is_shared else "idle", 2.5 if is_shared else 1.0)
        if server in crashed:
            for down in -RADIUS, RADIUS:
                yield Line([(x - RADIUS, y - down), (x + RADIUS, y + down)], "amber", 5)
        # The text lies on a coloured half and an empty one, and no colour is legible on both in the dark theme.
        yield Area(disc(x, y, 0.72 * RADIUS), "paper")
        yield Label(row[server], x, y - 1, "faint" if server in crashed else "ink", size=13, bold=True)


def with_sentences(shapes: Sequence[Shape], choice: str, sentences: Sequence[Sentence]) -> Picture:
    """Returns a picture with the sentences below the shapes. ``choice`` describes the shapes in words."""
    labels = [
        Label(text, WIDTH / 2, HEIGHT + (line + 0.7) * LINE_HEIGHT, colour, size=13, bold=bold)
        for line, (text, colour, bold) in enumerate(sentences)
    ]
    texts = [choice, *(sentence.text for sentence in sentences if sentence.text)]
    return Picture([*shapes, *labels], HEIGHT + len(sentences) * LINE_HEIGHT + 6, "\n".join(texts))
