"""Folds: stretches of an axis that take little room. ``js/folds.js`` does the same.

A *change* is a moment at which a bar begins or ends, or the flow of commits changes. A stretch without one is *quiet*,
except for a margin at each end. Folded, it is ``WIDTH`` pixels wide, however long it lasts. The commits inside it
shrink as its seconds do; otherwise a steady client would seem to commit nothing between the folds.

``election`` is the time that an election takes, in virtual seconds. The margins follow from it.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Sequence
from itertools import pairwise
from typing import Final, NamedTuple

from groupkit.timeline.analysis.steps import Steps

# Pixels
WIDTH: Final = 16.0  # of a fold
READABLE: Final = 42.0  # for the shortest election timeout; then the gap after a crash has room for its duration

MARGINS: Final = (1 / 2, 1 / 4, 1 / 8)  # of an election; the first that leaves it readable is taken
SHORTEST: Final = 1.5  # elections between two changes with a fold; so an ordinary election has none
SHORT: Final = 4  # elections: a shorter stretch is folded only if room is scarce and it shrinks by this factor
MOST_FOR_FOLDS: Final = 0.4  # of the width
FEW: Final = 2  # a fold is at least as high as so many of its commits


class Fold(NamedTuple):
    """The values from ``start`` to ``end`` take as much room as a difference of ``kept`` does elsewhere."""

    start: float
    end: float
    kept: float


class Folds:
    """Maps values to their *places* on an axis with these ``folds``, which are in order and do not overlap.

    Before the first fold, a value is its own place.
    """

    def __init__(self, folds: Sequence[Fold] = ()) -> None:
        self.folds = folds
        self.values: list[float] = []  # of the edges of the folds
        self.places: list[float] = []
        hidden = 0.0
        for start, end, kept in folds:
            self.values += [start, end]
            self.places += [start - hidden, start - hidden + kept]
            hidden += end - start - kept

    def place(self, value: float) -> float:
        """Returns the place of a value."""
        return _mapped(value, self.values, self.places)

    def value(self, place: float) -> float:
        """Returns the value at a place."""
        return _mapped(place, self.places, self.values)


UNFOLDED: Final = Folds()


def _mapped(number: float, edges: Sequence[float], images: Sequence[float]) -> float:
    after = bisect_right(edges, number)
    if not after:
        return number
    slope = (images[after] - images[after - 1]) / (edges[after] - edges[after - 1]) if after % 2 else 1.0
    return images[after - 1] + (number - edges[after - 1]) * slope


def quiet(
    changes: Iterable[float], start: float, end: float, election: float, margin: float
) -> list[tuple[float, float]]:
    """Returns the quiet stretches from ``start`` to ``end``. ``margin`` is a share of ``election``."""
    moments = sorted({start, end, *(time for time in changes if start < time < end)})
    stretches = [(first, last) for first, last in pairwise(moments) if last - first > SHORTEST * election]
    return [(first + margin * election, last - margin * election) for first, last in stretches]


def fitted(changes: Sequence[float], start: float, end: float, width: float, election: float) -> Folds:
    """Returns the folds with which the time from ``start`` to ``end`` is read best in ``width`` pixels."""
    for margin in MARGINS:
        stretches = sorted(quiet(changes, start, end, election, margin), key=lambda ends: ends[0] - ends[1])
        each = max(WIDTH / 4, min(WIDTH, width * MOST_FOR_FOLDS / max(1, len(stretches))))
        seconds, pixels, chosen = end - start, width, []
        for first, last in stretches:  # the longest first, while a fold is narrower than its stretch
            wide, readable = (last - first) * pixels / seconds, election * pixels / seconds >= READABLE
            if wide <= each or (last - first < SHORT * election and (readable or wide <= SHORT * each)):
                break
            seconds, pixels = seconds - (last - first), pixels - each
            chosen.append((first, last))
        if election * pixels / seconds >= READABLE:
            break
    return Folds([Fold(first, last, each * seconds / pixels) for first, last in sorted(chosen)])


def index_folds(time: Folds, line: Steps) -> Folds:
    """Returns the folds of the index: the commits of ``line`` in each fold of the time."""
    folds: list[Fold] = []
    for start, end, kept in time.folds:
        low, high = line.at(start), line.at(end)
        if high - low > FEW and (not folds or low >= folds[-1].end):  # an index that fell comes again
            folds.append(Fold(low, high, max(FEW, (high - low) * kept / (end - start))))
    return Folds(folds)
