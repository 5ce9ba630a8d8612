"""Splits the calls in a table that are written with brackets, such as ``put(x, 3)``.

A user's model may expect a word such as ``get()`` exactly as it was written. So unless the user asks for this notation,
it applies only to a table in which splitting at spaces would tear a call apart, as in ``put(x,`` and ``3)``.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

from groupkit.check.formats.cells import WORD, value_of
from groupkit.check.formats.reading import NAMES
from groupkit.history.short_text import brief_repr

FUNCTION_CALL: Final = re.compile(r"(?P<name>\w+)\((?P<arguments>.*)\)", re.DOTALL)
STRING_OR_CHARACTER: Final = re.compile(r""""(?:[^"\\]|\\.)*+"|(?<!\w)'(?:[^'\\]|\\.)*+'|.""", re.DOTALL)


def needs_brackets(calls: Iterable[str]) -> bool:
    """Whether a table starts with built-in calls in this notation, one of which contains a space."""
    for text in calls:
        call = FUNCTION_CALL.fullmatch(text)
        if call is None or call["name"].lower() not in NAMES:
            return False
        if len(text.split()) > 1:
            return True
    return False


def split_call(text: str) -> list[str]:
    """Splits ``put(x, 3)`` or ``put x 3`` into the name and the arguments."""
    call = FUNCTION_CALL.fullmatch(text)
    if call is None:
        return WORD.findall(text)
    if not call["arguments"].strip():
        return [call["name"]]

    arguments, depth = [""], 0
    for part in STRING_OR_CHARACTER.findall(call["arguments"]):
        depth += (part in "([{") - (part in ")]}")
        if part == "," and depth == 0:
            arguments.append("")
        else:
            arguments[-1] += part
    arguments = [argument.strip() for argument in arguments]
    if depth or not all(map(_is_one_value, arguments)):
        raise ValueError(
            f"cannot parse the call {brief_repr(text)}: write it as put(x, 3), and put text that contains spaces or "
            "punctuation in quotes"
        )
    return [call["name"], *arguments]


def _is_one_value(argument: str) -> bool:
    """Whether an argument is a literal or a single word, unlike ``x 3``, ``x;3`` and ``key=x``."""
    return bool(argument) and (not re.search(r"[\s=;()]", argument) or value_of(argument) != argument)
