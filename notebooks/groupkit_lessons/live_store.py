"""Records what the store of lesson 13 does with each write, and draws it. ``LiveStore`` does so below a cell."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from enum import Enum
from typing import Any, Final, NamedTuple
from uuid import uuid4

import IPython.display

from groupkit.internal.colours import colour_of_term
from groupkit.pictures.shapes import Area, Label, Line, Shape, rectangle
from groupkit_lessons.base import folded
from groupkit_lessons.picture import WIDTH, Picture

HEIGHT: Final = 100  # in pixels, like the other lengths; a taller picture would not fit above a prediction's result
MARGIN: Final = 8
TILE_WIDTH: Final = 45  # including the gap to the next tile
TILE_TOP: Final = 53
TILE_HEIGHT: Final = 31
MAX_TILES: Final = 10


class Fate(Enum):
    """What the store did with a report. A stale report was kept too, but after one from a higher term."""

    KEPT = "kept"
    STALE = "stale"
    REFUSED = "refused"


class Report(NamedTuple):
    """One write that the store has received."""

    peer: str
    term: int
    fate: Fate


class WatchedStore:
    """Passes each write on to the student's store, and records in ``reports`` what that store did with it."""

    def __init__(self, store: Any) -> None:
        self._store = store
        self.reports: list[Report] = []

    @property
    def writes(self) -> list[tuple[str, int]]:
        """The peer and the term of each write that the store has kept."""
        return list(self._store.writes)

    def write(self, peer: str, term: int) -> None:
        """Writes to the store."""
        earlier = self.writes
        self._store.write(peer, term)
        if self.writes == earlier:
            fate = Fate.REFUSED
        else:
            fate = Fate.STALE if any(other > term for _, other in earlier) else Fate.KEPT
        self.reports.append(Report(str(peer), term, fate))


class LiveStore(WatchedStore):
    """The picture is an ordinary output that is replaced after each write, so a saved notebook has its latest state."""

    def __init__(self, store: Any, *, is_folded: bool = False) -> None:
        super().__init__(store)
        self._is_folded, self._display_id = is_folded, uuid4().hex
        self._draw(update=False)

    def write(self, peer: str, term: int) -> None:
        """Writes to the store, and redraws the picture."""
        super().write(peer, term)
        self._draw(update=True)

    def _draw(self, *, update: bool) -> None:
        output = store_picture(self.reports).output()
        shown = folded(output) if self._is_folded else output
        IPython.display.display(shown, raw=True, display_id=self._display_id, update=update)  # type: ignore[no-untyped-call]


def store_picture(reports: Sequence[Report]) -> Picture:
    """Draws the report that the store holds now, and below it the latest reports that it has received."""
    kept = [report for report in reports if report.fate is not Fate.REFUSED]
    held = f"the report of {kept[-1].peer}, from term {kept[-1].term}" if kept else "no report yet"
    is_stale = bool(kept) and kept[-1].fate is Fate.STALE
    news = _news(reports, kept)
    fates = [report.fate for report in reports]
    totals = f"Received: {len(reports)}. Stale: {fates.count(Fate.STALE)}. Refused: {fates.count(Fate.REFUSED)}."
    caption = totals if len(reports) <= MAX_TILES else f"{totals} The last {MAX_TILES}:"

    card = rectangle(MARGIN, 3, WIDTH - MARGIN, 30)
    shapes: list[Shape] = [
        Area(card, colour_of_term(kept[-1].term) if kept else "card"),
        Label(f"The store holds {held}", WIDTH / 2, 16, "on_term" if kept else "quiet", size=15, bold=True),
        Label(news or caption, MARGIN, TILE_TOP - 11, "red" if is_stale else "ink", "left", bold=bool(news)),
    ]
    if is_stale:
        shapes.append(Line([*card, card[0]], "red", 3))
    for position, report in enumerate(reports[-MAX_TILES:]):
        shapes += _tile(report, left=MARGIN + position * TILE_WIDTH)
    return Picture(shapes, HEIGHT, " ".join(filter(None, [f"The store holds {held}.", news, totals])))


def _news(reports: Sequence[Report], kept: Sequence[Report]) -> str:
    """Returns a sentence about the latest report, unless that was an ordinary one."""
    match reports:
        case [*_, Report(peer, term, Fate.REFUSED)]:
            return f"It has refused the report of {peer}, from term {term}."
        case [*_, Report(_, _, Fate.STALE)]:
            return f"Stale! It has overwritten the report from term {kept[-2].term}."
    return ""


def _tile(report: Report, left: float) -> Iterator[Shape]:
    right, bottom = left + TILE_WIDTH - 4, TILE_TOP + TILE_HEIGHT
    middle, box = (left + right) / 2, rectangle(left, TILE_TOP, right, bottom)
    is_refused = report.fate is Fate.REFUSED
    text_colour = "ink" if is_refused else "on_term"
    yield Area(box, colour_of_term(report.term), 0.25 if is_refused else 1.0)
    yield Label(report.peer, middle, TILE_TOP + 9, text_colour, size=13, bold=True)
    yield Label(f"term {report.term}", middle, TILE_TOP + 23, text_colour, size=10.5)
    if report.fate is not Fate.KEPT:
        colour = "ink" if is_refused else "red"
        yield Line([*box, box[0]], colour, 1.5 if is_refused else 2.5, dashed=is_refused)
        yield Label(report.fate.value, middle, bottom + 9, colour, size=11, bold=True)
