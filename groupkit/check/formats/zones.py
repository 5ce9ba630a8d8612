"""Separates a time from the time zone that follows it, as in ``10:00:01 CET`` or ``10:00:01 +0000 UTC``.

Names from the time zone database, such as Europe/Berlin, are looked up. Abbreviations other than UTC are not, because
they are ambiguous: IST is used in India, Ireland and Israel. Times that are all in one zone can be compared without
knowing its offset.
"""

from __future__ import annotations

import re
from datetime import UTC, datetime, timedelta, timezone, tzinfo
from functools import cache
from typing import Final, NamedTuple
from zoneinfo import ZoneInfo, available_timezones

UTC_NAMES: Final = ("UTC", "GMT", "UT", "Z")
# The text before the zone ends with a time. 20270324:10:00 is excluded, because alone it would be read as hours.
_LOCAL = r"(?!\d{8,}:)(?P<local>.*?(?::\d\d(?:[+-]\d{4}|Z)?|\d\s*[ap]\.?m\.?))"
_OFFSET = r"(?:UTC|GMT)?(?P<sign>[+-])(?!\d{3}\b)(?P<hours>[01]?\d|2[0-3])(?::?(?P<minutes>[0-5]\d))?"
# For example CET, Europe/Berlin, Japan or Central European Time. Java puts it in square brackets.
# Go writes +04 for a zone without an abbreviation.
_NAME = r"(?![ap]m\b)(?:utc|gmt|z|(?-i:(?:[A-Z][a-z]+ )+Time|[A-Z][\w/+-]+)|[+-]\d{2,4})"
ABBREVIATION: Final = re.compile(r"[A-Z]{2,5}|.* Time")
_MONOTONIC = r" m=[+-][\d.]+"  # Go appends the reading of its monotonic clock.
WITH_ZONE: Final = re.compile(
    rf"{_LOCAL}(?:\s+{_OFFSET})?(?:(?:\s+\(?|\[)(?P<name>{_NAME})[)\]]?)?(?:{_MONOTONIC})?", re.IGNORECASE
)


class Zone(NamedTuple):
    """A time zone as it was written. ``Zone()`` means that the time has none."""

    name: str = ""  # for a fixed offset, a text such as "UTC+01:00"
    offset: tzinfo | None = None

    @property
    def is_only_name(self) -> bool:
        """Whether times in this zone cannot be compared with those in any other."""
        return bool(self.name) and self.offset is None

    @property
    def phrase(self) -> str:
        """Describes the zone of a time, for an error message."""
        return f"in the time zone {self.name}" if self.name else "without a time zone"


def split_zone(text: str) -> tuple[str, Zone]:
    """Returns the text of a date or a time of day without its zone, and that zone.

    An offset that follows the time without a space belongs to an ISO 8601 date, and is left in the text.
    """
    match = WITH_ZONE.fullmatch(text)
    if match is None:
        return text, Zone()
    name = match["name"] or ""
    offset: tzinfo
    if match["sign"]:
        distance = timedelta(hours=int(match["hours"]), minutes=int(match["minutes"] or 0))
        offset = timezone(-distance if match["sign"] == "-" else distance)
    elif name.upper() in UTC_NAMES:
        offset = UTC
    elif not name or ABBREVIATION.fullmatch(name):
        return match["local"], Zone(name)
    elif name in _zone_names():
        offset = ZoneInfo(name)
    else:
        return text, Zone()
    return match["local"], Zone(str(offset), offset)


@cache
def _zone_names() -> set[str]:
    return available_timezones()


def is_repeated_or_skipped(date: datetime, zone: Zone) -> bool:
    """Whether the zone's clocks show this local time twice or never, because they are changed."""
    return zone.offset is not None and zone.offset.utcoffset(date) != zone.offset.utcoffset(date.replace(fold=1))
