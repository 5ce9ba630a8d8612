"""Converts values to and from JSON data, for timeline files.

| value | JSON |
|---|---|
| ``None``, bool, int, str, finite float | itself |
| tuple | array |
| list, set, frozenset | ``{"list": […]}``, ``{"set": […]}``, ``{"frozenset": […]}`` |
| dict | ``{"dict": [[key, value], …]}`` |
| bytes | ``{"bytes": "hex digits"}`` |
| range | ``{"range": [start, stop]}``, or ``{"range": [start, stop, step]}`` if the step is not 1 |
| ``Stamp``, the term of an entry under bonded quorum | ``{"term": [3, "a"]}`` |
| inf, -inf, nan | ``{"float": "inf"}`` |
| an integer of more than about 600 digits | ``{"int": "0x…"}``, because Python may refuse to convert it to decimal |
| anything else | ``{"shown": its text, "type": "module:name", "fields": {…}}`` |

A value in the last category, such as a user's command, is decoded as a ``Shown`` placeholder, so that reading a file
never runs code. Dataclasses and named tuples have ``fields``. A ``frozendict`` has the single field "items", from which
it is decoded. Releases before 2.2 read it as a placeholder, so it needs no new version of the format.
"""

from __future__ import annotations

import math
from dataclasses import fields, is_dataclass
from typing import Any

from groupkit.internal.new_builtins import FROZENDICT
from groupkit.plain.names import Names, Stamp
from groupkit.plain.pickles import Packed
from groupkit.plain.text import is_named_tuple, plain_type, stable_repr

LONG = 2000  # Integers with at least this many bits are stored in hex. Python's digit limit can be as low as 640.


class Shown:
    """A placeholder for a value from a file, such as a user's command, whose class has not been loaded.

    It prints as the value's ``text``, and two placeholders are equal if their texts are. ``form`` is the JSON data,
    from which ``rebuild_commands.py`` can rebuild the value in a program that has the class.
    """

    __slots__ = ("form", "text")

    def __init__(self, text: str, form: dict[str, Any] | None = None) -> None:
        self.text = text
        self.form = form

    def __setstate__(self, state: tuple[None, dict[str, Any]]) -> None:
        _, slots = state
        self.text, self.form = slots["text"], slots["form"]
        if self.form is not None:
            self.form.setdefault("shown", self.text)  # Version 0.1.0 omitted this key.

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Shown) and self.text == other.text

    def __hash__(self) -> int:
        return hash(self.text)

    def __repr__(self) -> str:
        return self.text


def encode(value: Any) -> Any:
    """Returns ``value`` as JSON data, in the format described in the module docstring."""
    kind = type(value)
    if kind is str or kind is bool or value is None:
        return value
    if kind is int:
        return value if value.bit_length() < LONG else {"int": hex(value)}
    if kind is tuple or kind is Names:
        return [encode(part) for part in value]
    if kind is float:
        return value if math.isfinite(value) else {"float": repr(value)}
    if kind is bytes:
        return {"bytes": value.hex()}
    if kind is range:
        bounds = [value.start, value.stop]
        return {"range": bounds if value.step == 1 else [*bounds, value.step]}
    if kind is list:
        return {"list": [encode(part) for part in value]}
    if kind is set or kind is frozenset:
        return {kind.__name__: [encode(part) for part in sorted(value, key=stable_repr)]}
    if kind is dict:
        return {"dict": [[encode(key), encode(part)] for key, part in value.items()]}
    if kind is Shown:
        return value.form or {"shown": value.text}
    if kind is Stamp:
        return {"term": [int(value), value.leader]}
    if isinstance(value, Packed):
        return encode(value.open())
    base = plain_type(value)
    return _encode_object(value) if base is None else encode(base(value))


def _encode_object(value: Any) -> dict[str, Any]:
    """Returns the JSON data for a value of any other class: its text, its type, and its fields if it has any."""
    kind = type(value)
    form: dict[str, Any] = {"shown": stable_repr(value), "type": f"{_home(kind)}:{kind.__qualname__}"}
    if is_dataclass(kind):
        form["fields"] = {f.name: encode(getattr(value, f.name)) for f in fields(kind)}
    elif is_named_tuple(kind):
        form["fields"] = dict(zip(kind._fields, map(encode, value)))
    elif kind is FROZENDICT:
        form["fields"] = {"items": encode(dict(value))}
    return form


def _home(kind: type) -> str:
    """Returns the module name to store for a class. For groupkit's classes, which may move, it is just "groupkit"."""
    return "groupkit" if kind.__module__.startswith("groupkit.") else kind.__module__


def decode(data: Any) -> Any:
    """Converts JSON data produced by ``encode`` back to a value.

    Raises ``ValueError`` if an object has unknown keys. Malformed contents under a known key can also raise other
    errors, such as ``TypeError`` for ``{"dict": 5}``. As in ``encode``, only Python's recursion limit restricts the
    nesting.
    """
    kind = type(data)
    if kind is not list and kind is not dict:
        return data
    if kind is list:
        return tuple([decode(part) for part in data])
    if "shown" in data:
        shown = _decode_shown(data)
        is_frozendict = data.get("type") == f"builtins:{FROZENDICT.__name__}" and "items" in data.get("fields", {})
        return FROZENDICT(decode(data["fields"]["items"])) if is_frozendict else shown
    if len(data) == 1:
        (name, inside), *_ = data.items()
        if name == "dict":
            return {decode(key): decode(part) for key, part in inside}
        if name == "bytes":
            return bytes.fromhex(inside)
        if name == "float":
            return float(inside)
        if name == "int":
            return int(inside, 16)
        if name == "range":
            return range(*map(int, inside))
        if name == "term":
            return Stamp(int(inside[0]), str(inside[1]))
        if name in ("list", "set", "frozenset"):
            return {"list": list, "set": set, "frozenset": frozenset}[name]([decode(part) for part in inside])
    raise ValueError(f"no value is written as {{{', '.join(map(repr, data))}}}")


_PARTS_OF_SHOWN = frozenset({"shown", "type", "fields"})


def _decode_shown(data: dict[str, Any]) -> Shown:
    """Returns the ``Shown`` for this JSON data. Its fields are validated, but are kept as JSON data."""
    text, parts = data["shown"], data.get("fields", {})
    has_known_keys = data.keys() <= _PARTS_OF_SHOWN
    if not has_known_keys or type(text) is not str or type(data.get("type", "")) is not str or type(parts) is not dict:
        raise ValueError("a value that is known by its text has a text, a type and fields")
    for part in parts.values():
        decode(part)
    return Shown(text, data)


def packed(command: Any) -> Any:
    """Returns a decoded command in the form that a log stores: wrapped in ``Packed`` if it is mutable."""
    return Packed(command) if _could_change(command) else command


def _could_change(value: Any) -> bool:
    """Whether a decoded value is mutable, contains something mutable, or is a ``Shown`` for such a value."""
    kind = type(value)
    if kind is tuple or kind is frozenset:
        return any(map(_could_change, value))
    if kind is FROZENDICT:
        return any(map(_could_change, value.items()))
    if kind is Shown:
        form = value.form or {}
        for part in form.get("fields", {}).values():
            if type(part) in (list, dict) and _could_change(decode(part)):
                return True
        return form.get("type") == "builtins:bytearray"
    return kind is list or kind is dict or kind is set
