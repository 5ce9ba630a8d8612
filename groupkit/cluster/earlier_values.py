"""Remembers what is inside a node's values, and gives them back later as they were.

It looks into lists, dicts, sets, deques and *helpers*: objects of the user's own classes, such as ``self.store``. What
has not changed stays the same object, since an invariant may know it by its identity. The rest is copied, so no value
of the running node is ever changed.
"""

from __future__ import annotations

import copy
import sys
from collections import deque
from collections.abc import Collection, Iterable
from enum import Enum
from functools import lru_cache
from operator import is_
from types import SimpleNamespace
from typing import Any, Final

from groupkit.nodes.node import Node
from groupkit.plain.objects import attributes

CONTAINERS: Final = list, dict, set, deque


class NotRestorable(Exception):
    """An earlier value cannot be given back."""


class EarlierValues:
    """The present contents of ``values``, at any depth. The objects whose ids are in ``shared`` are not looked into."""

    def __init__(self, values: Iterable[Any], shared: Collection[int]) -> None:
        self._contents: dict[int, tuple[Any, Any]] = {}  # by id: a container or helper, and what ``_contents_of`` gave
        waiting = list(values)
        while waiting:
            value = waiting.pop()
            kind: type = type(value)
            if _can_change(kind) and id(value) not in self._contents and id(value) not in shared:
                contents = _contents_of(value)
                self._contents[id(value)] = value, contents
                parts = _parts(contents)
                if any(map(_can_change, set(map(type, parts)))):  # far quicker than the loop, for a long log
                    waiting += parts

    def restored(self, values: dict[str, Any]) -> dict[str, Any]:
        """Returns ``values`` with their earlier contents. Raises ``NotRestorable``."""
        made: dict[int, Any] = {}
        try:
            return {name: self._restored(value, made) for name, value in values.items()}
        except RecursionError:
            raise NotRestorable from None

    def _restored(self, value: Any, made: dict[int, Any]) -> Any:
        """Returns ``value`` if nothing in it has changed, or else a copy. ``made`` has the results so far, by id."""
        if id(value) not in self._contents:
            return value
        if id(value) in made:
            return made[id(value)]
        made[id(value)] = value  # for a part that refers back to it
        _, contents = self._contents[id(value)]
        earlier, is_container = copy.copy(contents), isinstance(value, CONTAINERS)
        if not isinstance(contents, set) and not self._contents.keys().isdisjoint(map(id, _parts(contents))):
            for key, part in contents.items() if isinstance(contents, dict) else enumerate(contents):
                earlier[key] = self._restored(part, made)
                if is_container and earlier[key] is not part and not _has_eq(type(part)):
                    raise NotRestorable  # to an invariant that compares two logs, its copy would be another entry
        if not _are_identical(earlier, value if is_container else attributes(value)):
            made[id(value)] = earlier if is_container else _helper_with(type(value), earlier)
        return made[id(value)]


@lru_cache(256)
def _can_change(kind: type) -> bool:
    """Whether objects of this class are containers or helpers."""
    if issubclass(kind, CONTAINERS) or kind is SimpleNamespace:
        return True
    package = str(kind.__module__).partition(".")[0]
    return not (package in sys.stdlib_module_names or package == "groupkit" or issubclass(kind, (Node, Enum, type)))


def _has_eq(kind: Any) -> bool:
    return kind.__eq__ is not object.__eq__


def _contents_of(value: Any) -> Any:
    """Returns a shallow copy of a container, or the attributes of a helper."""
    return copy.copy(value) if isinstance(value, CONTAINERS) else attributes(value)


def _parts(contents: Any) -> Collection[Any]:
    return () if isinstance(contents, set) else contents.values() if isinstance(contents, dict) else contents


def _are_identical(contents: Any, other: Any) -> bool:
    """Whether two containers hold the very same objects."""
    if len(contents) != len(other) or not all(map(is_, contents, other)):
        return False
    return not isinstance(contents, dict) or all(map(is_, contents.values(), other.values()))


def _helper_with(kind: type, state: dict[str, Any]) -> Any:
    """Returns a new object of this class with these attributes. ``__init__`` is not called."""
    if hasattr(kind, "__del__"):  # the end of the copy would close what the original needs
        raise NotRestorable
    try:
        helper: Any = SimpleNamespace() if kind is SimpleNamespace else object.__new__(kind)
        for name, part in state.items():
            object.__setattr__(helper, name, part)
    except Exception:  # for example, its class inherits from one that is written in C
        raise NotRestorable from None
    return helper
