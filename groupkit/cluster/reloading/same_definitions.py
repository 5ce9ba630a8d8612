"""Tells whether a class that was defined again is still the same, as it is after its cell has run again unchanged.

The answer only decides whether a fork's heading mentions changed code. Whatever cannot be compared counts as changed.
"""

from __future__ import annotations

from types import FunctionType
from typing import Any, Final

from groupkit.plain.equality import certainly_same

# Python creates a new object for each of these attributes whenever it creates a class.
AUTOMATIC: Final = frozenset({"__dict__", "__weakref__", "_abc_impl", "__annotations_cache__", "__annotate_func__"})


def same_definition(old: type, new: type) -> bool:
    """Whether two classes, and each of their bases, have equal attributes and methods."""
    # If one class has more bases, ``object`` is compared with one of them, and differs.
    return all(one is other or _same_attributes(one, other) for one, other in zip(old.__mro__, new.__mro__))


def _same_attributes(old: type, new: type) -> bool:
    names = vars(old).keys() - AUTOMATIC
    if names != vars(new).keys() - AUTOMATIC:
        return False
    return all(_same_attribute(vars(old)[name], vars(new)[name]) for name in names)


def _same_attribute(old: Any, new: Any) -> bool:
    if type(old) is not type(new):
        return False
    if isinstance(old, property):
        return _same_attribute(old.fget, new.fget) and _same_attribute(old.fset, new.fset)
    if isinstance(old, staticmethod | classmethod):
        return _same_attribute(old.__func__, new.__func__)
    if isinstance(old, FunctionType):
        return old is new or _same_function(old, new)
    return old is new or certainly_same(old, new)


def _same_function(old: FunctionType, new: FunctionType) -> bool:
    # ipykernel names a cell's file after its text, so this also notices an edit of a helper function in that cell.
    is_same_text = (old.__code__, old.__code__.co_filename) == (new.__code__, new.__code__.co_filename)
    has_closure = set(old.__code__.co_freevars) - {"__class__"}  # ``super()`` uses that variable.
    has_same_defaults = certainly_same([old.__defaults__, old.__kwdefaults__], [new.__defaults__, new.__kwdefaults__])
    return is_same_text and has_same_defaults and not has_closure
