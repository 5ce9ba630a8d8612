"""Finds in the bytecode of a user's function what it reads, sets, imports and returns.

The answers are guesses: callers may warn because of them, but refuse nothing. Instructions change with each version of
Python, so they are named here and not in the callers.
"""

from __future__ import annotations

import dis
from collections.abc import Iterator
from functools import lru_cache
from types import CodeType
from typing import Any, Final

_READ_ATTRIBUTE: Final = ("LOAD_ATTR", "LOAD_METHOD")
_READ_GLOBAL: Final = ("LOAD_GLOBAL", "LOAD_NAME")
_CONSTANT: Final = ("LOAD_CONST", "LOAD_SMALL_INT", "LOAD_COMMON_CONSTANT")
# The prefixes of the instructions that load an operand or apply an operator: all those of ``self.x + 1``.
_ARITHMETIC: Final = ("LOAD_", "BINARY_OP")
_COMPUTED: Final = object()


def _own_instructions(code: CodeType) -> list[dis.Instruction]:
    """Returns the instructions of a function, without those that do nothing."""
    return [
        instruction
        for instruction in dis.get_instructions(code)
        if instruction.opname not in ("RESUME", "NOP", "EXTENDED_ARG")
    ]


def _all_instructions(code: CodeType) -> Iterator[dis.Instruction]:
    """Yields the instructions of a function, then those of the functions, lambdas and comprehensions in it."""
    yield from _own_instructions(code)
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _all_instructions(constant)


@lru_cache(maxsize=4096)
def _names(code: CodeType, *opnames: str) -> tuple[str, ...]:
    """Returns the arguments of all instructions of these kinds, each once."""
    return tuple(
        dict.fromkeys(instruction.argval for instruction in _all_instructions(code) if instruction.opname in opnames)
    )


def globals_read(code: CodeType) -> tuple[str, ...]:
    """Returns the global names that a function reads, builtins included."""
    return _names(code, *_READ_GLOBAL)


def globals_read_outside_functions(code: CodeType) -> tuple[str, ...]:
    """Returns the names that the statements of a module read, without those in the bodies of their functions."""
    return _names(code, "LOAD_NAME")


def globals_set(code: CodeType) -> tuple[str, ...]:
    """Returns the names that the statements of a module define."""
    return tuple(
        instruction.argval
        for instruction in _own_instructions(code)
        if instruction.opname in ("STORE_NAME", "STORE_GLOBAL")
    )


def attributes_read(code: CodeType) -> tuple[str, ...]:
    """Returns the attributes and methods that a function uses, of any object."""
    return _names(code, *_READ_ATTRIBUTE)


def names_used(code: CodeType, method: str) -> Iterator[tuple[str, bool]]:
    """Yields each attribute and global name that a function reads, with whether the value is only returned.

    The caller uses this to find out whether a value serves only as an argument of ``method``. With "after":

    - ``if self.x: ...`` yields ``("x", False)``.
    - ``return self.x + 1`` yields ``("x", True)``: "only returned" allows arithmetic.
    - ``self.after(self.x)`` yields only ``("after", False)``: names in the arguments of ``method`` are left out.
    - ``self.after(f(), self.x)`` yields "x", too: the first call or condition is taken as the end of the arguments.
    """
    instructions = list(_all_instructions(code))
    own_count = len(_own_instructions(code))  # later instructions are of inner functions, whose returns do not count
    in_arguments = False  # True from the instruction that loads ``method`` to the next call or jump
    for position, instruction in enumerate(instructions):
        if instruction.opname in (*_READ_ATTRIBUTE, *_READ_GLOBAL) and not in_arguments:
            in_arguments = instruction.argval == method
            # The first instruction after the arithmetic takes its result.
            consumer = next(later for later in instructions[position:] if not later.opname.startswith(_ARITHMETIC))
            is_only_returned = consumer.opname == "RETURN_VALUE" and position < own_count
            yield instruction.argval, is_only_returned
        elif "CALL" in instruction.opname or "JUMP" in instruction.opname:
            in_arguments = False


