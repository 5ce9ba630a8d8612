"""Interprets the recorded values of the attributes in ``shows``, for both nodes and state machines."""

from __future__ import annotations

import ast
import math
import re
from collections.abc import Iterable
from contextlib import suppress
from decimal import Decimal
from enum import Enum
from fractions import Fraction
from numbers import Real
from typing import Any, Final

from groupkit.internal.new_builtins import DICTS
from groupkit.plain import Shown, decode, encode
from groupkit.plain.old_texts import with_current_ordered_dicts
from groupkit.timeline.short_texts import value_text

# Each row holds a full copy of a value, so a state machine's growing container would need quadratic time and memory.
MAX_ITEMS: Final = 100
MAX_CHARACTERS: Final = 1000
TOO_LARGE: Final = Shown("<too large to record>")

MAX_DRAWN_KEYS: Final = 8  # The numbers in a dict are offered as lines only if it has at most this many keys.
MAX_DRAWN_NUMBER: Final = 1e300  # The range of an axis must not overflow.
_DICT_TYPES: Final = ("collections:Counter", "collections:defaultdict", "collections:OrderedDict")

Values = tuple[tuple[str, Any], ...]  # (name, value) for each attribute


def restored(value: Any) -> Any:
    """Returns ``value``, with the numbers and dicts that a file stores as text converted back.

    These are ``Decimal``, ``Fraction``, and the dicts of ``collections`` if they contain only literals.
    """
    kind = type(value)
    if kind in DICTS:
        return kind({restored(key): restored(part) for key, part in value.items()})
    if kind in (list, tuple):
        return kind(map(restored, value))
    if kind is Shown and value.form is not None:
        with suppress(ArithmeticError, ValueError, TypeError, SyntaxError, RecursionError, MemoryError):
            return _from_text(value.form.get("type"), value.text)
    return value


def _from_text(type_name: str | None, text: str) -> Any:
    if type_name == "decimal:Decimal" and (found := re.fullmatch(r"Decimal\('([^s]*)'\)", text)):
        return Decimal(found[1])
    if type_name == "fractions:Fraction" and (found := re.fullmatch(r"Fraction\((-?\d+), (\d+)\)", text)):
        return Fraction(int(found[1]), int(found[2]))
    if type_name in _DICT_TYPES:
        _, brace, items = with_current_ordered_dicts(text).removesuffix(")").partition("{")
        return dict(ast.literal_eval(brace + items)) if brace or not text.endswith("()") else {}
    raise ValueError(f"{text} is neither a number nor a dict")


def as_number(value: Any) -> float | None:
    """Returns ``value`` as a float, or None if it is not a number. Bools and ``Enum`` members are not numbers."""
    if type(value) not in (int, float):
        if type(value) is Shown:
            value = restored(value)
        if not isinstance(value, Real | Decimal) or isinstance(value, bool | Enum):
            return None
    try:
        return float(value)
    except OverflowError, TypeError, ValueError:  # NumPy registers its timedelta as a number.
        return None


def numbers_in(values: Iterable[tuple[str, Any]]) -> dict[str, float]:
    """Returns the numbers that can be drawn as lines, by their labels, such as "price" and "balances[ann]"."""
    numbers = {}
    for name, recorded in values:
        value = restored(recorded) if type(recorded) is Shown else recorded
        parts = {name: value}
        if isinstance(value, DICTS) and len(value) <= MAX_DRAWN_KEYS:
            parts = {label_of(name, key): part for key, part in value.items()}
        for label, part in parts.items():
            number = as_number(part)
            if number is not None and math.fabs(number) <= MAX_DRAWN_NUMBER:
                numbers[label] = number
    return numbers


def item_of(container: Any, key: Any) -> Any:
    """Returns the item ``key`` of a dict, list or tuple, or None if there is no such item."""
    if not isinstance(container, (*DICTS, list, tuple)):
        container = restored(container)
    with suppress(IndexError, TypeError):
        if isinstance(container, DICTS):  # In a loaded run, a key such as an ``Enum`` member is a placeholder.
            return container[key] if key in container else container.get(decode(encode(key)))
        if isinstance(container, list | tuple):
            return container[key]
    return None


def label_of(name: str, key: object) -> str:
    """Returns the label of one item of the dict ``name``."""
    return f"{name}[{value_text(key)}]"
