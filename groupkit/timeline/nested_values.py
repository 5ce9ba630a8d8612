"""Selects a value inside a shown attribute by its name in the *State* tab, such as "tanks.water.level".

A name consists of the texts of keys and fields, joined by dots. A key can be a number or contain a dot itself, so a
name is compared with the recorded keys instead of being split.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import fields, is_dataclass
from functools import lru_cache
from typing import Any, Final

from groupkit.internal.new_builtins import DICTS
from groupkit.plain import Shown, cut, decode
from groupkit.plain.text import is_named_tuple
from groupkit.timeline.command_labels import field_text
from groupkit.timeline.shown_values import TOO_LARGE, Values, restored

MAX_KEY_LENGTH: Final = 40  # The *State* tab shortens longer keys.


def value_named(values: Values, name: str) -> Any:
    """Returns a peer's attribute or nested value of this name, or None if the peer does not have it."""
    attributes = dict(values)
    if name in attributes or "." not in name:
        return attributes.get(name)
    found = list(matches(attributes, name))
    if len(found) > 1:
        raise ValueError(
            f"{name!r} is ambiguous, because several values have this name: pass the attribute's name and key=, or "
            "list a property that returns the value in shows"
        )
    return found[0] if found else None


def matches(container: Any, name: str) -> Iterator[Any]:
    """Yields the values inside ``container`` that have this name, or ``TOO_LARGE`` if they were not recorded."""
    if container == TOO_LARGE:
        yield container
    for key, part in _parts(container):
        text = _key_text(key)
        for start in {text, cut(text, MAX_KEY_LENGTH)}:
            if name == start:
                yield part
            elif name.startswith(f"{start}."):
                yield from matches(part, name[len(start) + 1 :])


def leaves(container: Any, prefix: str = "") -> Iterator[tuple[str, Any]]:
    """Yields the name and the value of everything inside ``container`` that has no keys or fields of its own."""
    for key, part in _parts(container):
        name = prefix + _key_text(key)
        yield from list(leaves(part, f"{name}.")) or [(name, part)]


def _parts(value: Any) -> Iterable[tuple[Any, Any]]:
    """Returns the keys or fields of a recorded value, each with its own value."""
    if type(value) is Shown:
        if value.form is not None and "fields" in value.form:
            return [(name, decode(part)) for name, part in value.form["fields"].items()]
        value = restored(value)
    if isinstance(value, DICTS):
        return value.items()
    if is_named_tuple(type(value)):
        return zip(value._fields, value)
    if is_dataclass(value):
        return [(field.name, getattr(value, field.name, None)) for field in fields(value)]
    return ()


@lru_cache(maxsize=1024, typed=True)
def _key_text(key: Any) -> str:
    if isinstance(key, tuple):
        return f"({', '.join(map(_key_text, key))})"
    return str(key) if key is None or isinstance(key, float) else field_text(key)
