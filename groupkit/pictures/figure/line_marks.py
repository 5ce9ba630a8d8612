"""Annotates the commit index chart with the final index, close-up numbers, a violation, rates and "original".

Most labels have a list of candidate positions, the best first. ``Canvas.label`` reserves the first free position, and
returns no label if there is none. The offsets in this module therefore affect only the appearance: changing them cannot
make these labels overlap.

Lengths are in pixels, and y increases downwards.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Sequence
from typing import Final

from groupkit.pictures.figure.canvas import OFF, Canvas, Place, text_colour
from groupkit.pictures.figure.histories import History
from groupkit.pictures.shapes import BADGE_RADIUS, TEXT, Area, Label, Ring, Shape, badge, disc
from groupkit.timeline.content.bars.bar import Bar
from groupkit.timeline.content.chart import Fall
from groupkit.timeline.content.findings import Rate

END_DOT_RADIUS: Final = 3.4
LAST_INDEX_GAP: Final = 8  # The distance from the end of the line to the label with the final index.
RING_RADIUS: Final = 3.2  # For the ring that marks a violation.
LABEL_GAP: Final = 7  # The horizontal distance from a point to its label.
SHORT_WORDINGS: Final = 2  # The chart uses only this many of a violation's wordings, the shortest ones.

# Candidate positions for the number of a close-up, as (x, y) offsets from its point on the line.
BADGE_OFFSETS: Final = (0, -15), (14, 0), (0, 15), (0, -26), (0, 26), (-14, 14), (14, 14), (-14, -14), (0, -40), (0, 40)
RATE_TENTHS: Final = (5, 6, 7, 8, 4, 9)  # Candidate positions for a rate's label, in tenths of its period.


def last_index(canvas: Canvas, colour: str) -> list[Shape]:
    """Returns a dot at the end of the group's line, with the final index to its right.

    ``colour`` is the colour of the line at that point.
    """
    index = canvas.group[canvas.last_column]
    x, y = canvas.point(canvas.last_column, index)
    dot = Area(disc(x, y, END_DOT_RADIUS), colour)
    return [dot, Label(str(index), x + LAST_INDEX_GAP, y, text_colour(colour), "left", TEXT, bold=True)]


def closeup_number(canvas: Canvas, number: int, x: float, falls: Sequence[Fall]) -> list[Shape]:
    """Returns the circled number of a close-up, near the line at ``x``, or near the top of an arrow if there is one."""
    column = min(bisect_left(canvas.xs, x), canvas.last_column)
    arrow_tops = [fall.before for fall in falls if abs(canvas.time.pixel(fall.time) - x) < BADGE_RADIUS]
    y = canvas.index.clipped(max([canvas.group[column], *arrow_tops]))

    # The canvas only finds space for text, so use two digits as a placeholder. They are about as large as the circle.
    places = [(x + right, y + down, "center") for right, down in BADGE_OFFSETS]
    stand_in = canvas.label(["00"], places, "soft")
    if stand_in:
        return badge(number, stand_in[0].x, stand_in[0].y)
    return badge(number, x, y)  # The number is always drawn, even if it covers the line.


def violation_mark(canvas: Canvas, violation: Bar) -> list[Shape]:
    """Returns a ring on the line, and a label if one fits. The heading also names the violated property."""
    x = canvas.time.clipped(violation.start)
    y = canvas.index.clipped(canvas.commits.group.at(violation.start))

    places: list[Place] = []
    for down in OFF, -OFF, 2 * OFF, -2 * OFF:
        places.append((x + LABEL_GAP, y + down, "left"))
        places.append((x - LABEL_GAP, y - down, "right"))
    places.append((x + 3 * OFF, y, "left"))
    places.append((x - 3 * OFF, y, "right"))

    texts = violation.labels[-SHORT_WORDINGS:]
    return [Ring(x, y, RING_RADIUS, "red"), *canvas.label(texts, places, "red")]


def rate_label(canvas: Canvas, group: History, rate: Rate) -> list[Label]:
    """Returns a label such as "3.8 per second" for the period of ``rate``, above the line if possible, else below."""
    times = [rate.start + (rate.end - rate.start) * tenths / 10 for tenths in RATE_TENTHS]
    columns = [min(canvas.column(time), canvas.last_column) for time in times]

    above: list[Place] = []
    below: list[Place] = []
    for column in columns:
        x, y = canvas.point(column, group.indexes[column])
        above += [(x, y - OFF - 3, "center"), (x - 5, y - OFF + 2, "right")]
        below += [(x, y + OFF + 3, "center"), (x + 5, y + OFF, "left")]
    above = [(x, y, align) for x, y, align in above if y > canvas.top + OFF]

    # The label may be wider than its period, provided that its centre is inside the period.
    overhang = canvas.measure(rate.text, TEXT) / 2
    left = canvas.time.clipped(rate.start) - overhang
    right = canvas.time.clipped(rate.end) + overhang

    colour = text_colour(group.colours[columns[0]])
    return canvas.label([rate.text], above + below, colour, within=(left, right))


def original_label(canvas: Canvas, original: Sequence[int]) -> list[Label]:
    """In a fork, returns the label for the original run's line, positioned where that line is far from the fork's.

    ``original`` holds the original run's commit index for each column.
    """
    if not original:
        return []

    distances = [abs(index - own) for index, own in zip(original, canvas.group)]
    widest = max(distances)
    far_columns = [column for column, distance in enumerate(distances) if 2 * distance >= widest]

    places: list[Place] = []
    for column in far_columns[-1], far_columns[len(far_columns) // 2]:
        x, y = canvas.point(column, original[column])
        away = OFF if original[column] < canvas.group[column] else -OFF
        places += [(x + LABEL_GAP, y, "left"), (x, y + away, "left"), (x, y + away, "right")]
    return canvas.label(["original"], places, "quiet")
