"""Analyses which objects an invariant can reach, other than its arguments.

The result determines what the invariant is shown of a peer that is writing to a slow disk:

- If it ``is_stateless``, it remembers nothing from one call to the next. It can safely see a write that a crash could
  still undo.
- If it ``shares_state_with`` the nodes, for example through a list that their handlers append to, it must not be shown
  their earlier states, which would be inconsistent with the shared object.

Both tests are conservative, and err towards showing the invariant less. For example, a function that merely reads a
global list does not count as stateless.
"""

from __future__ import annotations

import builtins
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Sequence
from enum import Enum
from functools import partial
from inspect import getattr_static
from logging import Logger
from types import BuiltinFunctionType, FunctionType, MemberDescriptorType, MethodType, ModuleType
from typing import Any, Final

from groupkit.internal.bytecode import (
    attributes_read,
    global_paths,
    globals_set,
    imports,
    sets_attributes_or_globals,
    sets_outer_variables,
)
from groupkit.internal.lazy_imports import resolved, variable
from groupkit.internal.new_builtins import FROZENDICT
from groupkit.nodes.node import Node
from groupkit.plain import attributes
from groupkit.plain.references import held_code, imported_variables, special_methods
from groupkit.plain.user_code import UserCode, module_of

CONSTANTS: Final = type(None), int, float, str, bytes, range, Enum, ModuleType, Logger, MemberDescriptorType
SPECIAL: Final = "__", "_abc_"  # prefixes of the names that Python adds to classes
_UNKNOWN: Final = object()  # an unknown value, such as that of a name that is not defined yet


def is_stateless(check: Any, nodes: Sequence[Node]) -> bool:
    """Whether ``check`` assigns nothing outside its own call, and uses only constants and stateless functions."""
    return not _Reach([check], nodes).may_remember


def shares_state_with(check: Any, nodes: Sequence[Node]) -> bool:
    """Whether ``check`` and the code of ``nodes`` use the same mutable object."""
    of_nodes = [value for node in nodes for value in (*_members(type(node)), *attributes(node).values())]
    return not _Reach([check], nodes).mutable.isdisjoint(_Reach(of_nodes, nodes).mutable)


class _Reach:
    """Traverses the user's functions and objects that are reachable from ``values``.

    Afterwards, ``mutable`` holds the ids of the mutable objects that were found, and ``may_remember`` says whether
    anything that was found could keep state between calls.
    """

    def __init__(self, values: Sequence[Any], nodes: Sequence[Node]) -> None:
        self.mutable: set[int] = set()
        self.may_remember = False
        self._states = [attributes(node) for node in nodes]
        self._classes = {base for node in nodes for base in type(node).__mro__} - {Node, object}
        self._user_code = UserCode([*values[:1], *self._classes])
        waiting, seen = list(values), {}
        while waiting:
            value = waiting.pop()
            if id(value) not in seen and not issubclass(type(value), CONSTANTS):
                seen[id(value)] = value
                try:
                    waiting += self._parts(value)
                except Exception:  # for example, from a proxy or a mock
                    self.mutable.add(id(value))
                    self.may_remember = True

    def _parts(self, value: Any) -> Iterable[Any]:
        """Returns the values that ``value`` refers to, and notes whether it could be used to keep state."""
        if isinstance(value, tuple | frozenset):
            return value
        if isinstance(value, FROZENDICT):
            return [*value, *value.values()]
        if isinstance(value, type):
            is_own = module_of(value) in self._user_code and not issubclass(value, (Node, Enum, tuple))
            return [*_members(value), *self._used_by_special_methods(value)] if is_own else ()
        if isinstance(value, partial):
            return [value.func, *value.args, *value.keywords.values()]
        if isinstance(value, MethodType):
            return [value.__self__, value.__func__]
        if isinstance(value, staticmethod | classmethod):
            return [value.__func__]
        if isinstance(value, property):
            return [value.fget, value.fset]
        if isinstance(value, BuiltinFunctionType):
            self.may_remember |= value in (setattr, globals)
            return [value.__self__]  # a module or, for a method such as ``seen.add``, the set
        if isinstance(value, FunctionType):
            return self._parts_of_function(value)
        if value is not _UNKNOWN:
            self.mutable.add(id(value))
        if module_of(type(value)) in self._user_code and not isinstance(value, Node | Collection):
            return [*attributes(value).values(), type(value)]  # it might hold nothing but settings
        self.may_remember = True
        return () if isinstance(value, Node) else held_code([value], self._user_code)  # such as a table of handlers

    def _used_by_special_methods(self, kind: type) -> Iterator[Any]:
        """Yields what methods such as ``__init__`` use. They may set attributes, because their object is a new one."""
        for method in special_methods(kind, self._user_code):
            self.may_remember |= bool(globals_set(method.__code__))
            yield from _values_used(method)

    def _parts_of_function(self, function: FunctionType) -> Iterable[Any]:
        if module_of(function) not in self._user_code:
            self.may_remember |= bool(function.__closure__)  # a library's decorator may wrap anything
            return ()
        code = function.__code__
        self.may_remember |= sets_attributes_or_globals(code) or sets_outer_variables(code) or bool(imports(code))
        self.may_remember |= "__dict__" in attributes_read(code)
        imported = [variable(vars(module), name) for module, name in imported_variables(code, self._user_code)]
        return [*_values_used(function), *imported, *self._through_nodes(attributes_read(code))]

    def _through_nodes(self, names: Sequence[str]) -> Iterator[Any]:
        """Yields the nodes' methods and class attributes with these names, and any such values that nodes share."""
        values = [state.get(name) for state in self._states for name in names]
        counts = Counter(map(id, values))
        yield from [value for value in values if counts[id(value)] > 1]
        for base in self._classes:
            yield from [vars(base)[name] for name in names if name in vars(base)]


def _members(kind: type) -> Iterator[Any]:
    """Yields the methods and class attributes that calling an instance of this class might use."""
    for base in kind.__mro__:
        yield from [value for name, value in vars(base).items() if name == "__call__" or not name.startswith(SPECIAL)]


def _values_used(function: FunctionType) -> Iterator[Any]:
    """Yields a function's defaults and closure variables, and the values of globals such as ``Server.LEADER``."""
    yield from function.__defaults__ or ()
    yield from (function.__kwdefaults__ or {}).values()
    yield from vars(function).values()
    for cell in function.__closure__ or ():
        try:
            value = cell.cell_contents
        except ValueError:
            value = _UNKNOWN
        yield value
        if issubclass(type(value), ModuleType | type):  # such as a class that holds a dict
            yield from [getattr_static(value, name, None) for name in attributes_read(function.__code__)]
    for first, *rest in global_paths(function.__code__):
        yield (value := variable(function.__globals__, first, getattr(builtins, first, _UNKNOWN)))
        for name in rest:
            if issubclass(type(value), ModuleType | type):
                yield (value := resolved(getattr_static(value, name, _UNKNOWN)))
