"""Checks of single values in a timeline file."""

from __future__ import annotations

import math
import re
from collections.abc import Callable
from typing import Any

from groupkit.plain import Stamp, cut, decode, packed

Check = Callable[[Any], Any]
MOST = 2**53  # up to here JavaScript, which plays pages, has exact whole numbers
LONGEST = 1e12  # virtual seconds


def wrong(value: Any, what: str) -> ValueError:
    """The error for a value that is not ``what``."""
    return ValueError(f"{cut(repr(value), 60)} is not {what}")


def whole(value: Any) -> int:
    """An index, a term, a count."""
    if type(value) is int and 0 <= value <= MOST:
        return value
    raise wrong(value, "a whole number from 0 to 2**53")


def flag(value: Any) -> bool:
    if value is True or value is False:
        return value
    raise wrong(value, "true or false")


def text(value: Any) -> str:
    if type(value) is str:
        return value
    raise wrong(value, "text")


def role(value: Any) -> str:
    """The role of a user's node. Files up to 0.3.0 have the ``repr`` of a member of a ``StrEnum``."""
    member = type(value) is dict and re.fullmatch(r"<[\w.]+: '(.*)'>", str(value.get("shown")))
    return member[1] if member else text(value)


def reason(value: Any) -> Any:
    """Why something happened: a code and plain values; text in files of versions 1 and 2."""
    if type(value) is str:
        return value
    if type(value) is list and value and type(value[0]) is str and value[0].isidentifier():
        return tuple([plain(one) for one in value])
    raise wrong(value, "a reason: a code and plain values")


def optional_reason(value: Any) -> Any:
    """A reason, or () for none."""
    return () if value == [] else reason(value)


def plain(value: Any) -> Any:
    """Text or a number."""
    if value is None or type(value) in (str, int, bool) or (type(value) is float and math.isfinite(value)):
        return value
    raise wrong(value, "text or a number")


def name(value: Any) -> str:
    """The name of a peer."""
    if type(value) is str and 0 < len(value) <= 40 and value.isprintable():
        return value
    raise wrong(value, "a peer's name, 1 to 40 printable characters")


def seconds(value: Any) -> float:
    if (type(value) is float or type(value) is int) and 0 <= value <= LONGEST:
        return value
    raise wrong(value, "a number of seconds from 0 to 1e12")


def rate(value: Any) -> float:
    if seconds(value) > 0:
        return value  # type: ignore[no-any-return]
    raise wrong(value, "a rate above 0")


def number(value: Any) -> int:
    """A term or an index of a user's protocol, which may begin at -1."""
    if type(value) is int and abs(value) <= MOST:
        return value
    raise wrong(value, "a whole number from -2**53 to 2**53")


def integer(value: Any) -> int:
    """A seed, which may be below 0, or what a message has for "none"."""
    if type(value) is int:
        return value
    raise wrong(value, "a whole number")


def pace(value: Any) -> float:
    """The only number of a row that may be infinite."""
    return math.inf if value == {"float": "inf"} else seconds(value)


def term(value: Any) -> int:
    """The term of a log entry: under bonded quorum also whose term it is."""
    if type(value) is not dict:
        return whole(value)
    if list(value) != ["term"] or type(value["term"]) is not list or len(value["term"]) != 2:
        raise wrong(value, "a term")
    number, leader = value["term"]
    return Stamp(whole(number), name(leader))


def optional(check: Check) -> Check:
    """null, or what ``check`` takes."""
    return lambda value: None if value is None else check(value)


def one_of(*known: str) -> Check:
    """One of these texts."""

    def checked(value: Any) -> str:
        if type(value) is str and value in known:
            return value
        raise wrong(value, f"one of {', '.join(known)}")

    return checked


def listed(value: Any) -> list[Any]:
    if type(value) is list:
        return value
    raise wrong(value, "a list")


def several(check: Check, least: int = 0) -> Check:
    """A tuple of any length."""

    def checked(value: Any) -> tuple[Any, ...]:
        if len(listed(value)) < least:
            raise wrong(value, f"a list of at least {least}")
        return tuple([check(one) for one in value])

    return checked


def fields(*checks: Check, least: int | None = None) -> Check:
    """A tuple with one value for each check. The last ones may be missing, down to ``least``."""
    most = len(checks)
    fewest = most if least is None else least

    def checked(value: Any) -> tuple[Any, ...]:
        if not fewest <= len(listed(value)) <= most:
            raise wrong(value, f"a list of {most if fewest == most else f'{fewest} to {most}'} values")
        return tuple([check(one) for check, one in zip(checks, value)])

    return checked


def names_as_list(value: Any) -> list[str]:
    if type(value) is dict and list(value) == ["list"]:
        return [name(one) for one in listed(value["list"])]
    raise wrong(value, "a list of names")


identity = optional(fields(text, whole))


def entries(value: Any) -> tuple[Any, ...]:
    """Log entries: term, command, identity."""
    found = []
    for entry in listed(value):
        if type(entry) is not list or len(entry) != 3:
            raise wrong(entry, "a log entry: term, command, identity")
        found.append((term(entry[0]), packed(decode(entry[1])), identity(entry[2])))
    return tuple(found)


def carried(value: Any) -> Any:
    """What an append carried: the indexes of its entries, or the entries themselves."""
    if type(value) is dict and list(value) == ["range"]:
        return range(*fields(whole, whole)(value["range"]))
    return entries(value)


def commands(value: Any) -> tuple[Any, ...]:
    """Commands as they were handed in."""
    return tuple([packed(decode(one)) for one in listed(value)])


names = several(name)
range_of_seconds = fields(seconds, seconds)
