"""Takes snapshots of a model's state, to detect that the model's ``step`` method has mutated an object in it."""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Iterable
from contextlib import suppress
from copy import deepcopy
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import cached_property
from logging import Logger
from types import FunctionType, ModuleType
from typing import Any, Final, NamedTuple

from groupkit.history.values import exact, is_hashable
from groupkit.internal.new_builtins import DICTS

SCALARS: Final = frozenset({type(None), bool, int, float, str, bytes})
NOT_DATA: Final = (type, ModuleType, FunctionType, Enum, Logger)


class _Summary(NamedTuple):
    """The properties of a container or object that are compared, apart from the values that it holds."""

    kind: type
    size: int
    identity: Any = None  # for an object without ``__eq__``: its id and the names of its attributes
    compared: Any = None  # for an object with ``__eq__``: its hash, or ``exact(value)`` if it is unhashable


class StateBefore:
    """A snapshot of a state before a step: its ``contents``, and a deep copy if the state might contain a cache."""

    def __init__(self, state: Any, model: object) -> None:
        self._state, self._model = state, model
        self.contents = contents(state, model)
        self._copy = None
        kinds = [found.kind for found in self.contents if isinstance(found, _Summary)]
        if any(kind not in (list, tuple, set, frozenset, *DICTS) for kind in kinds):
            with suppress(Exception):  # without a copy, every change counts as a mutation
                self._copy = self._copied(state)

    def has_changed(self) -> bool:
        return contents(self._state, self._model) != self.contents

    def has_only_filled_a_cache(self, step: Callable[[Any], bool], others: Iterable[Callable[[Any], bool]]) -> bool:
        """Whether the change that ``step`` made to the state looks like filling a cache.

        This is the case if ``step`` has only added values, if repeating it changes nothing more, and if each function
        in ``others`` returns the same result before and after the change. ``step`` and each of the ``others`` apply one
        operation to a state, and return whether the model accepts its output.
        """
        now = contents(self._state, self._model)
        if self._copy is None or not _kept(self.contents) <= _kept(now):
            return False
        with suppress(Exception):  # if the comparison fails, assume a real mutation
            step(self._state)
            if contents(self._state, self._model) == now:
                return all(other(self._copied(self._copy)) == other(self._copied(self._state)) for other in others)
        return False

    def _copied(self, state: Any) -> Any:
        return deepcopy(state, {id(self._model): self._model})


def _kept(found: list[Any]) -> Counter[Any]:
    """Counts the values in a ``contents`` list that filling a cache would preserve.

    These are the scalars other than None, and the objects that are compared by value, but not containers.
    """
    counts: Counter[Any] = Counter()
    for value in found:
        if isinstance(value, _Summary):
            if value.compared is not None:
                counts[value.compared] += 1
        elif type(value) in SCALARS and value is not None:
            counts[value] += 1
    return counts


def contents(state: Any, model: object) -> list[Any]:
    """Returns a flat list of everything that a state holds. Comparing two such lists reveals a mutation of the state.

    Unlike ``exact``, this function looks inside objects that are compared by identity. It does not look inside
    ``model``.
    """
    found: list[Any] = []
    values, seen = [state], {id(model)}
    for value in values:  # the list grows during the loop; a linked list may be too deep for recursion
        if type(value) in SCALARS:
            found.append(value)
        elif id(value) in seen or isinstance(value, NOT_DATA):
            found.append(id(value))
        else:
            seen.add(id(value))
            summary, parts = _taken_apart(value)
            found.append(summary)
            values += parts
    return found


def _taken_apart(value: Any) -> tuple[_Summary, list[Any]]:
    """Returns a summary of the value itself, and a list of the values that it holds."""
    kind: Any = type(value)
    if isinstance(value, (list, tuple, set, frozenset, deque)):
        return _Summary(kind, len(value)), list(value)
    if isinstance(value, DICTS):
        return _Summary(kind, len(value)), [*value, *value.values()]
    attributes = _attributes(value)
    if kind.__eq__ is object.__eq__:
        return _Summary(kind, len(attributes), identity=(id(value), *attributes)), list(attributes.values())
    # A private attribute that does not affect the hash may be a cache, and so may a field with ``compare=False``.
    caches = [field.name for field in fields(value) if not field.compare] if is_dataclass(value) else []
    public = [part for name, part in attributes.items() if not name.startswith("_") and name not in caches]
    return _Summary(kind, len(public), compared=hash(value) if is_hashable(value) else exact(value)), public


def _attributes(value: Any) -> dict[str, Any]:
    """Returns the attributes and slots of an object, without its cached properties."""
    try:
        state: Any = object.__getstate__(value)
    except TypeError:  # the class is not implemented in Python
        return {}
    in_dict, in_slots = state if isinstance(state, tuple) else (state, {})
    return {
        name: part
        for name, part in {**(in_dict or {}), **in_slots}.items()
        if type(getattr(type(value), name, None)) is not cached_property
    }
