"""Draws the red symbols for a drop in a commit index: an arrow, its label, and a shaded *wedge* under lost writes.

A ``Fall`` is either a loss of acknowledged writes ("9 lost") or a drop in one peer's index ("a falls back: 12 → 3").
Arrows and labels reserve space on the canvas. Wedges do not, and are drawn behind the labels.

Lengths are in pixels, and y increases downwards.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from groupkit.pictures.figure.canvas import OFF, Box, Canvas, Place, names_of
from groupkit.pictures.figure.histories import Histories, LostPart
from groupkit.pictures.shapes import Area, Label, Line, Shape
from groupkit.timeline.content.chart import Fall

SHAFT_WIDTH: Final = 2.7  # Slightly wider than the group's line, which the arrow covers.
SHAFT_INSET: Final = 5  # The shaft ends this far above the tip, inside the head, to keep the tip sharp.
HEAD_LENGTH: Final = 7.0
HEAD_HALF_WIDTH: Final = 4.6
ARROW_CLEARANCE: Final = 4  # The minimum distance from a label to the centre line of an arrow.
LABEL_GAP: Final = 9  # The distance from an arrow to its own label.
NEAR_FALLS: Final = 18.0  # Identical falls of peers share a label if they are closer together than this.

WEDGE_OPACITY: Final = 0.12
LOW_WEDGE_HEIGHT: Final = 22.0  # A wedge up to this height is easy to miss, so it is drawn darker.
LOW_WEDGE_OPACITY: Final = 0.3


def wedge(canvas: Canvas, histories: Histories, part: LostPart) -> Area:
    """Returns the area under the lost part of a history."""
    top = [part.history.indexes[column] for column in part.columns]
    upper_edge = canvas.curve(part.columns.start, top)
    lower_edge = canvas.curve(part.columns.start, _wedge_floor(histories, part))

    height = canvas.index.apart(part.fall.after, top[-1])
    opacity = WEDGE_OPACITY if height > LOW_WEDGE_HEIGHT else LOW_WEDGE_OPACITY
    return Area([*upper_edge, *reversed(lower_edge)], "red", opacity)


def _wedge_floor(histories: Histories, part: LostPart) -> list[int]:
    """Returns the index of a wedge's lower edge for each of its columns.

    This is the last index that was not lost, or the line of a surviving history if one runs through the wedge.
    """
    last = part.columns[-1]
    survivors = []
    for other in histories.group, *histories.branches.values():
        ends_below = last in other.columns and other.indexes[last] < part.history.indexes[last]
        if ends_below and not histories.is_lost(other, part.columns):
            survivors.append(other)

    floor = []
    for column in part.columns:
        surviving = [other.indexes[column] for other in survivors if column in other.columns]
        highest = max([part.fall.after, *surviving])
        floor.append(min(highest, part.history.indexes[column]))
    return floor


def arrow(canvas: Canvas, fall: Fall) -> list[Shape]:
    """Returns an arrow that points down from the index before a fall to the index after it.

    The arrow is never shorter than its head.
    """
    x = canvas.time.pixel(fall.time)
    top = canvas.index.clipped(fall.before)
    tip = max(canvas.index.clipped(fall.after), top + HEAD_LENGTH)
    canvas.reserve_box(Box(x - ARROW_CLEARANCE, top, x + ARROW_CLEARANCE, tip))

    neck = tip - HEAD_LENGTH
    shaft = Line([(x, top), (x, tip - SHAFT_INSET)], "red", SHAFT_WIDTH)
    head = Area([(x - HEAD_HALF_WIDTH, neck), (x + HEAD_HALF_WIDTH, neck), (x, tip + 1)], "red")
    return [shaft, head]


def fall_labels(canvas: Canvas, falls: Sequence[Fall]) -> list[Label]:
    """Returns the arrow labels that fit. The label of the worst fall is positioned first."""
    labels: list[Label] = []
    for together in _sharing_a_label(canvas, falls):
        is_loss = bool(together[0].lost)
        labels += canvas.label(_texts(together), _places(canvas, together), "red", bold=is_loss)
    return labels


def _sharing_a_label(canvas: Canvas, falls: Sequence[Fall]) -> Iterator[list[Fall]]:
    """Yields the groups of falls that share a label.

    Losses of writes come first, one per group and the largest first. Falls of peers follow, the deepest first.
    """
    remaining = sorted(falls, key=lambda fall: (fall.lost, fall.before - fall.after), reverse=True)
    while remaining:
        worst = remaining[0]
        together = [worst]
        if not worst.lost:
            together += [fall for fall in remaining[1:] if _look_alike(canvas, fall, worst)]
        yield together
        remaining = [fall for fall in remaining if fall not in together]


def _look_alike(canvas: Canvas, one: Fall, other: Fall) -> bool:
    is_near = abs(canvas.time.apart(one.time, other.time)) < NEAR_FALLS
    return is_near and one.before == other.before and one.after == other.after


def _texts(together: Sequence[Fall]) -> list[str]:
    """Returns alternative wordings of the label that these falls share, the longest first."""
    first = together[0]
    if first.lost:
        return [f"{first.lost:,} lost"]

    peers = {fall.peer for fall in together}
    verb = "falls" if len(peers) == 1 else "fall"
    change = f"{first.before} → {first.after}"
    long = [f"{names} {verb} back: {change}" for names in names_of(peers)]
    short = [f"{names}: {change}" for names in names_of(peers)]
    return [*long, *short, change]


def _places(canvas: Canvas, together: Sequence[Fall]) -> list[Place]:
    """Returns label positions on both sides of these arrows, starting at half their height and moving outwards."""
    xs = [canvas.time.pixel(fall.time) for fall in together]
    top = canvas.index.clipped(together[0].before)
    tip = canvas.index.clipped(together[0].after)
    middle = (top + tip) / 2

    places: list[Place] = []
    for y in middle, middle - 4, tip + OFF, top - OFF, top, tip + 2 * OFF, top - 2 * OFF:
        places.append((max(xs) + LABEL_GAP, y, "left"))
        places.append((min(xs) - LABEL_GAP, y, "right"))
    return places
