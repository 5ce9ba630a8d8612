"""Short texts for pictures: a command such as ``+3``, a log entry, and an attribute of a user's node."""

from __future__ import annotations

import re
import sys
import zlib
from collections.abc import Sequence
from itertools import chain, islice
from typing import Any, Final

from groupkit.plain import cut, full_repr, short_repr, stable_repr

_COMMAND_LENGTH = 60  # characters of a command
_VALUE_LENGTH = 60  # characters of an attribute
_MOST_SORTED = 1000  # a larger set is not sorted, since pictures ask for its text many times a second
_BRACKETS: dict[type, str] = {tuple: "()", list: "[]", set: "{}", frozenset: "{}", dict: "{}"}
# Commands of the ready-made machines in short. A file may hold commands whose classes are not loaded, so only their
# text is looked at.
_SHORT_FORMS: Final = {  # name of the class -> pattern of its arguments, template of the short text
    "Increment": (r"n=(.*)", "+{}"),
    "Decrement": (r"n=(.*)", "−{}"),
    "Reset": ("", "reset"),
    "Write": (r"value=(.*)", "={}"),
    "CompareAndSet": (r"old=(.*), new=(.*)", "{}→{}"),
    "Put": (r"key=(.*?), value=(.*)", "{}={}"),
    "Append": (r"key=(.*?), value=(.*)", "{}+={}"),
    "Delete": (r"key=(.*)", "del {}"),
}


def command_text(command: Any) -> str:
    """Returns a command in short, such as ``+3`` or ``x=5``. A command of a user's machine is written as in Python."""
    text = short_repr(command, 4 * _COMMAND_LENGTH)
    if text == "BLANK":
        return "no-op"
    class_name, _, arguments = text.partition("(")
    if class_name == "Voters":
        return cut(_voters_text(arguments.removesuffix(")")), _COMMAND_LENGTH)
    short_form = _SHORT_FORMS.get(class_name.rpartition(".")[2])
    if short_form and arguments.endswith(")"):
        pattern, template = short_form
        if matched := re.fullmatch(pattern, arguments[:-1]):
            text = template.format(*map(_without_quotes, matched.groups()))
            if template in ("+{}", "−{}"):
                text = text.replace("+-", "−").replace("−-", "+")
    return cut(text, _COMMAND_LENGTH)


def _voters_text(names: str) -> str:
    """Returns "voters abc→abd" for "a, b, c -> a, b, d". Longer names keep a space between them."""
    sets = [part.split(", ") for part in names.split(" -> ")]
    gap = "" if all(len(name) == 1 for name in chain(*sets)) else " "
    return "voters " + "→".join(map(gap.join, sets))


def _without_quotes(text: str) -> str:
    return text[1:-1] if len(text) > 2 and text[0] == text[-1] and text[0] in "'\"" else text


def term_and_text(entry: Sequence[Any]) -> tuple[int, str]:
    """Returns the term of a log entry, and its command in short."""
    term, command = entry[:2]
    return int(term), command_text(command)


def is_shortened(text: str) -> bool:
    """Whether a text of ``value_text`` may leave out a part of its value, so that other values have it too."""
    return "…" in text or " elements}" in text


def checksum(value: Any) -> int:
    """Returns a number that stands for the whole text of a value. A page compares it where it shows only a part."""
    text = full_repr(value)  # many times faster than ``stable_repr``, but sets and addresses differ from run to run
    if "{" in (text[1:] if type(value) is dict else text) or "<" in text:
        text = short_repr(value, sys.maxsize)
    return zlib.crc32(text.encode(errors="replace"))


def value_text(value: Any, levels: int = 3) -> str:
    """Returns an attribute of a user's node in short: as in Python, but text without quotes, and – for None."""
    kind = type(value)
    if value is None or kind is str:
        return "–" if value is None else cut(value, _VALUE_LENGTH)
    if kind not in _BRACKETS or not levels:
        return short_repr(value, _VALUE_LENGTH)
    if kind in (set, frozenset) and len(value) > _MOST_SORTED:
        return f"{{{len(value):,} elements}}"
    items = list(islice(sorted(value, key=stable_repr) if kind in (set, frozenset) else value, _VALUE_LENGTH))
    texts = [value_text(item, levels - 1) for item in items]
    if kind is dict:
        texts = [f"{text}: {value_text(value[item], levels - 1)}" for text, item in zip(texts, items)]
    brackets = _BRACKETS[kind]
    return brackets[0] + cut(", ".join(texts), _VALUE_LENGTH - 2) + brackets[-1]
