"""Copies users' states into plain containers, which do not change and can safely be compared with ``==``.

A copy reuses each part of an earlier copy that is still equal. So copying a large state after a small change mostly
runs Python's own ``==``, and a series of copies needs little memory. As with ``==``, the order of a dict or a set does
not matter, but that of an ``OrderedDict`` or a pandas object does, and 1 equals 1.0.
"""

from __future__ import annotations

import enum
import queue
import sys
import zlib
from collections import Counter, OrderedDict, UserList, deque
from collections.abc import Mapping, MutableMapping, Sequence, Set
from dataclasses import is_dataclass
from numbers import Number
from types import SimpleNamespace
from typing import Any, Final

from groupkit import GroupkitError, StateMachine
from groupkit.plain import Shown, attributes, short_repr
from groupkit.plain.equality import exact_text
from groupkit.plain.objects import Reduced, taken_apart
from groupkit.plain.text import full_repr, is_named_tuple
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


class Ordered(dict[Any, Any]):
    """A copy of a mapping in which the order of the keys matters."""

    __slots__ = ()

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Ordered | OrderedDict) and super().__eq__(other) and list(self) == list(other)

    def __ne__(self, other: object) -> bool:
        return not self == other


class Unreadable(Shown):
    """Stands for a value whose content cannot be read, such as a database connection."""

    __slots__ = ()

    def __init__(self, description: str) -> None:
        super().__init__(f"not compared: {description}")


def state_of(machine: StateMachine) -> State:
    """Returns the public data attributes of a machine, or its private ones if it has no others."""
    data = data_of(machine)
    return {name: value for name, value in data.items() if not name.startswith("_")} or data


def data_of(machine: StateMachine) -> State:
    """Returns all data attributes of a machine."""
    return {name: value for name, value in attributes(machine).items() if not callable(value)}


class Copier:
    """Copies a state, and raises ``TooLarge`` if that takes new containers with more than ``max_items`` items."""

    def __init__(self, max_items: int) -> None:
        self._items = 0
        self._max_items = max_items
        self._enclosing: list[int] = []  # the ids of the values that are being copied, outermost first

    def copy(self, value: Any, earlier: Any = MISSING) -> Any:
        """Returns a copy of ``value``, which shares its equal parts with the copy ``earlier``."""
        if type(value) in _SCALARS or isinstance(value, Shown):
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
            copy = Unreadable(f"<{type(value).__name__}, which raises {type(error).__name__}>")
        self._enclosing.pop()
        return earlier if copy == earlier else copy

    def _new_copy(self, value: Any, earlier: Any) -> Any:
        kind = type(value)
        if isinstance(value, Record):
            return Record(value.name, self._copy_items(value, earlier))
        if isinstance(value, Ordered | OrderedDict):
            return Ordered(self._copy_items(value, earlier))
        # A class such as a cache keeps its order in its attributes, and may change it when an item is read.
        is_own_mapping = isinstance(value, MutableMapping) and not isinstance(value, dict) and _has_fields(value)
        if isinstance(value, Mapping) and not is_own_mapping:
            return self._copy_items(value, earlier)
        if is_named_tuple(kind):
            return Record(kind.__name__, self._copy_items(value._asdict(), earlier))
        if isinstance(value, queue.Queue):
            return self.copy(value.queue, earlier)
        is_ordered_set = isinstance(value, Set) and isinstance(value, Sequence)
        if isinstance(value, list | tuple | deque | UserList) or is_ordered_set:
            self._count(len(value))
            olds = iter(earlier if isinstance(earlier, list | tuple) else ())
            items = [self.copy(item, next(olds, MISSING)) for item in value]
            return tuple(items) if isinstance(value, tuple) else items
        if isinstance(value, Set):
            self._count(len(value))
            return frozenset(value)
        if package_of(kind) in ("numpy", "pandas") and hasattr(value, "size"):
            if hasattr(value, "items"):  # a DataFrame or a Series
                return self._copy_labelled(value, earlier)
            self._count(value.size)
            return self.copy(value.tolist(), earlier)
        if isinstance(value, str | Number | enum.Enum) or package_of(kind) in ("datetime", "uuid"):
            return value if value == value else Shown("nan")
        if is_dataclass(kind) or kind is SimpleNamespace or _has_fields(value):
            return Record(kind.__name__, self._copy_items(attributes(value), earlier))
        return _as_text(value)

    def _copy_items(self, items: Mapping[Any, Any], earlier: Any) -> State:
        self._count(len(items))
        olds = earlier if isinstance(earlier, dict) else {}
        return {key: self.copy(value, olds.get(key, MISSING)) for key, value in items.items()}

    def _copy_labelled(self, table: Any, earlier: Any) -> Ordered:
        """Copies the columns of a DataFrame or the items of a Series. The second label "a" becomes "'a' (no. 2)"."""
        self._count(len(table.keys()))
        olds = earlier if isinstance(earlier, dict) else {}
        copy, occurrences = Ordered(), Counter[Any]()
        for label, value in table.items():
            key = Shown("nan") if isinstance(label, float) and label != label else label
            occurrences[key] += 1
            if occurrences[key] > 1:
                key = Shown(f"{short_repr(key, sys.maxsize)} (no. {occurrences[key]})")
            copy[key] = self.copy(value, olds.get(key, MISSING))
        return copy

    def _count(self, items: int) -> None:
        self._items += items
        if self._items > self._max_items or len(self._enclosing) > MAX_DEPTH:
            raise TooLarge


def _has_fields(value: Any) -> bool:
    """Whether ``value`` has attributes, and its class is neither groupkit's nor from the standard library."""
    return package_of(type(value)) not in _OPAQUE_PACKAGES and bool(attributes(value))


def _as_text(value: Any) -> Shown:
    """Returns a text for an opaque object. If its repr has only an address, a checksum stands for its content."""
    text = short_repr(value, sys.maxsize)
    if " at 0x" not in full_repr(value) or callable(value) or package_of(type(value)) in OWN_PACKAGES:
        return Shown(text)
    if not isinstance(taken_apart(value), Reduced):
        return Unreadable(text)
    return Shown(f"#{zlib.crc32(exact_text(value).encode()):08x} {text}")


def _are_equal(copy: Any, value: Any) -> bool:
    try:
        return (copy == value) is True
    except Exception:  # For example, the value contains an array.
        return False
