"""Records what the store of lesson 13 does with each write, and draws it. ``LiveStore`` does so below a cell."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from enum import Enum
from typing import Any, Final, NamedTuple
from uuid import uuid4

import IPython.display

from groupkit import Cluster
from groupkit.internal.colours import colour_of_term
from groupkit.pictures.shapes import Area, Label, Line, Ring, Scale, Shape, rectangle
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


class TimedStore(WatchedStore):
    """Also records in ``times`` when each report arrived, by the cluster's clock."""

    def __init__(self, store: Any, cluster: Cluster) -> None:
        super().__init__(store)
        self._cluster = cluster
        self.times: list[float] = []

    def write(self, peer: str, term: int) -> None:
        """Writes to the store."""
        super().write(peer, term)
        self.times.append(self._cluster.clock.now)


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


def wake_up_picture(writes: Sequence[tuple[float, Report]], old: str, new: str, frozen: float, woken: float) -> Picture:
    """Draws the reports on a time axis, in a row for each leader. All times are in seconds after the election."""
    axis = Scale(frozen - 1, 1.55, MARGIN, WIDTH - MARGIN)
    old_top, new_top, base = 20, 72, 124
    pause = rectangle(axis.pixel(frozen), old_top, axis.pixel(woken), old_top + TILE_HEIGHT)
    election, waking = axis.pixel(0), axis.pixel(woken)
    shapes: list[Shape] = [
        Area(pause, "amber", 0.35),
        Label(f"{old} is frozen", axis.pixel(frozen) + 6, old_top + TILE_HEIGHT / 2, "ink", "left"),
        Label(f"{old} wakes up", waking, 9, "amber_text", bold=True),
        Line([(election, old_top), (election, base)], "ink", 1.2, dashed=True),
        Label(f"{new} is elected", election - 6, new_top + TILE_HEIGHT / 2, "ink", "right"),
        Line([(axis.first, base), (axis.last, base)], "rule", 1),
        Label("seconds after the election", WIDTH / 2, base + 25, "quiet", size=11),
    ]
    for tick in axis.ticks(40, negative=True):
        shapes.append(Label(f"{tick:g}", axis.pixel(tick), base + 10, "quiet", size=11))
    for time, report in writes:
        x, top = axis.pixel(time), old_top if report.peer == old else new_top
        shapes.append(Ring(x, base, 3, colour_of_term(report.term)))
        shapes += _tile(report, x - (TILE_WIDTH - 4) / 2, top)
    story = [f"{report.peer} writes at {time:.1f} s: {report.fate.value}." for time, report in writes]
    return Picture(shapes, base + 34, " ".join([f"{old} is frozen from {frozen:.1f} s to {woken:.1f} s.", *story]))


def _news(reports: Sequence[Report], kept: Sequence[Report]) -> str:
    """Returns a sentence about the latest report, unless that was an ordinary one."""
    match reports:
        case [*_, Report(peer, term, Fate.REFUSED)]:
            return f"It has refused the report of {peer}, from term {term}."
        case [*_, Report(_, _, Fate.STALE)]:
            return f"Stale! It has overwritten the report from term {kept[-2].term}."
    return ""


def _tile(report: Report, left: float, top: float = TILE_TOP) -> Iterator[Shape]:
    right, bottom = left + TILE_WIDTH - 4, top + TILE_HEIGHT
    middle, box = (left + right) / 2, rectangle(left, top, right, bottom)
    is_refused = report.fate is Fate.REFUSED
    text_colour = "ink" if is_refused else "on_term"
    yield Area(box, colour_of_term(report.term), 0.25 if is_refused else 1.0)
    yield Label(report.peer, middle, top + 9, text_colour, size=13, bold=True)
    yield Label(f"term {report.term}", middle, top + 23, text_colour, size=10.5)
    if report.fate is not Fate.KEPT:
        colour = "ink" if is_refused else "red"
        yield Line([*box, box[0]], colour, 1.5 if is_refused else 2.5, dashed=is_refused)
        yield Label(report.fate.value, middle, bottom + 9, colour, size=11, bold=True)
