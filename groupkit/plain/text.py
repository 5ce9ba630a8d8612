"""Formats values as text that is the same in every process, regardless of hash randomisation."""

from __future__ import annotations

import enum
import html
import re
from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import fields, is_dataclass
from fractions import Fraction
from numbers import Integral, Number, Real
from typing import Any, Final

from groupkit.internal.new_builtins import DICTS, FROZENDICT
from groupkit.plain.names import Stamp
from groupkit.plain.pickles import Packed

MAX_TEXT_LENGTH: Final = 200  # The default maximum length of a value's text within a message.
_ADDRESS: Final = re.compile(r" at 0x[0-9a-fA-F]+")  # differs from run to run
_NOT_IN_XML: Final = re.compile(r"\x1b\[[0-9;]*m|[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")
PLAIN = frozenset({type(None), bool, int, str, float, bytes, range})  # types whose ``repr`` is stable
CONTAINERS: Final = frozenset({tuple, list, *DICTS, set, frozenset})  # the types that ``container_text`` accepts


def short_repr(value: Any, most: int = MAX_TEXT_LENGTH) -> str:
    """Returns ``stable_repr(value)`` without memory addresses, truncated to ``most`` characters. It never raises.

    Use it for error messages and labels.
    """
    try:
        text = stable_repr(value)
    except Exception:  # For example, a field is missing or the value is nested too deeply.
        text = full_repr(value)
    return cut(without_address(text), most)


def without_address(text: str) -> str:
    """Returns ``text`` without the memory addresses of objects, which differ from run to run."""
    return _ADDRESS.sub("", text) if " at 0x" in text else text


def short_str(error: BaseException) -> str:
    """Returns an exception's message, truncated to ``MAX_TEXT_LENGTH``, or its type's name if it has none."""
    try:
        text = str(error)
    except Exception:
        text = ""
    return cut(text or type(error).__name__, MAX_TEXT_LENGTH)


def svg_text(text: str) -> str:
    """Returns ``text`` escaped for an element or an attribute of an SVG."""
    return html.escape(valid_xml(text))


def valid_xml(text: str) -> str:
    """Returns ``text`` without terminal colour codes and other characters that XML forbids."""
    return _NOT_IN_XML.sub("", text)


def cut(text: str, most: int) -> str:
    """Truncates ``text`` to at most ``most`` characters, ending with "…" if anything was removed."""
    return text if len(text) <= most else f"{text[: most - 1]}…"


def stable_repr(value: Any) -> str:
    """Returns a ``repr`` of ``value`` with its sets sorted, so that hash randomisation does not affect the text.

    An instance of a subclass of ``str`` or of a number type, such as ``PeerId``, is written as the built-in value (see
    ``plain_type``).

    The text can still differ between processes. Sets are found only inside containers and dataclasses, not in the
    attributes of other objects. Memory addresses are not removed; use ``without_address`` for that.
    """
    kind = type(value)
    if kind in PLAIN:
        return full_repr(value)
    if kind in CONTAINERS:
        return container_text(value, stable_repr)
    if kind is Packed:
        return stable_repr(value.open())
    if is_dataclass(kind) and kind.__dataclass_params__.repr and "__repr__" in kind.__dict__:  # type: ignore[attr-defined]
        inside = ", ".join(f"{f.name}={stable_repr(getattr(value, f.name))}" for f in fields(value) if f.repr)
        return f"{kind.__qualname__}({inside})"
    base = plain_type(value)
    return repr_with_sorted_sets(value) if base is None else full_repr(base(value))


def repr_with_sorted_sets(value: Any) -> str:
    """Returns the ``repr`` of an object of any class, such as a named tuple, with the sets inside it sorted.

    Sets of numbers are left unsorted, because their order is the same in every process and appears in stored runs.
    """
    text = full_repr(value)
    for elements in outermost(set | frozenset, value) if "{" in text else ():
        if not all(map(_is_numeric, elements)):
            unsorted, ordered = map(full_repr, elements), sorted(map(repr_with_sorted_sets, elements))
            text = text.replace(f"{{{', '.join(unsorted)}}}", f"{{{', '.join(ordered)}}}")
    return text


def outermost(kind: Any, value: Any) -> Iterator[Any]:
    """Yields the outermost instances of ``kind`` in the containers and dataclasses of ``value``."""
    parts, seen = [value], set()
    for part in parts:  # The list grows during the iteration.
        if id(part) in seen:
            continue
        seen.add(id(part))
        if isinstance(part, kind):
            yield part
        elif isinstance(part, DICTS):
            parts += [*part, *part.values()]
        elif isinstance(part, tuple | list | deque | set | frozenset):
            parts += part
        elif is_dataclass(type(part)):
            parts += [getattr(part, field.name, None) for field in fields(part)]


def _is_numeric(value: Any) -> bool:
    """Whether ``value`` consists only of numbers, whose hashes are the same in every process."""
    if isinstance(value, tuple | frozenset):
        return all(map(_is_numeric, value))
    if is_dataclass(type(value)):
        return all(_is_numeric(getattr(value, field.name, None)) for field in fields(value) if field.compare)
    return isinstance(value, Number) and value == value


def is_named_tuple(kind: type) -> bool:
    """Whether the class ``kind`` was made with ``NamedTuple`` or ``namedtuple``."""
    return issubclass(kind, tuple) and hasattr(kind, "_fields")


def container_text(value: Any, text_of: Callable[[Any], str]) -> str:
    """Formats one of the ``CONTAINERS`` as Python source, using ``text_of`` for each element. Sets are sorted."""
    kind = type(value)
    if kind is dict:
        return f"{{{', '.join([f'{text_of(key)}: {text_of(part)}' for key, part in value.items()])}}}"
    if kind is FROZENDICT:
        return f"frozendict({container_text(dict(value), text_of) if value else ''})"
    parts = list(map(text_of, value))
    if kind is tuple:
        return f"({', '.join(parts)}{',' if len(parts) == 1 else ''})"
    if kind is list:
        return f"[{', '.join(parts)}]"
    inside = f"{{{', '.join(sorted(parts))}}}" if parts else ""
    return inside if inside and kind is set else f"{kind.__name__}({inside})"


def class_name(kind: Any) -> str:
    """Returns the qualified name of a class or function, without the names of any enclosing functions."""
    return str(kind.__qualname__).rpartition("<locals>.")[2]


def full_repr(value: Any) -> str:
    """Returns ``repr(value)``, but never raises. An integer that exceeds Python's digit limit is written in hex."""
    try:
        return repr(value)
    except Exception as error:
        if type(value) is int:
            return hex(value)
        return f"<{type(value).__name__}, whose repr raises {type(error).__name__}>"


def plain_type(value: Any) -> type | None:
    """Returns ``str``, ``int`` or ``float`` if ``value`` can be treated as that type, as a ``PeerId`` can, else None.

    Enum members, ``Stamp`` and ``Fraction`` are not treated as built-in values.
    """
    if not isinstance(value, enum.Enum | Stamp):
        for kind, base in ((str, str), (int, int), (float, float), (Integral, int), (Real, float)):
            if isinstance(value, kind) and not isinstance(value, Fraction):
                return base
    return None
