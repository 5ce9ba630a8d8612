"""Plain data: names of peers, copies that share nothing, stable text, JSON and pickles. Imports nothing of groupkit."""

from __future__ import annotations

import copy
import datetime
import decimal
import enum
import io
import math
import operator
import pickle
import re
import uuid
from collections.abc import Callable, Set
from dataclasses import dataclass, fields, is_dataclass
from fractions import Fraction
from importlib import import_module
from numbers import Integral, Real
from typing import Any, Final

MOST: Final = 200  # characters of a value in a sentence
_ADDRESS: Final = re.compile(r" at 0x[0-9a-fA-F]+")  # differs from run to run
DEEPEST = 100  # levels of a value in a file: functions call themselves for each
PLAIN = frozenset({type(None), bool, int, str, float, bytes, range})  # types whose ``repr`` is stable
LONG = 2000  # bits; Python's limit for decimal digits can be as low as 640
FIXED: Final = frozenset(
    {
        int, str, float, bytes, bool, type(None), complex, range, decimal.Decimal, Fraction, uuid.UUID,
        datetime.date, datetime.time, datetime.datetime, datetime.timedelta, datetime.timezone, type(Ellipsis),
    }
)  # fmt: skip
_fields: dict[type, tuple[str, ...]] = {}  # names of fields, by frozen dataclass


# Values that logs and messages contain.


class PeerId(str):
    """The name of a peer. It is a ``str``: it compares, sorts and hashes as its text."""

    __slots__ = ()

    def __repr__(self) -> str:
        return f"PeerId({str.__repr__(self)})"

    def short(self) -> str:
        """The name itself."""
        return str(self)


class Names(tuple[str, ...]):
    """Peer names in order. They compare equal to a set or a list of the same names."""

    __slots__ = ()

    def __eq__(self, other: object) -> bool:
        if isinstance(other, Set):
            return set(self) == other
        return tuple(self) == (tuple(other) if isinstance(other, list) else other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = tuple.__hash__


class Stamp(int):
    """The term of an entry under bonded quorum, with its leader, as two leaders may have the same term.

    So equal stamps at equal indexes mean equal logs up to there. Stamps are ordered as plain terms.
    """

    leader: str

    def __new__(cls, term: int, leader: str) -> Stamp:
        stamp = super().__new__(cls, term)
        stamp.leader = leader
        return stamp

    def __eq__(self, other: object) -> bool:
        if isinstance(other, Stamp) and other.leader != self.leader:
            return False
        return isinstance(other, int) and int(self) == int(other)

    def __ne__(self, other: object) -> bool:  # int has its own, which ignores the leader
        return not self == other

    __hash__ = int.__hash__

    def __repr__(self) -> str:
        return f"{int(self)}@{self.leader}"

    def __reduce__(self) -> tuple[Any, ...]:
        return Stamp, (int(self), self.leader)


class _Blank:
    """The no-op entry of a new leader (Raft 8). It is committed like a command, but not applied."""

    __slots__ = ()

    def __repr__(self) -> str:
        return "BLANK"

    def __reduce__(self) -> str:
        return "BLANK"


BLANK: Final = _Blank()
_NOBODY: Final = Names()


@dataclass(frozen=True, slots=True, repr=False)
class Voters:
    """The log entry that changes whose votes count (diss. 4). It is committed like a command, but not applied.

    ``first``: the voters that the configuration names; a cluster on disks of an earlier run finds them here. During a
    joint change ``before`` has the voters that are replaced, and a majority of both sets is needed; ``ident`` is the
    identity of the entry that will end it."""

    first: Names
    now: Names
    before: Names = _NOBODY
    ident: tuple[str, int] | None = None

    def both(self) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """The voters, and during a joint change the old ones."""
        return tuple(self.now), tuple(self.before)

    def __repr__(self) -> str:
        before = f"{', '.join(self.before)} -> " if self.before else ""
        return f"Voters({before}{', '.join(self.now)})"


# Why something happened: a code and plain values, such as ("voted", "b", 3). ``timeline/sentences.py`` words them.
Reason = tuple[Any, ...]


class Packed:
    """A command with a list, dict or set in it, as bytes: every peer that applies it gets its own copy."""

    __slots__ = ("data",)

    def __init__(self, command: Any) -> None:
        self.data = to_bytes(command)

    def open(self) -> Any:
        """A new copy of the command."""
        return from_bytes(self.data)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Packed) and self.data == other.data

    def __hash__(self) -> int:
        return hash(self.data)

    def __repr__(self) -> str:
        return short_repr(self.open())

    def __setstate__(self, state: tuple[None, dict[str, Any]]) -> None:
        self.data = state[1]["data"]  # disks of version 0.1.0 have the text too


