"""The strict answer to "is this the same value?", for the timers, statuses and disks of nodes.

Neither ``==`` nor ``repr`` is strict enough. ``==`` ignores a ``field(compare=False)`` and the order of a dict, and
takes 1 for True; ``repr`` ignores a ``field(repr=False)``. So two values are the same if they have the same
``exact_text``, which leaves out no part of a value. Only the class of a ``PeerId`` or of a number of numpy does not
count. Replicas, ``explore`` and the checker have looser equalities of their own.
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

from groupkit.plain.copies import FIXED
from groupkit.plain.objects import taken_apart
from groupkit.plain.text import container_text, full_repr, is_named_tuple, plain_type, stable_repr


def same_value(first: Any, second: Any, owner: Any = None) -> bool:
    """Whether two values have the same ``exact_text``. This is quick where they share their parts."""
    if first is second:
        return True
    if type(first) is type(second) and type(first) in (list, tuple, dict):
        return len(first) == len(second) and all(same_value(*pair, owner) for pair in zip(*_unshared(first, second)))
    return exact_text(first, owner) == exact_text(second, owner)


def certainly_same(first: Any, second: Any) -> bool:
    """Whether two values are certainly the same, with the same types throughout. It is quick for long plain data.

    The answer may be False for the same values, such as two sets that were filled in different orders.
    """
    if first is second:
        return True
    if type(first) is not type(second):
        return False
    try:
        if type(first) in (list, tuple, dict):
            if len(first) != len(second):
                return False
            first, second = _unshared(first, second)
        return _pickled(first) == _pickled(second)
    except Exception:  # it has a local class, or contains itself
        return False


def _unshared(first: Any, second: Any) -> tuple[list[Any], list[Any]]:
    """Returns the parts of two containers of equal length, except where both hold the very same object."""
    if type(first) is dict:
        first, second = [*first, *first.values()], [*second, *second.values()]
    differs = list(map(is_not, first, second))
    return list(compress(first, differs)), list(compress(second, differs))


def _pickled(value: Any) -> bytes:
    """Returns a pickle that depends only on the value."""
    file = io.BytesIO()
    pickler = pickle.Pickler(file, protocol=5)
    pickler.fast = True  # or the bytes would depend on which equal values are one object
    pickler.dump(value)
    return file.getvalue()


def exact_text(value: Any, owner: Any = None) -> str:
    """Returns everything that ``value`` holds, as text.

    ``owner`` is the node that has the value. A reference back to it is written as "(owner)", or else the text would
    include all other attributes of the node.

    For ordinary data it is ``stable_repr``: sets are sorted, and a ``PeerId`` or a number of numpy counts as its plain
    value. Other objects are numbered and described at the end, since they may refer to each other.
    """
    objects: list[Any] = []
    numbers: dict[int, int] = {}

    def text_of(value: Any) -> str:
        kind = type(value)
        if kind in FIXED or plain_type(value) or isinstance(value, Enum | type):
            return stable_repr(value)
        if kind in (list, tuple, dict, set, frozenset):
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
        for numbered in objects:  # grows while it is read
            texts.append(text_of(taken_apart(numbered)))
    except RecursionError:  # a list or dict that contains itself
        return full_repr(value)
    return "; ".join(texts)


def _shows_all(value: Any) -> bool:
    """Whether the ``repr`` of ``value`` identifies it: a named function, or a value of groupkit such as a request."""
    kind = type(value)
    if kind is FunctionType:
        return "<" not in value.__qualname__  # different functions can share a name with <lambda> or <locals>
    # A class of groupkit with its own ``__eq__``, such as ``Request``, counts as a value with a complete ``repr``. A
    # dataclass does not: its ``__eq__`` is generated, and its ``repr`` may leave out fields.
    return kind.__module__.startswith("groupkit.") and "__eq__" in vars(kind) and not is_dataclass(kind)
