"""``PeriodLog``: stores the periods of a run, and notes each change to them.

- A period keeps its number, and is never removed. So a live page needs only the periods that have changed.
- Changes are noted in order of time, and no period ends later than its last change. So the periods of a recent window
  are among the recent changes and the lasting periods, and finding them costs the same in a long run as in a short one.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from dataclasses import dataclass, replace
from typing import Any, Final

# The kinds of periods, and their ``details``. ``js/run/past.js`` uses these words, and reads the details by position.
LEADER: Final = "leader"  # A peer led. Details: its term.
NO_LEADER: Final = "nobody"  # No peer led.
DOWN: Final = "down"  # A peer was down.
ABSENT: Final = "absent"  # A peer had not joined the group yet, or had left it.
REMOVED: Final = "removed"  # A former voter was none, so no leader had to keep it up to date.
FAULTY: Final = "faulty"  # A peer was frozen, or had a faulty disk or clock. Details: a dict of the labels by verb.
FAILED: Final = "failed"  # A peer stood in an election that had no winner. Details: the term.
CUT: Final = "cut"  # At least one link was cut.
REVERTED: Final = "reverted"  # The committed index of a peer went back. Details: the index before, the index after.


@dataclass(slots=True, eq=False)
class Period:
    """A time in which something held, in virtual seconds. Change a stored one only through its ``PeriodLog``."""

    kind: str
    peer: str | None  # None if it is about the whole group.
    start: float
    end: float | None = None  # None while it lasts.
    details: tuple[Any, ...] = ()  # They depend on the kind, as listed above.

    def end_or(self, now: float) -> float:
        """Returns its end, or ``now`` if it still lasts."""
        return now if self.end is None else self.end

    def as_json(self, number: int) -> list[Any]:
        """Returns ``[number, kind, peer, start, end, *details]``, for pages."""
        end = None if self.end is None else round(self.end, 6)
        return [number, self.kind, self.peer, round(self.start, 6), end, *self.details]


Finding = Period  # Old pickles use this name.


class PeriodLog:
    """The periods of one run, numbered in the order in which they were found."""

    def __init__(self, start: float = 0.0) -> None:
        self.now = start  # The time of the row that is being read. ``Periods.take`` moves it.
        self.by_number: list[Period] = []
        self.changes: list[int] = []  # The number of a period, each time that it is added or replaced.
        self._changed_at: list[float] = []  # The time of each item of ``changes``.
        self._lasting: set[int] = set()  # The numbers of all periods without an end.
        self._begun: dict[tuple[str, str | None], int] = {}  # Those of them that ``begin`` has made, by kind and peer.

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

    # -- periods of which a peer has at most one at a time

    def begin(self, kind: str, peer: str | None = None, details: tuple[Any, ...] = ()) -> int:
        """Begins a period now, unless one of this kind and peer lasts. Returns the number of the lasting period."""
        if not self.lasts(kind, peer):
            self._begun[kind, peer] = self.add(Period(kind, peer, self.now, details=details))
        return self._begun[kind, peer]

    def end(self, kind: str, peer: str | None = None) -> None:
        """Ends the period of this kind and peer now, if one lasts."""
        if self.lasts(kind, peer):
            number = self._begun.pop((kind, peer))
            self.replace(number, replace(self.by_number[number], end=self.now))

    def lasts(self, kind: str, peer: str | None) -> bool:
        """Whether a period of this kind and peer was begun, and has not ended."""
        return (kind, peer) in self._begun

    # -- recent periods

    def since(self, start: float) -> dict[int, Period]:
        """Returns the periods that had not ended before ``start``, by their number and in that order."""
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
