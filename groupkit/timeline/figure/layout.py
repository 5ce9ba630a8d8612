"""Lays out the lanes of the figure, with their bars and labels."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from typing import Final, NamedTuple

from groupkit.timeline.figure.bars import DOWN, FAULT, LEADERLESS, LEADS, MINORITY, OUTAGE, Bar, without_short_breaks
from groupkit.timeline.figure.bursts import as_one, with_bursts, without_discards
from groupkit.timeline.figure.commit_lane import CommitLane
from groupkit.timeline.figure.content import Content
from groupkit.timeline.figure.shapes import (
    FONT,
    SMALL,
    TINY,
    Area,
    Label,
    Measure,
    Scale,
    Shape,
    bar_outline,
    colour_of_term,
    rectangle,
)
from groupkit.timeline.figure.strips import (
    STRIP_HEIGHT,
    THIN_BAR_WIDTH,
    beside,
    first_free,
    mark_lines,
    painted,
    strip_shapes,
    strips_of,
    tracks,
    visible,
)

# Pixels
ONLY_LEADER_ROW: Final = 30.0  # the height of the leaders' lane if it has one row
ROW_HEIGHT: Final = 22.0  # of faults, and of several leaders at once
PADDING: Final = 5.0  # beside a label in a bar, together
NAMES_WIDTH: Final = 52.0  # left of the lanes
SPACE: Final = 8.0  # above and below the faults, together
MIN_BAR_WIDTH: Final = 2.0  # the least width of a bar
LETTER_WIDTH: Final = 5.8  # about the width of a letter beside a bar
TALL_FIGURE_HEIGHT: Final = 240.0  # see ``_fault_rows``

MOST_FOR_BARS: Final = 0.6  # of the height
MAX_SINGLE_BARS: Final = 24  # faults or outages
ROOMY_ROWS: Final = 4
MOST_ROWS: Final = 5  # of faults; the last one counts those that do not fit


class Style(NamedTuple):
    """The colours of a bar. ``fill``: None for that of its term."""

    fill: str | None
    opacity: float
    text: str


STYLES: Final = {
    LEADS: Style(None, 1.0, "on_term"),
    MINORITY: Style(None, 0.3, "ink"),
    LEADERLESS: Style("paper", 0.0, "quiet"),
    DOWN: Style("pale_amber", 1.0, "on_term"),
    FAULT: Style("pale_amber", 1.0, "on_term"),
}
STOPS: Final = Style("pale_red", 1.0, "on_term")  # the part of a fault that stops the service
OUTAGE_OPACITY: Final = 0.17  # the opacity of an outage in the middle lane


class Layout:
    """The lanes of ``content`` along the scale ``time``, from y = 0 to the time axis at y = ``height``.

    The leaders are at the top, and the faults at the bottom. The middle lane, for the commits, goes from y = ``top`` to
    ``bottom``. ``wanted`` is the full height of all other lanes, in pixels. If that is more than the share
    ``MOST_FOR_BARS`` of ``height``, they shrink to this share.
    """

    def __init__(self, content: Content, time: Scale, height: float) -> None:
        self.content, self.time, self.height = content, time, height
        self.leader_rows: list[list[Bar]] = []
        if content.leaders is not None:  # the lane is there even if it is empty
            leaders = without_short_breaks(content.leaders, time)
            self.leader_rows = _rows(_subjects(leaders, time), partial(_inside, time=time)) or [[]]
        above = max(ONLY_LEADER_ROW, ROW_HEIGHT * len(self.leader_rows)) + SPACE / 2 if self.leader_rows else 0.0
        self.fault_rows = _fault_rows(content.faults, time, height)
        # Strips are thin rows above the faults (such as outages), and below them (the original run of a fork, notes).
        self._upper, self._lower = strips_of(content, time)
        strips = STRIP_HEIGHT * (len(self._upper) + len(self._lower))
        below = ROW_HEIGHT * len(self.fault_rows) + strips + SPACE if self.fault_rows or strips else 0.0
        self.wanted = above + below
        shrink = min(1.0, height * MOST_FOR_BARS / max(1.0, above + below))
        self.top, self.bottom = above * shrink, height - below * shrink
        self._space, self._pitch = SPACE * shrink, STRIP_HEIGHT * shrink

    def align_with(self, others: Sequence[Layout]) -> None:
        """Makes the middle lane as high as the room that ``others`` all have for it. They must have the same height."""
        top, bottom = max(other.top for other in others), min(other.bottom for other in others)
        if bottom - top >= self.height * (1 - MOST_FOR_BARS) / 2:
            self.top, self.bottom = top, bottom

    def bars(self, measure: Measure) -> Iterator[Shape]:
        """Yields all lanes but the middle one, with their names."""
        top, bottom = self.bottom + self._space / 2, self.height - self._space / 2 - self._pitch * len(self._lower)
        yield from self._leaders(measure)
        yield from mark_lines(without_discards(self.content.marks), self.time, self.top, top)
        yield from strip_shapes(self._upper, self.time, top, self._pitch, measure)
        yield from self._faults(top + self._pitch * len(self._upper), bottom, measure)
        yield from strip_shapes(self._lower, self.time, bottom, self._pitch, measure)

    def _leaders(self, measure: Measure) -> Iterator[Shape]:
        rows = _row_edges(len(self.leader_rows), 0.0, self.top - self._space / 2, ONLY_LEADER_ROW)
        yield from self._lane_name("leader", rows)
        for bars, edges in zip(self.leader_rows, rows):
            for bar in bars:
                if bar.style == MINORITY and not bar.lasts and self.time.apart(bar.start, bar.end) < THIN_BAR_WIDTH:
                    continue  # a pale hairline looks like a flaw of the picture
                top, bottom = _outer_edges(rows) if bar.style == LEADERLESS else edges  # "no leader" spans all rows
                yield from bar_shapes(bar, self.time, top, bottom, measure)

    def _faults(self, first: float, last: float, measure: Measure) -> Iterator[Shape]:
        rows = _row_edges(len(self.fault_rows), first, last, ROW_HEIGHT)
        yield from self._lane_name("faults", rows)
        for bars, (top, bottom) in zip(self.fault_rows, rows):
            yield from self._fault_row(bars, top, bottom, measure)

    def _fault_row(self, bars: Sequence[Bar], top: float, bottom: float, measure: Measure) -> Iterator[Shape]:
        """Yields the bars of a row, the longest first. A label stands beside its bar rather than get shorter."""
        bars = sorted(bars, key=lambda bar: round(bar.start - bar.end, 4))
        taken = [_ends(bar, self.time) for bar in bars]
        for number, bar in enumerate(bars):
            texts = bar.texts()
            fits = [measure(text, SMALL) <= _width(taken[number]) - PADDING for text in texts]
            too_long = texts[: fits.index(True)] if any(fits) else texts  # those before the first that fits in the bar
            places = beside(too_long, taken[number], SMALL, measure) if bottom - top >= SMALL else []
            place = first_free(places, taken[:number] + taken[number + 1 :], self.time)
            yield from bar_shapes(bar._replace(labels=()) if place else bar, self.time, top, bottom, measure)
            if place:
                taken.append((place.left, place.right))
                yield place.label((top + bottom) / 2, "ink")

    def _lane_name(self, name: str, rows: Sequence[tuple[float, float]]) -> Iterator[Label]:
        top, bottom = _outer_edges(rows) if rows else (0.0, 0.0)
        if bottom - top >= SMALL:
            yield Label(name, self.time.first - 8, (top + bottom) / 2, "quiet", "right")

    def commits(self, index: Scale, measure: Measure, total: bool = True) -> Iterator[Shape]:
        """Yields the middle lane: a band for each leader with a majority and for each outage, and the indexes.

        ``total``: the last index is written at the end. In a close-up it would look like that of the whole run.
        """
        for bar in (bar for row in self.leader_rows for bar in row if bar.style == LEADS):
            left, right = _ends(bar, self.time)
            yield Area(rectangle(left, index.last, right, index.first), colour_of_term(bar.term), 0.12)
        bands = painted(self.content.outages, self.time)
        for _, (left, right) in bands:
            is_easily_missed = right - left < THIN_BAR_WIDTH and len(bands) <= MAX_SINGLE_BARS
            yield Area(rectangle(left, index.last, right, index.first), "red", OUTAGE_OPACITY * (1 + is_easily_missed))
        if self.content.commits is not None:
            lane = CommitLane(self.content.commits, self.time, index, self.content.now, measure)
            lane.keep_clear(self.time.pixel(mark.start) for mark in without_discards(self.content.marks))
            yield from lane.shapes(total)


def _is_shown(bar: Bar, time: Scale) -> bool:
    return bar.start <= time.high and (bar.end > time.low or bar.start >= time.low)


def _subjects(bars: Iterable[Bar], time: Scale) -> list[list[Bar]]:
    """Returns the visible bars, grouped by their subject. A subject has several groups if its bars overlap."""
    subjects: dict[str, list[Bar]] = {}
    for bar in bars:
        if _is_shown(bar, time):
            subjects.setdefault(bar.subject, []).append(bar)
    return [track for bars in subjects.values() for track in tracks(bars)]


def _rows(groups: Iterable[list[Bar]], needed: Callable[[Bar], range]) -> list[list[Bar]]:
    """Packs the bars into few rows: a group stands in the first row that has the ``needed`` pixels for all its bars."""
    rows: list[list[Bar]] = []
    taken: list[set[int]] = []  # the pixels of each row; bars may touch
    for bars in groups:
        pixels = {x for bar in bars for x in needed(bar)}
        number = next((number for number, used in enumerate(taken) if used.isdisjoint(pixels)), len(rows))
        if number == len(rows):
            rows.append([])
            taken.append(set())
        rows[number] += bars
        taken[number] |= pixels
    return rows


def _fault_rows(faults: Sequence[Bar], time: Scale, height: float) -> list[list[Bar]]:
    """Returns the rows of the faults. The first choice is rows in which each label has room, see ``_roomy_rows``.

    Otherwise each burst (many short faults in a row) gets one bar. If that still needs more than ``MOST_ROWS``, the
    last row takes the rest, and its bars that overlap become one, such as "3 more faults".
    """
    faults = [bar for bar in faults if _is_shown(bar, time)]
    if rows := _roomy_rows(faults, time, height):
        return rows
    faults = with_bursts(faults, time.low, time.high)
    rows = _roomy_rows(faults, time, height) or _rows(_singly(faults), partial(_inside, time=time))
    if len(rows) <= MOST_ROWS:
        return rows
    chains: list[list[Bar]] = []  # of the bars that overlap in the last row
    for bar in sorted((bar for row in rows[MOST_ROWS - 1 :] for bar in row), key=lambda bar: bar.start):
        if not chains or bar.start >= max(other.end for other in chains[-1]):
            chains.append([])
        chains[-1].append(bar)
    return [*rows[: MOST_ROWS - 1], [as_one(chain, "more fault") if chain[1:] else chain[0] for chain in chains]]


def _roomy_rows(faults: Sequence[Bar], time: Scale, height: float) -> list[list[Bar]]:
    """Returns rows in which each label has room, or none if that takes too many."""
    if len(faults) > MAX_SINGLE_BARS:
        return []
    roomy, tight = (_rows(_singly(faults), partial(needed, time=time)) for needed in (_with_label, _inside))
    # Labels may always use the rows that the bars need anyway. Only a tall figure adds rows for them.
    allowed = max(len(tight), ROOMY_ROWS) if height >= TALL_FIGURE_HEIGHT else len(tight)
    return roomy if len(roomy) <= min(MOST_ROWS, allowed) else []


def _singly(bars: Iterable[Bar]) -> list[list[Bar]]:
    return [[bar] for bar in sorted(bars, key=lambda bar: (bar.start, -bar.end))]


def _row_edges(count: int, top: float, bottom: float, highest: float) -> list[tuple[float, float]]:
    """Returns the top and the bottom of the bars in each of ``count`` rows."""
    pitch = min(highest, (bottom - top) / max(1, count))
    margin = min(1.0, pitch / 8)
    return [(top + pitch * number + margin, top + pitch * (number + 1) - margin) for number in range(count)]


def _outer_edges(rows: Sequence[tuple[float, float]]) -> tuple[float, float]:
    """Returns the top of the first row and the bottom of the last one."""
    (top, _), (_, bottom) = rows[0], rows[-1]
    return top, bottom


def _width(ends: tuple[float, float]) -> float:
    left, right = ends
    return right - left


def _inside(bar: Bar, time: Scale) -> range:
    """Returns the pixels that a bar needs for itself. Even the shortest fault needs one, or another would hide it."""
    left, right = int(time.clipped(bar.start)), int(time.clipped(bar.end))
    return range(left + 1, max(right, left + 2) if bar.style in (DOWN, FAULT) else right)


def _with_label(bar: Bar, time: Scale) -> range:
    """Returns the pixels that a bar needs for itself and its first label. The font is not known here."""
    own, width = _inside(bar, time), int(LETTER_WIDTH * len(bar.texts()[0]))
    if width + PADDING <= len(own):
        return own
    width += 26  # for the arrow, and the space around the label
    return range(own.start, own.stop + width) if own.stop + width <= time.last else range(own.start - width, own.stop)


def _ends(bar: Bar, time: Scale) -> tuple[float, float]:
    """Returns the left and right edge of a bar. One pixel stays free between it and the next bar."""
    left = min(time.clipped(bar.start), time.last - MIN_BAR_WIDTH)
    return left, max(left + MIN_BAR_WIDTH, time.clipped(bar.end) - (bar.end < time.high))


def bar_shapes(
    bar: Bar, time: Scale, top: float, bottom: float, measure: Measure, style: Style | None = None
) -> Iterator[Shape]:
    """Yields a bar, and the first of its labels that fits. A given ``style`` replaces all colours, also red parts."""
    fill, opacity, ink = style or STYLES[bar.style]
    left, right = _ends(bar, time)
    cut = time.cuts(bar.start, bar.end)
    if opacity:
        colour = visible(fill or colour_of_term(bar.term), right - left)
        yield Area(bar_outline(left, top, right, bottom, cut), colour, opacity)
    if style is None:
        yield from _stops(bar, time, top, bottom)
    if fill is None and not bar.term:  # a leader without a term is grey, so its label has the usual text colour
        ink = "ink"
    for text in bar.texts():
        lines = text.split("\n")
        for size in _sizes(bar, len(lines), bottom - top):
            if _fits(lines, size, right - left - (2 if bar.style == LEADERLESS else PADDING), bottom - top, measure):
                for number, line in enumerate(lines):
                    y = (top + bottom) / 2 + (number - (len(lines) - 1) / 2) * (size + 2)
                    yield Label(line, (left + right) / 2, y, ink, size=size)
                return


def _stops(bar: Bar, time: Scale, top: float, bottom: float) -> Iterator[Area]:
    """Yields the red parts of a fault."""
    (first, last), (before, after) = _ends(bar, time), time.cuts(bar.start, bar.end)
    for part, (left, right) in painted([Bar("", *stop, OUTAGE, None, ()) for stop in bar.stops], time):
        left = min(max(left, first), last - MIN_BAR_WIDTH)
        right = last if part.end >= min(bar.end, time.high) else max(min(right, last), left + MIN_BAR_WIDTH)
        cut = before and part.start <= time.low, after and part.end >= time.high
        corners = bar_outline(left, top, right, bottom, cut)
        yield Area(corners, visible("pale_red", last - first))


def _sizes(bar: Bar, lines: int, height: float) -> tuple[float, ...]:
    """Returns the font sizes to try for one label, before the caller tries the next, shorter label.

    A fault also tries ``SMALL``, since its shorter label may lack the duration.
    """
    if lines > 1:
        return SMALL, TINY
    if height < FONT + 5:
        return (SMALL if height >= SMALL + 1 else TINY,)
    return (FONT, SMALL) if bar.style in (DOWN, FAULT) else (FONT,)


def _fits(lines: Sequence[str], size: float, width: float, height: float, measure: Measure) -> bool:
    return width > 0 and len(lines) * (size + 2) - 1 <= height and all(measure(line, size) <= width for line in lines)
