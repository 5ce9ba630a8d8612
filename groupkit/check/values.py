"""Compares and hashes the values of a history, which may be lists, dicts or any other objects.

`same` says whether an output is correct, and `token` is its hashable form, for hints. `frozen` is stricter: the
search uses it to recognise a state that it has seen before.
"""

from __future__ import annotations

import pickle
from collections import deque
from collections.abc import Hashable
from dataclasses import fields, is_dataclass
from typing import Any

Token = tuple[str, Hashable]  # a hashable stand-in for a state: see `token`


def same(left: Any, right: Any) -> bool:
    """Whether two plain values are equal: as `==`, but `True` is not `1`, and NaN equals NaN, in containers too."""
    if left is right:
        return True
    if isinstance(left, bool) or isinstance(right, bool):
        return isinstance(left, bool) and isinstance(right, bool) and left == right
    if isinstance(left, dict) and isinstance(right, dict):
        return left.keys() == right.keys() and all(same(value, right[name]) for name, value in left.items())
    for kind in (list, tuple):
        if isinstance(left, kind) and isinstance(right, kind):
            return len(left) == len(right) and all(map(same, left, right))
    try:
        return bool(left == right) or (left != left and right != right)
    except Exception:  # numpy's arrays compare element by element
        return frozen(left) == frozen(right)


def token(value: Any) -> Token | None:
    """Returns a hashable stand-in, equal for two values exactly if they are the `same`. None for other classes."""
    kind = type(value)
    if value is None or kind is str or kind is bytes or kind is bool:
        return kind.__name__, value
    if kind is int or kind is float:
        return ("number", value) if value == value else ("nan", None)
    if kind is list or kind is tuple:
        tokens = tuple(map(token, value))
        return None if None in tokens else (kind.__name__, tokens)
    if kind is dict:
        pairs = frozenset((name, token(content)) for name, content in value.items())
        return None if any(content is None for _, content in pairs) else ("dict", pairs)
    return None


def frozen(value: Any) -> Hashable:
    """Returns a hashable stand-in for any value, equal only for equal values of the same type.

    Unlike for `same`, 1, 1.0 and True are three values here: a model may treat them differently, and to take two
    states for one could make the verdict wrong. The opposite mistake only costs time.
    """
    kind: Any = type(value)  # mypy takes no type[...] for hashable
    if value is None or kind is str or kind is int or kind is bytes:
        return value  # type: ignore[no-any-return]
    if kind is float or kind is complex:
        return kind, repr(value)
    if isinstance(value, (list, tuple, deque)):
        return kind, tuple(map(frozen, value))
    if isinstance(value, dict):
        pairs = [(frozen(name), frozen(content)) for name, content in value.items()]
        return kind, frozenset(pairs) if kind is dict else tuple(pairs)
    if isinstance(value, (set, frozenset)):
        return kind, frozenset(map(frozen, value))
    return kind, _frozen_object(value)


def _frozen_object(value: Any) -> Hashable:
    if is_dataclass(value) and not isinstance(value, type):
        return tuple(frozen(getattr(value, field.name)) for field in fields(value))
    if is_hashable(value):
        return value  # type: ignore[no-any-return]
    try:
        return pickle.dumps(value)
    except Exception:
        return _ByIdentity(value)


def hashable_key(key: Any) -> Hashable:
    """Returns a model's key in a form that a dict takes. Equal keys, such as 1 and 1.0, stay equal."""
    return key if is_hashable(key) else frozen(key)


def is_hashable(value: object) -> bool:
    """Whether `hash` takes the value. A tuple with a list in it is `Hashable`, but has no hash."""
    try:
        hash(value)
    except TypeError:
        return False
    return True


class _ByIdentity:
    """Stands for a value that can be neither hashed nor pickled. It equals only itself."""

    def __init__(self, value: object) -> None:
        self._value = value  # held, so that its id is not given to another

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _ByIdentity) and self._value is other._value

    def __hash__(self) -> int:
        return id(self._value)
