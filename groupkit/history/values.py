"""Compares and hashes the values of a history, which may be lists, dicts or any other objects.

A history is a list of recorded calls. The linearizability checker (`groupkit.check`) replays them on a *model*, such as
a register. It needs several kinds of equality:

- `same` compares a recorded output with that of the model.
- `alike` is looser. A compare-and-set may succeed if the state is `alike` the value that it expects.
- `token` and `alike_token` give dict keys for these two, for example to look up the writes of a value that was read.
- `frozen` and `exact` give dict keys by which the checker recognises a state that it has seen before: `frozen` for
  groupkit's own models, and the stricter `exact` for those of users.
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

Token = tuple[str, Hashable]  # a hashable stand-in for a state: see `token`


def native(value: Any) -> Any:
    """Returns Python's `bool` or `int` for one of numpy, and any other value as it is."""
    numpy = sys.modules.get("numpy")
    is_scalar = numpy is not None and isinstance(value, numpy.generic)
    return value.item() if is_scalar and value.dtype.kind in "biu" else value


def same(left: Any, right: Any) -> bool:
    """Whether two plain values are equal: as `==`, but `True` is not `1`, and NaN equals NaN, in containers too."""
    if left is right:
        return True
    if type(left) is not type(right):
        left, right = native(left), native(right)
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


def alike(left: Any, right: Any, booleans: bool) -> bool:
    """Whether two values are the `same` if a list counts as a tuple, and with `booleans` `True` as `1`."""
    if isinstance(left, list | tuple) and isinstance(right, list | tuple):
        return len(left) == len(right) and all(alike(*pair, booleans) for pair in zip(left, right))
    if isinstance(left, dict) and isinstance(right, dict):
        return left.keys() == right.keys() and all(alike(value, right[name], booleans) for name, value in left.items())
    is_record = is_dataclass(left) and type(left) is type(right) and not isinstance(left, type)
    if is_record and all(alike(getattr(left, f.name), getattr(right, f.name), booleans) for f in fields(left)):
        return True
    if booleans:
        left, right = (int(value) if isinstance(value, bool) else value for value in map(native, (left, right)))
    return same(left, right)


def alike_token(stand_in: Token) -> Hashable:
    """Returns a stand-in that is equal for the tokens of all values that are `alike`."""
    kind: str
    content: Any
    kind, content = stand_in
    if kind in ("list", "tuple"):
        return tuple(map(alike_token, content))
    if kind == "dict":
        return frozenset((name, alike_token(part)) for name, part in content)
    return ("number", content) if kind == "bool" else stand_in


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

    So 1, 1.0 and True all differ, whereas `same(1, 1.0)` is true. The order of a plain dict or a set does not count.
    """
    kind: Any = type(value)  # Any, since mypy does not accept a class as `Hashable`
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


def exact(value: Any) -> Hashable:
    """Returns a hashable stand-in for any value, equal only for values that a model cannot tell apart.

    So types count, the order of dicts and sets, attributes that `==` ignores, and which parts are one object. To take
    two states for one could make the verdict wrong. The opposite mistake only costs time.
    """
    try:
        return _exact(value, {})
    except Exception:  # it cannot be taken apart
        return _ByIdentity(value)


def _exact(value: Any, seen: dict[int, tuple[int, Any]]) -> Hashable:
    """The recursion of `exact`. `seen` maps the id of each visited mutable object to its number and the object.

    A second visit gives only the number, which marks sharing and ends cycles. Holding the object keeps its id unique.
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
    if kind is dict:
        return kind, *[_exact(part, seen) for pair in value.items() for part in pair]
    # Take any other object apart as pickle does.
    reduced: Any = copyreg.dispatch_table.get(kind, lambda _: value.__reduce_ex__(4))(value)
    if isinstance(reduced, str):  # the name of a global
        return _ByIdentity(value)
    make, arguments, state, items, pairs = (*reduced, None, None, None)[:5]
    if type(state) is dict:  # leave out cached properties, or reading one would look like a change of the state
        state = {name: part for name, part in state.items() if type(getattr(kind, name, None)) is not cached_property}
    return kind, make, _exact((arguments, state or None, tuple(items or ()), tuple(pairs or ())), seen)


def hashable_key(key: Any) -> Hashable:
    """Returns a model's key in a form that a dict takes. Equal keys, such as 1 and 1.0, stay equal."""
    if key is None or type(key) is str:
        return key
    if type(key) is tuple:
        return tuple(map(hashable_key, key))
    if type(key) is list:
        return list, *map(hashable_key, key)
    if type(key) is dict:
        return dict, frozenset(map(hashable_key, key.items()))
    key = native(key)
    return key if is_hashable(key) else frozen(key)


def is_hashable(value: object) -> bool:
    """Whether `hash` takes the value. A tuple with a list in it is `Hashable`, but has no hash."""
    try:
        hash(value)
    except TypeError:
        return False
    return True


class _ByIdentity:
    """Stands for a value whose content is not known. It equals only itself."""

    def __init__(self, value: object) -> None:
        self._value = value  # held, so that its id is not given to another

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _ByIdentity) and self._value is other._value

    def __hash__(self) -> int:
        return id(self._value)
