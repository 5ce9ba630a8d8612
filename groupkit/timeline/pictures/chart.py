"""Lays out the chart of a run for still pictures (static SVG). ``js/chart_layout.js`` does the same in the browser.

From top to bottom: the leaders, the labels of losses and bands, the bands with the line of the commits, the
faults, and the time axis. Each label stands at what it names. One that has no room gets shorter, or goes.

- A *band* is a period without service: red for an outage of the group, amber for a stuck client (``bands.py``).
- A *fall* is a moment at which a committed index went back. A *loss* is a fall that lost acknowledged writes. It is
  drawn as a red arrow down.
- A *branch* is the line of the peers that have diverged: they hold another history than the group.
- A *mark* is a ``Bar`` for a moment, such as a join or a violation. Marks share the rows of the faults.
- The *summary* is the text below the chart, which names the worst events. ``bands.py`` writes it.

The ``labels`` of a bar or a band are alternatives: the first that fits is drawn. The ``Scale`` named ``time`` maps the
virtual seconds from ``low`` to ``high`` to the pixels from ``first`` to ``last``.

A page zooms and changes its size without a kernel, so it has to repeat this layout. Both take their sizes and
thresholds from ``figure/measures.py``, and a test compares their shapes.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from groupkit.timeline.figure.bars import (
    DURATION,
    LEADS,
    MINORITY,
    OUTAGE,
    STUCK,
    VIOLATION,
    WIPE,
    Bar,
    without_short_breaks,
)
from groupkit.timeline.figure.bursts import discards_among, shared_labels, with_bursts, without_discards
from groupkit.timeline.figure.commit_lane import BranchLine, branch_lines, guides, owners, waiting_peers
from groupkit.timeline.figure.content import Commits, Content
from groupkit.timeline.figure.measures import (
    APART,
    AXIS,
    COMMITS_LABEL,
    EXPLAINED_BAR,
    FAULT_ROW,
    FEW_BANDS,
    FEWEST_INDEXES,
    LABEL_ROW,
    LEADER_ROW,
    LEAST_LANE,
    MOST_FAULT_ROWS,
    MOST_LABELLED,
    MOST_LEADER_ROWS,
    NARROW_BAND,
    NARROW_BAR,
    SIZE,
    THINNEST,
)
from groupkit.timeline.figure.reverts import lost_labels
from groupkit.timeline.figure.shapes import (
    BOLD,
    Area,
    Label,
    Line,
    Measure,
    Point,
    Scale,
    Shape,
    arrow_down,
    colour_of_term,
    duration_text,
    fitting,
    rectangle,
    time_text,
    time_ticks,
)
from groupkit.timeline.pictures.bands import Band

Span = tuple[float, float]  # left and right


class Placed(NamedTuple):
    """A fault in its row, with its label and the middle of that."""

    bar: Bar
    row: int
    text: str
    x: float


class Chart:
    """The chart of ``content`` along the scale ``time``. The lane of the commits goes from ``top`` to ``bottom``."""

    def __init__(self, content: Content, bands: Sequence[Band], time: Scale, height: float, measure: Measure) -> None:
        self.content, self.time, self.measure = content, time, measure
        self.bands = [band for band in bands if band.start <= time.high and band.end >= time.low]
        falls = content.commits.falls if content.commits else ()
        self.losses = [fall for fall in falls if fall.lost and time.low <= fall.time <= time.high]
        self.leader_rows = self._leader_rows()
        self.top = LEADER_ROW * len(self.leader_rows) + LABEL_ROW
        self.axis = height - AXIS
        room = math.floor((self.axis - self.top - LEAST_LANE) / FAULT_ROW)
        self.faults = self._place_faults(max(1, min(MOST_FAULT_ROWS, room)))
        self.bottom = self.axis - FAULT_ROW * max((fault.row + 1 for fault in self.faults), default=0)

    def shapes(self) -> Iterator[Shape]:
        """Yields all but the commits."""
        yield from self._leaders()
        yield from self._bands()
        yield from self._faults()
        yield from self._time_axis()

    def _visible(self, bars: Sequence[Bar]) -> list[Bar]:
        return [bar for bar in bars if bar.start <= self.time.high and bar.end >= self.time.low]

    def _ends(self, start: float, end: float) -> Span:
        left = min(self.time.clipped(start), self.time.last - THINNEST)
        return left, max(left + THINNEST, self.time.clipped(end))

    def _centred(self, text: str, ends: Span) -> Span:
        """Returns the room of a label above these ends, moved into the chart."""
        return self._beginning_at(text, sum(ends) / 2 - self.measure(text, SIZE) / 2)

    def _beginning_at(self, text: str, x: float) -> Span:
        width = self.measure(text, SIZE)
        left = max(self.time.first, min(x, self.time.last - width))
        return left, left + width

    # -- leaders

    def _leader_rows(self) -> list[list[Bar]]:
        """Returns a row of leaders, more if several lead at once, and one for the original of a fork."""
        if self.content.leaders is None:
            return []
        bars = sorted(self._visible(without_short_breaks(self.content.leaders, self.time)), key=lambda bar: bar.start)
        leading = [bar for bar in bars if bar.style == LEADS]
        pale = [bar for bar in bars if bar.style == MINORITY and self._needs_bar(bar, leading)]
        rows: list[list[Bar]] = [[] for _ in range(MOST_LEADER_ROWS)]
        for bar in [*leading, *pale]:
            free = [row for row in rows if not any(self._overlap(bar, other) for other in row)]
            if free:
                free[0].append(bar)
            elif bar.style == LEADS:  # a leader with a majority is always drawn, even over another bar
                rows[-1].append(bar)
        first, *others = rows
        original = []
        for bar in self._visible(self.content.original):
            if bar.style == LEADS:
                labels = [f"original: {label}" for label in bar.labels]
                # A narrow bar falls back on its last two labels, such as "a" and "term 3", without the prefix.
                original.append(bar._replace(style="original", labels=[*labels, *bar.labels[-2:]]))
        return [first, *filter(None, [*others, original])]

    def _needs_bar(self, pale: Bar, leading: Sequence[Bar]) -> bool:
        """Whether the ``pale`` bar of a leader without a majority is wide enough to be drawn.

        If no other peer leads meanwhile, it needs room for the label "a: no majority", or it would look like a term.
        """
        width = self.time.apart(pale.start, pale.end)
        return width > (NARROW_BAR if any(self._overlap(pale, bar) for bar in leading) else EXPLAINED_BAR)

    def _overlap(self, one: Bar, other: Bar) -> bool:
        return self.time.apart(max(one.start, other.start), min(one.end, other.end)) > THINNEST

    def _leaders(self) -> Iterator[Shape]:
        for row, bars in enumerate(self.leader_rows):
            top = row * LEADER_ROW
            for bar in bars:
                left, right = self._ends(bar.start, bar.end)
                own = bar.style == LEADS
                yield Area(_rounded(left, top, right, top + 16), colour_of(bar.term), 1.0 if own else 0.25)
                texts = [text for text in bar.texts() if "\n" not in text]
                if text := fitting(texts, right - left - 4, self.measure, SIZE):
                    # "on_term" is dark in every theme. A pale bar and the grey of term 0 need the theme's text colour.
                    ink = "on_term" if own and bar.term != 0 else "ink"
                    yield Label(text, (left + right) / 2, top + 8, ink, size=SIZE)

    # -- outages

    def _bands(self) -> Iterator[Shape]:
        for band in self.bands:
            left, right = self._ends(band.start, band.end)
            if band.style == OUTAGE:
                opacity = 0.16 if right - left > NARROW_BAND else 0.45
                yield Area(rectangle(left, self.top, right, self.bottom), "red", opacity)
            else:  # a stuck client gets only a line at the top, since the group goes on committing below it
                yield Line([(left, self.top), (right, self.top)], "amber", 2.0)
        taken: list[Span] = []
        yield from self._loss_labels(taken)
        for band in [*self._labelled_bands(OUTAGE), *self._labelled_bands(STUCK)]:
            ends, is_red = self._ends(band.start, band.end), band.style == OUTAGE
            for label in band.labels:
                text = label.replace(DURATION, duration_text(band.duration))
                if room := self._room_above(text, ends, taken, is_red):
                    taken.append(room)
                    yield Label(text, sum(room) / 2, self.top - 9, "red" if is_red else "amber_text", size=SIZE)
                    break
            else:
                if not is_red:
                    yield from self._label_beside(band)

    def _room_above(self, text: str, ends: Span, taken: Sequence[Span], is_red: bool) -> Span | None:
        """Returns free room for the label of a band, or None.

        The label is centred, or else right-aligned with the band. The latter helps if a loss ends the band, since the
        label of the loss takes the room to the right, or if an amber line follows a red band.
        """
        left, right = ends
        rooms = [self._centred(text, ends), self._beginning_at(text, right - 1 - self.measure(text, SIZE))]
        if not is_red and left + APART < right:  # after the label of that red band
            rooms.append(self._beginning_at(text, left + APART))
        free = [room for room in rooms if _is_free(room, taken)]
        return min(free, key=lambda room: is_red and self._is_above(room, STUCK), default=None)

    def _is_above(self, room: Span, style: str) -> bool:
        """Whether a label would stand above a band of this style, and so seem to name it."""
        left, right = room
        ends = (self._ends(band.start, band.end) for band in self.bands if band.style == style)
        return any(first < right and left < last for first, last in ends)

    def _labelled_bands(self, style: str) -> list[Band]:
        """Returns the bands of one colour that may have a label, the longest first. The summary covers the others."""
        bands = sorted((band for band in self.bands if band.style == style), key=lambda band: -round(band.duration, 4))
        return bands if len(bands) <= FEW_BANDS else [band for band in bands if band is bands[0] or band.open]

    def _loss_labels(self, taken: list[Span]) -> Iterator[Label]:
        """Yields the count above the arrow of each loss.

        It begins at the arrow, since an outage often ends there. To keep off an amber line, it may end at the arrow.
        """
        for loss in self.losses[:MOST_LABELLED]:
            for text in lost_labels(loss.lost):
                width = self.measure(text, SIZE) * BOLD
                left = max(self.time.first, min(self.time.pixel(loss.time) + APART, self.time.last - width))
                before = self.time.pixel(loss.time) - APART - width
                room = before, before + width
                fits = before >= self.time.first and _is_free(room, taken) and not self._is_above(room, OUTAGE)
                fits = fits and not self._is_above((before, before + width / 2), STUCK)  # its end may overlap
                if fits and self._is_above((left, left + width), STUCK):
                    left = before
                if _is_free((left, left + width), taken):
                    taken.append((left, left + width))
                    yield Label(text, left, self.top - 9, "red", "left", SIZE, bold=True)
                    break

    def _label_beside(self, band: Band) -> Iterator[Label]:
        """Yields the label of an amber band at its right, if the lane is free there. A red one has the room above."""
        text = band.labels[0].replace(DURATION, duration_text(band.duration))
        _, right = self._ends(band.start, band.end)
        room = right + 3, right + 3 + self.measure(text, SIZE)
        later = [self._ends(other.start, other.end) for other in self.bands if other.end > band.end]
        for branch in self.content.commits.branches if self.content.commits else ():  # its label matters more
            later.append(self._ends(branch.start, branch.end))
        if self.bottom - self.top >= 2 * LEAST_LANE and _is_free(room, [*later, (self.time.last, math.inf)]):
            yield Label(text, room[0], self.top + 7, "amber_text", "left", SIZE)

    # -- faults

    def _place_faults(self, rows: int) -> list[Placed]:
        """Puts faults and marks (moments, such as a join) into at most ``rows`` rows.

        If a fault finds no room, the last row is kept for the rest, with one label such as "3 more faults". A mark
        without room is drawn in the last row too, but has no label and is not counted.
        """
        bars = self._by_importance()
        placed, left_over = self._pack(bars, rows)
        # In a single row, the shared label would replace that of a fault that still lasts, which matters more.
        keeps_only_row = rows == 1 and any(fault.bar.lasts for fault in placed)
        if any(map(_is_fault, left_over)) and not keeps_only_row:
            placed, left_over = self._pack(bars, rows - 1)
            labelled = self._with_shared_label([bar for bar in left_over if _is_fault(bar)], placed)
            placed.append(labelled)
            left_over.remove(labelled.bar)
        last_row = max((fault.row for fault in placed), default=0)
        return placed + [Placed(bar, last_row, "", 0.0) for bar in left_over]

    def _by_importance(self) -> list[Bar]:
        """Returns the visible faults and marks in the order in which they get room.

        That is: violations, wiped disks, faults that last, faults that stopped the group, and the rest by length. Marks
        of discarded entries come last. Many short faults in a row (a *burst*) become one bar.
        """
        content = self.content
        lasting = [bar for bar in self._visible(content.faults) if bar.lasts]  # no burst may hide these
        over = [bar for bar in self._visible(content.faults) if not bar.lasts]
        marks = [bar for bar in self._visible(without_discards(content.marks)) if not self._has_arrow(bar)]
        faults = [*lasting, *with_bursts(over, self.time.low, self.time.high)]

        def rank(bar: Bar) -> tuple[bool, bool, bool, bool, float, float]:
            length, start = round(bar.end - bar.start, 4), round(bar.start, 4)
            return bar.style != VIOLATION, bar.subject != WIPE, not bar.lasts, not bar.stops, -length, start

        ranked = sorted([*faults, *marks], key=rank)
        return [*ranked, *reversed(discards_among(content.marks, self.time.low, self.time.high))]

    def _with_shared_label(self, faults: Sequence[Bar], placed: Sequence[Placed]) -> Placed:
        """Returns the first of ``faults`` with the label for all of them, in the row below the ``placed`` ones."""
        row = max((fault.row + 1 for fault in placed), default=0)
        ends = self._ends(min(bar.start for bar in faults), max(bar.end for bar in faults))
        noun = "more fault" if any(_is_fault(fault.bar) for fault in placed) else "fault"
        labels = shared_labels(sorted(faults, key=lambda bar: round(bar.start, 4)), noun)
        text = fitting(labels, self.time.last - self.time.first, self.measure, SIZE)
        return Placed(faults[0], row, text, sum(self._centred(text, ends)) / 2)

    def _has_arrow(self, mark: Bar) -> bool:
        """Whether ``mark`` is a violation at the arrow of a loss. Then it is not drawn; the summary names it."""
        distances = (abs(self.time.apart(mark.start, loss.time)) for loss in self.losses)
        return mark.style == VIOLATION and any(pixels < APART for pixels in distances)

    def _pack(self, bars: Sequence[Bar], rows: int) -> tuple[list[Placed], list[Bar]]:
        """Gives each bar the longest label for which a row has room. Also returns the bars that found none."""
        taken: list[list[Span]] = [[] for _ in range(rows)]
        placed, left_over = [], []
        for bar in bars[:MOST_LABELLED]:
            place = self._place(bar, taken)
            if place is None:
                left_over.append(bar)
            else:
                placed.append(place)
        return placed, [*left_over, *bars[MOST_LABELLED:]]

    def _place(self, bar: Bar, taken: list[list[Span]]) -> Placed | None:
        left, right = self._ends(bar.start, bar.end)
        for text in bar.texts():
            first, last = self._beginning_at(text, left)
            needed = min(left, first), max(right, last)
            for row, spans in enumerate(taken):
                if last <= self.time.last + 1 and _is_free(needed, spans):
                    spans.append(needed)
                    return Placed(bar, row, text, (first + last) / 2)
        return None

    def _faults(self) -> Iterator[Shape]:
        """Yields a thin bar for each fault: amber while it lasts, then grey, and red where it stops the group."""
        for bar, row, text, x in self.faults:
            y = self.bottom + FAULT_ROW * (row + 1) - 3.5
            left, right = self._ends(bar.start, bar.end)
            colour, ink = "amber" if bar.lasts else "none", "quiet"  # "none" is a grey of the theme
            if bar.style == VIOLATION:
                colour = "red"
            if bar.style == VIOLATION and not self.losses:  # beside an arrow, it would look like another loss
                ink = "red"
                yield Line([(left + 1, self.top), (left + 1, self.bottom)], "red", 1.5)
            if colour == "none" and right - left < NARROW_BAR:
                colour = "faint"
            yield Line([(left, y), (right, y)], colour, 2.0 if right - left > THINNEST + 1 else 5.0)  # a bar, or a tick
            for start, end in bar.stops:
                if start <= self.time.high and end >= self.time.low:
                    first, last = self._ends(start, end)
                    yield Line([(first, y), (last, y)], "red", 2.0)
            if text:
                yield Label(text, x, y - 8.5, ink, size=SIZE)

    # -- commits, and time

    def commit_line(self, commits: Commits) -> Iterator[Shape]:
        """Yields the committed index of the group, without numbers. That of a fork's original is dashed."""
        time, original = self.time, commits.original
        count = max(1, math.ceil(time.last - time.first))
        times = [time.low + (min(time.high, self.content.now) - time.low) * step / count for step in range(count + 1)]
        own = [commits.group.at(moment) for moment in times]
        other = [original.at(moment) for moment in times if moment <= original.times[-1]] if original else []
        indexes = [*own, *other, *(index for fall in self.losses for index in (fall.before, fall.after))]
        branches = branch_lines(commits, times)
        indexes += [index for one in branches if one.indexes[0] < one.indexes[-1] for index in one.indexes]
        index = Scale(min(indexes), max(min(indexes) + FEWEST_INDEXES, *indexes), self.bottom - 1, self.top + 4)
        points = [(time.pixel(moment), index.pixel(value)) for moment, value in zip(times, own)]
        if other and other != own[: len(other)]:
            yield Line([(x, index.pixel(value)) for (x, _), value in zip(points, other)], "quiet", 1.0, dashed=True)
        yield from self._branches(branches, times, own, index)
        yield Line(points, "ink", 1.5)
        for fall in self.losses:
            yield from arrow_down(time.pixel(fall.time), index.pixel(fall.before), index.pixel(fall.after))
        _, y = points[max(0, count - int(COMMITS_LABEL))]  # just before the label begins
        has_room_below = self.bottom - y >= 16
        if all(one.first + len(one.indexes) < count - COMMITS_LABEL for one in branches):  # or two lines are there
            yield Label("commits", time.last - 4, y + 8 if has_room_below else y - 9, "quiet", "right", SIZE)

    def _branches(
        self, branches: Sequence[BranchLine], times: Sequence[float], own: Sequence[int], index: Scale
    ) -> Iterator[Shape]:
        """Yields the line of each branch, and the labels that have room. ``own`` are the indexes of the group."""

        def points_of(indexes: Sequence[int], first: int) -> list[Point]:
            return [(self.time.pixel(times[step]), index.pixel(value)) for step, value in enumerate(indexes, first)]

        shown = [one for one in branches if index.low <= one.indexes[0] <= index.high]
        lines, taken = [points_of(one.indexes, one.first) for one in shown], points_of(own, 0)
        taken += [point for points in lines for point in points]
        for guide in guides(shown, self.losses, self.time, index):
            (left, y), (right, _) = guide.points
            taken += [(x, y) for x in range(math.ceil(left), math.ceil(right))]
            yield guide
        for (branch, first, indexes), points in zip(shown, lines):
            yield Line(points, "quiet", 1.2)
            places, level = [], []
            for eighth in 4, 5, 3, 6, 2, 7, 1:
                step = len(points) * eighth // 8
                peers, (x, y) = sorted(branch.peers_at(times[first + step])), points[step]
                if indexes[step] == branch.shared and self.content.commits:
                    peers = sorted(waiting_peers(self.content.commits, branch, times[first + step]))
                if not peers:
                    continue
                names = ", ".join(peers) if len(peers) <= 3 else f"{len(peers)} peers"
                text = f"{names} diverged"
                width, ahead = self.measure(text, SIZE), indexes[step] - own[first + step]
                if indexes[step] == branch.shared:  # they have not diverged yet, so only their names may stand here
                    if ahead < 0:
                        level.append((True, names, x - self.measure(names, SIZE) / 2, y + 8))
                    continue
                # Lines rise, so there is room above to the left, and below to the right. The side away from the
                # group's line comes first.
                places += [(ahead <= 0, text, x - 3 - width, y - 8), (ahead >= 0, text, x + 3, y + 8)]
            for _, text, left, y in sorted([*level, *places], key=lambda place: place[0]):
                right = left + self.measure(text, SIZE)
                if self._is_clear(left, right, y, taken):
                    taken += [(x, y + side) for x in (left, (left + right) / 2, right) for side in (-5, 5)]
                    yield Label(text, left, y, "quiet", "left", SIZE)
                    break
        for text, columns in owners(self.content.commits, shown, times) if self.content.commits else ():
            for column in columns:
                right, y = self.time.pixel(times[column]) - 3, index.pixel(own[column]) - 9
                left = right - self.measure(text, SIZE)
                if self._is_clear(left, right, y, taken):
                    taken += [(x, y + side) for x in (left, (left + right) / 2, right) for side in (-5, 5)]
                    yield Label(text, left, y, "ink", "left", SIZE)
                    break

    def _is_clear(self, left: float, right: float, y: float, points: Sequence[Point]) -> bool:
        """Whether a label is in the lane of the commits, and touches no arrow and none of these points."""
        if left < self.time.first or right > self.time.last - COMMITS_LABEL or not self.top + 5 < y < self.bottom - 5:
            return False
        arrows = [(self.time.pixel(loss.time), y) for loss in self.losses]
        return not any(left - 1.5 < x < right + 1.5 and abs(other - y) < 6.5 for x, other in [*points, *arrows])

    def _time_axis(self) -> Iterator[Shape]:
        yield Line([(self.time.first, self.axis + 1), (self.time.last, self.axis + 1)], "grid", 1.0)
        for tick in time_ticks(self.time, self.measure):
            x, text = self.time.pixel(tick), time_text(tick)
            yield Line([(x, self.axis + 1), (x, self.axis + 4)], "faint", 1.0)
            yield Label(text, sum(self._centred(text, (x, x))) / 2, self.axis + 12, "quiet", size=SIZE)


def colour_of(term: int | None) -> str:
    """Returns the name of the colour of a leader's bar.

    In a protocol without terms, ``term`` is None, whose colour is grey. A healthy leader would look broken in grey, so
    it gets the colour of term 2.
    """
    return colour_of_term(2 if term is None else term)


def _is_fault(bar: Bar) -> bool:
    """Whether ``bar`` is a fault or a wiped disk. Only faults have ``members``: the peers or links that they hit."""
    return bool(bar.members) or bar.subject == WIPE


def _is_free(span: Span, taken: Sequence[Span]) -> bool:
    left, right = span
    return all(right + APART <= first or last + APART <= left for first, last in taken)


def _rounded(left: float, top: float, right: float, bottom: float) -> list[Point]:
    """Returns the corners of a bar that looks rounded."""
    cut = min(1.5, (right - left) / 4)
    upper = [(left, top + cut), (left + cut, top), (right - cut, top), (right, top + cut)]
    return [*upper, (right, bottom - cut), (right - cut, bottom), (left + cut, bottom), (left, bottom - cut)]
