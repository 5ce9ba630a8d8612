"""Writes the durable attributes of a node to its disk, and reads them after a restart."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final

from groupkit.nodes.node import Node
from groupkit.plain import PLAIN, plain_copy
from groupkit.plain.states import States

PICKLE: Final = "(pickle)"


class Durable:
    """The attributes ``names`` of ``node``, which is new. ``TypeError`` if one cannot be written.

    A disk is a dict. It has a copy of each attribute while all are plain data, which is fast. Otherwise it has one
    pickle of all, so that an object remains one object if two attributes hold it."""

    def __init__(self, node: Node, names: tuple[str, ...]) -> None:
        self._names = names
        self._states = States(node, [getattr(node, name) for name in names])
        self.save(node, {})

    def save(self, node: Node, disk: dict[str, Any]) -> None:
        """Let ``disk`` hold the attributes as they are now."""
        if PICKLE in disk:
            self._save_pickle(node, disk)
            return
        try:
            for name in self._names:
                value = getattr(node, name)
                kind = type(value)
                if kind in PLAIN:
                    disk[name] = value
                elif (
                    name not in disk
                    or type(disk[name]) is not kind
                    or disk[name] != value
                    or (kind is dict and list(disk[name]) != list(value))  # only their order has changed
                ):
                    disk[name] = _updated(disk.get(name), value)
        except Exception:  # it is no plain data
            self._save_pickle(node, disk)

    def _save_pickle(self, node: Node, disk: dict[str, Any]) -> None:
        values = {name: getattr(node, name) for name in self._names}
        try:
            data = self._states.dump(values, lambda value: value is node)
        except Exception:
            for name, why in self._states.obstacles(values, node).items():
                raise TypeError(
                    f"self.{name}, which is durable, cannot be written to a disk ({why}): keep only its data in a "
                    "durable attribute, and make it again in on_start"
                ) from None
            raise
        disk.clear()
        disk[PICKLE] = data

    def keep_shared(self, node: Node, disk: dict[str, Any]) -> None:
        """Before a restart. If ``node`` has one list, dict or set in two places, its copies must not become two.

        To look for that at each write would take too long."""
        with suppress(Exception):  # the handler that has crashed may have left anything
            values = {name: getattr(node, name) for name in self._names}
            if _shares(list(values.values())) and values == disk:
                self._save_pickle(node, disk)

    def load(self, node: Node, disk: dict[str, Any], copy: Callable[[Any], Any]) -> None:
        """Give ``node`` what ``disk`` holds."""
        if PICKLE in disk:
            values = self._states.load(disk[PICKLE], node)
        else:
            values = {name: copy(value) for name, value in disk.items()}
        for name, value in values.items():
            object.__setattr__(node, name, value)
        if PICKLE in disk:  # a copy may have another pickle, which must not count as a write
            self._save_pickle(node, disk)


def _shares(values: list[Any]) -> bool:
    seen: set[int] = set()
    for value in values:  # grows while it is read
        if isinstance(value, list | dict | set):
            if id(value) in seen:
                return True
            seen.add(id(value))
        if isinstance(value, list | tuple | dict):
            values += value.values() if isinstance(value, dict) else value
    return False


def _updated(old: Any, value: Any) -> Any:
    """A copy of ``value`` for the disk. If a list has only grown, its former copy ``old`` is used again."""
    if type(value) is list and type(old) is list and len(old) < len(value) and value[: len(old)] == old:
        old += plain_copy(value[len(old) :])
        return old
    return plain_copy(value)
