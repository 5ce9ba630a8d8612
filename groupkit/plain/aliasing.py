"""Detects what ``copy.deepcopy`` fails to preserve in an object's attributes: aliasing, and the identity of sentinels.

``raft/machine.py`` keeps deep copies of the initial attributes of a user's state machine (their *owner*), so that it
can rebuild the machine after a restart. It uses ``cuts_ties`` to decide whether these copies can be used instead of
calling the user's factory again.

A *tie* is a form of aliasing that a deep copy breaks. For example, after ``self.add = self.items.append``, the copy of
``add`` still appends to the original list. The *parts* of the attributes are all objects reachable from them.
"""

from __future__ import annotations

import gc
import weakref
from array import array
from collections.abc import Container
from types import BuiltinFunctionType, FunctionType, ModuleType
from typing import Any

from groupkit.plain.copies import FIXED


def sentinels(attributes: dict[str, Any], owner: object) -> dict[int, object]:
    """Returns each bare ``object()`` in the attributes of ``owner``, by id. A copy would not equal the original."""
    return {key: part for key, part in parts_of(attributes, owner).items() if type(part) is object}


def cuts_ties(attributes: dict[str, Any], copies: dict[str, Any], owner: object) -> bool:
    """Whether the ``attributes`` of ``owner`` contain aliasing that is broken in their deep ``copies``.

    Two cases are detected. Arrays that share memory are copied separately. Closures, weak references and the
    methods of built-in types are not copied at all, so they still refer to the original objects.
    """
    originals = parts_of(attributes, owner, copied=True)
    memories = [id(_memory_of(part)) for part in originals.values() if _is_buffer(part)]
    if len(set(memories)) < len(memories):  # two arrays share their memory
        return True
    # A tie is broken if the copies can still reach an original object that was itself replaced by a copy. In the
    # example in the module docstring, the original ``items`` is in ``replaced``, but is still reachable through
    # ``add``.
    replaced = originals.keys() - parts_of(copies, owner, copied=True).keys()
    return not replaced.isdisjoint(parts_of(copies, owner))


def parts_of(
    attributes: dict[str, Any], owner: object, copied: bool = False, ends: Container[int] = ()
) -> dict[int, Any]:
    """Returns the objects that are reachable from the attributes, by id.

    If ``copied`` is true, only objects that ``deepcopy`` visits are returned. References from objects whose ids are in
    ``ends`` are not followed. Immutable values of the ``FIXED`` types, classes, modules, loggers and ``owner`` are
    skipped.
    """
    parts: dict[int, Any] = {}
    waiting = list(attributes.values())
    while waiting:
        part = waiting.pop()
        if type(part) in FIXED or part is owner or id(part) in parts or isinstance(part, type | ModuleType):
            continue
        # Loggers are not copied, and much of the program is reachable from them.
        if type(part).__module__ == "logging":
            continue
        if id(part) in ends:
            pass
        elif isinstance(part, FunctionType):
            if not copied:
                waiting += part.__closure__, part.__defaults__, part.__kwdefaults__
        elif isinstance(part, weakref.ref):
            if not copied:
                waiting.append(part())
        elif not (copied and isinstance(part, BuiltinFunctionType)):
            waiting += gc.get_referents(part)
        parts[id(part)] = part
    return parts


def _is_buffer(value: object) -> bool:
    return hasattr(type(value), "__array_interface__") or isinstance(value, bytearray | array)


def _memory_of(buffer: object) -> object:
    """Returns the object that owns the memory of an array or of a view."""
    base = buffer.obj if isinstance(buffer, memoryview) else getattr(buffer, "base", None)
    return buffer if base is None else _memory_of(base)
