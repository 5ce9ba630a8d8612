"""What a user's function reads, sets, imports and returns, from its bytecode.

Instructions change with each version of Python, so only this module names them."""

from __future__ import annotations

import dis
from collections.abc import Iterator
from functools import lru_cache
from types import CodeType
from typing import Any, Final

_READ_ATTRIBUTE: Final = ("LOAD_ATTR", "LOAD_METHOD")
_READ_GLOBAL: Final = ("LOAD_GLOBAL", "LOAD_NAME")
_CONSTANT: Final = ("LOAD_CONST", "LOAD_SMALL_INT", "LOAD_COMMON_CONSTANT")
_COMPUTED: Final = object()


def _own(code: CodeType) -> list[dis.Instruction]:
    """The instructions of a function that do something."""
    return [each for each in dis.get_instructions(code) if each.opname not in ("RESUME", "NOP", "EXTENDED_ARG")]


def _all(code: CodeType) -> Iterator[dis.Instruction]:
    """The instructions of a function, then those of the functions, lambdas and comprehensions in it."""
    yield from _own(code)
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _all(constant)


@lru_cache(maxsize=4096)
def _names(code: CodeType, *instructions: str) -> tuple[str, ...]:
    return tuple(dict.fromkeys(each.argval for each in _all(code) if each.opname in instructions))


def globals_read(code: CodeType) -> tuple[str, ...]:
    """The global names that a function reads, builtins included."""
    return _names(code, *_READ_GLOBAL)


def globals_set(code: CodeType) -> tuple[str, ...]:
    """The names that the statements of a module define."""
    return tuple(each.argval for each in _own(code) if each.opname in ("STORE_NAME", "STORE_GLOBAL"))


def attributes_read(code: CodeType) -> tuple[str, ...]:
    """The attributes and methods that a function uses, of any object."""
    return _names(code, *_READ_ATTRIBUTE)


def names_used(code: CodeType, method: str) -> Iterator[tuple[str, bool]]:
    """The attributes and global names that a function reads, each with whether it only computes its result from it.

    Those in the arguments of ``method`` are left out, up to the first call or condition: ``after(self.x, ...)``."""
    found, own, inside = list(_all(code)), len(_own(code)), False
    for place, each in enumerate(found):
        if each.opname in (*_READ_ATTRIBUTE, *_READ_GLOBAL) and not inside:
            inside = each.argval == method
            user = next(one for one in found[place:] if not one.opname.startswith(("LOAD_", "BINARY_OP")))
            yield each.argval, user.opname == "RETURN_VALUE" and place < own
        elif "CALL" in each.opname or "JUMP" in each.opname:
            inside = False


def attributes_set(code: CodeType) -> tuple[str, ...]:
    """The attributes that a function sets, of any object."""
    return _names(code, "STORE_ATTR")


def names_set(code: CodeType) -> tuple[str, ...]:
    """The attributes, global variables and shared variables that a function sets or deletes."""
    return _names(code, "STORE_ATTR", "STORE_GLOBAL", "STORE_DEREF", "DELETE_GLOBAL", "DELETE_ATTR")


def imports(code: CodeType) -> tuple[str, ...]:
    """The modules that a function imports."""
    return _names(code, "IMPORT_NAME")


def sets_outer_variables(code: CodeType) -> bool:
    """Whether a function sets variables of the functions around it."""
    return any(name in code.co_freevars for name in _names(code, "STORE_DEREF"))


@lru_cache(maxsize=1024)
def global_paths(code: CodeType) -> tuple[tuple[str, ...], ...]:
    """The global names that a function uses, each with the attributes that follow it: ``("settings", "limit")``."""
    found = []
    names: tuple[str, ...] = ()
    for each in _all(code):
        if names and each.opname in (*_READ_ATTRIBUTE, "STORE_ATTR"):
            names = (*names, each.argval)
            continue
        if names:
            found.append(names)
        names = (each.argval,) if each.opname in (*_READ_GLOBAL, "STORE_GLOBAL") else ()
    return tuple(dict.fromkeys(found))


def _returned(code: CodeType) -> Iterator[Any]:
    """The constants that a function returns, and ``_COMPUTED`` for each other ``return``."""
    own = _own(code)
    for last, each in zip([own[0], *own], own):
        if each.opname == "RETURN_CONST":
            yield each.argval
        elif each.opname == "RETURN_VALUE":
            yield last.argval if last.opname in _CONSTANT and not each.is_jump_target else _COMPUTED


def raises(code: CodeType) -> bool:
    """Whether a function, or one that it defines, has a ``raise`` or an ``assert``."""
    return any(each.opname == "RAISE_VARARGS" for each in _all(code))


def may_return_false(code: CodeType) -> bool:
    """Whether a function returns False or a computed value."""
    return any(value is False or value is _COMPUTED for value in _returned(code))


def returns_false(code: CodeType) -> bool:
    """Whether a function has a ``return False``."""
    return any(value is False for value in _returned(code))


def raises_or_returns_false(code: CodeType) -> bool:
    """Whether a function has a ``raise``, an ``assert`` or a ``return False``."""
    return raises(code) or returns_false(code)


def may_return_none(code: CodeType) -> bool:
    """Whether a function can end without a result."""
    return any(value is None for value in _returned(code))


def only_asserts(code: CodeType) -> bool:
    """Whether a function has a ``raise`` or an ``assert``, and returns nothing."""
    return raises(code) and all(value is None for value in _returned(code))


def does_nothing(code: CodeType) -> bool:
    """Whether a function only returns None or ``...``."""
    returning = (*_CONSTANT, "RETURN_VALUE", "RETURN_CONST")
    return all(each.opname in returning and each.argval in (None, ...) for each in _own(code))


def same_instructions(one: CodeType, other: CodeType) -> bool:
    """Whether two functions do the same with the same names and constants, wherever they are written."""
    return _plain(one) == _plain(other)


def _plain(code: CodeType) -> list[tuple[str, Any]]:
    return [(each.opname, None if isinstance(each.argval, CodeType) else each.argval) for each in _all(code)]