def attributes_set(code: CodeType) -> tuple[str, ...]:
    """Returns the attributes that a function sets, of any object."""
    return _names(code, "STORE_ATTR")


def names_set(code: CodeType) -> tuple[str, ...]:
    """Returns the attributes, global variables and shared variables that a function sets or deletes."""
    return _names(code, "STORE_ATTR", "STORE_GLOBAL", "STORE_DEREF", "DELETE_GLOBAL", "DELETE_ATTR")


def imports(code: CodeType) -> tuple[str, ...]:
    """Returns the modules that a function imports."""
    return _names(code, "IMPORT_NAME")


def sets_attributes_or_globals(code: CodeType) -> bool:
    """Whether a function sets or deletes an attribute of any object, or a global variable."""
    return bool(_names(code, "STORE_ATTR", "STORE_GLOBAL", "DELETE_GLOBAL", "DELETE_ATTR"))


def sets_outer_variables(code: CodeType) -> bool:
    """Whether a function sets variables of the functions around it."""
    return any(name in code.co_freevars for name in _names(code, "STORE_DEREF"))


@lru_cache(maxsize=1024)
def global_paths(code: CodeType) -> tuple[tuple[str, ...], ...]:
    """Returns the global names that a function uses, each with its attributes: ``("settings", "limit")``."""
    paths = []
    path: tuple[str, ...] = ()
    for instruction in _all_instructions(code):
        if path and instruction.opname in (*_READ_ATTRIBUTE, "STORE_ATTR"):
            path = (*path, instruction.argval)
            continue
        if path:
            paths.append(path)
        path = (instruction.argval,) if instruction.opname in (*_READ_GLOBAL, "STORE_GLOBAL") else ()
    return tuple(dict.fromkeys(paths))


def _returned(code: CodeType) -> Iterator[Any]:
    """Yields the constants that a function returns, and ``_COMPUTED`` for each other ``return``."""
    instructions = _own_instructions(code)
    for previous, instruction in zip([instructions[0], *instructions], instructions):
        if instruction.opname == "RETURN_CONST":
            yield instruction.argval
        elif instruction.opname == "RETURN_VALUE":
            yield previous.argval if previous.opname in _CONSTANT and not instruction.is_jump_target else _COMPUTED


def raises(code: CodeType) -> bool:
    """Whether a function, or one that it defines, has a ``raise`` or an ``assert``."""
    return any(instruction.opname == "RAISE_VARARGS" for instruction in _all_instructions(code))


def may_return_false(code: CodeType) -> bool:
    """Whether a function returns False or a computed value."""
    return any(value is False or value is _COMPUTED for value in _returned(code))


def returns_false(code: CodeType) -> bool:
    """Whether a function has a ``return False``."""
    return any(value is False for value in _returned(code))


def may_return_none(code: CodeType) -> bool:
    """Whether a function can end without a result."""
    return any(value is None for value in _returned(code))


def returns_nothing(code: CodeType) -> bool:
    """Whether every ``return`` of a function gives None."""
    return all(value is None for value in _returned(code))


def does_nothing(code: CodeType) -> bool:
    """Whether a function only returns None or ``...``."""
    returning = (*_CONSTANT, "RETURN_VALUE", "RETURN_CONST")
    return all(
        instruction.opname in returning and instruction.argval in (None, ...) for instruction in _own_instructions(code)
    )


def same_instructions(first: CodeType, second: CodeType) -> bool:
    """Whether two functions do the same with the same names and constants, wherever they are written."""
    return _comparable(first) == _comparable(second)


def _comparable(code: CodeType) -> list[tuple[str, Any]]:
    """Returns the instructions of a function with their arguments, but without their places."""
    return [
        (instruction.opname, None if isinstance(instruction.argval, CodeType) else instruction.argval)
        for instruction in _all_instructions(code)
    ]
