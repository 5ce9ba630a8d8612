"""Rejects a table in which two keys, or two values of one key, differ only by typographic quotes, as in “v” and v.

Word processors and phones substitute these quotes for straight ones, but they may also be part of the data. If the
table spells the word consistently, either interpretation leads to the same verdict.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Hashable, Iterable, Iterator
from typing import Final

from groupkit.check.formats.cells import PUNCTUATION, value_of
from groupkit.check.formats.reading import intended_model
from groupkit.check.formats.thousands import TableRow
from groupkit.check.models import READS
from groupkit.history.short_text import brief_repr
from groupkit.history.values import hashable_key

QUOTE: Final = re.compile("[“”„‟‘’‚‛«»‹›]")
IN_QUOTES: Final = re.compile(rf"{QUOTE.pattern}(?P<text>.*){QUOTE.pattern}", re.DOTALL)


def check_quotes(rows: Callable[[], Iterable[TableRow]]) -> None:
    """Raises ``ValueError`` for the first such key or value. ``rows`` is called once per pass."""
    if not any(QUOTE.search(row.call_text) or QUOTE.search(row.result) for row in rows()):
        return
    first_spellings: dict[tuple[str, Hashable, str], tuple[str, str]] = {}  # -> the word, and its location
    for where, kind, key, word in _words(rows):
        quoted = IN_QUOTES.fullmatch(word)
        if quoted and (kind, key, word) in first_spellings:  # it also occurs in straight quotes, so it is intentional
            continue
        text = quoted["text"] if quoted else _without_straight_quotes(word)
        other, other_where = first_spellings.setdefault((kind, key, text), (word, where))
        if other != word and (quoted or IN_QUOTES.fullmatch(other)):
            raise ValueError(
                f"{where}: {brief_repr(word)} and {brief_repr(other)} ({other_where}) could be the same {kind} or two "
                f"different {kind}s: replace the typographic quotes with straight ones. If they are part of the "
                f"{kind}, put straight quotes around them"
            )


def _words(rows: Callable[[], Iterable[TableRow]]) -> Iterator[tuple[str, str, Hashable, str]]:
    """Yields (location, "key" or "value", the key that a value belongs to, spelling) for the built-in models' calls.

    The results of reads come last, because their meaning depends on all calls.
    """
    for row in rows():
        model = intended_model(row.call)
        words = row.arguments() or list(map(repr, row.call[1:]))
        if model == "key-value":
            yield row.where, "key", None, words.pop(0).strip(PUNCTUATION)
        if model is not None:
            yield from [(row.where, "value", _key(row), word) for word in words]
    for row in rows():
        if intended_model(row.call) is not None and row.call[0] in READS:
            yield row.where, "value", _key(row), row.result


def _key(row: TableRow) -> Hashable:
    return hashable_key(row.call[1]) if intended_model(row.call) == "key-value" else None


def _without_straight_quotes(word: str) -> str:
    return str(value_of(word)) if word.startswith(("'", '"')) else word
