"""Puts a user's node back into an earlier state for a moment, and then forward again.

``Rollback`` keeps a shallow copy of each mutable object that the node leads to: containers, arrays, and the attributes
of objects of the user's classes. To go back, it gives each object that has changed its earlier contents. So all objects
stay the same ones, and an invariant may know them by their identity.

- Only methods of built-in classes change an object. A subclass may count its calls of ``append``.
- To find the changed objects, ``map`` compares all of one ``_Kind`` with their copies. That runs after each event.
- It does not look into the objects of other libraries, such as a logger, and these do not go back.
"""

from __future__ import annotations

import sys
from collections import OrderedDict, deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from enum import Enum
from itertools import compress, count
from operator import methodcaller
from typing import Any, Final, NamedTuple

from groupkit.nodes.node import Node
from groupkit.plain.objects import slots_of
from groupkit.plain.user_code import UserCode
from groupkit.raft.machine import StateMachine

ATOMS: Final = frozenset({type(None), bool, int, float, str, bytes})
PLAIN_MODULES: Final = frozenset({"types", "collections", "queue"})  # their objects hold only data


class _Kind(NamedTuple):
    """How to ``copy`` what an object holds, to see if it ``differs`` from that copy, and to ``put`` a copy into it."""

    copy: Callable[[Any], Any]
    differs: Callable[[Any, Any], Any]
    put: Callable[[Any, Any], None]


def _mapping(base: Any) -> _Kind:
    def put(mapping: Any, items: Any) -> None:
        base.clear(mapping)
        for key, value in items.items():
            base.__setitem__(mapping, key, value)

    return _Kind(lambda mapping: base(base.items(mapping)), base.__ne__, put)


def _sequence(base: Any) -> _Kind:
    def put(sequence: Any, items: Any) -> None:
        base.clear(sequence)
        base.extend(sequence, items)

    return _Kind(lambda sequence: base(base.__iter__(sequence)), base.__ne__, put)


def _put_members(members: set[Any], wanted: set[Any]) -> None:
    set.symmetric_difference_update(members, set.symmetric_difference(members, wanted))  # the others keep their order


def _slot_values(holder: Any) -> dict[str, Any]:
    values = {}
    for name, slot in slots_of(holder.__class__).items():
        with suppress(AttributeError):  # it is not set
            values[name] = slot.__get__(holder)
    return values


def _put_slots(holder: Any, values: dict[str, Any]) -> None:
    for name in _slot_values(holder).keys() - values.keys():
        slots_of(holder.__class__)[name].__delete__(holder)
    for name, value in values.items():
        slots_of(holder.__class__)[name].__set__(holder, value)


def _put_array(array: Any, values: Any) -> None:
    if array.shape == values.shape and array.flags.writeable:
        array[...] = values


CONTAINERS: Final = {
    OrderedDict: _mapping(OrderedDict),
    dict: _mapping(dict),
    list: _sequence(list),
    deque: _sequence(deque),
    bytearray: _sequence(bytearray),
    set: _Kind(set, set.__ne__, _put_members),
}
SLOTS: Final = _Kind(_slot_values, lambda holder, values: _slot_values(holder) != values, _put_slots)
ARRAY: Final = _Kind(methodcaller("copy"), lambda array, values: array.tobytes() != values.tobytes(), _put_array)


