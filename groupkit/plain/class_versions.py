"""Notices that a class on which a cluster depends has been defined again, as happens when its cell is rerun.

The cluster keeps its instances of the earlier classes, but their methods look up global names, and find the new ones.
So ``isinstance(command, Pay)`` can become false for every command in the log, even if the cell was not edited. This is
why classes are compared by identity, and not by their code.

Importing a module again has the same effect on its classes. ``ClassVersions`` follows the classes of ``__main__``, and
``SentClasses`` those of commands from other modules. ``cluster/notebook/user_files.py`` follows a machine's own files.
"""

from __future__ import annotations

import math
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import fields, is_dataclass
from enum import Enum
from itertools import islice
from types import FunctionType
from typing import Any, Final

from groupkit.plain.copies import FIXED
from groupkit.plain.pickles import Packed
from groupkit.plain.user_code import MAIN_MODULES, is_library, module_of

_removed_classes: Final[set[tuple[str, str]]] = set()  # The module and the qualified name of each.


class ClassVersions:
    """The classes with which a cluster began. ``kinds`` are the classes of its state machines or nodes.

    ``outdated`` names a class of the machines, nodes or commands that has been defined again, or is "". ``check``
    sets it, along with the virtual time ``outdated_at``, and never resets it. An argument named ``current`` is the
    result of ``current_classes``.
    """

    def __init__(self, kinds: Iterable[type]) -> None:
        self.outdated = ""
        self.outdated_at = math.inf
        self._first = self._at_last_check = current_classes()
        # For each name that the cluster uses, the class that it used first. A command's class counts only from the
        # first such command, because *Run All* may define it again below the cell that creates the cluster.
        self._used = {name: self._first.get(name) for kind in kinds for name in names_in_main(kind)}
        self.is_in_main = bool(self._used)  # Code in a file cannot look up the names of ``__main__``.
        self._calls_at_last_check = 0
        self._calls_read = 0  # The calls are read only once a class has been defined again.
        self.sent = SentClasses()

    def redefined(self, current: dict[str, type]) -> set[str]:
        """Returns the names of all classes that have been defined again, whether or not the cluster uses them."""
        if not self.is_in_main:
            return set()
        return {name for name, kind in current.items() if self._first.get(name, kind) is not kind}

    def check(self, current: dict[str, type], calls: Sequence[Any], now: float) -> None:
        """Looks for an outdated class. ``calls`` are all recorded calls so far, which contain the commands."""
        self._first = current | self._first  # A command's class may be younger than the cluster.
        self._find_outdated(current, now)
        if not self.outdated and self.redefined(current):
            self._read(calls[self._calls_read : self._calls_at_last_check], self._at_last_check, current)
            self._read(calls[self._calls_at_last_check :], current, current)
            self._calls_read = len(calls)
            self._find_outdated(current, now)
        self._at_last_check, self._calls_at_last_check = current, len(calls)

    def mark_outdated(self, name: str, now: float) -> None:
        """Notes that the class ``name`` has been defined again, unless another class is already outdated."""
        if not self.outdated:
            self.outdated, self.outdated_at = name, now

    def inherit(self, original: ClassVersions, calls: Iterable[Any]) -> None:
        """Adopts the classes of ``original``, because this cluster repeats its ``calls`` with the recorded code."""
        self._first = self._first | original._first
        self._used.update(original._used)
        current = current_classes()
        self._find_outdated(current, now=0.0)
        if not self.outdated and self.redefined(current):
            unread_calls = list(islice(calls, original._calls_read, None))
            self._read(unread_calls, original._at_last_check, current)
            self._find_outdated(current, now=0.0)

    def _read(self, calls: Sequence[Any], at_the_time: dict[str, type], current: dict[str, type]) -> None:
        """Notes the classes of the commands in ``calls``. ``at_the_time`` holds the classes as the calls found them.

        A packed command always opens as the current class, so its own class does not show that it is outdated.
        """
        for kind in classes_in(calls):
            own_classes = {base.__qualname__: base for base in kind.__mro__}
            for name in names_in_main(kind):
                is_outdated = name in own_classes and own_classes[name] is not current.get(name)
                self._used.setdefault(name, own_classes[name] if is_outdated else at_the_time.get(name))

    def _find_outdated(self, current: dict[str, type], now: float) -> None:
        redefined = self.redefined(current)
        for name, kind in self._used.items():
            if name in redefined and current[name] is not kind:
                self.mark_outdated(name, now)


