"""Actions and values as Python source, for copied cells and the scripts of storms."""

from __future__ import annotations

import ast
import linecache
import math
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import partial
from inspect import Parameter, signature
from types import CodeType, MethodType
from typing import Any

from groupkit.bytecode import same_instructions
from groupkit.cluster.actions import EVERYBODY, LEADER, Someone, call_of_peer
from groupkit.plain import class_name, container_text
from groupkit.raft.config import Rules


def as_python(verb: str, *arguments: Any, cluster: str = "cluster") -> str:
    """The line of Python that does this. ``cluster`` is the variable of the cluster."""
    call = call_of_peer(verb, arguments[1:])
    if call is not None:
        method, positional, named = call
        texts = [*map(written, positional), *[f"{name}={written(value)}" for name, value in named.items()]]
        return f"{cluster}[{arguments[0]!r}].{method}({', '.join(texts)})"
    if verb == "link":
        a, b, name, value = arguments
        return f"{cluster}.link({a!r}, {b!r}).{name} = {written(value)}"
    while verb != "set_latency" and arguments and (arguments[-1] is None or arguments[-1] is False):  # defaults
        arguments = arguments[:-1]
    names = {LEADER: f"{cluster}.leader()", EVERYBODY: "peer"}
    texts = [names[one] if isinstance(one, Someone) else written(one) for one in arguments]
    line = f"{cluster}.{verb}({', '.join(texts)})"
    if LEADER in arguments[:1]:
        return f"if {cluster}.leader(): {line}"
    return f"[{line} for peer in {cluster}]" if EVERYBODY in arguments[:1] else line


def written(value: Any, otherwise: str = "...") -> str:
    """``value`` as Python, which gives an equal value where its classes are known. ``otherwise``: if that fails."""
    if isinstance(value, Enum):
        return f"{class_name(type(value))}.{value.name}"
    if isinstance(value, MethodType):
        return f"{written(value.__self__, otherwise)}.{value.__name__}"
    if hasattr(value, "__qualname__"):  # a class or a function
        short = class_name(value)
        return _source(value) or otherwise if short == "<lambda>" else short
    kind = type(value)
    if kind is float:
        return repr(value) if math.isfinite(value) else f"float('{value}')"
    if kind in (list, tuple, set, frozenset, dict):
        return container_text(value, partial(written, otherwise=otherwise))
    if kind is Rules:
        off = ", ".join(f'"{name}"' for name in value.off())
        return f"Rules().without({off})" if off else "Rules()"
    if is_dataclass(value):
        named = not kind.__module__.startswith("groupkit.")  # ``KeyValue.Put('x', 1)`` is clear without names
        given = [
            f"{f'{part.name}=' if named else ''}{written(getattr(value, part.name), otherwise)}"
            for part in fields(value)
            if part.init
        ]
        return f"{class_name(kind)}({', '.join(given)})"
    text = repr(value)
    name = text.partition("(")[0]
    if kind.__module__ == "builtins" or (_is_python(text) and not (name.isidentifier() and name != kind.__name__)):
        return text
    arguments = _arguments(value)
    if arguments is None:
        return text if _is_python(text) else otherwise
    given = [f"{name}{'=' if name else ''}{written(one, otherwise)}" for name, one in arguments]
    return f"{class_name(kind)}({', '.join(given)})"


def _source(function: Any) -> str:
    """The source of a lambda; "" if it is not known."""
    code = function.__code__
    with suppress(SyntaxError, ValueError):
        for node in ast.walk(ast.parse("".join(linecache.getlines(code.co_filename)))):
            if isinstance(node, ast.Lambda) and node.lineno == code.co_firstlineno:
                text = ast.unparse(node)
                around = _first_function(compile(f"lambda {', '.join(code.co_freevars)}: {text}", "", "eval"))
                same = _first_function(around)
                if same_instructions(same, code):  # there may be several in this line
                    return text
    return ""


def _first_function(code: CodeType) -> CodeType:
    return next(one for one in code.co_consts if isinstance(one, CodeType))


def definitions_in(value: Any) -> Iterator[Any]:
    """The classes and functions that ``written(value)`` names."""
    if isinstance(value, MethodType):
        yield from definitions_in(value.__self__)
    elif hasattr(value, "__qualname__"):
        yield value
    elif isinstance(value, dict):
        for part in (*value, *value.values()):
            yield from definitions_in(part)
    elif type(value) in (list, tuple, set, frozenset):
        for part in value:
            yield from definitions_in(part)
    elif type(value).__module__ != "builtins":
        yield type(value)
        parts = [getattr(value, part.name) for part in fields(value)] if is_dataclass(value) else None
        for part in parts or [one for _, one in _arguments(value) or ()]:
            yield from definitions_in(part)


def _arguments(value: Any) -> list[tuple[str, Any]] | None:
    """The arguments that an object was probably made with: the attributes with the names of its class's parameters.

    Positional ones have the name "". None if a parameter without a default has no attribute."""
    if isinstance(value, partial):
        return [("", value.func), *[("", one) for one in value.args], *value.keywords.items()]
    found: list[tuple[str, Any]] = []
    try:
        parameters = signature(type(value)).parameters.values()
    except (TypeError, ValueError):
        return None
    in_order = True
    for parameter in parameters:
        if parameter.kind in (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD):
            continue
        names = [name for name in (parameter.name, f"_{parameter.name}") if hasattr(value, name)]
        if names:
            by_name = parameter.kind is Parameter.KEYWORD_ONLY or not in_order
            found.append((parameter.name if by_name else "", getattr(value, names[0])))
        elif parameter.default is Parameter.empty:
            return None
        else:
            in_order = False
    return found


def _is_python(text: str) -> bool:
    try:
        ast.parse(text, mode="eval")
    except (SyntaxError, ValueError):
        return False
    return True
