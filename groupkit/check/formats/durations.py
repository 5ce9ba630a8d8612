"""Reads the column ``duration``, which a table may have instead of ``end``, and converts it to the unit of ``start``.

Logs often have a start in seconds and a duration in milliseconds. A wrong unit would change which calls overlap, and
thus the verdict, so a unit is never assumed.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from decimal import Decimal
from typing import Final, NamedTuple

from groupkit.check.formats.times import (
    EXACT_ARITHMETIC,
    MAX_TIME_LENGTH,
    NUMBER,
    SECONDS_PER_UNIT,
    Time,
    Times,
    not_a_time,
    seconds_of_clock,
    split_fraction,
)

OTHER_SPELLINGS: Final = {
    "ns": "nsec nanos nanosecond nanoseconds",
    "us": "usec micros microsecond microseconds",
    "ms": "msec millis millisecond milliseconds",
    "s": "secs second seconds",
    "min": "mins minute minutes",
    "h": "hour hours",
}
UNITS: Final = {  # the name of a unit -> its seconds
    name: Decimal(seconds)
    for unit, seconds in SECONDS_PER_UNIT.items()
    for name in (unit, *OTHER_SPELLINGS.get(unit, "").split())
}
_UNIT = "|".join(UNITS)
# The name of a time column, such as duration, duration (ms), duration_ms or duration in ms.
# In brackets, any text is a unit, such as ticks.
DURATION_COLUMN: Final = re.compile(
    r"(?P<name>start|end|duration)"
    rf"(?: ?[(\[] *(?P<bracketed>[^()\[\]]{{1,30}}?) *[)\]]|[ _](?:in[ _])?(?P<unit>{_UNIT}))?"
)
AMOUNT: Final = re.compile(rf"(?P<number>{NUMBER.pattern})\s*(?P<unit>{_UNIT})?")


class Units(NamedTuple):
    """The units that the header states. A unit that it does not state is an empty string."""

    start: str
    duration: str


def read_duration(text: str, name: str, units: Units, times: Times) -> Decimal:
    """Returns a duration in the unit of its row's start, which ``times`` has read. ``name`` is its location."""
    amount, own_unit = _amount_and_unit(text, name, times)
    unit = own_unit or units.duration
    start_unit = _start_unit(units, times)
    description = f"{name} is {text!r}"
    if amount < 0:
        raise ValueError(f"{description}, which is negative: leave it empty if the call never returned")
    if not amount or (unit and unit == start_unit):
        return amount
    if not unit:
        example = "duration (ms)" if start_unit else "start (s) and duration (ms)"
        raise ValueError(
            f"{description}, and its unit could differ from that of start: state it in the header, as in {example}"
        )
    if not start_unit:
        raise ValueError(
            f"{description}, in {unit}, but start has no unit: state it in the header, as in start (s) or start (ms)"
        )
    if unit not in UNITS or start_unit not in UNITS:
        raise ValueError(
            f"{description}, in {unit}, which cannot be added to a start in {start_unit}: use the units ns, us, ms, s, "
            "min or h"
        )
    return EXACT_ARITHMETIC.divide(EXACT_ARITHMETIC.multiply(amount, UNITS[unit]), UNITS[start_unit])


def may_have_rounded_starts(spans: Iterable[tuple[Time, Time | None]], units: Units, times: Times) -> bool:
    """Whether all starts are whole seconds, but some duration is not. ``spans`` holds each call's start and end."""
    seconds_per_unit = UNITS.get(_start_unit(units, times))
    if seconds_per_unit is None:  # for example, ticks
        return False

    def is_whole_second(time: Time) -> bool:
        seconds = EXACT_ARITHMETIC.multiply(time, seconds_per_unit)
        return seconds == int(seconds)

    has_finer_duration = False
    for start, end in spans:
        if not is_whole_second(start):
            return False
        if end is not None and not is_whole_second(end):
            has_finer_duration = True
    return has_finer_duration


def _start_unit(units: Units, times: Times) -> str:
    return "s" if times.are_seconds else units.start


def _amount_and_unit(text: str, name: str, times: Times) -> tuple[Decimal, str]:
    """Parses a cell. The unit is "" if the cell is only a number."""
    if len(text) <= MAX_TIME_LENGTH:
        if match := AMOUNT.fullmatch(text):
            return times.number(match["number"], text, name), match["unit"] or ""
        whole, fraction = split_fraction(text)
        if (seconds := seconds_of_clock(whole)) is not None:
            return EXACT_ARITHMETIC.add(seconds, fraction), "s"
    raise not_a_time(text, name, "a number with a unit such as 5 ms, or hours, minutes and seconds such as 0:00:01.5")
