"""Looks at the methods of a solution: which are not written yet, and which are those of the textbook."""

from __future__ import annotations

import inspect
from collections.abc import Iterable, Iterator
from types import FunctionType
from typing import Any

from groupkit import textbook
from groupkit.bytecode import does_nothing, same_instructions
from groupkit.nodes.node import Node
from groupkit.textbook import Raft


def is_empty(method: object) -> bool:
    """Whether a method only returns None or ``...``, as in the code that a student completes."""
    return isinstance(method, FunctionType) and does_nothing(method.__code__)


def owner(solution: type, name: str) -> type | None:
    """The class from which a solution has this method or attribute."""
    return next((one for one in solution.__mro__ if name in vars(one)), None)


def taken(solution: type[Node], methods: Iterable[str]) -> tuple[str, ...]:
    """Those of the methods that come from ``textbook.Raft``: inherited, called or copied."""
    called = {name for function in _written(solution) for name in _called(function, solution)}
    return tuple([name for name in methods if _original(name) and (name in called or _is_copy(solution, name))])


def _original(name: str) -> FunctionType | None:
    found = vars(Raft).get(name)
    return found if isinstance(found, FunctionType) else None


def _is_copy(solution: type[Node], name: str) -> bool:
    """A method of one line may be the same by chance."""
    own, original = inspect.getattr_static(solution, name, None), _original(name)
    if own is original or not isinstance(own, FunctionType) or original is None:
        return own is original
    lines = {line for _, _, line in original.__code__.co_lines() if line != original.__code__.co_firstlineno}
    return len(lines) > 1 and same_instructions(own.__code__, original.__code__)


def _written(solution: type[Node]) -> Iterator[FunctionType]:
    """The student's methods, and the student's functions that they call."""
    classes = [one for one in solution.__mro__ if not str(one.__module__).startswith("groupkit.")]
    waiting = [value for one in classes for value in vars(one).values() if isinstance(value, FunctionType)]
    seen: set[FunctionType] = set()
    while waiting:
        function = waiting.pop()
        if function in seen or str(function.__module__).startswith("groupkit."):
            continue
        seen.add(function)
        yield function
        values = [function.__globals__.get(name) for name in function.__code__.co_names]
        waiting += [value for value in values if isinstance(value, FunctionType)]


def _called(function: FunctionType, solution: type[Node]) -> Iterator[str]:
    """The methods of the textbook that a function calls: ``Raft.take(self, ...)`` or ``super().take(...)``."""
    names = function.__code__.co_names
    cells = [cell.cell_contents for cell in function.__closure__ or () if _is_full(cell)]
    values = [Raft if value is textbook else value for value in map(function.__globals__.get, names)] + cells
    classes = [value for value in values if isinstance(value, type) and issubclass(value, Raft)]
    if "super" in names:
        defining = next((one for one in solution.__mro__ if function in vars(one).values()), solution)
        classes = [*classes, defining]
        classes = [behind for one in classes for behind in one.__mro__[1:2]]
    for name in names:
        if any(inspect.getattr_static(one, name, None) is _original(name) is not None for one in classes):
            yield name


def _is_full(cell: Any) -> bool:
    try:
        return cell.cell_contents is not None
    except ValueError:
        return False
