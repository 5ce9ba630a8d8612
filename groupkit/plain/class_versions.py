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
        self._first = current_classes()
        self._used = dict.fromkeys(name for kind in kinds for name in names_in_main(kind))  # an ordered set
        self._calls_read = 0

    def redefined(self, current: dict[str, type]) -> set[str]:
        """Returns the names of all classes that have been defined again, whether or not the cluster uses them."""
        return {name for name, kind in current.items() if self._first.get(name, kind) is not kind}

    def check(self, current: dict[str, type], calls: Sequence[Any], now: float) -> None:
        """Looks for an outdated class. ``calls`` are all recorded calls so far, which contain the commands."""
        self._first = current | self._first  # A command's class may be younger than the cluster.
        redefined = self.redefined(current)
        if self.outdated or not redefined:
            return

        if redefined.isdisjoint(self._used):
            for kind in dict.fromkeys(_classes_in(calls[self._calls_read :])):
                self._used.update(dict.fromkeys(names_in_main(kind)))
            self._calls_read = len(calls)

        for name in self._used:
            if name in redefined:
                self.outdated, self.outdated_at = name, now
                return

    def inherit(self, original: ClassVersions, calls: Sequence[Any]) -> None:
        """Adopts the classes of ``original``, because this cluster repeats its ``calls`` with the recorded code."""
        self._first.update(original._first)
        self.check(current_classes(), calls, now=0.0)
        self._calls_read = 0  # Later checks read this cluster's own calls.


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
