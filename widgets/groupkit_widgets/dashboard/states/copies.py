"""Copies users' states into plain containers, which do not change and can safely be compared with ``==``.

A copy reuses each part of an earlier copy that is still equal. So copying a large state after a small change mostly
runs Python's own ``==``, and a series of copies needs little memory. As with ``==``, the order of a dict or a set does
not matter, and 1 equals 1.0.
"""

from __future__ import annotations

import enum
import sys
from collections import deque
from collections.abc import Mapping, Set
from dataclasses import is_dataclass
from numbers import Number
from types import SimpleNamespace
from typing import Any, Final

from groupkit import GroupkitError, StateMachine
from groupkit.plain import Shown, attributes, short_repr
from groupkit.plain.text import is_named_tuple
from groupkit.plain.user_code import OWN_PACKAGES, package_of

State = dict[Any, Any]

MISSING: Final = object()  # stands for the value of a key that a state does not have
MAX_DEPTH: Final = 50
_SCALARS: Final = frozenset({type(None), bool, int, str, bytes})
_OPAQUE_PACKAGES: Final = sys.stdlib_module_names | OWN_PACKAGES


class TooLarge(GroupkitError):
    """A state has too many items, or is nested too deeply."""


class Record(dict[Any, Any]):
    """A copy of the fields of an object whose class is called ``name``."""

    __slots__ = ("name",)

    def __init__(self, name: str, values: State) -> None:
        super().__init__(values)
        self.name = name

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Record) and self.name == other.name and super().__eq__(other)

    def __ne__(self, other: object) -> bool:
        return not self == other


def state_of(machine: StateMachine) -> State:
    """Returns the public data attributes of a machine, or its private ones if it has no others."""
    data = {name: value for name, value in attributes(machine).items() if not callable(value)}
    return {name: value for name, value in data.items() if not name.startswith("_")} or data


class Copier:
    """Copies a state, and raises ``TooLarge`` if that takes new containers with more than ``max_items`` items."""

    def __init__(self, max_items: int) -> None:
        self._items = 0
        self._max_items = max_items
        self._enclosing: list[int] = []  # the ids of the values that are being copied, outermost first

    def copy(self, value: Any, earlier: Any = MISSING) -> Any:
        """Returns a copy of ``value``, which shares its equal parts with the copy ``earlier``."""
        if type(value) in _SCALARS:
            return value
        if earlier is not MISSING and _are_equal(earlier, value):
            return earlier
        if id(value) in self._enclosing:
            return Shown(f"<the enclosing {type(value).__name__}>")

        self._enclosing.append(id(value))
        try:
            copy = self._new_copy(value, earlier)
        except TooLarge:
            raise
        except Exception as error:  # The methods of a user's container can raise anything.
            copy = Shown(f"<{type(value).__name__}, which raises {type(error).__name__}>")
        self._enclosing.pop()
        return earlier if copy == earlier else copy

    def _new_copy(self, value: Any, earlier: Any) -> Any:
        kind = type(value)
        if isinstance(value, Record):
            return Record(value.name, self._copy_items(value, earlier))
        if isinstance(value, Mapping):
            return self._copy_items(value, earlier)
        if is_named_tuple(kind):
            return Record(kind.__name__, self._copy_items(value._asdict(), earlier))
        if isinstance(value, list | tuple | deque):
            self._count(len(value))
            olds = iter(earlier if isinstance(earlier, list | tuple) else ())
            items = [self.copy(item, next(olds, MISSING)) for item in value]
            return tuple(items) if isinstance(value, tuple) else items
        if isinstance(value, Set):
            self._count(len(value))
            return frozenset(value)
        if package_of(kind) in ("numpy", "pandas") and hasattr(value, "size"):
            self._count(value.size)
            return self.copy(value.to_dict() if hasattr(value, "to_dict") else value.tolist(), earlier)
        if isinstance(value, str | Number | enum.Enum) or package_of(kind) in ("datetime", "uuid"):
            return value if value == value else Shown("nan")
        if (
            is_dataclass(kind)
            or kind is SimpleNamespace
            or (package_of(kind) not in _OPAQUE_PACKAGES and attributes(value))
        ):
            return Record(kind.__name__, self._copy_items(attributes(value), earlier))
        return Shown(short_repr(value, sys.maxsize))

    def _copy_items(self, items: Mapping[Any, Any], earlier: Any) -> State:
        self._count(len(items))
        olds = earlier if isinstance(earlier, dict) else {}
        return {key: self.copy(value, olds.get(key, MISSING)) for key, value in items.items()}

    def _count(self, items: int) -> None:
        self._items += items
        if self._items > self._max_items or len(self._enclosing) > MAX_DEPTH:
            raise TooLarge


def _are_equal(copy: Any, value: Any) -> bool:
    try:
        return (copy == value) is True
    except Exception:  # For example, the value contains an array.
        return False
