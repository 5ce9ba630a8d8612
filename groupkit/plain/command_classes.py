"""Follows the classes of the commands that a cluster holds, to notice when one of them is defined again.

A state machine looks up ``Pay`` by its global name. Once a cell, an import or an alias has replaced that class,
``isinstance(command, Pay)`` is false for each earlier command, so the machine would silently skip it.
``cluster/code_changes/replaced_commands.py`` therefore refuses such a command, and stops a cluster that already holds
one.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable
from functools import lru_cache
from typing import Any, NamedTuple

from groupkit.plain.class_versions import describe_change, is_earlier_member, names_in_main, newer_version
from groupkit.plain.text import short_repr
from groupkit.plain.used_classes import UsedClasses
from groupkit.plain.user_code import OWN_PACKAGES, is_library, package_of


class Replaced(NamedTuple):
    """The name of ``earlier`` now refers to ``current``. ``command`` is ``earlier`` or one of its subclasses."""

    command: type
    earlier: type
    current: type

    @property
    def change(self) -> str:
        """A clause such as "Pay was defined again"."""
        return describe_change(self.earlier.__qualname__, self.current)

    def describe(self, value: Any) -> str:
        """Returns the start of the error message that refuses ``value``."""
        return f"{self.change}, but {short_repr(value)} has the earlier class"


class CommandClasses:
    """The classes of one run's commands, and of the values inside these commands."""

    def __init__(self) -> None:
        self._code: dict[type, type] = {}  # the classes of the machines or nodes, in a form that ``UsedClasses`` takes
        self._is_in_main = False  # Code in a file cannot look up the names of ``__main__``.
        self.held: dict[type, list[type]] = {}  # Each class, with those in its MRO that the user can replace.
        # The earlier classes that the code still expects, each with the replacement that existed when this was decided.
        self._kept: dict[type, type] = {}
        self.refusal = ""  # The message with which a command of an earlier class was last refused.

    def add_code(self, kind: type) -> None:
        """Notes that a peer runs a state machine or a node of this class."""
        self._code[kind] = kind
        self._is_in_main = self._is_in_main or bool(names_in_main(kind))

    def used(self) -> UsedClasses:
        """Returns the classes to which the machines or nodes refer now. This is slow, as it traverses their code."""
        return UsedClasses(self._code, None)

    def hold(self, kinds: Iterable[type]) -> list[type]:
        """Notes that the run has accepted commands of these classes. Returns the user's classes that are new to it."""
        new_kinds = []
        for kind in kinds:
            if kind not in self.held and (bases := _replaceable_bases(kind)):
                self.held[kind] = bases
                new_kinds.append(kind)
        return new_kinds

    def keep(self, kinds: Iterable[type]) -> None:
        """Accepts those of ``kinds`` that have been replaced, until they are replaced once more."""
        for kind in kinds:
            if self._replacement(kind) is not None:
                replacements = {base: self._replacement(base) for base in _replaceable_bases(kind)}
                self._kept.update({base: current for base, current in replacements.items() if current is not None})

    def replaced_since_accepted(self) -> Replaced | None:
        """Returns a class that was replaced after the run had accepted a command of that class, or None."""
        for kind, bases in self.held.items():
            for base in bases:
                current = self._replacement(base)
                if current is not None and current is not self._kept.get(base):
                    return Replaced(kind, base, current)
        return None

    def replaced_class_of(self, value: Any) -> Replaced | None:
        """Says why the code may not recognise ``value``, or returns None if its class is current or still expected."""
        kind: type = type(value)
        if is_earlier_member(value):
            return Replaced(kind, kind, kind)
        for base in _replaceable_bases(kind):
            current = self._replacement(base)
            if current is not None and current is not self._kept.get(base):
                if not self.used().expects(base, current):
                    return Replaced(kind, base, current)
                self.keep([base])
        return None

    def _replacement(self, kind: type) -> type | None:
        """Returns the class to which the name of ``kind`` now refers, be it a new version or an alias, or else None."""
        found: Any = sys.modules.get(kind.__module__)
        for name in kind.__qualname__.split("."):
            found = getattr(found, "__dict__", {}).get(name)
        # A class can have the name of its base class, as in ``class Pay(namedtuple("Pay", "amount"))``.
        if found is kind or not issubclass(type(found), type) or kind in found.__mro__:
            return None
        if kind.__module__ == "__main__":
            is_replaced = self._is_in_main
        elif found.__qualname__ == kind.__qualname__:
            is_replaced = newer_version(kind) is not None
        else:
            is_replaced = not is_library(kind.__module__)
        return found if is_replaced else None


@lru_cache(256)
def _replaceable_bases(kind: type) -> list[type]:
    """Returns ``kind`` and its base classes, apart from those of Python and groupkit."""
    return [base for base in kind.__mro__ if not is_built_in(base)]


@lru_cache(256)
def is_built_in(kind: type) -> bool:
    """Whether a class belongs to Python or to groupkit."""
    package = package_of(kind)
    return package in OWN_PACKAGES or package in sys.stdlib_module_names
