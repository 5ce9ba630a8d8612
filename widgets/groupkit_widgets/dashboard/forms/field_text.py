"""Converts between the text in a form's field and its value, according to a type hint.

The text is parsed, never evaluated. Strings need no quotes, and a container's outer brackets are optional, so
``Bonn, Kiel`` is a valid ``list[str]``. A *record* (a dataclass or a named tuple) is typed like a tuple of its fields.
Without a hint, ``5`` is a number, ``[5]`` is a list, and both ``five`` and ``'5'`` are strings.
"""

from __future__ import annotations

import ast
import inspect
import math
import re
import sys
import warnings
from collections import abc
from contextlib import suppress
from dataclasses import is_dataclass
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from fractions import Fraction
from types import NoneType, SimpleNamespace, UnionType
from typing import Any, Final, Literal, Union, get_args, get_origin, get_type_hints, is_typeddict
from uuid import UUID

from groupkit.plain import short_repr, short_str
from groupkit.plain.text import is_named_tuple

QUOTED: Final = r"""(?<!\w)(?:'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*")"""  # The apostrophe in O'Hara starts no string.
NUMBER: Final = r"[-+]?(0|[1-9]\d*)(\.\d+)?(e[-+]\d+)?"  # Without a hint, 007 and 1e5 are more likely to be names.
CONSTANTS: Final = {"None": None, "True": True, "False": False}
BRACKETS: Final[dict[Any, str]] = {list: "[]", tuple: "()", set: "{}", frozenset: "{}", dict: "{}"}
CONCRETE_TYPES: Final = {abc.Sequence: tuple, abc.Iterable: tuple, abc.Set: frozenset, abc.Mapping: dict}


def _finite(number: Any) -> Any:
    if not math.isfinite(number):
        raise ValueError(number)
    return number


def _number(text: str) -> Any:
    return int(text) if text.lstrip("+-").isdigit() else _finite(float(text))


# For each type: the function that parses it, and its description in placeholders and error messages.
SCALARS: Final[dict[Any, tuple[abc.Callable[[str], Any], str]]] = {
    int: (int, "a whole number"),
    float: (_number, "a number"),
    Decimal: (lambda text: _finite(Decimal(text)), "a number"),
    Fraction: (lambda text: Fraction(*map(int, text.split("/", 1))), "a fraction such as 1/3"),
    date: (date.fromisoformat, "a date such as 2030-12-31"),
    datetime: (datetime.fromisoformat, "a time such as 2030-12-31 09:30"),
    time: (time.fromisoformat, "a time such as 09:30"),
    timedelta: (lambda text: timedelta(seconds=float(text)), "a number of seconds"),
    UUID: (UUID, "a UUID"),
    bytes: (str.encode, "text"),
    str: (str, "text"),
}


# -- type hints


def is_record(hint: Any) -> bool:
    """Whether ``hint`` is a dataclass or a named tuple class."""
    return isinstance(hint, type) and (is_dataclass(hint) or is_named_tuple(hint))


def parameters_of(function: Any) -> list[inspect.Parameter]:
    """Returns the named parameters of a method or a record class. An annotation that cannot be resolved is empty."""
    names = {**getattr(sys.modules.get(function.__module__), "__dict__", {}), **getattr(function, "__globals__", {})}
    parameters = []
    for parameter in inspect.signature(function).parameters.values():
        hint = parameter.empty
        with suppress(Exception):  # Each one is resolved separately, so that one unknown name does not affect the rest.
            holder = SimpleNamespace(__annotations__={"hint": parameter.annotation})
            (hint,) = set(get_type_hints(holder, names).values())  # The set rejects an invalid hint such as [str].
        if parameter.kind not in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD):
            parameters.append(parameter.replace(annotation=hint))
    return parameters


def alternatives(hint: Any) -> list[Any]:
    """Returns the types in a union or in a tuple of hints, with aliases resolved. Any other hint is the only item."""
    if isinstance(hint, tuple):
        return [kind for part in hint for kind in alternatives(part)]
    if get_origin(hint) in (Union, UnionType):
        return alternatives(get_args(hint))
    for attribute in ("__supertype__", "__value__"):  # of a ``NewType``, and of a ``type`` statement
        if hasattr(hint, attribute):
            return alternatives(getattr(hint, attribute))
    return [hint]


