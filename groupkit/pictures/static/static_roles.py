"""Draws the peers' rows in the static images of ``Leadership`` and ``TimelinePlot``.

Here, a *row* is a horizontal strip of the chart, and a *spell* is an interval in which a peer has one role. The symbols
and labels follow the rules of the live chart (``js/chart/row_spells.js``): only the exceptions have a bar and a label.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import Final, NamedTuple

from groupkit.internal.colours import colour_of_leader
from groupkit.pictures.shapes import TEXT, Area, Label, Line, Scale, Shape, fitting, rectangle
from groupkit.pictures.svg import text_width
from groupkit.timeline.content.bars.bar import DOWN, PAUSED, Bar
from groupkit.timeline.content.names import short_name
from groupkit.timeline.content.role_rows import PeerRow, Spell, role_texts
from groupkit.timeline.content.roles import Role

# These lengths are in pixels.
ROW: Final = 22.0
LEGEND: Final = 20.0  # The height of the legend.
HALF_BAR: Final = 8.0
HALF_RIBBON: Final = 2.5
DIAMOND: Final = 7.0
CROWN: Final = ((-4, 3), (-4.5, -2.5), (-2, 0), (0, -3.5), (2, 0), (4.5, -2.5), (4, 3), (-4, 3))
CROWN_WIDTH: Final = 14.0
MIN_DASHED: Final = 6.0  # A narrower dashed outline would be just a speck.
MIN_RIVALRY: Final = 12.0  # Followers name their leader if it has a rival for at least this long.
THINNEST: Final = 1.5  # Spells in ``ALWAYS_SEEN`` are widened to at least this. Other spells are omitted if narrower.

ALWAYS_SEEN: Final = frozenset({"leads", "down", "frozen"})
MAX_NAMES: Final = 3
CUT_OFF: Final = "cut off"
ONLY_CUT_OFF: Final = Role("up", is_cut_off=True)  # The role of a peer that is cut off, and does nothing else of note.
LEGEND_ROLES: Final = {
    "leads": Role("leads"),
    "follows": Role("follows"),
    "up": Role("up"),
    "waits": Role("waits"),
    "candidate": Role("candidate"),
    "believes it leads": Role("believes"),
    "down": Role("down"),
    "frozen": Role("frozen"),
}


class _RoleBar(NamedTuple):
    spell: Spell
    text: str  # The label that fits, or "".
    names_cut_off: bool = False


def row_name(row: PeerRow) -> str:
    """Returns the label of a row: the names of its peers, or just their count if there are many."""
    if len(row.names) > MAX_NAMES:
        return f"{len(row.names)} peers"
    return ", ".join(map(short_name, row.names))


def other_faults(faults: Iterable[Bar]) -> list[Bar]:
    """Returns the faults that need a lane, because the rows do not show them."""
    return [fault for fault in faults if fault.subject not in (DOWN, *PAUSED)]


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

    for place, (row, role_bars) in enumerate(zip(rows, _bars_of_rows(rows, time))):
        y = top + (bottom - top) * (place + 0.5) / len(rows)
        yield Label(row_name(row), time.first - 10, y, "ink", "right", TEXT, bold=True)

        groups = groupby(row.spells, lambda spell: spell.role.is_cut_off)
        cut_offs = [list(spells) for is_cut_off, spells in groups if is_cut_off]
        for spells in cut_offs:
            yield from _filled(*_ends(spells[0].start, spells[-1].end, time), y, "amber", 0.26)

        # Draw the shortest spells last, on top.
        for spell, text, _ in sorted(role_bars, key=lambda bar: bar.spell.start - bar.spell.end):
            yield from _role_shapes(spell.role, colour_of(spell), *_ends(spell.start, spell.end, time), y, text)

        yield from (_cut_off_edge(time.pixel(first.start), y) for first, *_ in cut_offs if first.start > time.low)
        for spell in row.spells:
            if spell.cause == "elected":
                yield from _diamond(time.pixel(spell.start), y, colour_of(spell))


def legend_shapes(rows: Sequence[PeerRow], time: Scale, y: float) -> Iterator[Shape]:
    """Yields a legend at the height ``y``, with those symbols of the rows that no label explains."""
    bars = [bar for row in _bars_of_rows(rows, time) for bar in row]
    kinds = {bar.spell.role.kind for bar in bars if not bar.text and bar.spell.role != ONLY_CUT_OFF}
    # A ribbon or a line is not explained by a label elsewhere.
    kinds -= {bar.spell.role.kind for bar in bars if bar.text} - {"follows", "up", "waits"}
    entries = [text for text, role in LEGEND_ROLES.items() if role.kind in kinds]
    if any(bar.spell.cause == "elected" for bar in bars):
        entries.append("elected")
    if any(bar.spell.role.is_cut_off for bar in bars) and not any(bar.names_cut_off for bar in bars):
        entries.append(CUT_OFF)

    x, colour = time.first, colour_of_leader(None)
    for text in entries:
        if text in LEGEND_ROLES:
            yield from _role_shapes(LEGEND_ROLES[text], colour, x, x + 16, y, "")
        elif text == CUT_OFF:
            yield from (*_filled(x, x + 16, y, "amber", 0.26), _cut_off_edge(x, y))
        else:
            yield from _diamond(x + 8, y, colour)
        yield Label(text, x + 20, y, "quiet", "left", TEXT)
        x += text_width(text, TEXT) + 34


# Choosing the bars and their labels


def _bars_of_rows(rows: Sequence[PeerRow], time: Scale) -> Iterator[list[_RoleBar]]:
    claims = [spell for row in rows for spell in row.spells if spell.role.kind in ("leads", "believes")]
    for row in rows:
        bars = []
        is_cut_off_named = False  # One label is enough for each period in which the peer is cut off.
        for spell, texts in _visible_spells(row, claims, time):
            room = time.apart(spell.start, spell.end) - DIAMOND - 3
            longer = [f"{CUT_OFF}, {text}" for text in texts] or [CUT_OFF]
            needs_cut_off = spell.role.is_cut_off and not is_cut_off_named
            with_cut_off = fitting(longer, room, text_width, TEXT) if needs_cut_off else ""
            bars.append(_RoleBar(spell, with_cut_off or fitting(texts, room, text_width, TEXT), bool(with_cut_off)))
            is_cut_off_named = spell.role.is_cut_off and (is_cut_off_named or bool(with_cut_off))
        yield bars


def _visible_spells(row: PeerRow, claims: Sequence[Spell], time: Scale) -> list[tuple[Spell, list[str]]]:
    """Returns the spells to draw, with their alternative labels. A cut-off peer's routine spells are merged."""
    spells: list[tuple[Spell, list[str]]] = []
    for number, spell in enumerate(row.spells):
        texts = _texts(spell, row.spells[number + 1 :], is_contested=_has_rival(spell, claims, time))
        if texts or not spell.role.is_cut_off:
            spells.append((spell, texts))
        else:
            start = spells.pop()[0].start if spells and spells[-1][0].role == ONLY_CUT_OFF else spell.start
            spells.append((Spell(start, spell.end, ONLY_CUT_OFF), []))
    return [(spell, texts) for spell, texts in spells if _can_be_seen(spell, time)]


