"""Parses the times in a history, which can be numbers, dates or times of day.

Times are kept as exact integers or decimals until they have been sorted. A *mark* is a point or a comma in a number. It
may be either a decimal mark or a thousands separator.
"""

from __future__ import annotations

import math
import re
from collections.abc import Iterable
from contextlib import suppress
from datetime import UTC, datetime
from decimal import Context, Decimal
from itertools import pairwise
from typing import Any, Final

from groupkit.history.short_text import brief_repr

Time = int | Decimal
NUMBER: Final = re.compile(r"[+-]?(?:\d++[.,]?\d*+|[.,]\d++)(?:[eE][+-]?\d{1,2})?")
TIME_OF_DAY: Final = re.compile(r"(?:(?P<days>\d+) days?,? )?(\d+):([0-5]\d):([0-5]\d)")
FRACTION: Final = re.compile(r"(?<=:\d\d)[.,](?P<digits>\d+)")
MAYBE_THOUSANDS: Final = re.compile(r"[+-]?[1-9]\d{0,2}(?:[.,]\d{3})+")
MONTHS: Final = (
    "january", "february", "march", "april", "may", "june",
    "july", "august", "september", "october", "november", "december",
)  # fmt: skip
_DAY, _MONTH = r"(?P<day>\d\d?)(?:\.|st|nd|rd|th)?", r"(?P<month>[a-z]{3,9})\.?"
_YEAR_AND_TIME = r"(?P<year>\d{4})(?:,?\s+(?P<hour>\d\d?)(?P<rest>:.*?)(?:\s*(?P<half>[ap])m)?)?"
DATES_WITH_MONTH_NAME: Final = [
    re.compile(rf"{first}[\s/-]+{second},?[\s/-]+{_YEAR_AND_TIME}", re.IGNORECASE)
    for first, second in ((_DAY, _MONTH), (_MONTH, _DAY))
]
# A time has at most 60 characters, so 130 digits are enough for its seconds and its fraction. The default precision of
# 28 digits could round them.
EXACT_ARITHMETIC: Final = Context(prec=130)


class _Doubtful(Decimal):
    """A time such as 1.200, which would be a thousand times larger if its mark were a thousands separator."""

    __slots__ = ()


