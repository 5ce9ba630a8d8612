"""Reads from the bytecode of a scenario which variables it mentions, and which others are assigned together with them.

``adoption.py`` uses this for the settings that could not be sent. It is only a guess, since code can also reach a
variable through ``getattr``. A wrong guess makes the worker refuse the sweep.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from functools import partial
from types import CodeType, FunctionType
from typing import Any, NamedTuple

from groupkit.edits.user_files import user_imports
from groupkit.experiments.explore.models.global_state import functions_of
from groupkit.experiments.sweep.workers.settings import Key
from groupkit.internal.bytecode import attributes_read, globals_read, globals_set, names_in_order


class Mentions:
    """The names in the user's functions that can be reached from ``roots``, such as a scenario or its parameters."""

    def __init__(self, roots: list[Any]) -> None:
        self._codes = [function.__code__ for function in functions_of(roots)]
        self._read = {name for code in self._codes for name in (*_names_read(code), *code.co_freevars)}
        self._is_assigned_first: dict[str, bool] = {}
        self._followed: set[CodeType] = set()
        for root in roots:
            function = root.func if type(root) is partial else root
            if type(function) is FunctionType:
                self._follow(function.__code__)

    def needs(self, name: str) -> bool:
        """Whether the code reads ``name``, and does not appear to assign a new value to it before that."""
        return name in self._read and not self._is_assigned_first.get(name)

    def reads_without_assigning(self, name: str) -> bool:
        """Whether some function reads the variable ``name``, other than a function that also assigns it."""
        return any(name in _names_read(code) and name not in globals_set(code) for code in self._codes)

    def _follow(self, code: CodeType) -> None:
        """Notes the first use of each name, in the order of the source. A function is read where it is mentioned."""
        self._followed.add(code)
        has_flag = not set(globals_set(code)).isdisjoint(globals_read(code))  # It may then skip its assignments.
        for name, is_assigned in names_in_order(code):
            self._is_assigned_first.setdefault(name, is_assigned and not has_flag)
            for called in self._codes:
                if called.co_name == name and called not in self._followed:
                    self._follow(called)


def _names_read(code: CodeType) -> tuple[str, ...]:
    return *globals_read(code), *attributes_read(code)


class Companion(NamedTuple):
    """A variable that a function assigns together with another one, as in ``global IS_OPEN, connection``."""

    key: Key
    is_read: bool  # That function also reads it, as it would a flag or a counter.


def companions_of(keys: set[Key], modules: Iterable[str]) -> Iterator[Companion]:
    """Yields the other variables that are assigned by each function of ``modules`` that assigns one of ``keys``."""
    imports = user_imports()
    for module in modules:
        for function in imports[module].definitions.functions:
            assigned = {Key(module, name) for name in globals_set(function.__code__)}
            if assigned & keys:
                read = globals_read(function.__code__)
                yield from (Companion(key, key.attribute in read) for key in sorted(assigned - keys))
