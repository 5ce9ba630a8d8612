"""Notices that a class on which a cluster depends has been defined again, as happens when its cell is rerun.

The cluster keeps its instances of the earlier classes, but their methods look up global names, and find the new ones.
So ``isinstance(command, Pay)`` can become false for every command in the log, even if the cell was not edited. This is
why classes are compared by identity, and not by their code.

Only classes in ``__main__`` are followed. For an imported module, ``%autoreload`` updates the earlier classes in place.
"""

from __future__ import annotations

import math
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import fields, is_dataclass
from itertools import islice
from typing import Any

from groupkit.plain.copies import FIXED
from groupkit.plain.pickles import Packed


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
        self._calls_at_last_check = 0
        self._calls_read = 0  # The calls are read only once a class has been defined again.

    def redefined(self, current: dict[str, type]) -> set[str]:
        """Returns the names of all classes that have been defined again, whether or not the cluster uses them."""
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
        for kind in dict.fromkeys(_classes_in(calls)):
            own_classes = {base.__qualname__: base for base in kind.__mro__}
            for name in names_in_main(kind):
                is_outdated = name in own_classes and own_classes[name] is not current.get(name)
                self._used.setdefault(name, own_classes[name] if is_outdated else at_the_time.get(name))

    def _find_outdated(self, current: dict[str, type], now: float) -> None:
        redefined = self.redefined(current)
        for name, kind in self._used.items():
            if not self.outdated and name in redefined and current[name] is not kind:
                self.outdated, self.outdated_at = name, now


def names_in_main(kind: type) -> list[str]:
    """Returns the names under which ``__main__`` has defined a class and its bases. ``Bank.Pay`` gives "Bank"."""
    return [base.__qualname__.partition(".")[0] for base in kind.__mro__ if base.__module__ == "__main__"]


def current_classes() -> dict[str, type]:
    """Returns the variables of ``__main__`` that hold classes."""
    variables = dict(vars(sys.modules["__main__"]))
    return {name: value for name, value in variables.items() if issubclass(type(value), type)}


def _classes_in(value: Any) -> Iterator[type]:
    """Yields the classes of a piece of plain data and of its parts, apart from scalars such as numbers and strings."""
    kind = type(value)
    if kind in FIXED:
        return
    yield kind
    with suppress(Exception):  # After an edit of its class, a packed command may lack a field or fail to open.
        for part in _parts_of(value):
            yield from _classes_in(part)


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