class SentClasses:
    """The classes of the commands that a cluster has received. ``earlier`` names one that was replaced, or is ""."""

    def __init__(self) -> None:
        self.earlier = ""
        self._kinds: dict[type, None] = {}  # an ordered set
        self._calls_read = 0

    def check(self, calls: Sequence[Any]) -> None:
        """Looks for a command whose module has been imported again. ``calls`` are all recorded calls so far."""
        for value in _values_in(calls[self._calls_read :]):
            self._kinds[type(value)] = None
            if is_earlier_member(value):
                self.earlier = type(value).__name__
        self._calls_read = len(calls)
        self.earlier = self.earlier or replaced_class(self._kinds)

    def accept(self, calls: Sequence[Any]) -> None:
        """Like ``check``, but ignores the earlier classes in ``calls``, which a reload has kept on purpose."""
        self.check(calls)
        self.earlier = ""
        self._kinds = {kind: None for kind in self._kinds if not replaced_class([kind])}


def newer_version(value: Any) -> Any:
    """Returns the class or function that has replaced ``value`` in its module, or None. ``__main__`` is excluded.

    A class may have moved to another of the user's files, if its earlier module has a variable for it.
    """
    if not is_definition(value) or module_of(value) in MAIN_MODULES:
        return None
    found: Any = sys.modules.get(module_of(value))
    for name in value.__qualname__.split("."):
        found = getattr(found, "__dict__", {}).get(name)  # ``getattr`` could trigger a lazy import.
    if found is value or not is_definition(found):
        return None
    has_same_name = found.__qualname__ == value.__qualname__ and can_replace(found, value)
    # A class can have the name of its base class, as in ``class Pay(namedtuple("Pay", "amount"))``.
    are_related = value in getattr(found, "__mro__", ()) or found in getattr(value, "__mro__", ())
    return found if has_same_name and not are_related else None


def note_removed(module: str, class_names: Iterable[str]) -> None:
    """Records that a module has run again without defining these classes, which may therefore have moved."""
    _removed_classes.update((module, name) for name in class_names)


def can_replace(found: Any, earlier: Any) -> bool:
    """Whether ``found``, which was found under the name of ``earlier``, can be its new version.

    A class from another of the user's files counts only after ``note_removed``, because it could be a test's mock.
    """
    home, earlier_home = module_of(found), module_of(earlier)
    if home == earlier_home:
        return True
    is_users_class = isinstance(found, type) and home not in MAIN_MODULES and not is_library(home)
    return is_users_class and (earlier_home, earlier.__qualname__) in _removed_classes


def is_definition(value: Any) -> bool:
    """Whether ``value`` is a class or a function. Unlike ``isinstance``, this does not wake a lazy proxy."""
    return issubclass(type(value), type | FunctionType)


def replaced_class(kinds: Iterable[type]) -> str:
    """Returns the name of one of these classes, or of a base class, that has a ``newer_version``, or ""."""
    return next((base.__name__ for kind in kinds for base in kind.__mro__ if newer_version(base) is not None), "")


def is_earlier_member(value: Any) -> bool:
    """Whether ``%autoreload`` has moved this member to a new version of its enum, which has other members."""
    return isinstance(value, Enum) and type(value).__members__.get(value.name, value) is not value


def names_in_main(kind: type) -> list[str]:
    """Returns the names under which ``__main__`` has defined a class and its bases. ``Bank.Pay`` gives "Bank"."""
    return [base.__qualname__.partition(".")[0] for base in kind.__mro__ if base.__module__ == "__main__"]


def current_classes() -> dict[str, type]:
    """Returns the variables of ``__main__`` that hold classes."""
    variables = dict(vars(sys.modules["__main__"]))
    return {name: value for name, value in variables.items() if issubclass(type(value), type)}


def classes_in(calls: Sequence[Any]) -> list[type]:
    """Returns the distinct classes of the commands in these recorded calls, and of their parts."""
    return list(dict.fromkeys(map(type, _values_in(calls))))


def _values_in(value: Any) -> Iterator[Any]:
    """Yields a piece of plain data and its parts, apart from scalars such as numbers and strings."""
    if type(value) in FIXED:
        return
    yield value
    with suppress(Exception):  # After an edit of its class, a packed command may lack a field or fail to open.
        for part in _parts_of(value):
            yield from _values_in(part)


def _parts_of(value: Any) -> Iterable[Any]:
    if isinstance(value, Packed):
        return [value.open()]
    if isinstance(value, dict):
        return value.items()
    if isinstance(value, tuple | list | set | frozenset):
        return value
    if is_dataclass(value):
        return [getattr(value, field.name) for field in fields(value)]
    return ()
