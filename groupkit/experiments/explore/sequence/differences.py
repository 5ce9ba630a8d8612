"""Formats users' values for a sequence diagram, and finds the keys, indexes or attributes in which they differ.

A ``repr`` does not show whether two objects are equal: both might be displayed as ``<Log object>``. Values are
therefore compared by their ``content``, and are shortened only afterwards.
"""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Iterator, Mapping, Sequence
from enum import Enum
from functools import cached_property
from logging import Logger
from random import Random
from types import ModuleType
from typing import Any, Final, Self

from groupkit.experiments.explore.randomness.draws import Dice
from groupkit.nodes.node import Node
from groupkit.nodes.requests import Request
from groupkit.plain import attributes, full_repr, stable_repr
from groupkit.plain.pickles import Packed
from groupkit.plain.text import CONTAINERS, PLAIN, container_text

MAX_DEPTH: Final = 20  # the maximum nesting depth that is inspected
OPAQUE: Final = (Node, Request, Packed, Dice, Random, Enum, Logger, ModuleType, type)  # their attributes are not read
ADDRESS: Final = re.compile(r" at 0x[0-9a-fA-F]+(?=>)")


class Value(str):
    """The full text of a value. The ``value`` attribute holds the value itself."""

    value: Any = None
    error = ""  # the name of the exception, if a property raised one instead of returning a value

    @classmethod
    def of(cls, value: Any) -> Self:
        """Returns the text of ``value``. An object without a custom ``repr`` is shown with its attributes."""
        text = cls(_text(value, set()))
        text.value = value
        return text

    @cached_property
    def content(self) -> tuple[str, ...]:
        """A key for comparing values. It consists of the text, and any attributes that a ``repr`` may hide."""
        texts, parts, seen = [str(self)], [self.value], set()
        for part in parts:  # the list grows during the loop
            if type(part) in PLAIN:
                continue
            if own := _attributes(part):
                texts.append(_text(dict(sorted(own.items())), set()))
            if id(part) not in seen:
                seen.add(id(part))
                parts += _parts(part).values()
        return tuple(texts)

    @cached_property
    def parts(self) -> dict[str, Value]:
        """The items and attributes of the value, keyed by their access path, such as ``[3]`` or ``.items``."""
        return {path: Value.of(part) for path, part in _parts(self.value).items()}


NOT_SET: Final = Value("(not set)")


def are_equal(values: Sequence[Value]) -> bool:
    """Whether all these values have the same content."""
    return len({value.content for value in values}) <= 1


def differing_parts(values: Sequence[Value]) -> Iterator[tuple[str, list[Value]]]:
    """Yields each part in which values of the same type differ, as (access path, that part of each value)."""
    if len({type(value.value) for value in values}) == 1:
        for path in dict.fromkeys(path for value in values for path in value.parts):
            parts = [value.parts.get(path, NOT_SET) for value in values]
            if not are_equal(parts):
                yield path, parts


def hide_a_difference(values: Sequence[Value]) -> bool:
    """Whether two of the values, or two of their parts at any depth, differ although their texts are equal."""
    groups, seen = [values], set()
    for group in groups:  # the list grows during the loop
        if len(set(group)) < len({value.content for value in group}):
            return True
        if (ids := tuple(id(value.value) for value in group)) not in seen:
            seen.add(ids)
            groups += [parts for _, parts in differing_parts(group)]
    return False


def _attributes(value: Any) -> dict[str, Any]:
    return {} if isinstance(value, OPAQUE) else attributes(value)


def _parts(value: Any) -> dict[str, Any]:
    if isinstance(value, Mapping):
        return {f"[{_text(key, set())}]": part for key, part in value.items()}
    if isinstance(value, list | tuple | deque):
        return {f"[{index}]": part for index, part in enumerate(value)}
    return {f".{name}": part for name, part in sorted(_attributes(value).items())}


def _text(value: Any, seen: set[int], depth: int = 0) -> str:
    """Returns the text of a value. ``seen`` holds the ids of the enclosing containers and of objects already shown."""
    kind: Any = type(value)
    if kind in PLAIN:
        return full_repr(value)
    if id(value) in seen or depth > MAX_DEPTH:
        return "…"
    if kind in CONTAINERS:
        seen.add(id(value))
        text = container_text(value, lambda part: _text(part, seen, depth + 1))
        seen.remove(id(value))
        return text
    if kind.__repr__ is object.__repr__:
        seen.add(id(value))  # show each object only once, because objects may all refer to each other
        fields = [f"{name}={_text(part, seen, depth + 1)}" for name, part in _attributes(value).items()]
        return f"{kind.__name__}({', '.join(fields)})"
    try:
        text = stable_repr(value)
    except Exception:  # a dataclass lacks a field, or contains itself
        text = full_repr(value)
    if ADDRESS.search(text):  # it contains objects without a custom ``repr``, as a ``deque`` or dataclass can
        seen.add(id(value))
        for part in _parts(value).values():
            if ADDRESS.search(inner := full_repr(part)):
                text = text.replace(inner, _text(part, seen, depth + 1))
    return ADDRESS.sub("", text)
