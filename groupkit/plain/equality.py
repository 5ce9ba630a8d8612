"""Compares values strictly, for example for the timers, statuses and disks of nodes.

Neither ``==`` nor ``repr`` is strict enough. ``==`` ignores a ``field(compare=False)`` and the order of a dict, and
treats 1 as equal to True; ``repr`` ignores a ``field(repr=False)``. Here, two values are *the same* if they have the
same ``exact_text``, which includes all parts of a value. As an exception, a ``PeerId`` or a numpy number is the same as
the corresponding built-in value.

Replicas, ``explore`` and the checker each use their own, looser comparison.
"""

from __future__ import annotations

import io
import pickle
from collections.abc import Iterable
from dataclasses import fields, is_dataclass
from enum import Enum
from itertools import compress
from operator import is_not
from types import FunctionType
from typing import Any

from groupkit.internal.new_builtins import DICTS
from groupkit.plain.copies import FIXED
from groupkit.plain.objects import taken_apart
from groupkit.plain.text import CONTAINERS, container_text, full_repr, is_named_tuple, plain_type, stable_repr


def same_value(first: Any, second: Any, owner: Any = None) -> bool:
    """Whether two values have the same ``exact_text``. Parts that are the same object are skipped, for speed."""
    if first is second:
        return True
    if type(first) is type(second) and type(first) in (list, tuple, *DICTS):
        return len(first) == len(second) and all(same_value(*pair, owner) for pair in zip(*_unshared(first, second)))
    return exact_text(first, owner) == exact_text(second, owner)


def certainly_same(first: Any, second: Any) -> bool:
    """A conservative check that two values are the same, with identical types throughout. Fast for large plain data.

    It can return False for values that are the same, such as two sets that were filled in a different order.
    """
    if first is second:
        return True
    if type(first) is not type(second):
        return False
    try:
        if type(first) in (list, tuple, *DICTS):
            if len(first) != len(second):
                return False
            first, second = _unshared(first, second)
        return _pickled(first) == _pickled(second)
    except Exception:  # For example, the value contains itself or an instance of a local class.
        return False


def _unshared(first: Any, second: Any) -> tuple[list[Any], list[Any]]:
    """Returns the elements of two containers of equal length, omitting positions where both hold the same object."""
    if type(first) in DICTS:
        first, second = [*first, *first.values()], [*second, *second.values()]
    differs = list(map(is_not, first, second))
    return list(compress(first, differs)), list(compress(second, differs))


def _pickled(value: Any) -> bytes:
    """Returns a pickle that depends only on the value."""
    file = io.BytesIO()
    pickler = pickle.Pickler(file, protocol=5)
    pickler.fast = True  # Disable the memo, or the bytes would depend on which equal values are the same object.
    pickler.dump(value)
    return file.getvalue()


def exact_text(value: Any, owner: Any = None) -> str:
    """Returns a text that describes the complete contents of ``value``.

    For ordinary data this is the same as ``stable_repr``: sets are sorted, and a ``PeerId`` or a numpy number is
    written as the corresponding built-in value. Other objects may refer to each other, so they are replaced by numbers
    and described at the end of the text.

    ``owner`` is the node that holds the value. A reference to it is written as "(owner)", because the text would
    otherwise include all the node's other attributes.
    """
    objects: list[Any] = []
    numbers: dict[int, int] = {}

    def text_of(value: Any) -> str:
        kind = type(value)
        if kind in FIXED or plain_type(value) or isinstance(value, Enum | type):
            return stable_repr(value)
        if kind in CONTAINERS:
            return container_text(value, text_of)
        if value is owner:
            return "(owner)"
        if is_named_tuple(kind):
            return record(kind, zip(value._fields, value))
        if is_dataclass(kind) and kind.__dataclass_params__.frozen:  # type: ignore[attr-defined]
            return record(kind, [(field.name, getattr(value, field.name, ...)) for field in fields(kind)])
        if _shows_all(value):
            return full_repr(value)
        if numbers.setdefault(id(value), len(objects)) == len(objects):
            objects.append(value)
        return f"#{numbers[id(value)]}"

    def record(kind: type, parts: Iterable[tuple[str, Any]]) -> str:
        return f"{kind.__qualname__}({', '.join([f'{name}={text_of(part)}' for name, part in parts])})"

    try:
        texts = [text_of(value)]
        for numbered in objects:  # The list grows during the iteration.
            texts.append(text_of(taken_apart(numbered)))
    except RecursionError:  # a list or dict that contains itself
        return full_repr(value)
    return "; ".join(texts)


def _shows_all(value: Any) -> bool:
    """Whether ``repr`` is enough to identify ``value``, as for a named function or a groupkit ``Request``."""
    kind = type(value)
    if kind is FunctionType:
        return "<" not in value.__qualname__  # different functions can share a name with <lambda> or <locals>
    # A groupkit class that defines ``__eq__``, such as ``Request``, is assumed to have a complete ``repr``. This does
    # not hold for a dataclass: its ``__eq__`` is generated, and its ``repr`` may omit fields.
    return kind.__module__.startswith("groupkit.") and "__eq__" in vars(kind) and not is_dataclass(kind)
