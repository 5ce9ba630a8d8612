"""Finds what an invariant can reach besides its arguments. That decides what it sees of a peer on a slow disk.

- One that ``is_stateless`` keeps nothing from one call to the next. It may see a write that a crash can still undo.
- One that ``shares_state_with`` the nodes, such as a list to which handlers add, must not see their earlier states.

Both answers err towards showing less: a function that merely reads a list outside does not count as stateless.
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
    imports,
    sets_attributes_or_globals,
    sets_outer_variables,
)
from groupkit.nodes.node import Node
from groupkit.plain import attributes
from groupkit.plain.user_code import UserCode, module_of

CONSTANTS: Final = type(None), int, float, str, bytes, range, Enum, ModuleType, Logger, MemberDescriptorType
SPECIAL: Final = "__", "_abc_"  # the beginnings of names that Python gives to each class
_UNKNOWN: Final = object()  # such as a name that is not defined yet


def is_stateless(check: Any, nodes: Sequence[Node]) -> bool:
    """Whether ``check`` sets nothing outside its own call, and uses only constants and other stateless functions."""
    return not _Reach([check], nodes).may_remember


def shares_state_with(check: Any, nodes: Sequence[Node]) -> bool:
    """Whether ``check`` and the code of ``nodes`` both use an object that can change."""
    of_nodes = [value for node in nodes for value in (*_members(type(node)), *attributes(node).values())]
    return not _Reach([check], nodes).mutable.isdisjoint(_Reach(of_nodes, nodes).mutable)


class _Reach:
    """Follows ``values`` through the user's functions and objects. ``mutable`` has the ids of what can change."""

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
                except Exception:  # such as a proxy, or a mock
                    self.mutable.add(id(value))
                    self.may_remember = True

    def _parts(self, value: Any) -> Iterable[Any]:
        """Returns the values to which ``value`` leads. Notes if it is a place for a memory."""
        if isinstance(value, tuple | frozenset):
            return value
        if isinstance(value, type):
            is_own = module_of(value) in self._user_code and not issubclass(value, (Node, Enum, tuple))
            return _members(value) if is_own else ()
        if isinstance(value, partial):
            return [value.func, *value.args, *value.keywords.values()]
        if isinstance(value, MethodType):
            return [value.__self__, value.__func__]
        if isinstance(value, staticmethod | classmethod | property):
            return [value.fget if isinstance(value, property) else value.__func__]
        if isinstance(value, BuiltinFunctionType):
            self.may_remember |= value in (setattr, globals)
            return [value.__self__]  # a module, or for ``seen.add`` the set
        if isinstance(value, FunctionType):
            return self._parts_of_function(value)
        if value is not _UNKNOWN:
            self.mutable.add(id(value))
        if module_of(type(value)) in self._user_code and not isinstance(value, Node | Collection):
            return [*attributes(value).values(), type(value)]  # it may hold only settings
        self.may_remember = True
        return ()

    def _parts_of_function(self, function: FunctionType) -> Iterable[Any]:
        if module_of(function) not in self._user_code:
            self.may_remember |= bool(function.__closure__)  # a library's decorator may wrap anything
            return ()
        code = function.__code__
        self.may_remember |= sets_attributes_or_globals(code) or sets_outer_variables(code) or bool(imports(code))
        self.may_remember |= "__dict__" in attributes_read(code)
        return [*_values_used(function), *self._through_nodes(attributes_read(code))]

    def _through_nodes(self, names: Sequence[str]) -> Iterator[Any]:
        """Yields the methods and class attributes of the nodes that have these names, and the values they share."""
        values = [state.get(name) for state in self._states for name in names]
        counts = Counter(map(id, values))
        yield from [value for value in values if counts[id(value)] > 1]
        for base in self._classes:
            yield from [vars(base)[name] for name in names if name in vars(base)]


def _members(kind: type) -> Iterator[Any]:
    """Yields the methods and class attributes that a call of an object of this class may use."""
    for base in kind.__mro__:
        yield from [value for name, value in vars(base).items() if name == "__call__" or not name.startswith(SPECIAL)]


def _values_used(function: FunctionType) -> Iterator[Any]:
    """Yields the defaults and outer variables of a function, and the values of names such as ``Server.LEADER``."""
    yield from function.__defaults__ or ()
    yield from (function.__kwdefaults__ or {}).values()
    yield from vars(function).values()
    for cell in function.__closure__ or ():
        try:
            value = cell.cell_contents
        except ValueError:
            value = _UNKNOWN
        yield value
        if issubclass(type(value), ModuleType | type):  # such as a class with a dict
            yield from [getattr_static(value, name, None) for name in attributes_read(function.__code__)]
    for first, *rest in global_paths(function.__code__):
        yield (value := function.__globals__.get(first, getattr(builtins, first, _UNKNOWN)))
        for name in rest:
            if issubclass(type(value), ModuleType | type):
                yield (value := getattr_static(value, name, _UNKNOWN))
