"""Formats the names and values in the *State* tab. The values are copies; see ``copies.py``."""

from __future__ import annotations

import heapq
import sys
from collections.abc import Iterable, Sequence
from typing import Any, Final

from groupkit.plain import cut, short_repr
from groupkit.timeline.command_labels import field_text, shorten_unlike
from groupkit_widgets.dashboard.states.copies import MISSING, Record

Path = tuple[Any, ...]  # The keys that lead from a state to one of its values.

MAX_KEY_LENGTH: Final = 40


def path_text(path: Path) -> str:
    """Returns the name of a row, such as "book.status"."""
    return ".".join(text_of(key, MAX_KEY_LENGTH) for key in path)


def distinct_texts(values: Sequence[Any], most: int) -> list[str]:
    """Returns a different text for each of these different values, of about ``most`` characters at most."""
    texts = [text_of(value, most) for value in values]
    for text in set(texts):
        alike = [position for position, other in enumerate(texts) if other == text]
        if len(alike) > 1:
            for position, closer in zip(alike, _closer_texts([values[position] for position in alike], most)):
                texts[position] = closer
    return [text if texts.count(text) == 1 else f"{text} (variant {number})" for number, text in enumerate(texts, 1)]


def _closer_texts(values: Sequence[Any], most: int) -> list[str]:
    """Returns texts that show where these values differ, because their usual texts are the same."""
    if all(isinstance(value, frozenset) for value in values):
        common = frozenset.intersection(*values)
        return [f"{len(common):,} shared + {text_of(value - common, most)}" for value in values]
    if all(isinstance(value, list) for value in values):
        for index, items in enumerate(zip(*values)):
            if items.count(items[0]) < len(items):
                variants = distinct(items)
                texts = distinct_texts(variants, most)
                return [f"{len(values[0]):,} items, [{index}] = {texts[variants.index(item)]}" for item in items]
    texts = [short_repr(value, sys.maxsize) for value in values]
    return [shorten_unlike(text, texts, most) for text in texts]


def distinct(values: Iterable[Any]) -> list[Any]:
    """Returns the values without repetitions. They need not be hashable."""
    found: list[Any] = []
    for value in values:
        if value not in found:
            found.append(value)
    return found


def text_of(value: Any, most: int) -> str:
    """Returns a value in about ``most`` characters at most. A list shows its end and its length."""
    if value is MISSING:
        return "–"
    if isinstance(value, list | frozenset) and value:
        return f"{_inner_text(value, most)} ({len(value):,})"
    return _inner_text(value, most)


def _inner_text(value: Any, most: int) -> str:
    room = most - 2  # inside brackets
    if room <= 0:
        return "…"
    if isinstance(value, list):
        return f"[{', '.join(reversed(_fitting((_inner_text(item, room) for item in reversed(value)), room)))}]"
    if isinstance(value, tuple):
        return f"({', '.join(_fitting((_inner_text(item, room) for item in value), room))})"
    if isinstance(value, frozenset):
        return f"{{{', '.join(_fitting((_inner_text(item, room) for item in _smallest(value, room)), room))}}}"
    if isinstance(value, Record):
        return f"{value.name}({', '.join(_fitting((_inner_text(item, room) for item in value.values()), room))})"
    if isinstance(value, dict):
        items = (f"{_inner_text(key, room)}: {_inner_text(item, room)}" for key, item in value.items())
        return f"{{{', '.join(_fitting(items, room))}}}"
    if value is None or isinstance(value, float):  # Cutting a float could remove its exponent.
        return str(value)
    return cut(field_text(value), most)


def _smallest(elements: frozenset[Any], count: int) -> list[Any]:
    is_ordered = set(map(type, elements)) in ({int}, {str})
    return heapq.nsmallest(count, elements, key=None if is_ordered else short_repr)


def _fitting(texts: Iterable[str], room: int) -> list[str]:
    """Returns the first text and the following ones that fit, and then "…" if there are more."""
    kept: list[str] = []
    for text in texts:
        if kept and len(text) > room:
            return [*kept, "…"]
        kept.append(text)
        room -= len(text) + len(", ")
    return kept
