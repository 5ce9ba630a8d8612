"""Converts recorded commands to the current definitions of their classes, for ``replay`` and ``fork``.

Rerunning a cell defines its classes again, but a live recording still holds instances of the earlier classes. A state
machine from the new cell would refuse them, or its ``match`` statement would silently skip them. The current class is
looked up by name, in the same way as for a command from a file (see ``rebuild_commands.py``).
"""

from __future__ import annotations

import enum
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import fields, is_dataclass
from operator import is_
from typing import Any

from groupkit.plain.copies import FIXED
from groupkit.plain.definitions import definitions
from groupkit.plain.rebuild_commands import find_class
from groupkit.plain.text import is_named_tuple
from groupkit.plain.user_code import under_test


class Renewer:
    """Converts values for ``code``, the ``machine`` or ``node`` that the user has passed to ``replay`` or ``fork``.

    ``recorded_code`` is the corresponding argument of the recorded cluster, or None if it is unknown.
    """

    def __init__(self, code: Any, recorded_code: Any) -> None:
        self._code = code
        self._is_new_code = next(under_test([recorded_code]), None) not in under_test([code])
        self._classes: dict[type, type] = {}  # the class to use for each recorded class

    def renewed(self, value: Any) -> Any:
        """Returns ``value`` with the instances of redefined classes replaced, or ``value`` itself if it has none."""
        kind = type(value)
        if kind in FIXED:
            return value
        if kind in (tuple, list, set, frozenset):
            parts = [self.renewed(part) for part in value]
            return value if all(map(is_, parts, value)) else kind(parts)
        if kind is dict:
            items = list(value.items())
            renewed = self.renewed(items)
            return value if renewed is items else dict(renewed)
        if isinstance(value, enum.Enum):
            return _member_of(self._class_for(kind), value)
        if is_dataclass(kind) or is_named_tuple(kind):
            return self._renewed_record(value)
        return value  # This includes a ``Packed`` command, whose classes are looked up whenever it is opened.

    def _renewed_record(self, record: Any) -> Any:
        kind = self._class_for(type(record))
        recorded = {name: getattr(record, name) for name in _field_names(type(record))}
        values = {name: self.renewed(part) for name, part in recorded.items()}
        if kind is type(record) and all(map(is_, values.values(), recorded.values())):
            return record
        if is_named_tuple(kind):
            return kind(**values)
        if values.keys() == set(_field_names(kind)):
            return _copy_as(kind, record, values)

        # The fields have changed, so the constructor has to provide the defaults of the new ones.
        kept = [field for field in fields(kind) if field.name in values]
        renewed = kind(**{field.name: values[field.name] for field in kept if field.init})
        for field in kept:  # The constructor may have generated a value, or converted one for the second time.
            object.__setattr__(renewed, field.name, values[field.name])
        return renewed

    def _class_for(self, recorded: type) -> Any:
        if recorded not in self._classes:
            current = find_class(f"{recorded.__module__}:{recorded.__qualname__}", self._code)
            is_redefined = current is not recorded and _category(current) == _category(recorded)
            self._classes[recorded] = current if is_redefined and self._expects(current, recorded) else recorded
        return self._classes[recorded]

    def _expects(self, current: type, recorded: type) -> bool:
        """Whether the code needs instances of ``current``. Code from an earlier cell may still need ``recorded``."""
        used = [definition for definition, _ in definitions(under_test([self._code])).values()]
        if current in used or recorded in used:
            return current in used
        return self._is_new_code and _field_names(current) == _field_names(recorded)


def _copy_as(kind: Any, record: Any, values: dict[str, Any]) -> Any:
    """Copies a dataclass instance without calling the constructor, whose ``InitVar`` arguments are not recorded."""
    copy = kind.__new__(kind)
    for name, value in {**getattr(record, "__dict__", {}), **values}.items():
        object.__setattr__(copy, name, value)
    return copy


def _category(kind: type) -> tuple[bool, bool, bool]:
    return issubclass(kind, enum.Enum), is_dataclass(kind), is_named_tuple(kind)


def _field_names(kind: Any) -> Iterable[str]:
    return [field.name for field in fields(kind)] if is_dataclass(kind) else getattr(kind, "_fields", ())


def _member_of(kind: type[enum.Enum], recorded: enum.Enum) -> enum.Enum:
    """Returns the member of ``kind`` that has the name of ``recorded`` or, for a combination of flags, its value.

    If that member has been removed, it returns ``recorded``. A fork may never reach the command that contains it.
    """
    if kind is type(recorded):
        return recorded
    if recorded.name in kind.__members__:
        return kind[recorded.name]
    if issubclass(kind, enum.Flag):
        with suppress(ValueError):
            return kind(recorded.value)
    return recorded
