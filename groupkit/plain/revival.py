"""Rebuilds users' commands from a timeline file, so that ``replay`` can submit them again.

A file has only the text, the type and the fields of a command (``encoding.Shown``), and reading it never runs code. So
only harmless classes are built: those in ``SAFE_CLASSES``, and the frozen dataclasses, named tuples and enums that the
module of the state machine defines or imports.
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

from groupkit.plain.encoding import Shown, decode, encode
from groupkit.plain.pickles import of_groupkit
from groupkit.plain.text import is_named_tuple

SAFE_CLASSES: Final[dict[str, Any]] = {  # by the names in their ``repr``
    **{kind.__name__: kind for kind in (Decimal, UUID, Counter, OrderedDict)},
    **{f"datetime.{kind.__name__}": kind for kind in (date, datetime, time, timedelta, timezone)},
    "zoneinfo.ZoneInfo": ZoneInfo,
    # These two accept only the arguments in their ``repr``: a file with ``bytearray(9999999999)`` would fill memory.
    "Fraction": lambda above, below: Fraction(above, below),
    "bytearray": lambda data: bytearray(memoryview(data)),
}


def revived(value: Any, machine: Any) -> Any:
    """Returns ``value`` with a real object in place of every ``Shown``. Raises ``ValueError`` if one cannot be built.

    ``machine`` says where to look for classes: it is a class, a function that makes an object, or a dict of these.
    """
    if type(value) in (tuple, list, set, frozenset):
        return type(value)([revived(part, machine) for part in value])
    if type(value) is dict:
        return {revived(key, machine): revived(part, machine) for key, part in value.items()}
    if not isinstance(value, Shown):
        return value
    # Example: {"shown": "Pay(amount=5)", "type": "bank:Pay", "fields": {"amount": 5}}. Only dataclasses and named
    # tuples have "fields". If the class is not found, ``kind`` is ``object``, and only the text is parsed.
    form = value.form or {}
    kind = _find(str(form.get("type", "")), machine)
    values = {name: revived(decode(part), machine) for name, part in form.get("fields", {}).items()}
    if hasattr(kind, "__dataclass_params__") and kind.__dataclass_params__.frozen:
        recorded = [field for field in fields(kind) if field.name in values]
        command = kind(**{field.name: values[field.name] for field in recorded if field.init})
        # ``field(init=False, default_factory=uuid4)`` has just got another value. So has a field that ``__post_init__``
        # converts, as from euros to cents: the file has the cents.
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
        # Older files have only the text of a named tuple, so its class may be called, too.
        classes = {**SAFE_CLASSES, kind.__name__: kind} if is_named_tuple(kind) else SAFE_CLASSES
        return _read(ast.parse(value.text, mode="eval").body, classes)
    raise ValueError(
        f"the recording has a command {value.text} of type {form.get('type')!r}, which is not here: define or import "
        "it beside its state machine, and give that, replay(timeline, machine=...). Of your own classes, a file holds "
        "frozen dataclasses, named tuples and enums"
    )


def _read(node: ast.expr, classes: dict[str, Any]) -> Any:
    """Returns the value of a literal, or of a call of one of ``classes``."""
    if isinstance(node, ast.Call):
        named = {str(keyword.arg): _read(keyword.value, classes) for keyword in node.keywords}
        return classes[ast.unparse(node.func)](*[_read(part, classes) for part in node.args], **named)
    return UTC if ast.unparse(node) == "datetime.timezone.utc" else ast.literal_eval(node)


def _modules(machine: Any) -> list[str]:
    """Returns the module that defines ``machine``, or for a dict the module of each of its classes."""
    if isinstance(machine, dict):
        return [module for each in machine.values() for module in _modules(each)]
    if isinstance(machine, partial):
        return _modules(machine.func)
    return [getattr(machine, "__module__", "")]


def _find(name: str, machine: Any) -> Any:
    """Returns the class "module:path" if the module of ``machine`` defines or imports it, else ``object``."""
    module, _, path = name.partition(":")
    if module.split(".")[0] == "groupkit":
        with suppress(AttributeError):
            return kind if isinstance(kind := of_groupkit(path), type) else object
    for home in (*_modules(machine), "__main__"):
        candidate: Any = sys.modules.get(home)
        for part in path.split("."):
            candidate = getattr(candidate, part, None)
        # An equal name is not enough. The recorded module must be the one that is searched, or the one that defines the
        # class: "bank:Pay" is found after ``from bank import Pay``, but not after ``from shop import Pay``.
        if isinstance(candidate, type) and module in (home, candidate.__module__):
            return candidate
    return object
