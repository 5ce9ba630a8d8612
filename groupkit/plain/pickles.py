"""Pickles and unpickles values, for logs, SQLite disks and other processes."""

from __future__ import annotations

import io
import pickle
from collections.abc import Mapping
from types import MappingProxyType
from typing import Any

import groupkit
from groupkit.plain.old_iterators import OLD_ITERATORS

Substitutes = Mapping[tuple[str, str], Any]  # The keys are (module, name).


class Packed:
    """A mutable command, such as one that contains a list, stored as a pickle so that each peer gets its own copy."""

    __slots__ = ("data",)

    def __init__(self, command: Any) -> None:
        self.data = to_bytes(command)

    def open(self) -> Any:
        """Returns a new copy of the command."""
        return from_bytes(self.data)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Packed) and self.data == other.data

    def __hash__(self) -> int:
        return hash(self.data)

    def __repr__(self) -> str:
        from groupkit.plain.text import short_repr  # Imported here to avoid a circular import.

        return short_repr(self.open())

    def __setstate__(self, state: tuple[None, dict[str, Any]]) -> None:
        _, slots = state
        self.data = slots["data"]  # Disks from version 0.1.0 have a second slot, the text, which is ignored.


def to_bytes(value: Any) -> bytes:
    """Pickles ``value``. The bytes are stored on disks, so future versions of ``from_bytes`` must still read them."""
    return pickle.dumps(value, protocol=5)


def from_bytes(data: bytes, substitutes: Substitutes = MappingProxyType({})) -> Any:
    """Returns the value that ``to_bytes`` wrote, in this version of groupkit or an earlier one.

    ``substitutes`` holds objects to use instead of those that the pickle names.
    """
    reader = _Unpickler(io.BytesIO(data))
    reader.substitutes = substitutes
    try:
        return reader.load()
    except pickle.UnpicklingError:
        # The real classes are tried first, because a value may also be such a class, or hold ``chain.from_iterable``.
        if b"itertools" not in data or substitutes.keys() >= OLD_ITERATORS.keys():
            raise
    return from_bytes(data, {**substitutes, **OLD_ITERATORS})


class _Unpickler(pickle.Unpickler):
    """An unpickler that can also find groupkit classes that have moved to another module."""

    substitutes: Substitutes

    def find_class(self, module: str, name: str) -> Any:
        """Returns the class or function that a pickle names."""
        if (module, name) in self.substitutes:
            return self.substitutes[module, name]
        try:
            return super().find_class(module, name)
        except ImportError, AttributeError:  # an earlier version had the class in another module
            if not module.startswith("groupkit."):
                raise
            return of_groupkit(name)


def of_groupkit(name: str) -> Any:
    """Looks up a groupkit class by its qualified name without the module, such as ``"Counter.Increment"``.

    These names are stored in files and on disks. A class that is public or is exported by ``groupkit.plain`` may
    therefore move to another module, but must keep its name.
    """
    first, *rest = name.split(".")
    kind = getattr(groupkit.plain, first, None) or getattr(groupkit, first)
    for part in rest:
        kind = getattr(kind, part)
    return kind
