"""Parses EDN, Clojure's data format, and some extensions that Clojure prints: ratios, ``##Inf`` and ``#object[...]``.

Keywords, symbols and characters become strings. Lists, vectors and sets become Python lists, and the items of a set are
sorted. A collection that is used as a map key becomes a tuple. Tags are dropped, leaving only the tagged value.

We use our own parser because the edn_format library was slower, and rejects unknown tags.
"""

from __future__ import annotations

import json
import math
import re
from collections import Counter
from collections.abc import Iterator
from decimal import Decimal
from fractions import Fraction
from typing import Any, Final

from groupkit.check.formats.text import MAX_DEPTH, TOO_DEEP, TOO_LONG
from groupkit.history.short_text import brief_repr

TOKEN: Final = re.compile(
    r"""
    (?: [\s,]++ | ;.*+ )*+                      # blanks and comments
    (?: (?P<word> (?:\#[\#']|[^\s,;"()\[\]{}\\\#]) [^\s,;"()\[\]{}\\]*+ )
      | (?P<open> \#?\{ | \[ | \( )
      | (?P<close> [}\])] )
      | (?P<text> \#?"(?:[^"\\]++|\\.)*+" )
      | (?P<discard> \#_ )
      | (?P<tag> \#[\w:][^\s,;"()\[\]{}\\]*+ )  # such as #jepsen.history.Op{...}
      | (?P<character> \\ (?:\w++|\S) )
      | (?P<end> \Z )
      | (?P<other> .{1,20} ) )
    """,
    re.VERBOSE,
)
NUMBER: Final = re.compile(
    r"[+-]?(?:(?P<whole>\d++N?)|(?P<ratio>\d++/[1-9]\d*+)|(?:\d++\.?\d*+|\.\d++)(?:[eE][+-]?\d{1,9})?M?)", re.ASCII
)
WORDS: Final = {
    "nil": None, "null": None, "true": True, "false": False, "##Inf": math.inf, "##-Inf": -math.inf, "##NaN": math.nan,
}  # fmt: skip
CHARACTERS: Final = {"newline": "\n", "return": "\r", "space": " ", "tab": "\t", "formfeed": "\f", "backspace": "\b"}
CLOSED_BY: Final = {"(": ")", "[": "]", "{": "}", "#{": "}"}
Token = re.Match[str]


def items(text: str) -> Iterator[tuple[int, Any]]:
    """Yields (line number, value) for each value in the text. A top-level list or vector is yielded item by item."""
    parser = EdnParser(text)
    while (token := parser.token(0)).lastgroup != "end":
        for first in parser.inside(token, 0) if token["open"] in ("(", "[") else [token]:
            yield parser.line(first), parser.value(first, 0)


def first_value(text: str, line: int = 1) -> tuple[Any, str]:
    """Returns the value with which a text begins, and the rest of the text."""
    parser = EdnParser(text, line)
    return parser.value(parser.token(0), 0), text[parser.place :]


