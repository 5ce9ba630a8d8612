"""What the cells `call` and `result` of a table mean. Cells have no types, so a result is compared with the calls."""

from __future__ import annotations

import ast
import json
import re
import warnings
from collections import defaultdict
from collections.abc import Hashable
from contextlib import suppress
from dataclasses import dataclass, field
from enum import Enum
from typing import Any, Final

from groupkit.check.formats.reading import READS, call_name, model_for
from groupkit.check.formats.text import DEEPEST, TOO_DEEP, check_value
from groupkit.check.models import same, short_repr, token


class Outcome(Enum):
    """A result that is no value."""

    FAILED = "it did not happen"
    UNKNOWN = "it may have happened"


WORDS: Final = {"": None, "none": None, "nil": None, "null": None, "true": True, "false": False}
DONE: Final = ("ok", "okay", "done", "success", "succeeded", "ack", "yes", "true")
OUTCOMES: Final = {
    **dict.fromkeys(("fail", "failed", "failure", "rejected", "refused", "aborted"), Outcome.FAILED),
    **dict.fromkeys(("timeout", "timedout", "unknown", "info", "pending", "?"), Outcome.UNKNOWN),
}
UNCLEAR: Final = re.compile(
    r"error|exception|timed?out|^(?:ok|err|notfound|missing|nan|#?n/?a|#[a-z/0]+[!?]|\(nil\)|)$"
)
WORD: Final = re.compile(r"""(?:"(?:[^"\\]|\\.)*+"|'(?:[^'\\]|\\.)*+')(?!\S)|\S+""")
WHOLE: Final = re.compile(r"0|-?[1-9][0-9]{0,99}")
DECIMAL_COMMA: Final = re.compile(r"[+-]?[0-9]++,[0-9]++")
GROUPED: Final = re.compile(r"-?[1-9]\d{0,2}([.,'\s])\d{3}(?:\1\d{3})*(?:[.,]\d+)?")  # such as 1,200.5
PUNCTUATION: Final = ",:;=()"
Call = tuple[Any, ...]


def value_of(text: str) -> Any:
    """A number, truth value, text in quotes, list or dict, or else the text itself. An empty cell is None."""
    if text.lower() in WORDS:
        return WORDS[text.lower()]
    if WHOLE.fullmatch(text):
        return int(text)
    if DECIMAL_COMMA.fullmatch(text):
        return float(text.replace(",", "."))
    if text.isidentifier() or ("#" in text and text[-1] not in "\"')]}"):  # Python would read 1#a as 1
        return text
    if len(text) - len(text.lstrip("[({")) > DEEPEST:
        raise ValueError(TOO_DEEP)
    value = text
    for parse in (ast.literal_eval, json.loads) if text[0] in "[{" else (ast.literal_eval,):
        wrong = SyntaxError, ValueError, TypeError, OverflowError, RecursionError, MemoryError
        with suppress(*wrong), warnings.catch_warnings(action="ignore"):
            value = parse(text)
            break
    check_value(value)
    return value


def plain_word(text: str) -> str:
    """`:timed-out` and `Timed out` are `timedout`."""
    return re.sub(r"[\s:_-]", "", text.lower())


@dataclass
class Written:
    """The values in the calls for one key."""

    texts: set[str] = field(default_factory=set)
    others: set[str] = field(default_factory=set)  # as they are spelled
    numbers: dict[Any, str] = field(default_factory=dict)  # number -> its spelling
    appended: bool = False

    def add(self, value: Any, text: str) -> None:
        """Notes a value of a call."""
        if isinstance(value, str):
            self.texts.add(value)
        else:
            self.others.add(text)
        if type(value) in (int, float) and self.numbers.setdefault(value, text) != text:
            raise _two_spellings(self.numbers[value], text)

    def read(self, text: str) -> Any:
        """The value of a result."""
        if text in self.texts and text not in self.others:  # CSV has removed its quotes
            return text
        value = value_of(text)
        if self.appended and not self.numbers and value is not None and not isinstance(value, str):
            return text
        if (grouped := GROUPED.fullmatch(text)) and value not in self.numbers:
            number = value_of(text.replace(grouped[1], ""))
            if number in self.numbers:
                raise _two_spellings(self.numbers[number], text)
        if type(value) in (int, float):
            written = self.numbers.get(value, text)
            # Spreadsheets and pandas change the decimal mark of a column, and write 1 as 1.0.
            if len({re.sub(r"\.0+$", "", one.replace(",", ".")) for one in (written, text)}) > 1:
                raise _two_spellings(written, text)
        return value


def _two_spellings(first: str, second: str) -> ValueError:
    return ValueError(
        f"{short_repr(first)} and {short_repr(second)} may be one number or two texts: spell a number in one way, "
        "and put text in quotes"
    )