def hint_of(values: abc.Iterable[Any]) -> Any:
    """Returns a hint that allows the types of ``values``, or ``Any`` if there is nothing but None to infer it from."""
    hints: list[Any] = []
    for value in values:
        kind: Any = type(value)
        if kind is dict:
            hints.append(kind[hint_of(value), hint_of(value.values())])
        elif kind in BRACKETS:
            hints.append(kind[hint_of(value), ...])
        else:
            hints.append(kind)
    return tuple(dict.fromkeys(hints)) if set(hints) - {NoneType} else Any


def choices_of(hint: Any) -> dict[str, Any]:
    """Returns all values of ``hint`` by their text, or an empty dict if they cannot be listed."""
    values: list[Any] = []
    for kind in alternatives(hint):
        if kind is bool:
            values += [False, True]
        elif kind is NoneType:
            values.insert(0, None)
        elif get_origin(kind) is Literal:
            values += get_args(kind)
        elif isinstance(kind, type) and issubclass(kind, Enum):
            values += kind
        else:
            return {}
    return {text_of(value): value for value in values}


def description_of(hint: Any) -> str:
    """Says what to type for ``hint``, such as "a whole number or None"."""
    return " or ".join(dict.fromkeys(map(_description, alternatives(hint))))


def _description(kind: Any) -> str:
    if kind in SCALARS:
        return SCALARS[kind][1]
    if is_record(kind):
        return f"({', '.join(parameter.name for parameter in parameters_of(kind))})"
    if container := _container_of(kind):
        return "key: value, …" if container is dict else "item, item, …"
    return " or ".join(choices_of(kind)) or "a value"


def _container_of(kind: Any) -> Any:
    origin = dict if is_typeddict(kind) else get_origin(kind) or kind
    return origin if origin in BRACKETS else CONCRETE_TYPES.get(origin)


# -- from a value to text


def text_of(value: Any, hint: Any = Any) -> str:
    """Returns the text that a user would type for ``value``."""
    if isinstance(value, Enum):
        return str(value.name)
    if isinstance(value, str):
        if re.fullmatch(r"[^][(){},:'\"]+", value) and value.isprintable():
            with suppress(ValueError):
                if parse(value, hint) == value:
                    return str(value)
        return repr(str(value))
    if is_record(type(value)):
        return text_of(tuple(getattr(value, parameter.name, None) for parameter in parameters_of(type(value))))
    if isinstance(value, dict):
        return "{" + ", ".join(f"{text_of(key)}: {text_of(item)}" for key, item in value.items()) + "}"
    if brackets := BRACKETS.get(type(value)):
        items = [text_of(item) for item in value]
        return brackets[0] + ", ".join(sorted(items) if isinstance(value, abc.Set) else items) + brackets[1]
    if isinstance(value, bytes):
        return text_of(value.decode(errors="backslashreplace"))
    return str(value.total_seconds() if isinstance(value, timedelta) else value)


# -- from text to a value


def parse(text: str, hint: Any) -> Any:
    """Returns the value of ``text``, or raises a ``ValueError`` whose message can follow the field's name."""
    text = text.strip()
    kinds = alternatives(hint)
    if len(kinds) == 1:
        return _parse_as(text, kinds[0])
    for kind in sorted(kinds, key=lambda kind: _precedence(text, kind)):
        with suppress(ValueError):
            return _parse_as(text, kind)
    raise _mismatch(text, hint)


def _precedence(text: str, kind: Any) -> int:
    """Orders the types of a union. Strings and containers accept almost any text, so they come last by default."""
    if kind is str:
        return 0 if re.fullmatch(QUOTED, text) else 2
    if _container_of(kind) or is_record(kind):
        return 0 if _is_bracketed(text) else 3
    return 1


def _mismatch(text: str, hint: Any) -> ValueError:
    return ValueError(f"must be {description_of(hint)}, not {short_repr(text)}")


