"""Commands and attributes as short texts."""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import islice
from typing import TYPE_CHECKING, Any, Final

from groupkit.plain import cut, short_repr, stable_repr

if TYPE_CHECKING:
    pass

_COMMAND_LENGTH = 60  # characters of a command
_VALUE_LENGTH = 60  # characters of an attribute
_MOST_SORTED = 1000  # elements of a set: pictures ask for its text many times a second
_BRACKETS: dict[type, str] = {tuple: "()", list: "[]", set: "{}", frozenset: "{}", dict: "{}"}
# Commands of the ready-made machines in short. A file may hold commands whose classes are not loaded, so only their
# text is looked at.
_SHORT: Final = {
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
    """A command in pictures: ``+3``, ``x=5``; others as Python writes them."""
    text = short_repr(command, 4 * _COMMAND_LENGTH)
    name, bracket, rest = text.partition("(")
    short = _SHORT.get(name.rpartition(".")[2])
    if text == "BLANK":
        return "no-op"
    if name == "Voters":
        return "voters"
    if bracket and short and rest.endswith(")") and (found := re.fullmatch(short[0], rest[:-1])):
        text = short[1].format(*map(_bare, found.groups())).replace("+-", "−").replace("−-", "+")
    return cut(text, _COMMAND_LENGTH)


def _bare(text: str) -> str:
    """Text that Python has written, without its quotes."""
    return text[1:-1] if len(text) > 2 and text[0] == text[-1] and text[0] in "'\"" else text


def entry_of(entry: Sequence[Any]) -> tuple[int, str]:
    """A log entry as ``(term, text)``."""
    return int(entry[0]), command_text(entry[1])


def value_text(value: Any, levels: int = 3) -> str:
    """An attribute of a user's node for pictures: as Python writes it, but text without quotes, and – for None."""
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
    return f"{_BRACKETS[kind][0]}{cut(', '.join(texts), _VALUE_LENGTH - 2)}{_BRACKETS[kind][1]}"
