"""Formats values and times as short strings, for error messages, explanations and plots."""

from __future__ import annotations

import reprlib

_short = reprlib.Repr()
_short.maxstring = _short.maxother = 40
_short.maxlong = 24


class Formatted(str):
    """The text of a value, which ``brief_repr`` returns unchanged."""

    __slots__ = ()


def timestamp_text(time: object) -> str:
    """Formats a time with at most six decimal places."""
    return str(round(time, 6)) if isinstance(time, float) else truncated_str(time)


def brief_repr(value: object) -> str:
    """Returns an abbreviated repr of a value. Long strings are cut to 40 characters, and containers to a few items."""
    if type(value) is Formatted:
        return str(value)
    try:
        return _short.repr(value)
    except ValueError:  # an integer with too many digits for repr()
        return f"<{type(value).__name__}>"


def truncated_str(value: object) -> str:
    """Returns ``str(value)``, truncated to 40 characters."""
    text = str(value)
    return text if len(text) <= 40 else text[:37] + "..."