class EdnParser:
    """A recursive descent parser for EDN. ``line`` is the line of the file on which ``text`` begins."""

    def __init__(self, text: str, line: int = 1) -> None:
        self.place = 0  # the index in the text after the last token
        self._text = text
        self._tokens = TOKEN.finditer(text)
        self._counted, self._line = 0, line  # an index in the text, and the number of its line

    def line(self, token: Token) -> int:
        """Returns the line number of a token. For speed, it counts lines from the token of the previous call."""
        place = token.start(token.lastgroup or 0)
        # The token may lie after ``_counted`` or before it. One of the two ranges is empty.
        self._line += self._text.count("\n", self._counted, place) - self._text.count("\n", place, self._counted)
        self._counted = place
        return self._line

    def token(self, depth: int) -> Token:
        """Returns the next token, skipping tags and discarded values (``#_ value``). ``depth`` is its nesting level."""
        tag = None
        while True:
            token = next(self._tokens)
            kind, self.place = token.lastgroup, token.end()
            if depth > MAX_DEPTH + 1:  # the limit is for a value, and the map {:type :ok, :value ...} adds a level
                raise self._error(token, TOO_DEEP)
            if kind == "discard":
                self.value(self.token(depth + 1), depth + 1)
            elif kind == "tag":
                tag = token
            elif tag and kind in ("close", "end"):
                raise self._error(tag, f"the tag {brief_repr(tag['tag'])} has no value")
            else:
                return token

    def inside(self, opening: Token, depth: int) -> Iterator[Token]:
        """Yields the first token of each item in a collection. The caller must parse the item before continuing."""
        while (token := self.token(depth)).lastgroup != "close":
            if token.lastgroup == "end":
                raise self._error(opening, f"{opening['open']} is never closed; is the file complete?")
            yield token
        if token["close"] != CLOSED_BY[opening["open"]]:
            raise self._error(
                token, f"{token['close']} does not match the {opening['open']} on line {self.line(opening)}"
            )

    def value(self, token: Token, depth: int) -> Any:
        """Reads the value that begins with this token."""
        kind = token.lastgroup or ""
        parts = [self.value(first, depth + 1) for first in self.inside(token, depth + 1)] if kind == "open" else None
        try:
            return _simple(kind, token[kind]) if parts is None else _collection(token[kind], parts)
        except ValueError as error:
            raise self._error(token, str(error)) from None

    def _error(self, token: Token, problem: str) -> ValueError:
        return ValueError(f"line {self.line(token)}: {problem}")


def _simple(kind: str, text: str) -> Any:
    """Returns the value of a token that does not open a collection."""
    if kind == "word":
        return text[1:] if text[0] == ":" else _word(text)
    if kind == "text":
        if text[0] == "#" or "\\" not in text:  # a regular expression keeps its backslashes
            return text.removeprefix("#")[1:-1]
        try:
            return json.loads(text, strict=False)
        except ValueError:
            raise ValueError(
                f"{brief_repr(text)} contains an unknown escape sequence; for a literal backslash, write two "
                "backslashes"
            ) from None
    if kind == "character":
        name = text[1:]
        if len(name) == 1 or name in CHARACTERS:
            return CHARACTERS.get(name, name)
        if re.fullmatch("u[0-9a-fA-F]{4}", name):
            return chr(int(name[1:], 16))
    if kind == "close":
        raise ValueError(f"{text} has no matching opening bracket")
    if kind == "end" or text[0] == '"':
        raise ValueError(f"{'a quote is never closed' if text else 'a value is missing'}; is the file complete?")
    raise ValueError(f"{brief_repr(text)} cannot be read")


def _word(text: str) -> Any:
    """Returns the value of a word: a number, a constant such as ``nil``, or the text of a symbol."""
    number = NUMBER.fullmatch(text)
    if number is None:
        return WORDS.get(text, text)
    try:
        if number["whole"]:
            return int(text.removesuffix("N"))
        if number["ratio"]:
            return Fraction(text)
        return Decimal(text[:-1]) if text[-1] == "M" else float(text)
    except ValueError:
        raise ValueError(TOO_LONG) from None


def _collection(bracket: str, parts: list[Any]) -> Any:
    if bracket == "#{":  # a set: sort integers by value and the rest by ``repr``, since mixed types are not comparable
        return sorted(parts, key=lambda part: (0, part) if type(part) is int else (1, repr(_hashable(part))))
    if bracket != "{":
        return parts
    if len(parts) % 2:
        raise ValueError(f"a map has a key without a value: {brief_repr(parts)}")
    return as_dict(list(zip(map(_hashable, parts[::2]), parts[1::2])))


def as_dict(pairs: list[tuple[Any, Any]]) -> dict[Any, Any]:
    """Returns the pairs as a dict. Raises ``ValueError`` for a duplicate key, because a value would be lost."""
    mapping = dict(pairs)
    if len(mapping) < len(pairs):
        [(twice, _)] = Counter(key for key, _ in pairs).most_common(1)
        raise ValueError(f"the key {brief_repr(twice)} appears twice in the same map; remove one of them")
    return mapping


def _hashable(value: Any) -> Any:
    if isinstance(value, dict):
        return tuple(sorted([(key, _hashable(part)) for key, part in value.items()], key=repr))
    return tuple(map(_hashable, value)) if isinstance(value, list) else value
