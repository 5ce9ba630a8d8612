"""Guesses from its bytecode whether a check can fail. The usual reason why it cannot is a forgotten ``return``.

A check can fail if it may return False, or if it or anything that it calls has a ``raise`` or an ``assert``. The class
of ``node`` in ``node.verify()`` is unknown, so each of the user's methods with that name counts as called."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterable, Iterator
from functools import partial
from inspect import getattr_static
from types import FunctionType, MethodType
from typing import Any, Final

from groupkit.experiments.explore.models.copies import in_cell
from groupkit.experiments.explore.models.global_state import functions_of
from groupkit.internal.bytecode import attributes_read, global_paths, may_return_false, raises, returns_false
from groupkit.plain.user_code import UserCode, module_of, package_of, under_test

ASSERTING: Final = re.compile(r"assert.*|fail|raises|validate")  # how libraries name what raises: self.assertEqual


def can_fail(check: Any, *subjects: Any, returned_none: bool = False) -> bool:
    """Whether ``check`` seems able to return False or to raise. This is a guess: callers may warn, but not refuse.

    Parameters
    ----------
    check
        An invariant, or the check of a storm's ``setup``.
    *subjects
        The classes or functions under test, whose methods it may call.
    returned_none
        Whether the check was called and has returned None. Then ``return helper()`` alone is no sign that it can
        fail. A literal ``return False`` is one, in the check or in a function that it calls.
    """
    # What is not analysed counts as able to fail, to avoid a false warning: here a callable object, below a library.
    if type(check) is not FunctionType or raises(check.__code__):
        return True
    if not returned_none and may_return_false(check.__code__):
        return True
    user_code = UserCode([check, *subjects])
    user_functions = functions_of([check, *_with_neighbours(subjects)])
    reached = [check]
    for function in reached:  # grows while it is read
        code = function.__code__
        if function.__module__ not in user_code or raises(code) or (returned_none and returns_false(code)):
            return True
        names, used = set(attributes_read(code)), list(_values_used(function))
        methods = [method for method in user_functions if method.__name__ in names]
        # The user's methods are judged by their code, in a later iteration. All other names are judged as names.
        other_names = names - {method.__name__ for method in methods}
        other_names |= {getattr(value, "__name__", "") for value in used}
        if any(ASSERTING.fullmatch(str(name)) for name in other_names):
            return True
        reached += [called for called in dict.fromkeys([*methods, *_called(used, user_code)]) if called not in reached]
    return False


def _with_neighbours(subjects: Iterable[Any]) -> Iterator[Any]:
    """Yields the subjects, and the classes in their modules, whose objects they may hold."""
    tested = list(under_test(subjects))
    yield from tested
    user_code = UserCode(tested)
    for module in dict.fromkeys(map(module_of, tested)):
        values = list(getattr(sys.modules.get(module), "__dict__", {}).values())
        yield from [value for value in values if isinstance(value, type) and value.__module__ in user_code]


def _values_used(function: FunctionType) -> Iterator[Any]:
    """Yields the values of a function's defaults, of its outer variables, and of names such as ``numpy.testing``."""
    yield from function.__defaults__ or ()
    yield from (function.__kwdefaults__ or {}).values()
    for cell in function.__closure__ or ():
        yield from in_cell(cell)
    for first, *rest in global_paths(function.__code__):
        yield (value := function.__globals__.get(first))
        for name in rest:
            yield (value := getattr_static(value, name, None))


def _called(values: Iterable[Any], user_code: UserCode) -> Iterator[FunctionType]:
    """Yields the functions that may run when these values are used, except those of Python's standard library."""
    for value in values:
        if isinstance(value, FunctionType):
            if package_of(value) not in sys.stdlib_module_names or value.__module__ in user_code:
                yield value
        elif isinstance(value, partial):
            yield from _called([value.func, *value.args, *value.keywords.values()], user_code)
        elif isinstance(value, MethodType | staticmethod | classmethod):
            yield from _called([value.__func__], user_code)
        elif isinstance(value, list | tuple | set | dict):
            yield from _called(filter(callable, value.values() if isinstance(value, dict) else value), user_code)
        elif callable(value) and hasattr(value, "__wrapped__") and module_of(value) in user_code:  # functools.cache
            yield from _called([value.__wrapped__], user_code)
        else:
            yield from _special_methods(value if isinstance(value, type) else type(value), user_code)


def _special_methods(kind: type, user_code: UserCode) -> Iterator[FunctionType]:
    """Yields the user's methods of ``kind`` that run without being named, such as ``__call__``."""
    for owner in kind.__mro__:
        for name, method in vars(owner).items() if owner.__module__ in user_code else ():
            # Python writes methods that raise: for the annotations of a class, and without a source for a dataclass.
            is_special = name.startswith("__") and name != "__annotate_func__"
            if is_special and isinstance(method, FunctionType) and method.__code__.co_filename != "<string>":
                yield from _called([method], user_code)
