"""Parses dates, with or without a time of day, in the forms that people type and that spreadsheets save.

``strptime`` is not used, because its names of months depend on the locale.
"""

from __future__ import annotations

import re
from datetime import datetime
from typing import Final, NamedTuple

MONTHS: Final = (
    "january", "february", "march", "april", "may", "june",
    "july", "august", "september", "october", "november", "december",
)  # fmt: skip
_DAY, _MONTH = r"(?P<day>\d\d?)(?:\.|st|nd|rd|th)?", r"(?P<month>[a-z]{3,9})\.?"
_CLOCK = r"(?P<hour>\d\d?)(?P<rest>:.*?)(?:\s*(?P<half>[ap])\.?m\.?)?"
_TIME = rf"(?:,?\s+{_CLOCK})?"
WITH_MONTH_NAME: Final = [
    re.compile(pattern, re.IGNORECASE)
    for pattern in (
        rf"{_DAY}[\s/-]+{_MONTH},?[\s/-]+(?P<year>\d{{4}}|\d\d){_TIME}",
        rf"{_MONTH}[\s/-]+{_DAY},?[\s/-]+(?P<year>\d{{4}}|\d\d){_TIME}",
        rf"{_DAY}/{_MONTH}/(?P<year>\d{{4}}):{_CLOCK}",  # the logs of web servers
    )
]
WEEKDAY: Final = re.compile(r"\A(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*\.?,?\s+", re.IGNORECASE)
# C's ``ctime`` and the ``date`` command write the year after the time and its zone: Wed Mar 24 10:00:01 CET 2027.
YEAR_AFTER_TIME: Final = re.compile(
    r"\A(?P<day>(?:[a-z]{3} +){1,2}\d\d?) (?P<time>\d\d?:.*) (?P<year>\d{4})\Z", re.IGNORECASE
)
YEAR_FIRST: Final = re.compile(rf"(?P<year>\d{{4}})[-/.](?P<month>\d\d?)[-/.](?P<day>\d\d?){_TIME}", re.IGNORECASE)
YEAR_LAST: Final = re.compile(
    rf"(?P<date>(?P<first>\d\d?)(?P<mark>[-/.]) ?(?P<second>\d\d?)(?P=mark) ?(?P<year>\d{{4}}|\d\d)){_TIME}",
    re.IGNORECASE,
)
FIRST_SHORT_YEAR: Final = 1969  # Years with two digits are from 1969 to 2068, as for ``strptime``.


class Readings(NamedTuple):
    """The two meanings of a date such as 3/4/2027 9:00. One of them is None if there is no such date."""

    month_first: datetime | None
    day_first: datetime | None
    written: str  # the date without its time
    year: str  # as it was written


def with_year_before_time(text: str) -> str:
    """Rewrites a date such as "Mar 24 10:00:01 CET 2027" so that it ends with its time and zone, as others do."""
    return YEAR_AFTER_TIME.sub(r"\g<day> \g<year> \g<time>", text)


def parse_date(text: str) -> tuple[datetime | None, str]:
    """Returns a date that begins with its year or names its month, or None if the text is not one.

    The second value is the year as it was written. It may be "" unless the year has two digits.
    """
    patterns = (YEAR_FIRST, *WITH_MONTH_NAME)
    date = next(filter(None, (pattern.fullmatch(text) for pattern in patterns)), None)
    if date is None:
        return _from_iso_format(text), ""
    if _lacks_century_and_time(date):
        return None, ""
    named = (number for number, name in enumerate(MONTHS, 1) if name.startswith(date["month"].lower()))
    month = int(date["month"]) if date["month"].isdigit() else next(named, 0)
    return _with_time(date, _full_year(date["year"]), month, int(date["day"])), date["year"]


