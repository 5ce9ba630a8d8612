"""Lists what is inside a state, to notice that a model's `step` has changed an object in place."""

from __future__ import annotations

from collections import deque
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import cached_property
from logging import Logger
from types import FunctionType, ModuleType
from typing import Any, Final

from groupkit.history.values import exact, is_hashable

SCALARS: Final = frozenset({type(None), bool, int, float, str, bytes})
NOT_DATA: Final = (type, ModuleType, FunctionType, Enum, Logger)


def contents(state: Any, model: object) -> list[Any]:
    """Returns a flat list of all that a state holds. Two lists of one state differ if it was changed between them.

    Unlike `exact`, this looks into objects that are compared by identity. It does not look into `model`.
    """
    found: list[Any] = []
    values, seen = [state], {id(model)}
    for value in values:  # grows while it is read; a linked list may be too deep for recursion
        if type(value) in SCALARS:
            found.append(value)
        elif id(value) in seen or isinstance(value, NOT_DATA):
            found.append(id(value))
        else:
            seen.add(id(value))
            summary, parts = _taken_apart(value)
            found.append((summary, len(parts)))
            values += parts
    return found


def _taken_apart(value: Any) -> tuple[Any, list[Any]]:
    """Returns something to compare for the value itself, and the values that it holds."""
    kind: Any = type(value)
    if isinstance(value, (list, tuple, set, frozenset, deque)):
        return kind, list(value)
    if isinstance(value, dict):
        return kind, [*value, *value.values()]
    attributes = _attributes(value)
    if kind.__eq__ is object.__eq__:
        return (id(value), *attributes), list(attributes.values())
    # A private attribute that does not count for the hash may be a cache. So may a field that is not compared.
    caches = [field.name for field in fields(value) if not field.compare] if is_dataclass(value) else []
    public = [part for name, part in attributes.items() if not name.startswith("_") and name not in caches]
    return hash(value) if is_hashable(value) else exact(value), public


def _attributes(value: Any) -> dict[str, Any]:
    """Returns the attributes and slots of an object, without its cached properties."""
    try:
        state: Any = object.__getstate__(value)
    except TypeError:  # it is not written in Python
        return {}
    in_dict, in_slots = state if isinstance(state, tuple) else (state, {})
    return {
        name: part
        for name, part in {**(in_dict or {}), **in_slots}.items()
        if type(getattr(type(value), name, None)) is not cached_property
    }
