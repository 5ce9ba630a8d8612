"""Formats seconds as times of day and dates, for a history whose file has such times."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import date, timedelta, timezone
from typing import Final

from groupkit.history.operation import Operation
from groupkit.history.short_text import truncated_str

MICROSECONDS_PER_SECOND: Final = 1_000_000
DAY: Final = 86_400  # seconds
EPOCH: Final = date(1970, 1, 1)


@dataclass(frozen=True)
class Clock:
    """How to display the times of a history. With dates, they are seconds since 1970, and otherwise since midnight.

    Pickled results and figures refer to this class by name.
    """

    has_dates: bool = False
    utc_offset: timedelta | None = None  # that of the file's first time, if it has a time zone
    written_date: str = ""  # the file's only date, if it is unknown whether its day or its month comes first

    @property
    def offset(self) -> float:
        """The seconds by which the displayed times are ahead of UTC."""
        return self.utc_offset.total_seconds() if self.utc_offset else 0.0

    @property
    def zone(self) -> str:
        """The name of the time zone, such as "UTC+01:00", or "" if the file has none."""
        return "" if self.utc_offset is None else str(timezone(self.utc_offset))

    def date_of(self, time: float) -> str:
        """Returns a date such as "2027-03-24", or "" if there is none."""
        if not self.has_dates:
            return ""
        try:
            return self.written_date or (EPOCH + timedelta(days=(time + self.offset) // DAY)).isoformat()
        except OverflowError:  # An axis can extend beyond the year 9999.
            return ""

    def times_of_day(self, times: Iterable[float]) -> list[str]:
        """Returns the ``clock_texts`` of these times, without their dates."""
        return clock_texts((time + self.offset) % DAY if self.has_dates else time for time in times)

    def new_dates(self, times: Sequence[float]) -> list[str]:
        """Returns the date of each time, or "" where it is the same as that of the previous time."""
        dates = [self.date_of(time) for time in times]
        return ["" if day == previous else day for previous, day in zip(["", *dates], dates)]

    def texts(self, times: Sequence[float]) -> list[str]:
        """Returns texts such as "2027-03-24 9:58" and "10:02". A date is not repeated."""
        return [f"{day} {time}".lstrip() for day, time in zip(self.new_dates(times), self.times_of_day(times))]


def clock_texts(times: Iterable[float]) -> list[str]:
    """Returns texts such as "9:58" or "13:00:01.5". They have seconds and decimals only if one of them needs these."""
    texts = [_with_microseconds(time) for time in times]
    for suffix in (*"000000", ".", ":00"):
        if not all(text.endswith(suffix) for text in texts):
            break
        texts = [text.removesuffix(suffix) for text in texts]
    return texts


def _with_microseconds(time: float) -> str:
    seconds, microseconds = divmod(round(abs(time) * MICROSECONDS_PER_SECOND), MICROSECONDS_PER_SECOND)
    minutes, seconds = divmod(seconds, 60)
    hours, minutes = divmod(minutes, 60)
    sign = "-" if time < 0 else ""  # An axis can begin before midnight.
    return f"{sign}{hours}:{minutes:02}:{seconds:02}.{microseconds:06}"


def operation_text(operation: Operation, clock: Clock | None) -> str:
    """Returns the same text as ``str(operation)``, but with the times of ``clock`` if there is one."""
    if clock is None:
        return str(operation)
    if operation.ret is None:
        times = "called {}, never returned".format(*clock.texts([operation.call]))
    else:
        times = "called {}, returned {}".format(*clock.texts([operation.call, operation.ret]))
    return f"{truncated_str(operation.client)}: {operation.summary()} ({times})"
