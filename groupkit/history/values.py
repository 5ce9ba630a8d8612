"""Compares and hashes the values in a history, which may be lists, dicts or arbitrary objects.

A history is a list of recorded operations. The linearizability checker (`groupkit.check`) replays them against a
*model*, such as a register. To do so, it needs several notions of equality:

- `same` compares a recorded output with the model's output.
- `alike` is looser. A compare-and-set may succeed if the state is `alike` the expected value.
- `token` and `alike_token` return dict keys that correspond to these two comparisons. They are used, for example, to
  look up the writes that could have produced a value that was read.
- `frozen` and `exact` return dict keys that let the checker recognise a state it has already seen. `frozen` is used for
  the built-in models, and the stricter `exact` for user-defined ones.
"""

from __future__ import annotations

import copyreg
import pickle
import sys
from collections import deque
from collections.abc import Hashable
from dataclasses import fields, is_dataclass
from functools import cached_property
from typing import Any

from groupkit.internal.new_builtins import DICTS

Token = tuple[str, Hashable]  # a hashable key that represents a state; see `token`


def native(value: Any) -> Any:
    """Converts a NumPy boolean or integer to a Python `bool` or `int`. Any other value is returned unchanged."""
    numpy = sys.modules.get("numpy")
    is_scalar = numpy is not None and isinstance(value, numpy.generic)
    return value.item() if is_scalar and value.dtype.kind in "biu" else value


def same(left: Any, right: Any) -> bool:
    """Whether two plain values are equal.

    This is like `==`, except that `True` differs from `1`, and NaN equals NaN. Both exceptions also apply inside lists,
    tuples and dict values.
    """
    if left is right:
        return True
    if type(left) is not type(right):
        left, right = native(left), native(right)
    if isinstance(left, bool) or isinstance(right, bool):
        return isinstance(left, bool) and isinstance(right, bool) and left == right
    if isinstance(left, DICTS) and isinstance(right, DICTS):
        return left.keys() == right.keys() and all(same(value, right[name]) for name, value in left.items())
    for kind in (list, tuple):
        if isinstance(left, kind) and isinstance(right, kind):
            return len(left) == len(right) and all(map(same, left, right))
    try:
        return bool(left == right) or (left != left and right != right)
    except Exception:  # NumPy arrays compare element by element.
        return frozen(left) == frozen(right)


def alike(left: Any, right: Any, booleans: bool) -> bool:
    """Like `same`, but treats lists and tuples as interchangeable. If `booleans` is true, `True` also equals `1`."""
    if isinstance(left, list | tuple) and isinstance(right, list | tuple):
        return len(left) == len(right) and all(alike(*pair, booleans) for pair in zip(left, right))
    if isinstance(left, DICTS) and isinstance(right, DICTS):
        return left.keys() == right.keys() and all(alike(value, right[name], booleans) for name, value in left.items())
    is_record = is_dataclass(left) and type(left) is type(right) and not isinstance(left, type)
    if is_record and all(alike(getattr(left, f.name), getattr(right, f.name), booleans) for f in fields(left)):
        return True
    if booleans:
        left, right = (int(value) if isinstance(value, bool) else value for value in map(native, (left, right)))
    return same(left, right)


def alike_token(stand_in: Token) -> Hashable:
    """Converts a token into a coarser key, which is equal for all values that are `alike`."""
    kind: str
    content: Any
    kind, content = stand_in
    if kind in ("list", "tuple"):
        return tuple(map(alike_token, content))
    if kind == "dict":
        return frozenset((name, alike_token(part)) for name, part in content)
    return ("number", content) if kind == "bool" else stand_in


def token(value: Any) -> Token | None:
    """Returns a hashable key that is equal for two values if and only if they are the `same`.

    Only None, bools, ints, floats, strings and bytes are supported, along with lists, tuples and dicts that hold them.
    For any other value, the result is None.
    """
    kind = type(value)
    if value is None or kind is str or kind is bytes or kind is bool:
        return kind.__name__, value
    if kind is int or kind is float:
        return ("number", value) if value == value else ("nan", None)
    if kind is list or kind is tuple:
        tokens = tuple(map(token, value))
        return None if None in tokens else (kind.__name__, tokens)
    if kind in DICTS:
        pairs = frozenset((name, token(content)) for name, content in value.items())
        return None if any(content is None for _, content in pairs) else ("dict", pairs)
    return None


