"""Chooses the outages that get a close-up below the whole run, and marks all outages above it.

All close-ups of a figure have one scale, so their widths can be compared. An outage that would be too narrow on that
scale, or would make one that is preferred too narrow, gets none.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from groupkit.timeline.figure.outages import Outage
from groupkit.timeline.figure.shapes import SMALL, Area, Label, Ring, Scale, Shape, rectangle

# Pixels
READABLE: Final = 42.0  # a narrower outage has no room for "no leader"
LABELLED: Final = 30.0  # it has none for its duration
NARROWEST: Final = 230.0  # of a close-up, with the names of its lanes
BESIDE: Final = 70.0  # what these names take
MARKS: Final = 19.0  # the height of the row of outages
BADGE: Final = 7.5  # the radius of the circle around a number

MOST: Final = 3
LEAST_SPAN: Final = 2.5  # election timeouts in a close-up
MARGIN: Final = 1.4  # the length of a close-up, divided by that of the longest outage


class CloseUp(NamedTuple):
    """The time from ``start`` to ``end``, which shows ``outage``."""

    start: float
    end: float
    outage: Outage


def choose(outages: Sequence[Outage], whole: Scale, election: float, most: int) -> list[CloseUp]:
    """Returns at most ``most`` close-ups in order of time: violations first, and then the longest outages.

    ``whole`` is the scale of the whole run. It needs none while an election, or each outage, has room for a duration.
    """
    if all(max(election, one.end - one.start) / whole.unit >= LABELLED for one in outages):
        return []
    narrow = [one for one in outages if whole.apart(one.start, one.end) < READABLE]
    chosen: list[CloseUp] = []
    for outage in sorted(narrow, key=lambda one: (not one.violation, one.start - one.end)):
        if len(chosen) < most and not any(near.start <= outage.start and outage.end <= near.end for near in chosen):
            chosen = _on_one_scale([*(near.outage for near in chosen), outage], whole, election) or chosen
    return sorted(chosen)


def _on_one_scale(outages: Sequence[Outage], whole: Scale, election: float) -> list[CloseUp]:
    """Returns a close-up of each outage; or none, if one of them would be too narrow."""
    lengths = [max(election, one.end - one.start) for one in outages]  # a shorter one is read with its surroundings
    span = min(whole.high - whole.low, max(LEAST_SPAN * election, MARGIN * max(lengths)))
    width = (whole.last - whole.first + BESIDE) / len(outages) - BESIDE
    if len(outages) > 1 and min(lengths) / span * width < LABELLED:
        return []
    starts = [min(max(whole.low, (one.start + one.end - span) / 2), whole.high - span) for one in outages]
    return [CloseUp(start, start + span, one) for start, one in zip(starts, outages)]


class Marks(NamedTuple):
    """The row above the whole run: a line as long as each outage, a triangle if that is short, and the numbers."""

    outages: Sequence[Outage]
    closeups: Sequence[CloseUp]

    def shapes(self, time: Scale) -> Iterator[Shape]:
        """Yields the row, which ends at y = 0."""
        y = -MARKS / 2 - 1
        yield Label("outages", time.first - 8, y, "quiet", "right", SMALL)
        numbered = {near.outage: number for number, near in enumerate(self.closeups, 1)}
        badges: list[tuple[int, float, str]] = []
        for outage in (one for one in self.outages if one.end >= time.low and one.start <= time.high):
            left, right = time.clipped(outage.start), time.clipped(outage.end)
            x, colour = (left + right) / 2, "red" if outage.violation else "quiet"
            if right - left >= BADGE:
                yield Area(rectangle(left, -5, right, -2), colour)
            elif outage not in numbered:
                yield Area([(x - 3.5, -8), (x + 3.5, -8), (x, -1)], colour)
            if outage in numbered:
                badges.append((numbered[outage], max(x, badges[-1][1] + 2 * BADGE + 2) if badges else x, colour))
        for number, x, colour in badges:
            yield from badge(number, x, y, colour)


def badge(number: int, x: float, y: float, colour: str = "quiet") -> list[Shape]:
    """Returns a number in a circle. Few fonts have such characters."""
    return [Ring(x, y, BADGE, colour), Label(str(number), x, y, "ink", size=SMALL, bold=True)]
