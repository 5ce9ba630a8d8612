"""Values as pickles: in logs, in SQLite disks and for other processes."""

from __future__ import annotations

import io
import pickle
from typing import Any

import groupkit


class Packed:
    """A command with a list, dict or set in it, as bytes: every peer that applies it gets its own copy."""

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
        from groupkit.plain.text import short_repr  # which opens packed values, so it imports this module

        return short_repr(self.open())

    def __setstate__(self, state: tuple[None, dict[str, Any]]) -> None:
        _, slots = state
        self.data = slots["data"]  # disks of version 0.1.0 have a second slot, the text


def to_bytes(value: Any) -> bytes:
    """Returns ``value`` as a pickle. Disks keep these bytes, so every later ``from_bytes`` has to read them."""
    return pickle.dumps(value, protocol=5)


def from_bytes(data: bytes) -> Any:
    """Returns the value that ``to_bytes`` wrote, in this version of groupkit or an earlier one."""
    return Unpickler(io.BytesIO(data)).load()


class Unpickler(pickle.Unpickler):
    """An unpickler that also finds the classes of groupkit that have moved to another module."""

    def find_class(self, module: str, name: str) -> Any:
        """Returns the class or function that a pickle names."""
        try:
            return super().find_class(module, name)
        except (ImportError, AttributeError):  # an earlier version had the class in another module
            if not module.startswith("groupkit."):
                raise
            return of_groupkit(name)


def of_groupkit(name: str) -> Any:
    """Returns a class of groupkit by its name without the module, such as ``"Counter.Increment"``.

    Files and disks contain these names. So a public class, or one of ``plain``, may move but must keep its name.
    """
    first, *rest = name.split(".")
    kind = getattr(groupkit.plain, first, None) or getattr(groupkit, first)
    for part in rest:
        kind = getattr(kind, part)
    return kind