def _punctuation(what: str) -> ValueError:
    return ValueError(f"{what}: separate the words of a call by spaces only, as in put x 3, or put the text in quotes")


class Cells:
    """Reads all calls of one table, and then their results."""

    def __init__(self) -> None:
        self._keys = Written()
        self._key_words: dict[str, str] = {}  # a key without punctuation around it -> its first spelling
        self._values: defaultdict[Hashable, Written] = defaultdict(Written)

    def call(self, text: str) -> Call:
        """`put x 3` or `("put", "x", 3)`."""
        if text[0] in "([":
            parts = value_of(text)
            if not isinstance(parts, tuple | list) or not parts:
                raise ValueError(f'call is {short_repr(text)}: write it as put x 3, or as ("put", "x", 3)')
            parts, words = list(parts), list(map(repr, parts))
        else:
            words = WORD.findall(text)
            if any(word[0] == '"' and not word[1:].endswith('"') for word in words):
                raise ValueError(f"a quote is never closed in the call {short_repr(text)}")
            parts = list(map(value_of, words))
        if isinstance(parts[0], str):
            parts[0] = call_name(parts[0])
        model, written = model_for(tuple(parts)), self._written(tuple(parts))
        if model and parts[0] == "cas" and words[-2][-1] in ",:;" and words[-1][-1] != words[-2][-1]:
            raise _punctuation(f"{short_repr(words[-2])} ends with {words[-2][-1]!r}")
        if model == "key-value":
            if text[0] not in "([" or isinstance(parts[1], str):
                self._check_key(words[1])
            self._keys.add(parts[1], words[1])
            if parts[0] == "append" and isinstance(parts[2], str):
                written.appended = True
        if model != "counter":
            first = 2 if model == "key-value" else 1
            for value, word in zip(parts[first:], words[first:]):
                written.add(value, word)
        return tuple(parts)

    def _check_key(self, word: str) -> None:
        """Refuses `put x, 1` beside `get x`: as two keys they would always be linearizable."""
        bare = word.strip(PUNCTUATION).strip("\"'")
        other = self._key_words.setdefault(bare, word)
        if bare and other != word and any(one != one.strip(PUNCTUATION) for one in (other, word)):
            raise _punctuation(f"{short_repr(other)} and {short_repr(word)} may be one key or two")

    def _written(self, call: Call) -> Written:
        return self._values[token(call[1]) if model_for(call) == "key-value" else None]

    def result(self, call: Call, text: str, returned: bool) -> Any:
        """The output of a call, or an `Outcome`."""
        written, word, model = self._written(call), plain_word(text), model_for(call)
        outcome = OUTCOMES.get(word)
        if not returned:
            if outcome or value_of(text) is None or (word != "ok" and UNCLEAR.search(word)):
                return outcome or Outcome.UNKNOWN
            raise ValueError(f"the result is {short_repr(text)}, but end is empty: add the end, or remove the result")
        if model is not None and call[0] not in READS:
            return _of_change(call, text)
        if text and text not in written.texts and text[0] not in "\"'[({":
            # For another model a failure may be an answer to check, as for a lock that is taken.
            if outcome is Outcome.UNKNOWN or (outcome and model):
                return outcome
            if model and not written.appended and UNCLEAR.search(word):
                raise _not_understood(call, text, "the value (nothing if there was none, in quotes if it is this text)")
        return written.read(text)


def _of_change(call: Call, text: str) -> Any:
    """The result of a call that changes the state of a ready-made model."""
    name, value, word = call[0], value_of(text), plain_word(text)
    outcome = OUTCOMES.get(word)
    if name == "cas":
        if outcome or word in (*DONE, "false", "no"):
            return outcome or word in DONE
        raise _not_understood(call, text, "true, false")
    if value is False and name != "delete":  # of a delete it may mean that the key was missing
        outcome = Outcome.FAILED
    repeats = name in ("write", "put", "append") and same(value, call[-1])
    if outcome:
        if not repeats:
            return outcome
        raise ValueError(f"the result {text!r} may be the outcome or the value written: write ok, :fail or :info")
    if value is None or word in DONE or repeats:
        return value
    if name == "append" and isinstance(call[2], str):
        new = value if isinstance(value, str) else text
        if new.endswith(call[2]):
            return new
    if model_for(call) == "counter" and type(value) in (int, float):
        return value
    raise _not_understood(call, text, "ok")


def _not_understood(call: Call, text: str, right: str) -> ValueError:
    return ValueError(
        f"the result {short_repr(text)} of {call[0]} is not understood: write {right}, fail ({Outcome.FAILED.value}) "
        f"or timeout ({Outcome.UNKNOWN.value}). For your own model, use read_history(..., raw_results=True)"
    )