def _can_be_seen(spell: Spell, time: Scale) -> bool:
    min_width = MIN_DASHED if spell.role.kind == "candidate" else THINNEST
    return spell.role.kind in ALWAYS_SEEN or time.apart(spell.start, spell.end) >= min_width


def _has_rival(spell: Spell, claims: Sequence[Spell], time: Scale) -> bool:
    """Whether a follower's leader and another peer both claim to lead during its spell."""

    def overlap(*spells: Spell) -> bool:
        return min(one.end for one in spells) - max(one.start for one in spells) >= MIN_RIVALRY * time.unit

    if spell.role.kind != "follows" or not overlap(spell):
        return False
    during = [claim for claim in claims if overlap(spell, claim)]
    own = [claim for claim in during if claim.role.leader == spell.role.leader]
    return any(other is not one and overlap(spell, one, other) for one in own for other in during)


def _texts(spell: Spell, later: Sequence[Spell], *, is_contested: bool) -> list[str]:
    """Returns the alternative labels for a spell's role, or none if the role is routine."""
    match spell.role.kind:
        case "believes":
            return ["still believes it leads", "believes it leads"]
        case "waits" if spell.cause == "stepped_down":
            return ["stepped down"]
        case "waits" if _wins_after_timeout(later):
            return ["times out"]
        case "follows" | "waits" | "up" if not spell.role.title and not is_contested:
            return []
    return role_texts(spell.role._replace(is_cut_off=False))


def _wins_after_timeout(spells: Sequence[Spell]) -> bool:
    outcome = next((spell.cause for spell in spells if spell.role.kind != "candidate"), "")
    return outcome == "elected" and spells[0].cause == "timed_out"


# Drawing


def _ends(start: float, end: float, time: Scale) -> tuple[float, float]:
    left = time.clipped(start)
    return left, max(left + THINNEST, time.clipped(end) - 1)


def _filled(left: float, right: float, y: float, fill: str, opacity: float, half: float = HALF_BAR) -> list[Area]:
    """Returns an opaque bar, which keeps the grey of an outage from showing through."""
    corners = rectangle(left, y - half, right, y + half)
    return [Area(corners, "paper"), Area(corners, fill, opacity)]


def _cut_off_edge(x: float, y: float) -> Area:
    return Area(rectangle(x, y - HALF_BAR, x + 3, y + HALF_BAR), "amber_text")


def _role_shapes(role: Role, colour: str, left: float, right: float, y: float, text: str) -> Iterator[Shape]:
    fill, opacity, ink = _colours(role, colour)
    if fill and role.kind in ("follows", "up") and not text:
        yield from _filled(left, right, y, fill, 0.32, HALF_RIBBON)
    elif fill:
        yield from _filled(left, right, y, fill, opacity)
    elif role.kind == "waits" and not text and not role.is_cut_off:
        yield Line([(left, y), (right, y)], "idle", 1.0)

    corners = rectangle(left, y - HALF_BAR, right, y + HALF_BAR)
    if role.kind == "believes":
        yield Line([*corners, corners[0]], colour, 1.0)
        if not text and right - left >= CROWN_WIDTH:
            yield Line([((left + right) / 2 + dx, y + dy) for dx, dy in CROWN], colour, 1.2)
    elif role.kind == "candidate":
        yield Line([*corners, corners[0]], "quiet", 1.0, dashed=True)

    if text and role == ONLY_CUT_OFF:
        yield Label(text, left + 6, y, ink, "left", TEXT)
    elif text:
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
        case _ if role.is_cut_off:  # It lies on the bar of the whole period in which the peer is cut off.
            return "", 0.0, "amber_text"
        case "believes":
            return "paper", 1.0, colour
        case "follows":
            return colour, 0.11, colour
        case "up":
            return "slate", 0.11, "quiet"
        case _:
            return "", 0.0, "quiet"


def _diamond(x: float, y: float, colour: str) -> Iterator[Area]:
    for radius, fill in (DIAMOND, colour), (DIAMOND - 2.5, "paper"):
        yield Area([(x - radius, y), (x, y - radius), (x + radius, y), (x, y + radius)], fill)
