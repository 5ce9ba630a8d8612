"""The steps that the traversals of users' code share: what a value holds, and what a function imports.

Five traversals answer different questions, so they stop at different values:

- ``edits/used_code.py``: which variables and files does this code depend on?
- ``cluster/invariant_checks/invariant_reach.py``: can an invariant keep state, or share it with the nodes?
- ``experiments/explore/models/global_state.py``: which outside variables have to be watched for changes?
- ``experiments/explore/can_fail.py``: can a check fail?
- ``definitions.py``: what is the stored name of a lambda? Such names depend on its order, so it must not change.

``tests/plain/test_references.py`` tests all of them against one table. Add a new kind of reference there and here.
"""

from __future__ import annotations

import gc
import sys
from collections import deque
from collections.abc import Callable, Container, Iterable, Iterator
from functools import cache, cached_property, partial, partialmethod, singledispatchmethod
from inspect import unwrap
from types import CodeType, FunctionType, MappingProxyType, MethodType, ModuleType, SimpleNamespace
from typing import Any, Final

from groupkit.internal.bytecode import imports
from groupkit.internal.new_builtins import FROZENDICT
from groupkit.plain.user_code import module_of

CONTAINERS: Final = (list, tuple, set, frozenset, dict, FROZENDICT, deque, MappingProxyType)
WRAPPERS: Final = (
    SimpleNamespace, MethodType, staticmethod, classmethod, property,
    partial, partialmethod, cached_property, singledispatchmethod, type(cache(int)),
)  # fmt: skip


def parts_of(value: Any, is_users: Callable[[str], bool]) -> list[Any]:
    """Returns what a container, a wrapper of a function or one of the user's objects holds, and otherwise nothing.

    No code of ``value`` runs. So that a large table takes little time, numbers and strings are skipped, and
    ``is_users``, which tests the name of a module, should have a cache.
    """
    kind = type(value)
    if issubclass(kind, type | FunctionType | ModuleType):
        return []
    if not (issubclass(kind, CONTAINERS + WRAPPERS) or is_users(module_of(kind))):
        return []
    return list(filter(gc.is_tracked, gc.get_referents(value)))


def held_code(values: Iterable[Any], user_code: Container[str]) -> Iterator[Any]:
    """Yields the functions and classes among ``values`` and their ``parts_of``, at any depth.

    The classes include those of the user's objects.
    """
    waiting, seen, is_users = list(values), set(), cache(user_code.__contains__)
    for value in waiting:  # The list grows during the iteration.
        if id(value) not in seen:
            seen.add(id(value))
            waiting += parts_of(value, is_users)
            if issubclass(type(value), type | FunctionType):
                yield value


def special_methods(kind: type, user_code: Container[str]) -> Iterator[FunctionType]:
    """Yields the special methods that the user has written for ``kind``, which run implicitly, as ``__init__`` does."""
    for owner in kind.__mro__:
        for name, method in vars(owner).items() if owner.__module__ in user_code else ():
            # Python generates ``__annotate_func__`` for a class's annotations.
            is_special = name.startswith("__") and name != "__annotate_func__" and isinstance(method, FunctionType)
            if is_special and method.__module__ in user_code and not _is_generated(method):
                yield method


def _is_generated(method: FunctionType) -> bool:
    """Whether ``dataclass`` has made this method, which then has no file."""
    inner = unwrap(method)
    return isinstance(inner, FunctionType) and inner.__code__.co_filename == "<string>"


def imported_modules(code: CodeType, user_code: Container[str]) -> list[ModuleType]:
    """Returns the user's modules that a function imports in its body, as far as they have been loaded."""
    return [sys.modules[name] for name in imports(code) if name in sys.modules and name in user_code]


def imported_variables(code: CodeType, user_code: Container[str]) -> Iterator[tuple[ModuleType, str]]:
    """Yields each of the ``imported_modules``, with each of its variables whose name the function uses."""
    for module in imported_modules(code, user_code):
        yield from ((module, name) for name in code.co_names if name in vars(module))
