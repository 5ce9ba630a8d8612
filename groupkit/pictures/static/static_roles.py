"""Draws the peers' rows in the static images of ``Leadership`` and ``TimelinePlot``.

Here, a *row* is a horizontal strip of the chart, and a *spell* is an interval in which a peer has one role. The symbols
are based on those of the live chart in ``js/tall/peer_rows.js``.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from groupkit.internal.colours import colour_of_leader
from groupkit.pictures.shapes import TEXT, Area, Label, Line, Scale, Shape, fitting, rectangle
from groupkit.pictures.svg import text_width
from groupkit.timeline.content.bars.bar import Bar
from groupkit.timeline.content.names import short_name
from groupkit.timeline.content.role_rows import PeerRow, Spell, role_texts
from groupkit.timeline.content.roles import Role

# These lengths are in pixels.
ROW: Final = 26.0
HALF_BAR: Final = 9.0
THINNEST: Final = 1.5  # Spells in ``ALWAYS_SEEN`` are widened to at least this. Other spells are omitted if narrower.

ALWAYS_SEEN: Final = frozenset({"leads", "down", "frozen"})
MAX_NAMES: Final = 3


def row_name(row: PeerRow) -> str:
    """Returns the label of a row: the names of its peers, or just their count if there are many."""
    if len(row.names) > MAX_NAMES:
        return f"{len(row.names)} peers"
    return ", ".join(map(short_name, row.names))


def row_shapes(
    rows: Sequence[PeerRow], leaders: Iterable[Bar], time: Scale, top: float, bottom: float
) -> Iterator[Shape]:
    """Yields the shapes of the rows between y = ``top`` and ``bottom``.

    Colours are taken from the bars in ``leaders``, so that rival leaders get different colours.
    """
    bars: dict[tuple[str | None, int | None], list[Bar]] = {}
    for bar in leaders:
        bars.setdefault((bar.leader, bar.term), []).append(bar)

    def colour_of(spell: Spell) -> str:
        # In a protocol without terms, a peer may lead several times, with a different colour each time.
        role, middle = spell.role, (spell.start + spell.end) / 2
        begun = [bar.colour for bar in bars.get((role.leader, role.term), ()) if bar.start <= middle]
        spare = begun[-1] if begun else None
        return colour_of_leader(spare or role.term)

    for place, row in enumerate(rows):
        y = top + (bottom - top) * (place + 0.5) / len(rows)
        yield Label(row_name(row), time.first - 10, y, "ink", "right", TEXT, bold=True)

        # Draw the shortest spells last, on top.
        for spell in sorted(row.spells, key=lambda spell: spell.start - spell.end):
            if spell.role.kind in ALWAYS_SEEN or time.apart(spell.start, spell.end) >= THINNEST:
                yield from _spell_shapes(spell, colour_of(spell), time, y)

        for spell in row.spells:
            if spell.cause == "elected":
                yield _diamond(time.pixel(spell.start), y, 7, colour_of(spell))
                yield _diamond(time.pixel(spell.start), y, 4.5, "paper")


def _spell_shapes(spell: Spell, colour: str, time: Scale, y: float) -> Iterator[Shape]:
    role = spell.role
    left = time.clipped(spell.start)
    right = max(left + THINNEST, time.clipped(spell.end) - 1)
    corners = rectangle(left, y - HALF_BAR, right, y + HALF_BAR)
    text = fitting(role_texts(role), right - left - 4, text_width, TEXT)

    fill, opacity, ink = _colours(role, colour)
    if fill:
        yield Area(corners, "paper")  # Keep the grey of an outage from showing through.
        yield Area(corners, fill, opacity)
    elif role.kind == "waits" and not text:
        yield Line([(left, y), (right, y)], "idle", 1.0)

    if role.kind == "believes":
        yield Line([*corners, corners[0]], colour, 1.5)
    elif role.kind == "candidate":
        yield Line([*corners, corners[0]], "quiet", 1.0, dashed=True)
    if text:
        yield Label(text, (left + right) / 2, y, ink, "center", TEXT)


def _colours(role: Role, colour: str) -> tuple[str, float, str]:
    """Returns the fill of a bar ("" for none), its opacity, and the colour of its text."""
    match role.kind:
        case "leads":
            return colour, 1.0, "paper"
        case "down":
            return "amber", 1.0, "on_term"
        case "frozen":
            return "amber", 0.5, "ink"
        case _ if role.is_cut_off:
            return "amber", 0.22, "amber_text"
        case "believes":
            return "paper", 1.0, colour
        case "follows":
            return colour, 0.11, colour
        case "up":
            return "slate", 0.11, "quiet"
        case _:
            return "", 0.0, "quiet"


def _diamond(x: float, y: float, radius: float, colour: str) -> Area:
    return Area([(x - radius, y), (x, y - radius), (x + radius, y), (x, y + radius)], colour)
