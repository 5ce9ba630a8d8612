"""The thin rows (*strips*) of the figure of a run.

They show outages, stuck clients, lost writes, *marks* (moments, such as a join), and a note. A *fork* repeats a
recorded run with a change; its figure also has rows for the leaders and faults of that *original* run.

A row is there only if it has something to show. Its bars are often too short for a label, so a label may stand beside
its bar, with an arrow. Bars that are too close to be seen apart share one. The longest outage always has its duration:
if there is no room for that, it shares a label with more and more of its neighbours.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from groupkit.timeline.figure.bars import (
    DOWN,
    FAULT,
    LEADERLESS,
    LEADS,
    MARK,
    MINORITY,
    OUTAGE,
    REVERTED,
    STUCK,
    VIOLATION,
    WIPE,
    Bar,
)
from groupkit.timeline.figure.bursts import discards_among, without_discards
from groupkit.timeline.figure.content import LANES, Content
from groupkit.timeline.figure.shapes import (
    SMALL,
    TINY,
    Area,
    Label,
    Line,
    Measure,
    Scale,
    Shape,
    bar_outline,
    colour_of_term,
    rectangle,
)

# Pixels
STRIP_HEIGHT: Final = 16.0  # the height of a row
LABEL_DISTANCE: Final = 8.0  # marks that are closer share a label; a label stays so far from other bars
THIN_BAR_WIDTH: Final = 5.0  # a thinner bar needs a stronger colour
SHARING_DISTANCES: Final = (3.0, 12.0, 48.0, math.inf)  # at which outages share a label, in the order of trial

NOTE: Final = "note"  # the style of a bar that is only its label
STYLES: Final = {  # fill (None: that of the term), its opacity, and the colour of a label beside the bar
    OUTAGE: ("pale_red", 1.0, "red"),
    STUCK: ("pale_amber", 1.0, "ink"),
    REVERTED: ("pale_red", 1.0, "red"),
    MARK: ("quiet", 1.0, "ink"),
    VIOLATION: ("red", 1.0, "red"),
    NOTE: ("amber", 0.15, "ink"),
    # those of the original
    LEADS: (None, 0.3, "quiet"),
    MINORITY: (None, 0.12, "quiet"),
    LEADERLESS: ("paper", 0.0, "quiet"),
    DOWN: ("faint", 0.2, "quiet"),
    FAULT: ("faint", 0.2, "quiet"),
}
ORIGINAL_ROWS: Final = 3  # for the faults of the original, at most

Span = tuple[float, float]  # the left and the right edge


class Place(NamedTuple):
    """A text, and the room that it takes."""

    text: str
    left: float
    right: float
    size: float
    align: str = "center"  # "center": the text is inside its bar. "left": after the bar. "right": before the bar

    def label(self, y: float, colour: str) -> Label:
        """Returns the label. Text may be a little wider than was measured, and then grows away from its bar."""
        x = {"left": self.left, "right": self.right}.get(self.align, (self.left + self.right) / 2)
        return Label(self.text, x, y, colour, self.align, self.size)


class Strip(NamedTuple):
    """A thin row. ``name`` stands in front of it."""

    name: str
    bars: Sequence[Bar]


class _Group(NamedTuple):
    """Bars that share a label. ``size`` is their number, ``span`` their edges, ``texts`` the possible labels."""

    size: int
    main_bar: Bar
    span: Span
    texts: Sequence[str]


def strips_of(content: Content, time: Scale) -> tuple[list[Strip], list[Strip]]:
    """Returns the rows above the faults, and those below them."""
    note = [Bar(NOTE, time.low, time.high, NOTE, None, content.notes)] if content.notes else []
    leaders, faults = ([bar for bar in content.original if LANES[bar.style] == lane] for lane in ("leaders", "faults"))
    rows = tracks(faults)
    # The last row of the original takes all its faults that have no other row.
    original = [leaders, *rows[: ORIGINAL_ROWS - 1], [bar for row in rows[ORIGINAL_ROWS - 1 :] for bar in row]]
    above = [("outage", content.outages), ("client", content.stuck), ("writes", content.drawn_writes())]
    above += [("logs", discards_among(content.marks, time.low, time.high)), ("", without_discards(content.marks))]
    upper = [strip for name, bars in above for strip in _lane(name, [bars], time)]
    return upper, [*_lane("original", original, time), *_lane("", [note], time)]


def tracks(bars: Iterable[Bar]) -> list[list[Bar]]:
    """Returns the bars in as few lists as possible, in each of which a bar ends before the next one begins."""
    found: list[list[Bar]] = []
    for bar in sorted(bars, key=lambda bar: (bar.start, -bar.end)):
        track = next((track for track in found if track[-1].end <= bar.start), None)
        if track is None:
            found.append([bar])
        else:
            track.append(bar)
    return found


def _lane(name: str, rows: Sequence[Sequence[Bar]], time: Scale) -> list[Strip]:
    shown = [[bar for bar in bars if bar.start <= time.high and bar.end >= time.low] for bars in rows]
    return [Strip("" if number else name, bars) for number, bars in enumerate(filter(None, shown))]


def strip_shapes(
    strips: Sequence[Strip], time: Scale, top: float, row_height: float, measure: Measure
) -> Iterator[Shape]:
    """Yields the rows from ``top`` down, each ``row_height`` high. Rows that are too low get no labels."""
    for number, (name, bars) in enumerate(strips):
        y, size = top + row_height * (number + 0.5), min(SMALL, row_height - 2)
        for bar, (left, right) in painted(bars, time):
            fill, opacity, _ = STYLES[bar.style]
            if bar.style == MARK and right - left >= THIN_BAR_WIDTH:  # a burst, in which its label stands
                opacity = 0.2
            if opacity:
                corners = bar_outline(
                    left, y - row_height / 2 + 1, right, y + row_height / 2 - 1, time.cuts(bar.start, bar.end)
                )
                yield Area(corners, visible(fill or colour_of_term(bar.term), right - left), opacity)
        if size >= 7:  # smaller text cannot be read
            if name:
                yield Label(name, time.first - 8, y, "quiet", "right", size)
            yield from _labels(bars, time, y, size, measure)


def visible(colour: str, width: float) -> str:
    """Returns the colour for a bar of this width. A thin one would not be seen in a pale colour."""
    return colour.removeprefix("pale_") if width < THIN_BAR_WIDTH else colour


def painted(bars: Iterable[Bar], time: Scale) -> list[tuple[Bar, Span]]:
    """Returns the visible bars with their edges. Outages that overlap are painted as one."""
    found: list[tuple[Bar, Span]] = []
    for bar in sorted(bars, key=lambda bar: bar.start):
        if bar.start <= time.high and bar.end >= time.low:
            left, right = _span(bar, time)
            if found and bar.style in (OUTAGE, STUCK):
                previous, (previous_left, previous_right) = found[-1]
                if left < previous_right:
                    found.pop()
                    bar = previous._replace(end=max(previous.end, bar.end))
                    left, right = previous_left, max(previous_right, right)
            found.append((bar, (left, right)))
    return found


def mark_lines(marks: Sequence[Bar], time: Scale, top: float, bottom: float) -> Iterator[Line]:
    """Yields a line through the middle lane at each mark."""
    places = {(int(time.pixel(bar.start)), bar.style): bar for bar in marks if time.low <= bar.start <= time.high}
    for bar in places.values():
        points = [(time.pixel(bar.start), top), (time.pixel(bar.start), bottom)]
        yield Line(points, "red", 1.5) if bar.style == VIOLATION else Line(points, "faint", 1.0, dashed=True)


def _span(bar: Bar, time: Scale) -> Span:
    """Returns the edges of a bar. It is at least two pixels wide, and one pixel stays free before the next."""
    left, right = time.clipped(bar.start), time.clipped(bar.end)
    return (left, right - 1) if right - left > 3 else ((left + right) / 2 - 1, (left + right) / 2 + 1)


# Labels


def _labels(bars: Sequence[Bar], time: Scale, y: float, size: float, measure: Measure) -> Iterator[Shape]:
    """Yields the labels of one row."""
    style = bars[0].style
    distances: Sequence[float] = (-math.inf,)  # no bars share a label
    if style in (OUTAGE, STUCK):
        distances = SHARING_DISTANCES
    elif style in (MARK, VIOLATION):
        distances = (LABEL_DISTANCE,)
    for distance in distances:
        groups = _groups(bars, time, distance)
        places = _place_labels(groups, time, size, measure)
        if 0 in places:  # the most important group has a label
            break
    for number, place in places.items():
        fill, _, colour = STYLES[groups[number].main_bar.style]
        if place.align == "center" and groups[number].size > 1:  # it crosses several bars
            yield Area(rectangle(place.left - 4, y - size / 2 - 2, place.right + 4, y + size / 2 + 2), "paper")
        elif place.align == "center" and fill in ("pale_red", "pale_amber"):
            colour = "on_term"  # dark in every theme, for text on a coloured fill
        yield place.label(y, colour)


def _groups(bars: Sequence[Bar], time: Scale, distance: float) -> list[_Group]:
    """Returns the bars in groups that are ``distance`` pixels apart. Violations and wipes come first."""
    chains: list[list[Bar]] = []
    spans: list[Span] = []
    for bar in sorted(bars, key=lambda bar: bar.start):
        left, right = _span(bar, time)
        if spans and left - spans[-1][1] < distance:
            first, last = spans.pop()
            chains[-1].append(bar)
            spans.append((first, max(last, right)))
        else:
            chains.append([bar])
            spans.append((left, right))
    groups = []
    for chain, span in zip(chains, spans):
        main_bar = min(chain, key=_rank)
        if main_bar.style == STUCK and all(main_bar.start <= bar.start and bar.end <= main_bar.end for bar in chain):
            chain = [main_bar]  # other clients that are stuck meanwhile add nothing to the bar
        groups.append(_Group(len(chain), main_bar, span, _shared_texts(chain, main_bar)))
    return sorted(groups, key=lambda group: _rank(group.main_bar))


def _rank(bar: Bar) -> tuple[bool, bool, float]:
    """Returns the sort key for importance: violations, then restarts with a wiped disk, then the longest bars."""
    return bar.style != VIOLATION, bar.subject != WIPE, bar.start - bar.end


def _shared_texts(bars: Sequence[Bar], main_bar: Bar) -> list[str]:
    """Returns the choices for the one label of these bars, the longest first."""
    texts = [text.replace("\n", " ") for text in main_bar.texts()]
    wipes = sum(bar.subject == WIPE for bar in bars)
    if main_bar.subject == WIPE and wipes > 1:
        texts = [f"{wipes:,} restarts with an empty disk", f"{wipes:,} wipes"]
    if main_bar.style in (MARK, VIOLATION):
        return [", ".join(dict.fromkeys(bar.labels[0] for bar in bars)), *texts]
    if len(bars) == 1:
        return texts
    count = f"{len(bars):,} {'outages' if main_bar.style == OUTAGE else 'times'}"
    if not main_bar.has_length:
        return [count, f"{len(bars):,} times"]
    return [f"{count}, the longest {texts[-1]}", f"{count}, up to {texts[-1]}", f"up to {texts[-1]}"]


def _place_labels(groups: Sequence[_Group], time: Scale, size: float, measure: Measure) -> dict[int, Place]:
    """Returns the labels that have room, by the position of their group in ``groups``.

    The first pass places the shortest text of each group, so that a long label cannot crowd out its neighbours. The
    second pass replaces each placed text by the first of its group's texts that has room.
    """
    places: dict[int, Place] = {}
    for shortest in (True, False):
        for number, group in enumerate(groups):
            if not shortest and number not in places:
                continue
            avoided = [other.span for other in groups if other is not group]
            avoided += [(place.left, place.right) for other, place in places.items() if other != number]
            texts = [min(group.texts, key=len)] if shortest else group.texts
            choices = (place for text in texts for place in _placements_of(group, text, size, measure))
            for place in choices:
                is_inside_bar = place.align == "center"
                if is_inside_bar or first_free([place], avoided, time):
                    places[number] = place
                    break
    return places


def _placements_of(group: _Group, text: str, size: float, measure: Measure) -> list[Place]:
    """Returns the places for a text: in the bars, or else beside them. A bare duration may also get smaller letters."""
    (left, right), style = group.span, group.main_bar.style

    def inside(size: float, margin: float) -> list[Place]:
        width = measure(text, size)
        fits = width + margin <= right - left
        return [Place(text, (left + right - width) / 2, (left + right + width) / 2, size)] if fits else []

    only_inside = LANES.get(style) == "leaders"  # in the row with the leaders of a fork's original
    if inside(size, 3) or only_inside:
        return inside(size, 3)
    outside = beside([text], group.span, size, measure, arrows=style not in (MARK, VIOLATION))
    is_last_choice = text == group.texts[-1]  # for an outage, the bare duration
    return outside + (inside(min(size, TINY), 0) if is_last_choice else [])


def beside(texts: Iterable[str], span: Span, size: float, measure: Measure, arrows: bool = True) -> list[Place]:
    """Returns the places of each text after a bar, and before it."""
    (left, right), places = span, []
    for text in texts:
        after, before = (f"← {text}", f"{text} →") if arrows else (text, text)
        width = measure(after, size)
        places += [
            Place(after, right + 3, right + 3 + width, size, "left"),
            Place(before, left - 3 - width, left - 3, size, "right"),
        ]
    return places


def first_free(places: Iterable[Place], avoided: Sequence[Span], time: Scale) -> Place | None:
    """Returns the first place that is in the picture and clear of all ``avoided``, if there is one."""
    for place in places:
        is_clear = all(
            last < place.left - LABEL_DISTANCE or place.right + LABEL_DISTANCE < first for first, last in avoided
        )
        if is_clear and time.first <= place.left and place.right <= time.last:
            return place
    return None
