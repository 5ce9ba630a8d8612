"""The thin rows of the figure: marks, writes, the original of a fork, and a note. ``js/strips.js`` does the same.

A row is there only if it has something to show. Its bars are often too short for a label, so a label may stand beside
its bar, with an arrow. Marks that are too close to be seen apart share one.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from groupkit.timeline.figure.bars import DOWN, DURATION, FAILED, FAULT, GAP, LEADS, MARK, MINORITY, VIOLATION, WAIT
from groupkit.timeline.figure.content import LANES, Bar, Content
from groupkit.timeline.figure.shapes import (
    SMALL,
    Area,
    Label,
    Line,
    Measure,
    Scale,
    Shape,
    colour_of_term,
    duration_text,
    rectangle,
)

# Pixels
STRIP: Final = 15.0  # the height of a row
NEAR: Final = 8.0  # marks that are closer share a label; a label stays so far from other bars

NOTE: Final = "note"  # the look of a bar that is only its label
LOOKS: Final = {  # fill (None: that of the term), its opacity, and the colour of the label
    WAIT: ("amber", 0.3, "ink"),
    FAILED: ("amber", 0.6, "ink"),
    MARK: ("quiet", 1.0, "ink"),
    VIOLATION: ("red", 1.0, "red"),
    NOTE: ("amber", 0.15, "ink"),
    # those of the original
    LEADS: (None, 0.3, "quiet"),
    MINORITY: (None, 0.12, "quiet"),
    GAP: ("paper", 0.0, "quiet"),
    DOWN: ("red", 0.2, "quiet"),
    FAULT: ("faint", 0.15, "quiet"),
}

Span = tuple[float, float]  # the left and the right edge


class Strip(NamedTuple):
    """A thin row. ``name`` stands in front of it."""

    name: str
    bars: Sequence[Bar]


def strips_of(content: Content, time: Scale) -> tuple[list[Strip], list[Strip]]:
    """Returns the rows above the faults, and those below them."""
    note = [Bar(NOTE, time.low, time.high, NOTE, None, content.notes)] if content.notes else []
    writes = [[bar for bar in content.writes if bar.look == look] for look in (WAIT, FAILED)]
    original = [[bar for bar in content.original if LANES[bar.look] == lane] for lane in ("leaders", "faults")]
    above = [*_lane("", [content.marks], time), *_lane("writes", writes, time)]
    return above, [*_lane("original", original, time), *_lane("", [note], time)]


def _lane(name: str, rows: Sequence[Sequence[Bar]], time: Scale) -> list[Strip]:
    visible = [[bar for bar in bars if bar.start <= time.high and bar.end >= time.low] for bars in rows]
    return [Strip("" if number else name, bars) for number, bars in enumerate(filter(None, visible))]


def strip_shapes(strips: Sequence[Strip], time: Scale, top: float, pitch: float, measure: Measure) -> Iterator[Shape]:
    """Yields the rows from ``top`` down, each ``pitch`` high. Rows that are too low get no labels."""
    for number, (name, bars) in enumerate(strips):
        y, size = top + pitch * (number + 0.5), min(SMALL, pitch - 2)
        spans = [_span(bar, time) for bar in bars]
        for bar, (left, right) in zip(bars, spans):
            fill, opacity, _ = LOOKS[bar.look]
            if opacity:
                corners = rectangle(left, y - pitch / 2 + 0.5, right, y + pitch / 2 - 0.5)
                yield Area(corners, fill or colour_of_term(bar.term), opacity)
        if size >= 7:
            if name:
                yield Label(name, time.first - 8, y, "quiet", "right", size)
            yield from _labels(_shared(bars, spans), time, y, size, measure)


def mark_lines(marks: Sequence[Bar], time: Scale, top: float, bottom: float) -> Iterator[Line]:
    """Yields a line through the middle lane at each mark."""
    places = {(int(time.pixel(bar.start)), bar.look): bar for bar in marks if time.low <= bar.start <= time.high}
    for bar in places.values():
        points = [(time.pixel(bar.start), top), (time.pixel(bar.start), bottom)]
        yield Line(points, "red", 1.5) if bar.look == VIOLATION else Line(points, "faint", 1.0, dashed=True)


def _span(bar: Bar, time: Scale) -> Span:
    """Returns the edges of a bar. It is at least two pixels wide, and one pixel stays free before the next."""
    left, right = time.clipped(bar.start), time.clipped(bar.end)
    return (left, right - 1) if right - left > 3 else ((left + right) / 2 - 1, (left + right) / 2 + 1)


def _shared(bars: Sequence[Bar], spans: Sequence[Span]) -> list[tuple[Bar, Span]]:
    """Returns the bars with their edges, violations first. Marks that are close become one, with all their labels."""
    groups: list[tuple[list[Bar], Span]] = []
    for bar, (left, right) in sorted(zip(bars, spans), key=lambda one: one[1][0]):
        if groups and bar.look in (MARK, VIOLATION) and left - groups[-1][1][0] < NEAR:
            together, (first, _) = groups.pop()
            groups.append(([*together, bar], (first, right)))
        else:
            groups.append(([bar], (left, right)))
    shared = []
    for together, span in groups:
        bar = next((bar for bar in together if bar.look == VIOLATION), together[0])
        everything = ", ".join(dict.fromkeys(other.labels[0] for other in together))
        shared.append((bar._replace(labels=[everything, *bar.labels]), span))
    return sorted(shared, key=lambda one: one[0].look != VIOLATION)


def _labels(bars: Sequence[tuple[Bar, Span]], time: Scale, y: float, size: float, measure: Measure) -> Iterator[Label]:
    """Yields for each bar the first of its labels that has room in it; or else after it, or before it."""
    taken: list[Span] = []
    for number, (bar, (left, right)) in enumerate(bars):
        texts = [label.replace("\n", " ").replace(DURATION, duration_text(bar.end - bar.start)) for label in bar.labels]
        if bar.look == FAILED and (bar.start < time.low or bar.end > time.high):
            texts = [f"{text} in all" for text in texts]  # some are outside the picture
        widths = [(text, measure(text, size)) for text in texts]
        places = [(text, (left + right - width) / 2, width) for text, width in widths if width + 3 <= right - left]
        avoided = taken
        if not places and LANES.get(bar.look) != "leaders":
            for text in texts:
                after, before = (text, text) if bar.look in (MARK, VIOLATION) else (f"← {text}", f"{text} →")
                width = measure(after, size)
                places += [(after, right + 3, width), (before, left - 3 - width, width)]
            avoided = taken + [span for other, (_, span) in enumerate(bars) if other != number]
        for text, x, width in places:
            if time.first <= x <= time.last - width and all(b < x - NEAR or x + width + NEAR < a for a, b in avoided):
                taken.append((x, x + width))
                yield Label(text, x + width / 2, y, LOOKS[bar.look][2], size=size)
                break
