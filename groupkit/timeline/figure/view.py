"""``View``: the part of a run that a still figure shows, and whether and how it is folded."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from groupkit.timeline.figure.bars import GAP, LEADS
from groupkit.timeline.figure.content import Content
from groupkit.timeline.figure.folds import READABLE, Folds, fitted
from groupkit.timeline.figure.story import changes_of, election_time
from groupkit.timeline.recording import Recording

LABELLED: Final = 30.0  # pixels in which a bar has room for a duration
GAIN: Final = 1.5  # folds are worth reading if they widen a second by at least this factor


class View(NamedTuple):
    """The time from ``start`` to ``end``; ``folds.py`` explains ``changes`` and ``election``.

    ``outages``: the duration of each fault, and of each time without a working leader after the first election.
    """

    start: float
    end: float
    changes: Sequence[float]
    election: float
    outages: Sequence[float]

    def folds(self, width: float) -> Folds:
        """Returns the folds for an axis of ``width`` pixels."""
        return fitted(self.changes, self.start, self.end, width, self.election)

    def is_crowded(self, width: float) -> bool:
        """Whether an election is too narrow to be read without folds."""
        return self.election / (self.end - self.start) * width < READABLE

    def hides_an_outage(self, width: float) -> bool:
        """Whether an outage is too narrow to be read without folds, and folds would make it wider."""
        seconds = self.end - self.start
        if not self.is_crowded(width) or all(outage / seconds * width >= LABELLED for outage in self.outages):
            return False
        return seconds >= GAIN * (self.folds(width).place(self.end) - self.start)


def view_of(run: Recording, content: Content, start: float, end: float) -> View:
    """Returns the view of ``content`` from ``start`` to ``end`` (virtual seconds)."""
    bars = [*(content.leaders or ()), *content.faults, *content.writes]
    outages = [bar.end - bar.start for bar in bars if bar.look != LEADS and (bar.look != GAP or bar.start > 0)]
    return View(start, end, changes_of(run, content), election_time(run.meta), outages)
