"""Finds what ``copy.deepcopy`` loses of an object's attributes: aliasing, and the identity of sentinels.

``raft/machine.py`` keeps deep copies of the initial attributes of a user's state machine (their *owner*), to rebuild
the machine at a restart. It asks ``cuts_ties`` whether these copies can replace another call of the user's factory.

A *tie* is aliasing that a deep copy breaks. After ``self.add = self.items.append``, the copy of ``add`` still appends
to the original list. The *parts* of the attributes are all objects that they lead to.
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
    """Returns each bare ``object()`` in the attributes of ``owner``, by its id. A copy of one would equal nothing."""
    return {key: part for key, part in parts_of(attributes, owner).items() if type(part) is object}


def cuts_ties(attributes: dict[str, Any], copies: dict[str, Any], owner: object) -> bool:
    """Whether two parts of the ``attributes`` of ``owner`` change together, but their deep ``copies`` do not.

    Arrays that share memory are copied one by one. Closures, weak references and the methods of built-in types are not
    copied at all, so they still lead to the originals.
    """
    originals = parts_of(attributes, owner, copied=True)
    memories = [id(_memory_of(part)) for part in originals.values() if _is_buffer(part)]
    if len(set(memories)) < len(memories):  # two arrays share their memory
        return True
    # A tie is cut if the copies still lead to an original that was itself replaced by a copy. In the example at the
    # top, the original ``items`` is in ``replaced``, and the copies still reach it through the method ``add``.
    replaced = originals.keys() - parts_of(copies, owner, copied=True).keys()
    return not replaced.isdisjoint(parts_of(copies, owner))


def parts_of(
    attributes: dict[str, Any], owner: object, copied: bool = False, ends: Container[int] = ()
) -> dict[int, Any]:
    """Returns the objects that the attributes lead to, by id. With ``copied``, only those that ``deepcopy`` visits.

    It does not look into the objects whose ids are in ``ends``.
    """
    parts: dict[int, Any] = {}
    waiting = list(attributes.values())
    while waiting:
        part = waiting.pop()
        if type(part) in FIXED or part is owner or id(part) in parts or isinstance(part, type | ModuleType):
            continue
        if type(part).__module__ == "logging":  # a logger is not copied, and leads to the whole program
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