class Times:
    """Parses the times of one file, which must all be of the same kind.

    With ``decimal_comma=True``, ``1,500`` is accepted as 1.5 without further evidence that the comma is a decimal mark.
    """

    def __init__(self, decimal_comma: bool = False) -> None:
        self._decimal_comma = decimal_comma
        self._kinds: dict[str, Any] = {}  # each kind of time seen so far, such as "a number" -> an example
        self._decimal_marks: set[str] = set()  # the marks that were unambiguously used as a decimal mark
        self._doubtful: dict[str, str] = {}  # a mark that may separate thousands -> where it first occurred
        self._of_day: list[Time] = []

    def read(self, value: Any, name: str) -> Time:
        """Returns the time in seconds, or in the file's own unit. ``name`` is its location, for error messages."""
        parsed = ("a number", value) if type(value) is int and abs(value) < 1e60 else self._parse(str(value), name)
        if parsed is None:
            raise ValueError(
                f"{name} is {brief_repr(value)}: write a number such as 1.5, a date such as 2026-01-31 12:00:00, or a "
                "time such as 12:00:01.5"
            )
        kind, time = parsed
        self._kinds.setdefault(kind, value)
        if len(self._kinds) > 1:
            first_kind, example = next(iter(self._kinds.items()))
            raise ValueError(
                f"{name} is {value!r}, {kind}, but {example!r} is {first_kind}: write all times in the same format"
            )
        return time

    def _parse(self, text: str, name: str) -> tuple[str, Time] | None:
        """Returns the kind of a time and its value, or None if the text is not a time."""
        if len(text) > 60:
            return None
        if NUMBER.fullmatch(text):
            mark = "," if "," in text else "."
            if MAYBE_THOUSANDS.fullmatch(text):
                self._doubtful.setdefault(mark, f"{name} is {text!r}")
                return "a number", _Doubtful(text.replace(",", "."))
            if mark in text:
                self._decimal_marks.add(mark)
            return "a number", Decimal(text.replace(",", "."))
        decimals = FRACTION.search(text)  # parsed separately, because datetime would truncate nanoseconds
        whole, fraction = FRACTION.sub("", text, 1), Decimal(f"0.{decimals['digits'] if decimals else 0}")
        if clock := TIME_OF_DAY.fullmatch(whole):
            days, hours, minutes, seconds = map(int, clock.groups("0"))
            time = EXACT_ARITHMETIC.add(((days * 24 + hours) * 60 + minutes) * 60 + seconds, fraction)
            if clock["days"] is None:
                self._of_day.append(time)
            return "a time of day", time
        with suppress(ValueError):
            date = datetime.fromisoformat(_with_month_number(whole).replace(" UTC", "Z").replace("/", "-"))
            stamp = date.replace(tzinfo=date.tzinfo or UTC).timestamp()
            return f"a date {'with' if date.tzinfo else 'without'} a time zone", EXACT_ARITHMETIC.add(
                Decimal(stamp), fraction
            )
        return None

    def check(self) -> None:
        """Raises ``ValueError`` if the times are still ambiguous after all have been read."""
        for mark, where in self._doubtful.items():
            # "1.500" counts as 1.5, unless the file has numbers with both marks. "1,500" also needs evidence that
            # the comma is a decimal mark: a time such as "2,5", or ``decimal_comma``.
            mixed = len(self._decimal_marks | self._doubtful.keys()) > 1
            if mixed or (mark == "," and not self._decimal_marks and not self._decimal_comma):
                raise _may_be_thousands(mark, where)
        if any(later - earlier > 12 * 3600 for earlier, later in pairwise(sorted(self._of_day))):
            raise ValueError(
                "the times of day have a gap of more than 12 hours, so the history may cross midnight: add the dates"
            )

    @property
    def decimal_marks(self) -> set[str]:
        """The marks ("." or ",") that at least one time uses unambiguously as a decimal mark."""
        return self._decimal_marks

    def check_order(self, spans: Iterable[tuple[Time, Time | None]]) -> None:
        """Raises ``ValueError`` if a mark may be a thousands separator, and that would change the order of the calls.

        ``spans`` holds the start and the end of each call.
        """
        if self._decimal_marks or not self._doubtful:
            return
        readings: set[tuple[Time, Time]] = set()  # each time as (with a decimal mark, with a thousands separator)
        for start, end in spans:
            times = [start] if end is None else [start, end]
            others = [time * 1000 if isinstance(time, _Doubtful) else time for time in times]
            if others != sorted(others) or max(times) >= 1000:  # the marks cannot be thousands separators
                return
            readings.update(zip(times, others))
        for (time, other), (next_time, next_other) in pairwise(sorted(readings)):
            if time == next_time or other >= next_other:
                raise _may_be_thousands(*min(self._doubtful.items()))


def _with_month_number(text: str) -> str:
    """Rewrites a date such as "4 Mar 2026 9:30" or "March 4, 2026" in ISO format. Other text is returned unchanged.

    ``strptime`` is not used, because its names of months depend on the locale.
    """
    date = next(filter(None, (pattern.fullmatch(text) for pattern in DATES_WITH_MONTH_NAME)), None)
    if date is None:
        return text
    month = next((number for number, name in enumerate(MONTHS, 1) if name.startswith(date["month"].lower())), None)
    hour = int(date["hour"] or 0)
    if month is None or (date["half"] and hour > 12):
        return text
    if date["half"]:
        hour = hour % 12 + (12 if date["half"].lower() == "p" else 0)
    return f"{date['year']}-{month:02}-{int(date['day']):02} {hour:02}{date['rest'] or ':00'}"


def _may_be_thousands(mark: str, where: str) -> ValueError:
    return ValueError(f"{where}, where {mark!r} could be a thousands separator: write times like 1500 or 1.5")


def as_floats(times: Iterable[Time]) -> dict[Time, float]:
    """Maps each time to a float. Distinct times get distinct floats, even if they are nanosecond timestamps."""
    floats, last = {}, -math.inf
    for time in sorted(set(times)):
        floats[time] = last = max(float(time), math.nextafter(last, math.inf))
    return floats
