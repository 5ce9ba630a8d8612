"""Finds where two values differ, so that a report does not show two texts that look identical.

The short text of a value can hide a difference: it may be truncated before the difference, or show an object only as
``<Ticket object>``. ``first_difference`` therefore descends into both values until it reaches differing parts that are
short enough to display.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Mapping, Set
from typing import Any, Final, NamedTuple

from groupkit.plain.objects import attributes, readable_repr
from groupkit.plain.text import cut, short_repr

MAX_CHARS: Final = 80  # The maximum length of the text for one value.
CHARS_BEFORE: Final = 20  # For long strings, this many matching characters are shown before the first difference.
MISSING: Final = object()


class Contrast(NamedTuple):
    """The differing parts of two values, as text. ``path`` locates them in the values: ``[3].name`` or ``[120:]``."""

    path: str
    ours: str
    theirs: str


def looks_unclear(ours: str, theirs: str) -> bool:
    """Whether the texts of two different values are identical, or either shows an object without its contents."""
    return ours == theirs or " object>" in ours + theirs


def first_difference(ours: Any, theirs: Any, equal: Callable[[Any, Any], bool]) -> Contrast | None:
    """Returns the first parts of two values that are not ``equal``, or None if no text can show a difference."""
    try:
        contrast = _search(ours, theirs, equal)
    except Exception:  # Any method of a user's object may raise.
        return None
    return None if contrast.ours == contrast.theirs else contrast


def _search(ours: Any, theirs: Any, equal: Callable[[Any, Any], bool]) -> Contrast:
    path = ""
    entered: set[int] = set()  # A part may refer back to the object that holds it.
    while type(ours) is type(theirs) and not _can_be_shown(ours, theirs):
        if isinstance(ours, str | bytes):
            return _excerpts(path, ours, theirs)
        if isinstance(ours, Set):
            return Contrast(f"{path}, without the elements that both have,", _text(ours - theirs), _text(theirs - ours))

        entered.add(id(ours))
        our_parts, their_parts = _parts(ours), _parts(theirs)
        for step in {**our_parts, **their_parts}:
            our_part, their_part = our_parts.get(step, MISSING), their_parts.get(step, MISSING)
            if id(our_part) not in entered and not equal(our_part, their_part):
                path, ours, theirs = path + step, our_part, their_part
                break
        else:
            break
    return Contrast(path, _text(ours), _text(theirs))


def _can_be_shown(ours: Any, theirs: Any) -> bool:
    texts = _text(ours), _text(theirs)
    return max(map(len, texts)) < MAX_CHARS and not looks_unclear(*texts)


def _parts(value: Any) -> dict[str, Any]:
    """Returns the items or attributes of a value, keyed by the code that accesses them: ``[3]`` or ``.name``."""
    if isinstance(value, Mapping):
        return {f"[{readable_repr(key)}]": part for key, part in value.items()}
    if isinstance(value, list | tuple | deque):
        return {f"[{place}]": part for place, part in enumerate(value)}
    return {f".{name}": part for name, part in attributes(value).items()}


def _excerpts(path: str, ours: Any, theirs: Any) -> Contrast:
    """Returns excerpts of two long strings or ``bytes`` objects, starting shortly before their first difference."""
    different_places = (place for place, (one, other) in enumerate(zip(ours, theirs)) if one != other)
    equal_length = next(different_places, min(len(ours), len(theirs)))

    # Escape sequences make a ``repr`` longer than the string, so fewer matching characters may fit.
    start = max(0, equal_length - CHARS_BEFORE)
    while len(repr(ours[start:equal_length])) > MAX_CHARS // 2:
        start += 1

    if start:
        path += f"[{start}:]"
    return Contrast(path, short_repr(ours[start:], MAX_CHARS), short_repr(theirs[start:], MAX_CHARS))


def _text(value: Any) -> str:
    return "missing" if value is MISSING else cut(" ".join(readable_repr(value).splitlines()), MAX_CHARS)