# Plain data: peers must never share a mutable object.


def checked(value: Any, where: Callable[[], str] = lambda: "the command") -> Any:
    """``value`` if it is immutable plain data, or a ``Packed`` copy if it contains lists, dicts or sets.

    Other values (functions, files, your own objects) raise a ``TypeError`` with the path to them, which begins with
    ``where()``.
    """
    if type(value) in FIXED:
        return value
    try:
        return value if _scan(value, where) else Packed(value)
    except RecursionError:
        raise TypeError(
            f"{where()} is a {type(value).__name__} that contains itself, or is nested too deeply: use flatter data"
        ) from None


def opened(command: Any) -> Any:
    """The command that was given to ``checked``, as a new copy."""
    return command.open() if isinstance(command, Packed) else command


def copied(result: Any) -> Any:
    """``result`` if it is immutable plain data, else a deep copy."""
    try:
        if type(result) in FIXED or _scan(result, lambda: "the result"):
            return result
    except TypeError:
        pass
    return copy.deepcopy(result)


def _scan(value: Any, where: Callable[[], str]) -> bool:
    """Whether ``value`` is immutable. Raises if it is not plain data."""
    kind = type(value)
    if kind in FIXED:
        return True
    names = _fields.get(kind)
    if names is None and is_dataclass(kind):
        if not kind.__dataclass_params__.frozen:  # type: ignore[attr-defined]
            raise TypeError(
                f"{where()} is a dataclass that is not frozen, {kind.__name__}: write @dataclass(frozen=True), "
                "so that no peer can change what others were given"
            )
        names = _fields[kind] = tuple(field.name for field in fields(kind))
    if names is not None:
        fixed = True
        for name in names:
            part = getattr(value, name)
            if type(part) not in FIXED:
                fixed &= _scan(part, lambda name=name: f"{where()}.{name}")  # type: ignore[misc]
        return fixed
    if isinstance(value, tuple | frozenset | list | set):
        parts = [_scan(part, lambda n=n: f"{where()}[{n}]") for n, part in enumerate(value)]  # type: ignore[misc]
        return all(parts) and isinstance(value, tuple | frozenset)
    if isinstance(value, dict):
        for key, part in value.items():
            _scan(key, lambda: f"a key of {where()}")
            _scan(part, lambda key=key: f"{where()}[{short_repr(key)}]")  # type: ignore[misc]
        return False
    if isinstance(value, bytearray):
        return False
    if isinstance(value, Real | str | bytes | enum.Enum | datetime.tzinfo):  # numpy's numbers are Real
        return True
    if kind is type:
        raise TypeError(
            f"{where()} is not plain data but type, the class {value.__qualname__}: make one of it, "
            f"{value.__qualname__}(...)"
        )
    raise TypeError(
        f"{where()} is not plain data but {kind.__name__}, {short_repr(value)}: use frozen dataclasses, tuples, lists, "
        "dicts, text, bytes and numbers"
    )


# Values as text.


def short_repr(value: Any, most: int = MOST) -> str:
    """``stable_repr`` for errors, events and pictures: at most ``most`` characters, and never an exception."""
    try:
        text = stable_repr(value)
    except Exception:  # a field that is missing, too many levels
        text = full_repr(value)
    return cut(without_address(text), most)


def without_address(text: str) -> str:
    """``text`` without the addresses of objects, which differ from run to run."""
    return _ADDRESS.sub("", text) if " at 0x" in text else text


def short_str(error: BaseException) -> str:
    """The text of an exception, cut to ``MOST`` characters, or its type if it has no text."""
    try:
        text = str(error)
    except Exception:
        text = ""
    return cut(text or type(error).__name__, MOST)


def cut(text: str, most: int) -> str:
    """``text`` of at most ``most`` characters; "…" stands for the rest."""
    return text if len(text) <= most else f"{text[: most - 1]}…"


def stable_repr(value: Any) -> str:
    """``repr(value)``, equal in every process, as sets are sorted. Subclasses of numbers and text look like these."""
    kind = type(value)
    if kind in PLAIN:
        return full_repr(value)
    if kind in (tuple, list, dict, set, frozenset):
        return container_text(value, stable_repr)
    if kind is Packed:
        return stable_repr(value.open())
    if is_dataclass(kind) and kind.__dataclass_params__.repr and "__repr__" in kind.__dict__:  # type: ignore[attr-defined]
        inside = ", ".join(f"{f.name}={stable_repr(getattr(value, f.name))}" for f in fields(value) if f.repr)
        return f"{kind.__qualname__}({inside})"
    base = _base(value)
    return full_repr(value) if base is None else full_repr(base(value))


