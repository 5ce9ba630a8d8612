"""The texts that earlier versions of Python and groupkit recorded for a value, so that their runs still replay."""

from __future__ import annotations

import re
from typing import Any, Final

from groupkit.internal.new_builtins import FROZENDICT
from groupkit.plain.text import MAX_TEXT_LENGTH, cut, outermost, repr_with_sorted_sets, stable_repr, without_address

# A string, the start of a call whose argument is a list of tuples, a bracket, a comma, or any other character.
TOKEN: Final = re.compile(r"""'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|(?<=\w)\(\[(?=\()|.""", re.DOTALL)


def with_current_ordered_dicts(text: str) -> str:
    """Rewrites Python 3.11's ``OrderedDict([('a', 1)])`` as ``OrderedDict({'a': 1})``, also for any subclass.

    The class is not known from the text, so use the result only to compare it with another result of this function.
    """
    pieces = []
    open_brackets: list[str] = []  # Each is "items", "key" or "value" inside such a call, and otherwise "other".
    for token in TOKEN.findall(text):
        innermost = open_brackets[-1] if open_brackets else "other"
        if token == "([":
            open_brackets += ["other", "items"]
            token = "({"
        elif token == "(" and innermost == "items":
            open_brackets.append("key")
            token = ""
        elif token in ("(", "[", "{"):
            open_brackets.append("other")
        elif token == "," and innermost == "key":
            open_brackets[-1] = "value"
            token = ":"
        elif token in (")", "]", "}") and open_brackets:
            token = {"items": "}", "value": ""}.get(open_brackets.pop(), token)
        pieces.append(token)
    return "".join(pieces)


def has_frozendict(value: Any) -> bool:
    """Whether groupkit 2.1 would have found a ``frozendict`` in ``value``, and so not accepted it as plain data."""
    return any(True for _ in outermost(FROZENDICT, value))


def text_in_2_1(value: Any) -> str:
    """Returns what ``short_repr`` returned in groupkit 2.1, which did not look inside a ``frozendict``."""
    text = stable_repr(value)
    for frozen in outermost(FROZENDICT, value):
        text = text.replace(stable_repr(frozen), repr_with_sorted_sets(frozen))
    return cut(without_address(text), MAX_TEXT_LENGTH)
