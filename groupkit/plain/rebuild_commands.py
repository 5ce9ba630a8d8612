"""Rebuilds users' commands from a timeline file, so that ``replay`` can submit them again.

A file stores only the text, type and fields of a command (see ``encoding.Shown``). Because a file must not be able to
run arbitrary code, only these classes are instantiated:

- the classes in ``SAFE_CLASSES``;
- frozen dataclasses, named tuples and enums that belong to groupkit, or that are defined or imported in the state
  machine's module or in ``__main__``.
"""

from __future__ import annotations

import ast
import enum
import sys
from collections import Counter, OrderedDict
from contextlib import suppress
from dataclasses import fields
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from fractions import Fraction
from functools import partial
from typing import Any, Final
from uuid import UUID
from zoneinfo import ZoneInfo

from groupkit.internal.new_builtins import DICTS, FROZENDICT
from groupkit.plain.encoding import Shown, decode, encode
from groupkit.plain.pickles import of_groupkit
from groupkit.plain.text import is_named_tuple

SAFE_CLASSES: Final[dict[str, Any]] = {  # Keyed by the name that appears in their ``repr``.
    **{kind.__name__: kind for kind in (Decimal, UUID, Counter, OrderedDict)},
    **{f"datetime.{kind.__name__}": kind for kind in (date, datetime, time, timedelta, timezone)},
    "zoneinfo.ZoneInfo": ZoneInfo,
    "frozendict": FROZENDICT,
    # These two accept only the kind of arguments that their ``repr`` has. Otherwise, a file that contains
    # ``bytearray(9999999999)`` could exhaust the memory.
    "Fraction": lambda above, below: Fraction(above, below),
    "bytearray": lambda data: bytearray(memoryview(data)),
}


def revived(value: Any, machine: Any) -> Any:
    """Returns ``value`` with every ``Shown`` replaced by a real object. Raises ``ValueError`` if one cannot be rebuilt.

    ``machine`` is a class, a factory function, or a dict of these. The user's classes are looked up in its module and
    in ``__main__``.
    """
    if type(value) in (tuple, list, set, frozenset):
        return type(value)([revived(part, machine) for part in value])
    if type(value) in DICTS:
        return type(value)({revived(key, machine): revived(part, machine) for key, part in value.items()})
    if not isinstance(value, Shown):
        return value
    # Example: {"shown": "Pay(amount=5)", "type": "bank:Pay", "fields": {"amount": 5}}. Only dataclasses and named
    # tuples have "fields". If the class is not found, ``kind`` is ``object``, and only the text is parsed.
    form = value.form or {}
    kind = find_class(str(form.get("type", "")), machine)
    values = {name: revived(decode(part), machine) for name, part in form.get("fields", {}).items()}
    if hasattr(kind, "__dataclass_params__") and kind.__dataclass_params__.frozen:
        recorded = [field for field in fields(kind) if field.name in values]
        command = kind(**{field.name: values[field.name] for field in recorded if field.init})
        # Restore any field that now differs from the recording. For example, ``field(init=False,
        # default_factory=uuid4)`` has generated a new value, or ``__post_init__`` has converted euros to cents although
        # the file already had cents.
        for field in recorded:
            if encode(getattr(command, field.name, None)) != form["fields"][field.name]:
                object.__setattr__(command, field.name, values[field.name])
        return command
    if is_named_tuple(kind) and "fields" in form:
        return kind(**values)
    if issubclass(kind, enum.Enum):
        for member in kind:
            if repr(member) == value.text:
                return member
    with suppress(Exception):  # parse the ``repr``; if that fails in any way, the error below is raised
        if issubclass(kind, enum.Flag):  # a combination, such as "<Access.READ|WRITE: 3>"
            return kind(int(value.text.rpartition(": ")[2].removesuffix(">")))
        # Older files store only the text of a named tuple, so allow calls to its class too.
        classes = {**SAFE_CLASSES, kind.__name__: kind} if is_named_tuple(kind) else SAFE_CLASSES
        return _read(ast.parse(value.text, mode="eval").body, classes)
    raise ValueError(
        f"the recording has a command {value.text} of type {form.get('type')!r}, which is not here: define or import "
        "it beside its state machine, and give that, replay(timeline, machine=...). Of your own classes, a file holds "
        "frozen dataclasses, named tuples and enums"
    )


def standard_value(value: Shown) -> Any:
    """Returns the object of one of the ``SAFE_CLASSES`` that ``value`` stands for, or raises ``ValueError``."""
    name, _, arguments = value.text.partition("(")
    if name not in SAFE_CLASSES or "fields" in (value.form or {}):  # A user's dataclass can have the same name.
        raise ValueError(f"{value.text} is not of a standard class")
    if name in ("Decimal", "UUID"):  # These are frequent, and their only argument is a string that needs no parser.
        with suppress(ArithmeticError):
            return SAFE_CLASSES[name](arguments.strip("')"))
    return revived(value, None)


def _read(node: ast.expr, classes: dict[str, Any]) -> Any:
    """Evaluates an expression that consists of literals and calls to ``classes``."""
    if isinstance(node, ast.Call):
        named = {str(keyword.arg): _read(keyword.value, classes) for keyword in node.keywords}
        return classes[ast.unparse(node.func)](*[_read(part, classes) for part in node.args], **named)
    if isinstance(node, ast.Dict):  # An ``OrderedDict`` or a ``Counter`` can contain calls.
        return dict(_read(ast.Tuple([key, part]), classes) for key, part in zip(node.keys, node.values) if key)
    if isinstance(node, ast.List | ast.Tuple):
        parts = [_read(part, classes) for part in node.elts]
        return parts if isinstance(node, ast.List) else tuple(parts)
    return UTC if ast.unparse(node) == "datetime.timezone.utc" else ast.literal_eval(node)


def _modules(machine: Any) -> list[str]:
    """Returns the name of the module that defines ``machine`` or, for a dict, the module of each of its values."""
    if isinstance(machine, DICTS):
        return [module for each in machine.values() for module in _modules(each)]
    if isinstance(machine, partial):
        return _modules(machine.func)
    return [getattr(machine, "__module__", "")]


def find_class(name: str, machine: Any) -> Any:
    """Returns the class called "module:path", or ``object`` if it is not found.

    It searches groupkit's own classes, the module of ``machine``, and ``__main__``.
    """
    module, _, path = name.partition(":")
    if module.split(".")[0] == "groupkit":
        with suppress(AttributeError):
            return kind if isinstance(kind := of_groupkit(path), type) else object
    for home in (*_modules(machine), "__main__"):
        candidate: Any = sys.modules.get(home)
        for part in path.split("."):
            candidate = getattr(candidate, part, None)
        # A matching name is not enough. The recorded module must be either the module being searched or the one that
        # defines the class: "bank:Pay" is found after ``from bank import Pay``, but not after ``from shop import Pay``.
        if isinstance(candidate, type) and module in (home, candidate.__module__):
            return candidate
    return object
