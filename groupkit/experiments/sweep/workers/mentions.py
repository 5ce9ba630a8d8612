"""Reads from the bytecode of a scenario which variables it mentions.

``first_use.py`` uses this for the settings that could not be sent. It is only a guess, since code can also reach a
variable through ``getattr``. A wrong guess makes the worker refuse the sweep.
"""

from __future__ import annotations

from functools import partial
from types import CodeType, FunctionType
from typing import Any

from groupkit.experiments.explore.models.global_state import functions_of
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
