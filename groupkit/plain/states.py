"""Pickles of the state of a machine or a node, its *owner*: snapshots and durable attributes.

Beside data, a state may have references to its owner, such as bound methods; lambdas and local classes; sentinels; and
locks. The pickle only names them. Disks have the names of the functions in ``REBUILDERS``, so these must stay.
"""

from __future__ import annotations

import io
import pickle
import threading
import weakref
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import cached_property
from types import CellType, FunctionType
from typing import Any, Final

from groupkit.plain.definitions import Scope, definitions, is_local
from groupkit.plain.pickles import Unpickler
from groupkit.plain.text import short_str

LOCK: Final = type(threading.Lock())
RLOCK: Final = type(threading.RLock())


class NeedsOwner(pickle.UnpicklingError):
    """Only ``States.load`` can read this pickle."""


def the_owner() -> Any:
    """Stands for the owner."""
    raise NeedsOwner


def definition(name: str) -> Any:
    """Stands for a local class or a sentinel."""
    raise NeedsOwner


def local_function(name: str, defaults: Any, cells: Any) -> Any:
    """Stands for a lambda or a local function."""
    raise NeedsOwner


def new_lock(reentrant: bool) -> Any:
    """No lock is held after a restart."""
    return threading.RLock() if reentrant else threading.Lock()


def new_cell() -> CellType:
    """A variable that local functions share."""
    return CellType()


REBUILDERS: Final = (the_owner, definition, local_function, new_lock, new_cell)


class States:
    """Writes and reads states of the objects of one class. ``first`` is the state of ``owner``, which is new."""

    def __init__(self, owner: Any, first: Any) -> None:
        roots = self._roots = [type(owner)]

        def note(value: Any) -> Any:
            if is_local(value):
                roots.append(value)
                return the_owner, ()
            return (the_owner, ()) if value is owner or type(value) in (LOCK, RLOCK) else NotImplemented

        with suppress(Exception):  # ``dump`` reports it
            _dumps(first, note)

    @cached_property
    def _definitions(self) -> dict[str, tuple[Any, Scope]]:
        return definitions(self._roots)

    @cached_property
    def _names(self) -> dict[int, str]:
        return {id(value): name for name, (value, _) in self._definitions.items()}

    def dump(self, state: Any, is_owner: Callable[[Any], bool]) -> bytes:
        """``state`` as bytes. Those of plain data are an ordinary pickle."""
        return _dumps(state, lambda value: (the_owner, ()) if is_owner(value) else self._reduced(value))

    def _reduced(self, value: Any) -> Any:
        kind = type(value)
        if kind is LOCK or kind is RLOCK:
            return new_lock, (kind is RLOCK,)
        if kind is CellType:
            return new_cell, (), (None, {"cell_contents": value.cell_contents})
        if kind in weakref.ProxyTypes:  # pickle would copy what it refers to
            raise TypeError("cannot pickle a weak reference")
        if kind is object or is_local(value):
            name = self._names.get(id(value.__code__ if kind is FunctionType else value))
            if name is not None and kind is FunctionType:
                more = vars(value), {"__kwdefaults__": value.__kwdefaults__}
                return local_function, (name, value.__defaults__, value.__closure__), more
            if name is not None:
                return definition, (name,)
        return NotImplemented

    def load(self, data: bytes, owner: Any) -> Any:
        """The state that ``dump`` wrote, as one of ``owner``."""
        reader = _Reader(io.BytesIO(data))
        reader.given = {
            "the_owner": lambda: owner,
            "definition": lambda name: self._find(name)[0],
            "local_function": lambda name, defaults, cells: FunctionType(*self._find(name), None, defaults, cells),
        }
        return reader.load()

    def _find(self, name: str) -> tuple[Any, Scope]:
        if name not in self._definitions:
            raise pickle.UnpicklingError(f"the state has {name}, which {self._roots[0].__name__} no longer uses")
        return self._definitions[name]

    def obstacles(self, attributes: Mapping[str, Any], owner: Any) -> dict[str, str]:
        """The attributes that cannot be written, each with the reason."""
        found = {}
        for name, value in attributes.items():
            try:
                self.dump(value, lambda part: part is owner)
            except Exception as error:
                found[name] = short_str(error)
        return found


class _Writer(pickle.Pickler):
    """Unlike its base class, it takes an attribute ``reducer_override``."""


def _dumps(value: Any, reduce: Callable[[Any], Any]) -> bytes:
    file = io.BytesIO()
    writer: Any = _Writer(file, protocol=5)
    writer.reducer_override = reduce
    writer.dump(value)
    return file.getvalue()


class _Reader(Unpickler):
    given: dict[str, Callable[..., Any]]

    def find_class(self, module: str, name: str) -> Any:
        return self.given[name] if module == __name__ and name in self.given else super().find_class(module, name)
