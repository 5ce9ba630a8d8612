"""Shows where long values first differ, if a storm's report cuts them off before that point.

The excerpts are taken from text that has already been masked as a whole, because an excerpt may lack the name or the
key that identifies a secret.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from itertools import pairwise
from typing import Final, NamedTuple

from groupkit.internal.secrets import Secrets, is_secret, masked
from groupkit.plain.text import cut

CHARS_AROUND: Final = 45  # the maximum number of characters that are shown on each side of a difference
_TOKEN: Final = re.compile(r"""'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"|, |.""")  # a string, a separator or a character


class LongValue(NamedTuple):
    """A variable or an attribute, whose ``text`` is neither shortened nor masked."""

    name: str
    text: str
    length: int | None  # the number of items in a list or a tuple, and None for any other value


def first_differences(values: Iterable[LongValue], secrets: Secrets = frozenset()) -> Iterator[tuple[LongValue, str]]:
    """Yields each value with an excerpt, such as ``log[20:] = [(2, 'x')]``, that shows how it differs from another.

    Neighbours in sorted order are compared, so a log that merely lags behind cannot hide a conflict between two others.
    Values that differ only in their secrets count as equal.
    """
    alike: dict[str, list[LongValue]] = {}  # by the masked text
    for value in values:
        if not is_secret(value.name):
            alike.setdefault(masked(value.text, secrets), []).append(value)

    excerpts = []
    for pair in pairwise(sorted(alike)):
        position = _common_length(*pair)
        for text in pair:
            excerpts += [(value, _excerpt(value._replace(text=text), position)) for value in alike[text]]
    yield from dict.fromkeys(excerpts)


def _common_length(one: str, other: str) -> int:
    differing = (position for position, (ours, theirs) in enumerate(zip(one, other)) if ours != theirs)
    return next(differing, min(len(one), len(other)))


def _excerpt(value: LongValue, position: int) -> str:
    """Returns the part of ``value`` around the character at ``position``, with the index of its item if known."""
    name, text, length = value
    end = position + CHARS_AROUND
    earliest = max(0, position - CHARS_AROUND)

    # The text of an item can look like several items, for example if the item has its own ``repr``.
    starts = _item_starts(text)
    if len(starts) != length:
        return f"{name} = {'…' if earliest else ''}{cut(text[earliest:], end - earliest)}"

    index = max(0, sum(start <= position for start in starts) - 1)
    start = max(starts[index], earliest)
    opening = text[0] if start == starts[index] else f"{text[0]}…"
    return f"{name}[{index}:] = {opening}{cut(text[start:], end - start)}"


def _item_starts(text: str) -> list[int]:
    """Returns the position of each item in the text of a list or a tuple."""
    starts, depth = [1], 0
    for token in _TOKEN.finditer(text):
        if token[0] in ("(", "[", "{"):
            depth += 1
        elif token[0] in (")", "]", "}"):
            depth -= 1
        elif token[0] == ", " and depth == 1:
            starts.append(token.end())
    return starts
