"""Decides whether two answers to a query are equal, ignoring order.

A correct state machine may answer with ``list(self.names)``, where ``names`` is a set whose order can change after a
restart. That order can also affect a string that is joined from the set, and the last digits of a sum of floats.
"""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Collection, Mapping, Set
from contextlib import suppress
from typing import Any, Final

from groupkit.plain.objects import attributes, readable_repr
from groupkit.raft.fingerprints import same

# Deeper parts must be exactly equal. This limit stops the recursion for a self-referencing answer.
MAX_DEPTH: Final = 8
RELATIVE_ROUNDING: Final = 1e-13
ABSOLUTE_ROUNDING: Final = 1e-9


def equal_answers(one: Any, other: Any, tolerance: float = 0.0, depth: int = 0, *, in_order: bool = False) -> bool:
    """Whether two values are equal apart from their order. Floats may differ by rounding errors plus ``tolerance``.

    With ``in_order``, the order within strings and sequences matters, at any depth. The order of a set or a dict never
    matters.
    """
    with suppress(Exception):  # Comparing arrays with ``==`` does not produce a single truth value.
        if one == other:
            return True
    if depth == MAX_DEPTH:
        return same(one, other)

    def both(*kinds: type) -> bool:
        return isinstance(one, kinds) and isinstance(other, kinds)

    def equal_parts(ours: Any, theirs: Any) -> bool:
        return equal_answers(ours, theirs, tolerance, depth + 1, in_order=in_order)

    if both(int):
        return False
    if both(int, float):
        if math.isnan(one):
            return math.isnan(other)
        return math.isclose(one, other, rel_tol=RELATIVE_ROUNDING, abs_tol=ABSOLUTE_ROUNDING + tolerance)
    if both(str, bytes):
        return not in_order and sorted(one) == sorted(other)
    if both(Mapping):
        if one.keys() != other.keys():
            return same(one, other)  # The keys may be objects that do not define ``==``.
        return all(equal_parts(one[key], other[key]) for key in one)
    if in_order and both(list, tuple, deque):
        return len(one) == len(other) and all(map(equal_parts, one, other))
    if both(list, tuple, deque, Set):
        return _equal_items(one, other, tolerance, depth + 1)

    if type(one) is not type(other):
        return False
    if hasattr(type(one), "tolist"):  # An array does not store its items in an attribute.
        return equal_parts(one.tolist(), other.tolist())
    if same(one, other):
        return True
    return bool(attributes(one)) and equal_parts(attributes(one), attributes(other))


def _equal_items(ours: Collection[Any], theirs: Collection[Any], tolerance: float, depth: int) -> bool:
    """Whether the items of the two collections can be matched one to one."""
    if len(ours) != len(theirs):
        return False

    if all(equal_answers(item, partner, tolerance, depth) for item, partner in zip(ours, theirs)):
        return True

    # Sorting is only an optimisation: the matching item is then usually the first one tried.
    unmatched = sorted(theirs, key=readable_repr)
    for item in sorted(ours, key=readable_repr):
        for place, candidate in enumerate(unmatched):
            if equal_answers(item, candidate, tolerance, depth):
                del unmatched[place]
                break
        else:
            return False
    return True
