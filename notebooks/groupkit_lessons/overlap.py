"""Draws two sets of servers, to show whether they overlap: the quorums of lesson 9, and the majorities of lesson 14.

The servers form one row. The first set is named above the row and the second below it, and a line leads from each
name to each member. The upper half of a server has the colour of the first set, and the lower half that of the second,
so a server that is in both sets has both colours.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import Final, NamedTuple

from groupkit.pictures.shapes import Area, Label, Line, Shape, disc

HEIGHT: Final = 104  # in pixels, like the other lengths
MAX_RADIUS: Final = 15
MAX_SPACING: Final = 64
NAME_HEIGHT: Final = 18


class Servers(NamedTuple):
    """A set of servers, with the name under which it is drawn."""

    name: str
    members: Collection[str]


def overlap_shapes(
    row: Sequence[str], first: Servers, second: Servers, *, left: float, top: float, width: float
) -> Iterator[Shape]:
    """Yields the shapes of the servers in ``row`` and of the two sets, in a box that is ``HEIGHT`` pixels high."""
    spacing = min(MAX_SPACING, width / len(row))
    radius = min(MAX_RADIUS, 0.45 * spacing)
    middle, y = left + width / 2, top + HEIGHT / 2
    positions = {server: middle + spacing * (place - (len(row) - 1) / 2) for place, server in enumerate(row)}

    for servers, number, side in (first, 1, -1), (second, 3, 1):  # ``number`` selects one of the colours of terms.
        line_start = y + side * (HEIGHT / 2 - NAME_HEIGHT)
        yield Label(servers.name, middle, line_start + side * NAME_HEIGHT / 2, f"leader{number}", bold=True)
        for server, x in positions.items():
            is_member = server in servers.members
            if is_member:
                yield Line([(middle, line_start), (x, y + side * radius)], f"leader{number}", 1.8)
            half = [(x + right, y + down) for right, down in disc(0, 0, radius) if side * down > -0.001]
            yield Area(half, f"term{number}" if is_member else "card")

    for server, x in positions.items():
        count = (server in first.members) + (server in second.members)
        outline = disc(x, y, radius)
        yield Line([*outline, outline[0]], "ink" if count == 2 else "idle", 2.5 if count == 2 else 1.0)
        # A name can lie on a coloured half and an empty one, and no colour is legible on both in the dark theme.
        yield Area(disc(x, y, 0.55 * radius), "paper")
        yield Label(server, x, y - 1, "ink", size=0.85 * radius, bold=True)