def container_text(value: Any, text_of: Callable[[Any], str]) -> str:
    """A tuple, list, dict or set as Python, with ``text_of`` each part. Sets are sorted."""
    kind = type(value)
    if kind is dict:
        return f"{{{', '.join([f'{text_of(key)}: {text_of(part)}' for key, part in value.items()])}}}"
    parts = list(map(text_of, value))
    if kind is tuple:
        return f"({', '.join(parts)}{',' if len(parts) == 1 else ''})"
    if kind is list:
        return f"[{', '.join(parts)}]"
    inside = f"{{{', '.join(sorted(parts))}}}" if parts else ""
    return inside if inside and kind is set else f"{kind.__name__}({inside})"


def class_name(kind: Any) -> str:
    """The name of a class or a function, without the functions in which it was defined."""
    return str(kind.__qualname__).rpartition("<locals>.")[2]


def full_repr(value: Any) -> str:
    """``repr(value)``, and never an exception: integers that are too long for Python are hexadecimal."""
    try:
        return repr(value)
    except Exception as error:
        if type(value) is int:
            return hex(value)
        return f"<{type(value).__name__}, whose repr raises {type(error).__name__}>"


def _base(value: Any) -> type | None:
    """The plain type of a ``PeerId``, ``Index`` or ``Term``, or of a number of numpy."""
    if not isinstance(value, enum.Enum | Stamp):
        for kind, base in ((str, str), (int, int), (float, float), (Integral, int), (Real, float)):
            if isinstance(value, kind) and not isinstance(value, Fraction):
                return base
    return None


# Values as JSON:
#
# | value | JSON |
# |---|---|
# | ``None``, bool, int, str, finite float | itself |
# | tuple | array |
# | list, set, frozenset | ``{"list": […]}``, ``{"set": […]}``, ``{"frozenset": […]}`` |
# | dict | ``{"dict": [[key, value], …]}`` |
# | bytes | ``{"bytes": "hex digits"}`` |
# | range | ``{"range": [start, stop]}``, where its step is not 1 ``{"range": [start, stop, step]}`` |
# | the term of an entry under bonded quorum | ``{"term": [3, "a"]}`` |
# | inf, -inf, nan | ``{"float": "inf"}`` |
# | an integer of more than 600 digits | ``{"int": "0x…"}``: Python refuses to read and write it in decimal |
# | anything else | ``{"shown": its text, "type": "module:name", "fields": {…}}``, the last for dataclasses |
#
# "Anything else", such as a user's command, comes back as ``Shown``: reading a file never runs code.


class Shown:
    """A value from a file of which only the text is known. ``form``: its JSON form, for programs with its class."""

    __slots__ = ("form", "text")

    def __init__(self, text: str, form: dict[str, Any] | None = None) -> None:
        self.text = text
        self.form = form

    def __setstate__(self, state: tuple[None, dict[str, Any]]) -> None:
        self.text, self.form = state[1]["text"], state[1]["form"]
        if self.form is not None:
            self.form.setdefault("shown", self.text)  # version 0.1.0 left it out

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Shown) and self.text == other.text

    def __hash__(self) -> int:
        return hash(self.text)

    def __repr__(self) -> str:
        return self.text


def encode(value: Any) -> Any:
    """``value`` as JSON data, in the form of the table above."""
    kind = type(value)
    if kind is str or kind is bool or value is None:
        return value
    if kind is int:
        return value if value.bit_length() < LONG else {"int": hex(value)}
    if kind is tuple or kind is Names:
        return [encode(v) for v in value]
    if kind is float:
        return value if math.isfinite(value) else {"float": repr(value)}
    if kind is bytes:
        return {"bytes": value.hex()}
    if kind is range:
        return {"range": [value.start, value.stop, value.step][: 2 + (value.step != 1)]}
    if kind is list:
        return {"list": [encode(v) for v in value]}
    if kind is set or kind is frozenset:
        return {kind.__name__: [encode(v) for v in sorted(value, key=stable_repr)]}
    if kind is dict:
        return {"dict": [[encode(k), encode(v)] for k, v in value.items()]}
    if kind is Shown:
        return value.form or {"shown": value.text}
    if kind is Stamp:
        return {"term": [int(value), value.leader]}
    if isinstance(value, Packed):
        return encode(value.open())
    base = _base(value)
    return _encode_object(value) if base is None else encode(base(value))


