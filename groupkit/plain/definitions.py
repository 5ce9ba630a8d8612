"""Names for the definitions of a program that cannot be imported: lambdas, local functions and classes, sentinels."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import partial
from types import CodeType, FunctionType, ModuleType
from typing import Any

from groupkit.plain.user_code import UserCode, module_of

Scope = dict[str, Any]  # the global variables of a function


def is_local(value: Any) -> bool:
    """Whether this is a lambda, or a function or class that a function has defined."""
    return isinstance(value, type | FunctionType) and "<" in value.__qualname__


def definitions(roots: Iterable[Any]) -> dict[str, tuple[Any, Scope]]:
    """What these classes and functions use, directly or not, by names that are equal in every process.

    A function is there as its code, since a ``lambda`` makes a new function each time."""
    waiting: list[tuple[str, Any, Scope]] = [("", root, {}) for root in roots]
    user_code = UserCode(root for _, root, _ in waiting)
    found, seen, numbers = {}, set(), Counter[str]()
    for name, value, scope in waiting:  # grows while it is read
        if id(value) in seen:
            continue
        seen.add(id(value))
        if isinstance(value, type | FunctionType | ModuleType) and module_of(value) not in user_code:
            continue
        waiting += _used_by(value, scope)
        if isinstance(value, type | CodeType) or type(value) is object:
            label = getattr(value, "co_qualname", getattr(value, "__qualname__", name))
            numbers[label] += 1
            found[f"{label}#{numbers[label]}"] = value, scope
    return found


def _used_by(value: Any, scope: Scope) -> Iterator[tuple[str, Any, Scope]]:
    named: Scope = {}
    others: Iterable[Any] = ()
    if isinstance(value, type | ModuleType):
        named, others = dict(vars(value)), value.__bases__ if isinstance(value, type) else ()
    elif isinstance(value, FunctionType):
        scope, others = value.__globals__, (value.__code__, value.__defaults__)
        for name, cell in zip(value.__code__.co_freevars, value.__closure__ or ()):
            with suppress(ValueError):  # the variable has no value yet
                named[name] = cell.cell_contents
    elif isinstance(value, CodeType):
        named, others = {name: scope[name] for name in value.co_names if name in scope}, value.co_consts
    elif type(value) in (tuple, list, dict):
        others = filter(callable, value.values() if type(value) is dict else value)
    elif isinstance(value, staticmethod | classmethod | property | partial):
        others = [getattr(value, name, None) for name in ("__func__", "fget", "func")]
    yield from ((name, part, scope) for name, part in named.items())
    yield from (("", part, scope) for part in others)