def frozen(value: Any) -> Hashable:
    """Returns a hashable key for any value. Two keys are equal only if the values are equal and have the same type.

    For example, 1, 1.0 and True all get different keys, even though `same(1, 1.0)` is true. The order of the items in a
    plain dict or a set is ignored.
    """
    kind: Any = type(value)  # Any, since mypy does not accept a class as `Hashable`
    if value is None or kind is str or kind is int or kind is bytes:
        return value  # type: ignore[no-any-return]
    if kind is float or kind is complex:
        return kind, repr(value)
    if isinstance(value, (list, tuple, deque)):
        return kind, tuple(map(frozen, value))
    if isinstance(value, DICTS):
        pairs = [(frozen(name), frozen(content)) for name, content in value.items()]
        return kind, frozenset(pairs) if kind in DICTS else tuple(pairs)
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


def exact(value: Any) -> Hashable:
    """Returns a hashable key for any value. Two keys are equal only if a model cannot tell the values apart.

    The key reflects types, the iteration order of dicts and sets, attributes that `==` ignores, and which parts of the
    value are the same object. Treating two different states as equal could make the checker's verdict wrong, whereas
    treating equal states as different only costs time.
    """
    try:
        return _exact(value, {})
    except Exception:  # The value cannot be decomposed.
        return _ByIdentity(value)


def _exact(value: Any, seen: dict[int, tuple[int, Any]]) -> Hashable:
    """The recursive part of `exact`. `seen` maps the id of each visited mutable object to (serial number, object).

    A second visit to an object returns only its number, which records the sharing and breaks cycles. Keeping a
    reference to the object prevents its id from being reused.
    """
    kind: Any = type(value)
    if value is None or kind is str or kind is int or kind is bytes:
        return value  # type: ignore[no-any-return]
    if kind is bool or kind is float or kind is complex:
        return kind, repr(value)
    if kind is tuple or kind is frozenset:
        return kind, *[_exact(part, seen) for part in value]
    # Classes, and objects without their own `__eq__`, are compared by identity. Instances of dataclasses are not.
    if (kind.__eq__ is object.__eq__ and not is_dataclass(kind)) or isinstance(value, type):
        return _ByIdentity(value)
    if id(value) in seen:
        return ("again", seen[id(value)][0])
    seen[id(value)] = len(seen), value
    if kind is list or kind is set:
        return kind, *[_exact(part, seen) for part in value]
    if kind in DICTS:
        return kind, *[_exact(part, seen) for pair in value.items() for part in pair]
    # Decompose any other object in the same way as pickle.
    reduced: Any = copyreg.dispatch_table.get(kind, lambda _: value.__reduce_ex__(4))(value)
    if isinstance(reduced, str):  # the name of a global
        return _ByIdentity(value)
    make, arguments, state, items, pairs = (*reduced, None, None, None)[:5]
    if type(state) is dict:  # Omit cached properties, or reading one would look like a state change.
        state = {name: part for name, part in state.items() if type(getattr(kind, name, None)) is not cached_property}
    return kind, make, _exact((arguments, state or None, tuple(items or ()), tuple(pairs or ())), seen)


def hashable_key(key: Any) -> Hashable:
    """Converts a model's key into a form that can be used as a dict key. Equal keys, such as 1 and 1.0, stay equal."""
    if key is None or type(key) is str:
        return key
    if type(key) is tuple:
        return tuple(map(hashable_key, key))
    if type(key) is list:
        return list, *map(hashable_key, key)
    if type(key) in DICTS:
        return dict, frozenset(map(hashable_key, key.items()))
    key = native(key)
    return key if is_hashable(key) else frozen(key)


def is_hashable(value: object) -> bool:
    """Whether `hash(value)` succeeds. A tuple that contains a list is a `Hashable`, but cannot be hashed."""
    try:
        hash(value)
    except TypeError:
        return False
    return True


class _ByIdentity:
    """Wraps a value whose contents are unknown, so that it is compared and hashed by identity."""

    def __init__(self, value: object) -> None:
        self._value = value  # Keeping a reference prevents the id from being reused.

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _ByIdentity) and self._value is other._value

    def __hash__(self) -> int:
        return id(self._value)
