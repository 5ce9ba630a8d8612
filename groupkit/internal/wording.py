"""Helpers for English text: lists of names, and counts with a singular or plural noun.

Error messages and recorded text use these functions too, so their results must not change.
"""

from collections.abc import Iterable


def listed(parts: Iterable[str]) -> str:
    """Joins one or more ``parts`` as in "a, b and c"."""
    *others, last = parts
    return f"{', '.join(others)} and {last}" if others else last


def counted(count: int, noun: str, digits: str = "") -> str:
    """Returns a count with its noun, such as ``1 entry`` or ``2 entries``. ``digits`` is the number's format spec."""
    if count == 1:
        return f"{count} {noun}"
    takes_ies = noun.endswith("y") and not noun.endswith(("ay", "ey", "oy"))
    plural = noun[:-1] + "ies" if takes_ies else noun + "s"
    return f"{count:{digits}} {plural}"
