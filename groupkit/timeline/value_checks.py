"""Validates individual values in a timeline file. ``schema.py`` says which check applies to which field.

A *check* is a function that takes a JSON value and returns the value to record. If the value is invalid, it raises a
``ValueError`` that shows the value and says what is allowed. ``optional``, ``one_of``, ``several`` and ``fields`` build
new checks.
"""

from __future__ import annotations

import math
import re
from collections.abc import Callable
from operator import call
from typing import Any

from groupkit.plain import Stamp, cut, decode, packed

Check = Callable[[Any], Any]
LARGEST_NUMBER = 2**53  # JavaScript, which plays exported runs, represents integers exactly up to this limit
LARGEST_USER_NUMBER = 2**63 - 1  # the limit of a DataFrame's integers; a user's term may be a time in nanoseconds
LONGEST_TIME = 1e12  # virtual seconds
LONGEST_DELAY = 1e300  # A page computes with latencies, which must not overflow.


def wrong(value: Any, expected: str) -> ValueError:
    """Returns the error for a value that is not what was ``expected``."""
    return ValueError(f"{cut(repr(value), 60)} is not {expected}")


def unchecked(value: Any) -> Any:
    """Accepts any value. This is for fields that are validated separately, or whose check depends on another field."""
    return value


def whole(value: Any) -> int:
    """Accepts a non-negative integer, such as an index, a term or a count."""
    if type(value) is int and 0 <= value <= LARGEST_NUMBER:
        return value
    raise wrong(value, "a whole number from 0 to 2**53")


def large_whole(value: Any) -> int:
    """Like ``whole``, for a number that the user has chosen, such as the term of a node."""
    if type(value) is int and 0 <= value <= LARGEST_USER_NUMBER:
        return value
    raise wrong(value, "a whole number from 0 to 2**63 - 1")


def flag(value: Any) -> bool:
    """Accepts true or false."""
    if value is True or value is False:
        return value
    raise wrong(value, "true or false")


def text(value: Any) -> str:
    """Accepts any string."""
    if type(value) is str:
        return value
    raise wrong(value, "text")


def role(value: Any) -> str:
    """Accepts the role of a user's node. Files up to 0.3.0 store a ``StrEnum`` member as its ``repr``."""
    member = type(value) is dict and re.fullmatch(r"<[\w.]+: '(.*)'>", str(value.get("shown")))
    return member[1] if member else text(value)


def reason(value: Any) -> Any:
    """Accepts a reason: a code followed by plain values, or a string as in format versions 1 and 2."""
    if type(value) is str:
        return value
    if type(value) is list and value and type(value[0]) is str and value[0].isidentifier():
        return tuple([plain(part) for part in value])
    raise wrong(value, "a reason: a code and plain values")


def optional_reason(value: Any) -> Any:
    """Accepts a reason, or an empty list if there is none."""
    return () if value == [] else reason(value)


def plain(value: Any) -> Any:
    """Accepts null, a string, a boolean or a finite number."""
    if value is None or type(value) in (str, int, bool) or (type(value) is float and math.isfinite(value)):
        return value
    raise wrong(value, "text or a number")


def name(value: Any) -> str:
    """Accepts the name of a peer."""
    if type(value) is str and 0 < len(value) <= 40 and value.isprintable():
        return value
    raise wrong(value, "a peer's name, 1 to 40 printable characters")


def seconds(value: Any) -> float:
    """Accepts a time or a duration."""
    if (type(value) is float or type(value) is int) and 0 <= value <= LONGEST_TIME:
        return value
    raise wrong(value, "a number of seconds from 0 to 1e12")


def delay(value: Any) -> float:
    """Like ``seconds``, but with a far higher limit, because a user may set a latency or a timeout that never ends."""
    if (type(value) is float or type(value) is int) and LONGEST_TIME < value <= LONGEST_DELAY:
        return value
    return seconds(value)


def rate(value: Any) -> float:
    """Accepts a positive factor, such as the rate of a clock."""
    if seconds(value) > 0:
        return value  # type: ignore[no-any-return]
    raise wrong(value, "a rate above 0")


def share(value: Any) -> float:
    """Accepts a fraction from 0 to 1."""
    if (type(value) is float or type(value) is int) and 0 <= value <= 1:
        return value
    raise wrong(value, "a share from 0 to 1")


