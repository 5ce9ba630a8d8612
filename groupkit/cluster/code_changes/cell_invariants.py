"""Finds the current versions of the invariants that a notebook's cells define, for ``Cluster.reload``.

A function is looked up by its name, like a machine, and a lambda by the variable that held it when the cluster began.
An object or a closure cannot be created again, because its arguments are not known, so the reload is refused if its
code has been edited.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from inspect import unwrap
from types import FunctionType, MethodType
from typing import Any, Final
from weakref import WeakKeyDictionary

from groupkit.cluster.code_changes.reloadable import latest_definition
from groupkit.edits.used_code import code_within
from groupkit.plain.class_versions import CELL_OUTPUT, is_definition
from groupkit.plain.user_code import module_of

METHOD_TYPES: Final = (FunctionType, classmethod, staticmethod)
_variables_of_lambdas: Final[WeakKeyDictionary[FunctionType, str]] = WeakKeyDictionary()


def latest_from_cells(invariants: Sequence[Any]) -> list[Any]:
    """Returns ``invariants`` with the functions that a cell has defined again replaced."""
    functions = [one.func if type(one) is partial else one for one in invariants]
    distinct = {function for function in functions if _is_function_of_cell(function)}
    names = [function.__qualname__ for function in distinct]

    latest = list(invariants)
    for index, function in enumerate(functions):
        # Functions that a loop has defined share a name, which refers only to the last of them.
        if _is_function_of_cell(function) and names.count(function.__qualname__) == 1 and _has_successor(function):
            latest[index] = latest_definition(invariants[index])
    return list(map(_latest_lambda, latest))


def note_lambdas(invariants: Iterable[Any]) -> None:
    """Remembers the notebook's variable for each lambda among a new cluster's invariants, as it has no name itself."""
    variables = dict(vars(sys.modules["__main__"]))
    for function in filter(_is_function_of_cell, invariants):
        if function.__qualname__ == "<lambda>":
            names = [name for name, value in variables.items() if value is function and not CELL_OUTPUT.fullmatch(name)]
            if names:
                _variables_of_lambdas.setdefault(function, names[0])


def _latest_lambda(invariant: Any) -> Any:
    if not _is_function_of_cell(invariant) or invariant not in _variables_of_lambdas:
        return invariant
    current = vars(sys.modules["__main__"]).get(_variables_of_lambdas[invariant])
    # The lambdas that a loop has made share their code, and the variable refers only to the last of them.
    is_successor = type(current) is FunctionType and current.__code__ is not invariant.__code__
    return current if is_successor else invariant


def _is_function_of_cell(value: Any) -> bool:
    return type(value) is FunctionType and module_of(value) == "__main__"


def _has_successor(function: Any) -> bool:
    found = latest_definition(function)
    if hasattr(function, "__wrapped__") and not hasattr(found, "__wrapped__"):
        return False  # As in ``invariants=[logged(check)]``, the name refers to the function without its wrapper.
    return [id(one.__code__) for one in _functions_in(found)] != [id(one.__code__) for one in _functions_in(function)]


def edited_in_cell(invariants: Sequence[Any]) -> str:
    """Names a cell's class or function whose current definition lacks the code that an invariant holds, or ""."""
    for invariant in invariants:
        for function in filter(_is_function_of_cell, _functions_of(invariant)):
            name, *_ = function.__qualname__.split(".")
            current: Any = vars(sys.modules["__main__"]).get(name)
            if not is_definition(current) or current.__qualname__ != name:
                continue
            current_code = {code for one in _functions_in(current) for code in code_within(one.__code__)}
            if not code_within(function.__code__) <= current_code:
                return name
    return ""


def _functions_of(invariant: Any) -> Iterator[FunctionType]:
    """Yields the function that ``invariant`` calls, or the methods of its object."""
    if type(invariant) is partial:
        yield from _functions_of(invariant.func)
    elif type(invariant) is MethodType:
        yield from _functions_of(invariant.__self__)
    elif type(invariant) is FunctionType:
        yield from _functions_in(invariant)
    elif module_of(type(invariant)).startswith("groupkit."):  # ``Linearizable`` holds the user's model.
        for part in getattr(invariant, "__dict__", {}).values():
            yield from _functions_of(part) if "__main__" in (module_of(part), module_of(type(part))) else ()
    else:
        for base in (invariant if isinstance(invariant, type) else type(invariant)).__mro__:
            yield from _functions_in(base)


def _functions_in(definition: Any) -> Iterator[FunctionType]:
    """Yields a function, or the methods of a class and of the classes inside it, without their decorators."""
    if isinstance(definition, type):
        for member in vars(definition).values():
            if not isinstance(member, type) or member.__qualname__.startswith(f"{definition.__qualname__}."):
                yield from _functions_in(member)
    elif type(definition) in METHOD_TYPES and type(function := unwrap(definition)) is FunctionType:
        yield function
