"""``PeriodLog``: stores the periods of a run, and records every change to them.

A *period* is an interval during which a condition held, such as "a is the leader". The log has two useful properties:

- A period keeps its number and is never removed, so a live widget needs to receive only the periods that have changed.
- Changes are recorded in time order, and no period ends later than its last change. Every period in a recent window is
  therefore either open or recently changed, so finding them takes no longer in a long run than in a short one.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from dataclasses import dataclass, replace
from typing import Any, Final

# The kinds of period, and their ``details``. ``js/run/past.js`` uses these strings, and reads details by position.
LEADER: Final = "leader"  # A peer was the leader. Details: its term.
NO_LEADER: Final = "nobody"  # There was no leader.
DOWN: Final = "down"  # A peer was down.
ABSENT: Final = "absent"  # A peer had not joined the group yet, or had left it.
REMOVED: Final = "removed"  # A peer had been removed from the voters, so no leader had to keep it up to date.
FAULTY: Final = "faulty"  # A peer was frozen, or had a faulty disk or clock. Details: a dict of the labels by verb.
FAILED: Final = "failed"  # A peer was a candidate in an election that had no winner. Details: the term.
CUT: Final = "cut"  # At least one link was cut.
REVERTED: Final = "reverted"  # A peer's commit index decreased. Details: the old index, the new index.


@dataclass(slots=True, eq=False)
class Period:
    """An interval during which a condition held, in virtual seconds.

    Once a period is stored, change it only through its ``PeriodLog``.
    """

    kind: str
    peer: str | None  # None if the period applies to the whole group.
    start: float
    end: float | None = None  # None while the period is open.
    details: tuple[Any, ...] = ()  # They depend on the kind, as listed above.

    def end_or(self, now: float) -> float:
        """Returns the end of the period, or ``now`` if it is still open."""
        return now if self.end is None else self.end

    def as_json(self, number: int) -> list[Any]:
        """Returns ``[number, kind, peer, start, end, *details]``, for the browser."""
        end = None if self.end is None else round(self.end, 6)
        return [number, self.kind, self.peer, round(self.start, 6), end, *self.details]


Finding = Period  # Old pickles use this name.


class PeriodLog:
    """The periods of one run, numbered in the order in which they were found."""

    def __init__(self, start: float = 0.0) -> None:
        self.now = start  # The time of the row being read. ``Periods.take`` advances it.
        self.by_number: list[Period] = []
        self.changes: list[int] = []  # A period's number is appended each time the period is added or replaced.
        self._changed_at: list[float] = []  # The time of each item of ``changes``.
        self._lasting: set[int] = set()  # The numbers of all periods without an end.
        # The open periods created by ``begin``, keyed by (kind, peer).
        self._begun: dict[tuple[str, str | None], int] = {}

    # -- periods by their number

    def add(self, period: Period) -> int:
        """Adds a period, and returns its number."""
        number = len(self.by_number)
        self.by_number.append(period)
        self._note_change(number)
        return number

    def replace(self, number: int, period: Period) -> None:
        """Stores a new version of the period with this number."""
        self.by_number[number] = period
        self._note_change(number)

    def _note_change(self, number: int) -> None:
        self.changes.append(number)
        self._changed_at.append(self.now)

        if self.by_number[number].end is None:
            self._lasting.add(number)
        else:
            self._lasting.discard(number)

    # -- periods of which at most one per kind and peer is open at a time

    def begin(self, kind: str, peer: str | None = None, details: tuple[Any, ...] = ()) -> int:
        """Opens a period now, unless one is already open for this kind and peer. Returns the open period's number."""
        if not self.lasts(kind, peer):
            self._begun[kind, peer] = self.add(Period(kind, peer, self.now, details=details))
        return self._begun[kind, peer]

    def end(self, kind: str, peer: str | None = None) -> None:
        """Ends the open period for this kind and peer now, if there is one."""
        if self.lasts(kind, peer):
            number = self._begun.pop((kind, peer))
            self.replace(number, replace(self.by_number[number], end=self.now))

    def lasts(self, kind: str, peer: str | None) -> bool:
        """Whether ``begin`` has opened a period for this kind and peer that has not ended yet."""
        return (kind, peer) in self._begun

    # -- recent periods

    def since(self, start: float) -> dict[int, Period]:
        """Returns the periods that had not ended before ``start``, keyed and ordered by number."""
        first_change = bisect_left(self._changed_at, start)
        numbers = self._lasting.union(self.changes[first_change:])

        periods = {}
        for number in sorted(numbers):
            period = self.by_number[number]
            if period.end is None or period.end >= start:
                periods[number] = period
        return periods

    def changed_after(self, time: float) -> list[int]:
        """Returns the numbers of the periods that were added or replaced after ``time``, once for each change."""
        return self.changes[bisect_right(self._changed_at, time) :]