def parse_year_last(text: str) -> Readings | None:
    """Returns the meanings of a date such as 3/24/2027 or 24.03.27 9:00, or None. With dots, the day comes first."""
    date = YEAR_LAST.fullmatch(text)
    if date is None or _lacks_century_and_time(date):
        return None
    year = _full_year(date["year"])
    first, second = int(date["first"]), int(date["second"])
    month_first = None if date["mark"] == "." else _with_time(date, year, month=first, day=second)
    day_first = _with_time(date, year, month=second, day=first)
    return Readings(month_first, day_first, date["date"], date["year"]) if month_first or day_first else None


def _lacks_century_and_time(date: re.Match[str]) -> bool:
    """Whether the text may not be a whole date: 9.05.01 could be a time of day, and 4 Mar 10 could end with an hour."""
    return len(date["year"]) == 2 and not date["hour"]


def _full_year(digits: str) -> int:
    year = int(digits)
    return FIRST_SHORT_YEAR + (year - FIRST_SHORT_YEAR) % 100 if len(digits) == 2 else year


def _with_time(match: re.Match[str], year: int, month: int, day: int) -> datetime | None:
    """Combines a date with the time of day in ``match``. Returns None if either of them does not exist."""
    hour = int(match["hour"] or 0)
    if match["half"]:
        if hour > 12:
            return None
        hour = hour_of_day(hour, match["half"])
    return _from_iso_format(f"{year:04}-{month:02}-{day:02} {hour:02}{match['rest'] or ':00'}")


def _from_iso_format(text: str) -> datetime | None:
    try:
        return datetime.fromisoformat(text.replace(" UTC", "Z").replace("/", "-"))
    except ValueError:
        return None


def hour_of_day(hour: int, half: str) -> int:
    """Converts an hour of a 12-hour clock to one from 0 to 23. ``half`` is the first letter of AM or PM."""
    return hour % 12 + (12 if half.lower() == "p" else 0)


class DateOrder:
    """Decides whether the day or the month comes first in the dates of one file. Any of its dates can decide."""

    def __init__(self) -> None:
        # Each of these describes the first date of its kind, for error messages.
        self._day_first = self._month_first = self._ambiguous = ""
        self._short_years: dict[str, str] = {}  # by year

        self._dates: set[tuple[int, int, int]] = set()  # the dates that are valid in both orders
        self._written = ""

    def add(self, readings: Readings, description: str) -> None:
        """Notes a date. ``description`` has its location and its text."""
        month_first, day_first, self._written, year = readings
        self.add_year(year, description)
        if month_first is None:
            self._day_first = self._day_first or description
        elif day_first is None:
            self._month_first = self._month_first or description
        else:
            self._dates.add((month_first.year, month_first.month, month_first.day))
            if month_first != day_first:
                self._ambiguous = self._ambiguous or description

    def add_year(self, year: str, description: str) -> None:
        """Notes the year of a date. If it has two digits, it could be the day instead, as in 27-Mar-24."""
        if len(year) == 2:
            self._short_years.setdefault(year, description)

    def check(self) -> None:
        """Raises ``ValueError`` if the dates contradict each other, or if their order in time is not certain."""
        if len(self._short_years) > 1:
            first, second, *_ = self._short_years.values()
            raise ValueError(
                f"{first}, and {second}, so the last number may be the year or the day: write years with four digits"
            )
        if self._day_first and self._month_first:
            raise ValueError(
                f"{self._day_first}, with the day first, but {self._month_first}, with the month first: write all "
                "dates in the same format"
            )
        if self.undecided_date and len(self._dates) > 1:
            raise ValueError(
                f"{self._ambiguous}, and no date in the history shows whether the day or the month comes first: write "
                "the dates like 2026-01-31"
            )

    @property
    def is_day_first(self) -> bool:
        """Whether a date has shown that the day comes first."""
        return bool(self._day_first)

    @property
    def undecided_date(self) -> str:
        """A date as it was written, if it is unknown whether the day comes first, and otherwise an empty string."""
        return self._written if self._ambiguous and not (self._day_first or self._month_first) else ""
