"""The strict answer to "is this the same value?", for the timers, statuses and disks of nodes.

Neither ``==`` nor ``repr`` is strict enough. ``==`` ignores a ``field(compare=False)`` and the order of a dict, and
takes 1 for True; ``repr`` ignores a ``field(repr=False)``. So two values are the same if they have the same
``exact_text``, which leaves nothing out. Replicas, ``explore`` and the checker have looser equalities of their own.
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


def same_value(one: Any, other: Any, owner: Any = None) -> bool:
    """Whether two values have the same ``exact_text``. This is quick where they share their parts."""
    if one is other:
        return True
    if type(one) is type(other) and type(one) in (list, tuple, dict):
        return len(one) == len(other) and all(same_value(*pair, owner) for pair in zip(*_unshared(one, other)))
    return exact_text(one, owner) == exact_text(other, owner)


def is_copy(one: Any, other: Any) -> bool:
    """A quicker test for long plain data: True only if the values are the same, and have the same types throughout.

    It may be False for the same values, such as sets that were filled in another order."""
    if one is other:
        return True
    if type(one) is not type(other):
        return False
    try:
        if type(one) in (list, tuple, dict):
            if len(one) != len(other):
                return False
            one, other = _unshared(one, other)
        return _pickled(one) == _pickled(other)
    except Exception:  # it has a local class, or contains itself
        return False


def _unshared(one: Any, other: Any) -> tuple[list[Any], list[Any]]:
    """The parts of two containers of one length, except where both hold the very same object."""
    if type(one) is dict:
        one, other = [*one, *one.values()], [*other, *other.values()]
    differs = list(map(is_not, one, other))
    return list(compress(one, differs)), list(compress(other, differs))


def _pickled(value: Any) -> bytes:
    file = io.BytesIO()
    pickler = pickle.Pickler(file, protocol=5)
    pickler.fast = True  # or the bytes would depend on which equal values are one object
    pickler.dump(value)
    return file.getvalue()


def exact_text(value: Any, owner: Any = None) -> str:
    """All that ``value`` holds, as text. References to ``owner`` are not followed.

    For ordinary data it is ``stable_repr``: sets are sorted, and a ``PeerId`` or a number of numpy counts as its plain
    value. Other objects are numbered and described at the end, since they may refer to each other."""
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
        for each in objects:  # grows while it is read
            texts.append(text_of(taken_apart(each)))
    except RecursionError:  # a list or dict that contains itself
        return full_repr(value)
    return "; ".join(texts)


def _shows_all(value: Any) -> bool:
    """Whether its ``repr`` identifies it: a function with a name, or a value of groupkit's such as a request."""
    kind = type(value)
    if kind is FunctionType:
        return "<" not in value.__qualname__
    return kind.__module__.startswith("groupkit.") and "__eq__" in vars(kind) and not is_dataclass(kind)
