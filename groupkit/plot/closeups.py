"""Chooses what gets a close-up below the whole run, and numbers it above the run.

All close-ups of a figure have one scale, so their widths can be compared. An outage that would be too narrow on that
scale, or would make one that is preferred too narrow, gets none. Nor does one whose close-up would only show a flat
committed index.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from groupkit.timeline.figure.bars import OUTAGE, REVERTED, STUCK, VIOLATION, Bar
from groupkit.timeline.figure.content import Commits
from groupkit.timeline.figure.harm import rank_of
from groupkit.timeline.figure.shapes import SMALL, Label, Ring, Scale, Shape

# Pixels
READABLE: Final = 60.0  # a narrower outage has no room for the labels of its faults
LABELLED: Final = 30.0  # it has none for its duration
NARROWEST: Final = 230.0  # of a close-up, with the names of its lanes
BESIDE: Final = 70.0  # what these names take
MARKS: Final = 19.0  # the height of the row of numbers
BADGE: Final = 7.5  # the radius of the circle around a number

MOST: Final = 3
LEAST_SPAN: Final = 2.5  # election timeouts in a close-up
MARGIN: Final = 1.4  # the length of a close-up, divided by that of the longest outage


class CloseUp(NamedTuple):
    """The time from ``start`` to ``end``, which shows ``outage``: the bar of an outage, or of other harm."""

    start: float
    end: float
    outage: Bar


def choose(
    bars: Sequence[Bar], whole: Scale, election: float, most: int, now: float = math.inf, commits: Commits | None = None
) -> list[CloseUp]:
    """Returns at most ``most`` close-ups, the worst first. A client gets one only if it is still stuck ``now``.

    ``whole`` is the scale of the whole run. It needs none while an election, or each outage, has room for a duration.
    With ``commits``, those that would be flat are left out.
    """
    outages = [bar for bar in bars if bar.look in (OUTAGE, VIOLATION) or (bar.look == STUCK and bar.end >= now)]
    outages += [bar._replace(start=bar.end) for bar in bars if bar.look == REVERTED]  # when the writes were lost
    if all(max(election, one.end - one.start) / whole.unit >= LABELLED for one in outages):
        return []
    narrow = [one for one in outages if whole.apart(one.start, one.end) < READABLE]
    if commits is not None:
        narrow = [one for one in narrow if not _is_flat(one, commits, whole, election)]
    chosen: list[CloseUp] = []
    for outage in sorted(narrow, key=lambda one: rank_of(one.look, one.start, one.end, now)):
        if len(chosen) < most and not any(near.start <= outage.start and outage.end <= near.end for near in chosen):
            chosen = _on_one_scale([*(near.outage for near in chosen), outage], whole, election) or chosen
    return chosen


def _is_flat(outage: Bar, commits: Commits, whole: Scale, election: float) -> bool:
    """Whether a close-up would add only a flat line: the outage can be read as it is, or no index changes around it."""
    if outage.look not in (OUTAGE, STUCK):
        return False
    if outage.look == OUTAGE and whole.apart(outage.start, outage.end) >= LABELLED:
        return True
    [(start, end, _)] = _on_one_scale([outage], whole, election)
    return all(len(line.between(start, end).values) == 1 for line in (commits.group, *commits.peers.values()))


def _on_one_scale(outages: Sequence[Bar], whole: Scale, election: float) -> list[CloseUp]:
    """Returns a close-up of each outage; or none, if one of them would be too narrow."""
    lengths = [max(election, one.end - one.start) for one in outages]  # a shorter one is read with its surroundings
    span = min(whole.high - whole.low, max(LEAST_SPAN * election, MARGIN * max(lengths)))
    width = (whole.last - whole.first + BESIDE) / len(outages) - BESIDE
    if len(outages) > 1 and min(lengths) / span * width < LABELLED:
        return []
    starts = [min(max(whole.low, (one.start + one.end - span) / 2), whole.high - span) for one in outages]
    return [CloseUp(start, start + span, one) for start, one in zip(starts, outages)]


def numbers(closeups: Sequence[CloseUp], time: Scale) -> Iterator[Shape]:
    """Yields the number of each close-up above its outage, in a row that ends at y = 0."""
    x = -math.inf
    for number, (_, _, outage) in sorted(enumerate(closeups, 1), key=lambda one: one[1].start):
        if outage.end >= time.low and outage.start <= time.high:
            x = max((time.clipped(outage.start) + time.clipped(outage.end)) / 2, x + 2 * BADGE + 2)
            yield from badge(number, x, -MARKS / 2 - 1)


def badge(number: int, x: float, y: float) -> list[Shape]:
    """Returns a number in a circle. Few fonts have such characters."""
    return [Ring(x, y, BADGE, "quiet"), Label(str(number), x, y, "ink", size=SMALL, bold=True)]
