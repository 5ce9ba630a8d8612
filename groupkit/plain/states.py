"""Pickles the state of a state machine or a node: its snapshots, or its durable attributes.

The machine or node is called the *owner* of the state. Beside data, a state may hold things that pickle refuses:
references to the owner (such as bound methods), lambdas, local classes, sentinels and locks. For each of these the
pickle has a call of a function in ``REBUILDERS``. Three of those are only placeholders, which ``States.load`` replaces
with functions that know the new owner and its class.

Disks contain the names of this module and of the ``REBUILDERS``, so these must stay.
"""

from __future__ import annotations

import copyreg
import io
import pickle
import threading
import weakref
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import cached_property
from types import CellType, FunctionType
from typing import Any, Final

from groupkit.internal.bases import GroupkitError
from groupkit.plain.definitions import Scope, definitions, is_local
from groupkit.plain.pickles import Unpickler
from groupkit.plain.text import short_str

LOCK: Final = type(threading.Lock())
RLOCK: Final = type(threading.RLock())


class NeedsOwner(pickle.UnpicklingError, GroupkitError):
    """Raised when a pickle with placeholders is loaded by anything but ``States.load``."""


def the_owner() -> Any:
    """The placeholder for the owner of a state."""
    raise NeedsOwner


def definition(name: str) -> Any:
    """The placeholder for a local class or a sentinel."""
    raise NeedsOwner


def local_function(name: str, defaults: Any, cells: Any) -> Any:
    """The placeholder for a lambda or a local function."""
    raise NeedsOwner


def new_lock(reentrant: bool) -> Any:
    """Returns an open lock in place of a stored one: no lock is held after a restart."""
    return threading.RLock() if reentrant else threading.Lock()


def new_cell() -> CellType:
    """Returns an empty cell, for a variable that local functions share."""
    return CellType()


REBUILDERS: Final = (the_owner, definition, local_function, new_lock, new_cell)


class States:
    """Writes and reads the states of the objects of one class.

    ``owner`` is a new object of that class, and ``first`` is its state. The local functions and classes in ``first``
    can be named in later pickles, as can those that the class itself uses.
    """

    def __init__(self, owner: Any, first: Any) -> None:
        roots = self._roots = [type(owner)]

        # Pickle ``first`` only to visit all objects in it, and collect the local definitions in ``roots``. The bytes
        # are thrown away, so ``the_owner`` serves as a dummy for each value that pickle would refuse.
        def collect_local(value: Any) -> Any:
            if is_local(value):
                roots.append(value)
                return the_owner, ()
            return (the_owner, ()) if value is owner or type(value) in (LOCK, RLOCK) else NotImplemented

        with suppress(Exception):  # a state that cannot be pickled raises later, in ``dump``
            _dumps(first, collect_local)

    @cached_property
    def _definitions(self) -> dict[str, tuple[Any, Scope]]:
        return definitions(self._roots)

    @cached_property
    def _names(self) -> dict[int, str]:
        return {id(value): name for name, (value, _) in self._definitions.items()}

    def dump(self, state: Any, is_owner: Callable[[Any], bool]) -> bytes:
        """Returns ``state`` as bytes. For plain data they are an ordinary pickle."""
        return _dumps(state, lambda value: (the_owner, ()) if is_owner(value) else self._reduced(value))

    def _reduced(self, value: Any) -> Any:
        """Returns how pickle rebuilds a value that it would refuse, or ``NotImplemented`` for any other."""
        kind = type(value)
        # Each result is as for ``__reduce__``: (function, arguments), and perhaps a state. A state that is a pair has
        # the entries for ``__dict__``, and then the attributes that pickle sets with ``setattr``.
        if kind is LOCK or kind is RLOCK:
            return new_lock, (kind is RLOCK,)
        if kind is CellType:
            return new_cell, (), (None, {"cell_contents": value.cell_contents})
        if kind in weakref.ProxyTypes:  # pickle would copy what it refers to
            raise TypeError("cannot pickle a weak reference")
        if isinstance(value, BaseException) and not _is_rebuilt_by_call(value):
            return copyreg.__newobj__, (kind, *value.args), vars(value)  # type: ignore[attr-defined]
        if kind is object or is_local(value):  # a bare ``object()`` is a sentinel
            # A function is looked up by its code, since each evaluation of a ``lambda`` makes a new function object.
            name = self._names.get(id(value.__code__ if kind is FunctionType else value))
            if name is not None and kind is FunctionType:
                dict_and_slots = vars(value), {"__kwdefaults__": value.__kwdefaults__}
                return local_function, (name, value.__defaults__, value.__closure__), dict_and_slots
            if name is not None:
                return definition, (name,)
        return NotImplemented

    def load(self, data: bytes, owner: Any) -> Any:
        """Returns the state that ``dump`` wrote. Its references to the old owner now refer to ``owner``."""
        reader = _StateReader(io.BytesIO(data))
        reader.rebuilders = {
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
        """Returns the names of the ``attributes`` that cannot be pickled, each with the reason."""
        reasons = {}
        for name, value in attributes.items():
            try:
                self.dump(value, lambda part: part is owner)
            except Exception as error:
                reasons[name] = short_str(error)
        return reasons


def _is_rebuilt_by_call(error: BaseException) -> bool:
    """Whether pickle can rebuild ``error``. It calls the class with ``args``, which its ``__init__`` may not expect."""
    kind = type(error)
    # Trust a class with its own ``__reduce__``, or with a built-in ``__init__``. Try any other: for example,
    # ``__init__(self, account, amount)`` may pass one text to its base class, and ``args`` then has only that text.
    if kind.__reduce__ is not BaseException.__reduce__ or type(kind.__init__) is not FunctionType:
        return True
    try:
        return kind(*error.args).args == error.args
    except Exception:
        return False


class _StateWriter(pickle.Pickler):
    """A pickler on which the attribute ``reducer_override`` can be set."""


def _dumps(value: Any, reduce: Callable[[Any], Any]) -> bytes:
    file = io.BytesIO()
    writer: Any = _StateWriter(file, protocol=5)
    writer.reducer_override = reduce
    writer.dump(value)
    return file.getvalue()


class _StateReader(Unpickler):
    """An unpickler that calls ``rebuilders`` in place of the placeholders of this module."""

    rebuilders: dict[str, Callable[..., Any]]

    def find_class(self, module: str, name: str) -> Any:
        if module == __name__ and name in self.rebuilders:
            return self.rebuilders[name]
        return super().find_class(module, name)
