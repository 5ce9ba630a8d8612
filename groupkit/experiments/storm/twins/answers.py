"""Decides whether two answers to a query are equal, apart from their order.

A right machine may answer with ``list(self.names)``, and a restart may change the order of that set. The same holds for
a text that is joined from the set, and for the last digits of a sum of floats.
"""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Collection, Mapping, Set
from contextlib import suppress
from typing import Any, Final

from groupkit.plain.objects import attributes, readable_repr
from groupkit.raft.fingerprints import same

MAX_DEPTH: Final = 8  # Deeper parts must be exactly equal. This ends the walk through an answer that contains itself.
RELATIVE_ROUNDING: Final = 1e-13
ABSOLUTE_ROUNDING: Final = 1e-9


def equal_answers(one: Any, other: Any, tolerance: float = 0.0, depth: int = 0, *, in_order: bool = False) -> bool:
    """Whether two values differ at most in order. Floats may differ by rounding, and by ``tolerance``.

    With ``in_order``, the order of each text and sequence counts, at any depth. That of a set or a dict never does.
    """
    with suppress(Exception):  # The ``==`` of an array gives no truth value.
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
            return same(one, other)  # The keys may be objects without an ``==``.
        return all(equal_parts(one[key], other[key]) for key in one)
    if in_order and both(list, tuple, deque):
        return len(one) == len(other) and all(map(equal_parts, one, other))
    if both(list, tuple, deque, Set):
        return _equal_items(one, other, tolerance, depth + 1)

    if type(one) is not type(other):
        return False
    if hasattr(type(one), "tolist"):  # An array has its items in no attribute.
        return equal_parts(one.tolist(), other.tolist())
    if same(one, other):
        return True
    return bool(attributes(one)) and equal_parts(attributes(one), attributes(other))


def _equal_items(ours: Collection[Any], theirs: Collection[Any], tolerance: float, depth: int) -> bool:
    """Whether each of our items has a partner of its own among theirs."""
    if len(ours) != len(theirs):
        return False

    if all(equal_answers(item, partner, tolerance, depth) for item, partner in zip(ours, theirs)):
        return True

    # Sorting only saves time: the partner is then mostly the first item that is tried.
    unmatched = sorted(theirs, key=readable_repr)
    for item in sorted(ours, key=readable_repr):
        for place, candidate in enumerate(unmatched):
            if equal_answers(item, candidate, tolerance, depth):
                del unmatched[place]
                break
        else:
            return False
    return True
