"""Finds the methods of a solution that are not written yet, and those that are taken from ``textbook.Raft``."""

from __future__ import annotations

import inspect
from collections.abc import Iterable, Iterator
from types import FunctionType

from groupkit import textbook
from groupkit.experiments.explore.models.copies import in_cell
from groupkit.internal.bytecode import does_nothing, same_instructions
from groupkit.internal.lazy_imports import variable
from groupkit.nodes.node import Node
from groupkit.textbook import Raft


def is_empty(method: object) -> bool:
    """Whether a method does nothing but return None or ``...``, like the gaps in the starter code."""
    return isinstance(method, FunctionType) and does_nothing(method.__code__)


def owner(solution: type, name: str) -> type | None:
    """Returns the class in the solution's MRO that defines this method or attribute, or None."""
    return next((cls for cls in solution.__mro__ if name in vars(cls)), None)


def taken(solution: type[Node], methods: Iterable[str]) -> tuple[str, ...]:
    """Returns the names in ``methods`` that a solution inherits, calls or copies from ``textbook.Raft``."""
    called = {name for function in _student_functions(solution) for name in _textbook_calls(function, solution)}
    in_textbook = [name for name in methods if _textbook_method(name)]
    return tuple([name for name in in_textbook if name in called or _is_copy(solution, name)])


def _textbook_method(name: str) -> FunctionType | None:
    method = vars(Raft).get(name)
    return method if isinstance(method, FunctionType) else None


def _is_copy(solution: type[Node], name: str) -> bool:
    """Whether the solution's method is the one from ``textbook.Raft``, or has the same bytecode instructions.

    Identical instructions are ignored for one-line methods, because a student could write the same line independently.
    """
    method, original = inspect.getattr_static(solution, name, None), _textbook_method(name)
    if isinstance(method, FunctionType) and method is not original:
        method = inspect.unwrap(method)
    if method is original or not isinstance(method, FunctionType) or original is None:
        return method is original
    lines = {line for _, _, line in original.__code__.co_lines() if line != original.__code__.co_firstlineno}
    return len(lines) > 1 and same_instructions(method.__code__, original.__code__)


def _student_functions(solution: type[Node]) -> Iterator[FunctionType]:
    """Yields the student's methods, and the student's global functions that they use, directly or indirectly."""
    classes = [cls for cls in solution.__mro__ if not str(cls.__module__).startswith("groupkit.")]
    waiting = [value for cls in classes for value in vars(cls).values() if isinstance(value, FunctionType)]
    seen: set[FunctionType] = set()
    while waiting:
        function = waiting.pop()
        if function in seen or str(function.__module__).startswith("groupkit."):
            continue
        seen.add(function)
        yield function
        values = [variable(function.__globals__, name) for name in function.__code__.co_names]
        waiting += [value for value in values if isinstance(value, FunctionType)]


def _textbook_calls(function: FunctionType, solution: type[Node]) -> Iterator[str]:
    """Yields the names of the ``textbook.Raft`` methods that a function appears to call.

    Such a call looks like ``Raft.take(self, ...)`` or ``super().take(...)``. This is a heuristic based on the names in
    the bytecode: ``take`` is reported if the function uses that name and also refers to a class whose ``take`` is the
    textbook's. The class may be a global variable or part of the closure, and the module ``textbook`` is treated as
    ``Raft``. If the function uses ``super``, each such class is replaced by its first base class, and the first base of
    the class that defines the function is examined too.
    """
    names = function.__code__.co_names
    cells = [value for cell in function.__closure__ or () for value in in_cell(cell)]
    used_globals = [variable(function.__globals__, name) for name in names]
    values = [Raft if value is textbook else value for value in used_globals] + cells
    classes = [value for value in values if isinstance(value, type) and issubclass(value, Raft)]
    if "super" in names:
        defining = next((cls for cls in solution.__mro__ if function in vars(cls).values()), solution)
        classes = [base for cls in (*classes, defining) for base in cls.__mro__[1:2]]  # what ``super()`` reaches
    for name in names:
        original = _textbook_method(name)
        if original is not None and any(inspect.getattr_static(cls, name, None) is original for cls in classes):
            yield name