def _parse_as(text: str, kind: Any) -> Any:
    if choices := choices_of(kind):
        if text not in choices:
            raise _mismatch(text, kind)
        return choices[text]
    if kind in SCALARS:
        convert, _ = SCALARS[kind]
        try:
            return convert(_unquoted(text))
        except (ValueError, ArithmeticError, SyntaxError):
            raise _mismatch(text, kind) from None
    if is_record(kind):
        return _parse_record(text, kind)
    if _container_of(kind) is dict:
        return _parse_dict(text, kind)
    return _parse_collection(text, kind) if _container_of(kind) else _parse_without_hint(text)


def _unquoted(text: str) -> str:
    if not re.fullmatch(QUOTED, text):
        return text
    with warnings.catch_warnings(action="ignore"):  # about an unknown escape sequence
        return str(ast.literal_eval(text))  # The text is a single string literal.


def _parse_without_hint(text: str) -> Any:
    if text in CONSTANTS:
        return CONSTANTS[text]
    if text.startswith("{"):
        has_keys = all(len(_split(item, ":")) > 1 for item in _items(text))
        return _parse_as(text, dict if has_keys else set)
    if text.startswith(("[", "(")):
        return _parse_as(text, list if text.startswith("[") else tuple)
    return _parse_as(text, float if re.fullmatch(NUMBER, text) else str)


def _parse_record(text: str, kind: Any) -> Any:
    items, parameters = _items(text), parameters_of(kind)
    if len(items) > len(parameters) or any(omitted.default is omitted.empty for omitted in parameters[len(items) :]):
        raise _mismatch(text, kind)
    values = {one.name: parse(item, one.annotation) for one, item in zip(parameters, items, strict=False)}
    try:
        return kind(**values)
    except Exception as error:
        raise ValueError(f"is not a valid {kind.__name__}: {short_str(error)}") from error


def _parse_dict(text: str, kind: Any) -> Any:
    key_hint, value_hint = get_args(kind) or (Any, Any)
    pairs = []
    for item in _items(text):
        key, *rest = _split(item, ":")
        if not rest:
            raise _mismatch(text, kind)
        pairs.append((parse(key, key_hint), parse(":".join(rest), value_hint)))
    return _collected(dict, pairs)


def _parse_collection(text: str, kind: Any) -> Any:
    items, hints = _items(text), get_args(kind) or (Any, ...)
    if get_origin(kind) is not tuple or hints[-1] is ...:
        if is_record(hints[0]) and not any(_is_bracketed(item.strip()) for item in items):
            items = [text] if items else []  # In "(pen, 2)", the brackets belong to the only record.
        hints = hints[:1] * len(items)
    elif len(items) != len(hints):
        raise ValueError(f"must be {len(hints)} values separated by commas, not {short_repr(text)}")
    return _collected(_container_of(kind), list(map(parse, items, hints)))


def _collected(container: Any, items: list[Any]) -> Any:
    try:
        return container(items)
    except TypeError as error:  # A list cannot be a key, for example.
        raise ValueError(f"is not a valid {container.__name__}: {error}") from None


def _is_bracketed(text: str) -> bool:
    return text[:1] + text[-1:] in BRACKETS.values()


def _items(text: str) -> list[str]:
    """Returns the texts of a container's items."""
    items = _split(text, ",")
    if len(items) == 1 and _is_bracketed(text):
        items = _split(text[1:-1], ",")
    elif len(items) == 1 and text.startswith(("(", "[", "{")):  # such as "[1] * 3"
        raise _unmatched(text)
    return [item for item in items if item.strip()]


def _split(text: str, separator: str) -> list[str]:
    """Splits ``text`` at each ``separator`` that is outside of brackets and quotes."""
    parts, depth = [""], 0
    for token in re.findall(f"{QUOTED}|.", text, re.DOTALL):
        depth += (token in "([{") - (token in ")]}")
        if depth < 0:
            break
        if token == separator and not depth:
            parts.append("")
        else:
            parts[-1] += token
    if depth:
        raise _unmatched(text)
    return parts


def _unmatched(text: str) -> ValueError:
    return ValueError(f"must have matching brackets, or be in quotes, not {short_repr(text)}")