class Rollback:
    """The state of ``node`` at the last call of ``note``."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self._user_code = UserCode([type(node)])
        self._is_followed: dict[type, bool] = {}  # whether the attributes of objects of this class are state
        self._begin()

    def _begin(self) -> None:
        self.reached: dict[int, Any] = {id(self.node): self.node}  # by id: all that the node has led to
        self._copies: dict[_Kind, tuple[list[Any], list[Any]]] = {}  # the mutable objects, and a copy for each
        self._add(self._open(self.node))
        self._most_reached = 2 * len(self.reached) + 100

    def note(self) -> None:
        """Brings the copies up to date."""
        if len(self.reached) > self._most_reached:  # the node may have dropped most of them
            self._begin()
        for kind, place in self._changes():
            objects, copies = self._copies[kind]
            copies[place] = kind.copy(objects[place])
            self._add(_parts(kind, copies[place]))

    @contextmanager
    def undone(self, is_shared: Callable[[int], bool]) -> Iterator[None]:
        """Until the block ends, the node is as it was noted. An object does not go back if its id ``is_shared``."""
        present = self._go_back(is_shared)
        try:
            yield
        finally:
            self._go_back(is_shared)  # an invariant may have filled a cache from the earlier state
            for kind, one, contents in present:
                kind.put(one, contents)

    def _go_back(self, is_shared: Callable[[int], bool]) -> list[tuple[_Kind, Any, Any]]:
        """Gives each changed object its noted contents. Returns the kind of each, the object, and what it has held."""
        present: dict[tuple[_Kind, int], tuple[_Kind, Any, Any]] = {}
        # ``==`` overlooks a part that was replaced by an equal one. That shows only once the old part has gone back.
        while True:
            done = len(present)
            for kind, place in self._changes():
                objects, copies = self._copies[kind]
                if (kind, place) not in present and not is_shared(id(objects[place])):
                    present[kind, place] = kind, objects[place], kind.copy(objects[place])
                    kind.put(objects[place], copies[place])
            if len(present) == done:
                return list(present.values())

    def _changes(self) -> list[tuple[_Kind, int]]:
        """Returns the objects that differ from their copies: the kind of each, and its place in ``_copies``."""
        changes = []
        for kind, (objects, copies) in self._copies.items():
            try:
                places = list(compress(count(), map(kind.differs, objects, copies)))
            except Exception:
                places = [place for place, pair in enumerate(zip(objects, copies)) if _may_differ(kind, *pair)]
            changes += [(kind, place) for place in places]
        return changes

    def _add(self, values: Iterable[Any]) -> None:
        """Copies the mutable objects among ``values`` that are new, and those to which they lead."""
        reached = self.reached
        waiting = [value for value in values if id(value) not in reached]  # mostly, a long log has one new entry
        while waiting:
            value = waiting.pop()
            if type(value) not in ATOMS and id(value) not in reached:
                reached[id(value)] = value
                waiting += self._open(value)

    def _open(self, value: Any) -> list[Any]:
        """Copies one new object, if it can change. Returns the objects in it."""
        cls, numpy = type(value), sys.modules.get("numpy")
        parts = list(value) if issubclass(cls, tuple | frozenset) else []
        kinds = [kind for base, kind in CONTAINERS.items() if issubclass(cls, base)][:1]
        if numpy is not None and cls is numpy.ndarray:
            kinds.append(ARRAY)
        if value is self.node or self._follows(cls):
            kinds += [SLOTS] if slots_of(value.__class__) else []
            with suppress(AttributeError):  # it has only slots
                parts.append(object.__getattribute__(value, "__dict__"))
        for kind in kinds:
            objects, copies = self._copies.setdefault(kind, ([], []))
            objects.append(value)
            copies.append(kind.copy(value))
            parts += _parts(kind, copies[-1])
        return parts

    def _follows(self, cls: type) -> bool:
        if cls not in self._is_followed:
            is_data = cls.__module__ in PLAIN_MODULES or cls.__module__ in self._user_code
            is_other = issubclass(cls, (Node, Enum, type))
            self._is_followed[cls] = issubclass(cls, StateMachine) or (is_data and not is_other)
        return self._is_followed[cls]


def _parts(kind: _Kind, contents: Any) -> Iterable[Any]:
    """Returns the objects in the ``contents`` of an object of this kind."""
    return () if kind is ARRAY else contents.values() if isinstance(contents, dict) else contents


def _may_differ(kind: _Kind, one: Any, copy: Any) -> bool:
    try:
        return bool(kind.differs(one, copy))
    except Exception:  # a part was replaced, and its ``==`` gives no bool, as that of an array
        return True
