"""Compares any two values, such as the states of machines or commands, by a hash of their content: a fingerprint.

Two states are equal if they hold the same values in the same places. What a snapshot or a restart changes does not
count: which equal values are one object, and in which order a set or a dict was filled.

Plain data is hashed as a sorted text. Other objects, which may refer to each other in cycles, are hashed as a graph.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable
from types import BuiltinFunctionType, FunctionType
from typing import Any, Final

from groupkit.plain.objects import Reduced, taken_apart

MAX_TEXT_DEPTH: Final = 6  # plain data that is nested deeper is not compared as text
MAX_REFINEMENT_ROUNDS: Final = 32  # the depth to which it matters where in a graph a value stands
Part = str | int  # the text of a plain value, or the position of an object in a list of all objects
_PLAIN: Final = frozenset({int, float, str, bool, type(None), bytes})
_BASES: Final[tuple[tuple[type, Callable[[Any], str]], ...]] = (
    (int, int.__repr__),
    (str, str.__repr__),
    (float, float.__repr__),
    (bytes, bytes.__repr__),
)
_BY_NAME: Final = (type, FunctionType, BuiltinFunctionType)


def same(one: Any, other: Any) -> bool:  # a released name, with these arguments, in groupkit.machines
    """Whether two values are equal: by ``==``, or because they hold the same (a NaN, objects without an ``==``)."""
    try:
        if one is other or one == other:
            return True
    except Exception:  # an == of the user's own
        pass
    return fingerprint(one)[0] == fingerprint(other)[0]


def fingerprint(value: Any, owner: Any = None) -> tuple[int, int]:
    """Returns a number that is equal for equal values within this process, and its cost in characters of text.

    References to ``owner`` are not followed."""
    try:
        text = _text(value, MAX_TEXT_DEPTH)
    except ValueError:
        return _of_objects(value, owner)
    return hash(text), len(text)


def _text(value: Any, levels: int) -> str:
    """Returns plain data as text. Raises ``ValueError`` for other objects, or data nested deeper than ``levels``."""
    kind = type(value)
    if kind in _PLAIN:
        return repr(value)
    if not levels:
        raise ValueError
    levels -= 1
    if kind is dict:
        for key, held in value.items():
            if type(held) not in _PLAIN or type(key) not in _PLAIN:
                break
        else:  # the same text as below, made faster
            return "{" + ",".join(sorted(map(repr, value.items()))) + "}"
        pairs = [f"({_text(key, levels)}, {_text(held, levels)})" for key, held in value.items()]
        return "{" + ",".join(sorted(pairs)) + "}"
    if kind is list or kind is tuple:
        return f"[{','.join([_text(part, levels) for part in value])}]"
    if kind is set or kind is frozenset:
        return f"<{','.join(sorted([_text(part, levels) for part in value]))}>"
    text = _simple(value)
    if text is None:
        raise ValueError
    return text


def _simple(value: Any) -> str | None:
    """Returns the text of None, a number, a str or bytes, also of subclasses such as Index and PeerId; else None."""
    if value is None:
        return "None"
    for base, text_of in _BASES:
        if isinstance(value, base):
            try:
                return text_of(value)
            except ValueError:  # an integer of too many digits
                return hex(value)  # type: ignore[arg-type]
    return None


def _of_objects(value: Any, owner: Any) -> tuple[int, int]:
    """Returns the fingerprint and its cost for any objects, cyclic ones included.

    Each object gets a number from its type and its plain values, then again and again from the numbers of the objects
    that it holds, until that distinguishes no more objects (colour refinement).
    """
    objects: list[Any] = []  # also keeps them alive, so that no other object gets the id of one of them
    positions: dict[int, int] = {}  # id -> position in ``objects``
    size = 0

    def part(value: Any) -> Part:
        nonlocal size
        text = _simple(value) or ("the owner" if value is owner else None)
        size += 16 + len(text or "")  # an object takes about as long as 16 characters
        if text is not None:
            return text
        if id(value) not in positions:
            positions[id(value)] = len(objects)
            objects.append(value)
        return positions[id(value)]

    part(value)
    contents = [_content(held, part) for held in objects]  # ``objects`` grows meanwhile
    numbers = [0] * len(objects)
    distinct: set[int] = set()

    def hash_row(row: tuple[Part, ...]) -> int:
        return hash(tuple([cell if type(cell) is str else numbers[cell] for cell in row]))  # type: ignore[index]

    for _ in range(MAX_REFINEMENT_ROUNDS):
        numbers = [hash((number, *sorted(map(hash_row, rows)))) for number, rows in zip(numbers, contents)]
        count_before, distinct = len(distinct), set(numbers)
        if len(distinct) == count_before:
            break
    return hash((*numbers[:1], *sorted(distinct))), size


def _content(value: Any, part: Callable[[Any], Part]) -> list[tuple[Part, ...]]:
    """Returns what ``value`` holds, as rows in any order. Where the order counts, there is one row."""
    kind = type(value)
    if kind is dict:
        return [("dict",), *[(part(key), part(held)) for key, held in value.items()]]
    if kind is list or kind is tuple:
        return [("list", *[part(held) for held in value])]
    if isinstance(value, set | frozenset):
        return [("set",), *[(part(held),) for held in value]]
    if isinstance(value, _BY_NAME) and not (kind is FunctionType and "<" in value.__qualname__):
        return [(f"{value.__module__}.{value.__qualname__}",)]
    parts = taken_apart(value)
    if isinstance(parts, Reduced) and not isinstance(value, OrderedDict):
        parts = parts._replace(pairs=dict(parts.pairs))  # their order does not count
    return [tuple(map(part, parts))]
