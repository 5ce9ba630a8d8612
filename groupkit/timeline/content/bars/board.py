"""``Board``: stores the bars of a run while its recorded rows are being read.

Each bar is also stored as a period in a ``PeriodLog``, under the same number. The log is used to look up the bars in a
time window, and to find those that have not yet been sent to a live widget.
"""

from __future__ import annotations

from typing import Final

from groupkit.timeline.analysis.period_log import Period, PeriodLog
from groupkit.timeline.content.bars.bar import DOWN, FAULT, Bar

# Two additional kinds of period. Their ``peer`` field holds the subject of the bar.
BAR: Final = "bar"
WITHDRAWN: Final = "withdrawn"  # The bar has been removed. A browser that has received it must drop it.


class Board:
    """The bars of a run, by number. The ``end`` of a bar that is still ongoing (``lasts``) is infinite here."""

    def __init__(self, log: PeriodLog) -> None:
        self._log = log
        self._bars: dict[int, Bar] = {}  # Excludes withdrawn bars.

    def __getitem__(self, number: int) -> Bar:
        return self._bars[number]

    def since(self, start: float) -> list[Bar]:
        """Returns the bars that had not ended before ``start``, in the order in which they were added."""
        return [self._bars[number] for number in self._log.since(start) if number in self._bars]

    def add(self, bar: Bar) -> int:
        """Adds a bar, and returns its number."""
        number = self._log.add(_as_period(BAR, bar))
        self._bars[number] = bar
        return number

    def put(self, number: int | None, bar: Bar) -> int:
        """Replaces the bar with this number, or adds ``bar`` if it has no number yet. Returns its number."""
        if number is None:
            return self.add(bar)

        if bar != self._bars[number]:
            self._bars[number] = bar
            self._log.replace(number, _as_period(BAR, bar))
        return number

    def end(self, number: int, time: float) -> None:
        """Ends an ongoing bar at ``time``."""
        self.put(number, self._bars[number]._replace(end=time, lasts=False))

    def withdraw(self, number: int) -> None:
        """Removes a bar that has ended, for example because it was merged into another bar."""
        bar = self._bars.pop(number)
        self._log.replace(number, _as_period(WITHDRAWN, bar))


def _as_period(kind: str, bar: Bar) -> Period:
    end = None if bar.lasts else bar.end
    # ``js/run/past.js`` reads the details in this order.
    details = bar.style, bar.term, bar.labels, bar.members, bar.colour, bar.leader, bar.is_partly_healed, bar.sides
    name = bar.name if bar.style in (DOWN, FAULT) else ""
    return Period(kind, bar.subject, bar.start, end, (*details, bar.value_label, bar.name_label, name, bar.place_label))