def number(value: Any) -> int:
    """Accepts a term or an index in a user's protocol, which may be negative (some protocols start at -1)."""
    if type(value) is int and abs(value) <= LARGEST_USER_NUMBER:
        return value
    raise wrong(value, "a whole number from -(2**63 - 1) to 2**63 - 1")


def integer(value: Any) -> int:
    """Accepts any integer. A seed can be negative, and a message can use -1 for "none"."""
    if type(value) is int:
        return value
    raise wrong(value, "a whole number")


def pace(value: Any) -> float:
    """Accepts a pace (the speed of the simulation), which unlike the other numbers in a row may be infinite."""
    return math.inf if value == {"float": "inf"} else delay(value)


def term(value: Any) -> int:
    """Accepts the term of a log entry. Under bonded quorum, a term also includes the name of its leader."""
    if type(value) is not dict:
        return whole(value)
    if list(value) != ["term"] or type(value["term"]) is not list or len(value["term"]) != 2:
        raise wrong(value, "a term")
    number, leader = value["term"]
    return Stamp(whole(number), name(leader))


def optional(check: Check) -> Check:
    """Returns a check that accepts null, as well as anything that ``check`` accepts."""
    return lambda value: None if value is None else check(value)


def one_of(*allowed: str) -> Check:
    """Returns a check that accepts only the given strings."""

    def checked(value: Any) -> str:
        if type(value) is str and value in allowed:
            return value
        raise wrong(value, f"one of {', '.join(allowed)}")

    return checked


def listed(value: Any) -> list[Any]:
    """Accepts any list."""
    if type(value) is list:
        return value
    raise wrong(value, "a list")


def table(value: Any) -> dict[str, Any]:
    """Accepts any JSON object."""
    if type(value) is dict:
        return value
    raise wrong(value, "a table")


def several(check: Check, least: int = 0) -> Check:
    """Returns a check that accepts a list of at least ``least`` values, each of which passes ``check``."""

    def checked(value: Any) -> tuple[Any, ...]:
        if len(listed(value)) < least:
            raise wrong(value, f"a list of at least {least}")
        return tuple([check(element) for element in value])

    return checked


def fields(*checks: Check, least: int | None = None) -> Check:
    """Returns a check that accepts a list with one value for each of ``checks``.

    If you pass ``least``, trailing values may be omitted, provided that at least this many remain.
    """
    most = len(checks)
    fewest = most if least is None else least

    def checked(value: Any) -> tuple[Any, ...]:
        if type(value) is not list or not fewest <= len(value) <= most:
            listed(value)
            count = most if fewest == most else f"{fewest} to {most}"
            raise wrong(value, f"a list of {count} values")
        return tuple(map(call, checks, value))

    return checked


def names_as_list(value: Any) -> list[str]:
    """Accepts peer names that were recorded as a Python list. (A plain JSON array would represent a tuple.)"""
    if type(value) is dict and list(value) == ["list"]:
        return [name(peer) for peer in listed(value["list"])]
    raise wrong(value, "a list of names")


identity = optional(fields(text, whole))  # identifies a command by its origin and serial number


def command(value: Any) -> Any:
    """Accepts a command, and packs it if it is mutable."""
    return packed(decode(value))


def entries(value: Any, check_term: Check = term, check_command: Check = command) -> tuple[Any, ...]:
    """Accepts log entries, each a list of term, command and identity."""
    checked = []
    for entry in listed(value):
        if type(entry) is not list or len(entry) != 3:
            raise wrong(entry, "a log entry: term, command, identity")
        entry_term, entry_command, entry_identity = entry
        checked.append((check_term(entry_term), check_command(entry_command), identity(entry_identity)))
    return tuple(checked)


def node_entries(value: Any) -> tuple[Any, ...]:
    """Accepts the log entries of a user's node. Unlike Raft, a node records its commands without packing them."""
    return entries(value, large_whole, decode)


def carried(value: Any) -> Any:
    """Accepts the entries of an append message, given either in full or as a range of indexes."""
    if type(value) is dict and len(value) == 1 and "range" in value:
        return range(*_bounds(value["range"]))
    return entries(value)


def commands(value: Any) -> tuple[Any, ...]:
    """Accepts the commands that a client submitted."""
    return tuple(map(command, listed(value)))


_bounds = fields(whole, whole)
names = several(name)
range_of_seconds = fields(seconds, seconds)
latency = fields(delay, delay)