def _encode_object(value: Any) -> dict[str, Any]:
    kind = type(value)
    form: dict[str, Any] = {"shown": stable_repr(value), "type": f"{_home(kind)}:{kind.__qualname__}"}
    if is_dataclass(kind):
        form["fields"] = {f.name: encode(getattr(value, f.name)) for f in fields(kind)}
    return form


def _home(kind: type) -> str:
    return "groupkit" if kind.__module__.startswith("groupkit.") else kind.__module__


def decode(data: Any, levels: int = DEEPEST) -> Any:
    """The value of which ``encode`` made ``data``. Raises ``ValueError`` for other data, and for more than so many
    ``levels``."""
    kind = type(data)
    if kind is not list and kind is not dict:
        return data
    if not levels:
        raise ValueError(f"a value is nested more than {DEEPEST} levels deep")
    if kind is list:
        return tuple([decode(v, levels - 1) for v in data])
    if "shown" in data:
        return _decode_shown(data, levels - 1)
    if len(data) == 1:
        (name, inside), *_ = data.items()
        if name == "dict":
            return {decode(k, levels - 1): decode(v, levels - 1) for k, v in inside}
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
            return {"list": list, "set": set, "frozenset": frozenset}[name](decode(v, levels - 1) for v in inside)
    raise ValueError(f"no value is written as {{{', '.join(map(repr, data))}}}")


_PARTS_OF_SHOWN = frozenset({"shown", "type", "fields"})


def _decode_shown(data: dict[str, Any], levels: int) -> Shown:
    """The fields are checked, but stay in their JSON form."""
    text, parts = data["shown"], data.get("fields", {})
    known = data.keys() <= _PARTS_OF_SHOWN
    if not known or type(text) is not str or type(data.get("type", "")) is not str or type(parts) is not dict:
        raise ValueError("a value that is known by its text has a text, a type and fields")
    for part in parts.values():
        decode(part, levels)
    return Shown(text, data)


def packed(command: Any) -> Any:
    """A decoded command as it was recorded: ``Packed`` if it is mutable."""
    return Packed(command) if _could_change(command) else command


def _could_change(value: Any) -> bool:
    kind = type(value)
    if kind is tuple or kind is frozenset:
        return any(map(_could_change, value))
    if kind is Shown:
        form = value.form or {}
        for part in form.get("fields", {}).values():
            if type(part) in (list, dict) and _could_change(decode(part)):
                return True
        return form.get("type") == "builtins:bytearray"
    return kind is list or kind is dict or kind is set


# Values as pickles, in SQLite disks and for other processes.


def to_bytes(value: Any) -> bytes:
    """``value`` as a pickle. Disks keep such bytes, so ``from_bytes`` has to read them in every later version."""
    return pickle.dumps(value, protocol=5)


def from_bytes(data: bytes) -> Any:
    """What ``to_bytes`` wrote, in this version of groupkit or an earlier one."""
    return _Unpickler(io.BytesIO(data)).load()


class _Unpickler(pickle.Unpickler):
    def find_class(self, module: str, name: str) -> Any:
        try:
            return super().find_class(module, name)
        except (ImportError, AttributeError):  # an earlier version had the class in another module
            if not module.startswith("groupkit."):
                raise
            return of_groupkit(name)


def of_groupkit(name: str) -> Any:
    """A class of groupkit by its name, such as ``"Counter.Increment"``.

    Files and disks contain these names: a public class, or one of this module, may move but must keep its name."""
    first, *rest = name.split(".")
    found = globals().get(first) or getattr(import_module("groupkit"), first)
    for part in rest:
        found = getattr(found, part)
    return found


def plain_copy(value: Any, where: str = "the value") -> Any:
    """A copy of plain data that shares nothing that can change; ``TypeError`` for anything else, see ``checked``.

    Types stay: a tuple is copied to a tuple. What cannot change is returned as it is."""
    kind = type(value)
    if kind in FIXED:
        return value
    if kind is list:
        return [part if type(part) in FIXED else plain_copy(part, where) for part in value]
    if kind is tuple:
        for part in value:
            if type(part) not in FIXED:
                parts = tuple([plain_copy(part, where) for part in value])
                return value if all(map(operator.is_, parts, value)) else parts  # the same object is compared at once
        return value
    if kind is dict:
        return {plain_copy(name, where): plain_copy(part, where) for name, part in value.items()}
    if kind is set:
        return {plain_copy(part, where) for part in value}
    return opened(checked(value, lambda: where))
