"""Converts values into Python source, and records what that source needs to have imported or defined.

The source and its dependencies are collected in the same traversal of the value, which keeps a script's imports
consistent with its code. Most classes from the standard library and NumPy are qualified with their module, as in
``collections.Counter(...)``, because users may have classes with the same names. Built-ins and ``partial`` are not.
"""

from __future__ import annotations

import ast
import builtins
import datetime
import linecache
import math
import sys
from collections import defaultdict, deque
from contextlib import suppress
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import Placeholder, partial
from inspect import Parameter
from types import CodeType, MethodType
from typing import Any, Final

from groupkit.codegen.call_effects import _executed_nodes
from groupkit.internal.annotations import signature_of
from groupkit.internal.bytecode import globals_read, same_instructions
from groupkit.internal.new_builtins import DICTS
from groupkit.plain import PLAIN, class_name, container_text, full_repr
from groupkit.plain.equality import same_value
from groupkit.plain.text import is_named_tuple
from groupkit.plain.user_code import is_library, package_of
from groupkit.raft.config import Rules

Arguments = list[tuple[str, Any]]  # (name, value) for each argument of a call; positional ones have the name ""
CONTAINERS: Final[tuple[Any, ...]] = (list, tuple, set, frozenset, *DICTS)


def written(value: Any, placeholder: str = "...") -> str:
    """Returns Python source that recreates ``value``. Parts that cannot be expressed become ``placeholder``."""
    return SourceWriter(placeholder).write(value)


class SourceWriter:
    """Converts values into Python source, and collects the dependencies of that source in its attributes."""

    def __init__(self, placeholder: str = "...") -> None:
        self._placeholder = placeholder
        self._inside: set[int] = set()  # ids of the values that are being written
        self.definitions: list[Any] = []  # the classes and functions that the source refers to
        self.dotted_names: set[str] = set()  # the module-qualified names in the source, such as "datetime.date"
        self.unwritten: list[Any] = []  # the values that were replaced by the placeholder

    def write(self, value: Any) -> str:
        """Returns the source for ``value``, and adds its dependencies to this writer's attributes."""
        if id(value) in self._inside:  # it contains itself
            return self._give_up(value)
        self._inside.add(id(value))
        try:
            return self._source(value)
        finally:
            self._inside.discard(id(value))

    def _source(self, value: Any) -> str:
        kind = type(value)
        if kind is float and not math.isfinite(value):
            return f"float('{value}')"
        if kind in PLAIN or kind is bytearray or value is ...:
            return full_repr(value)
        if value is Placeholder:
            return self._dotted_name("functools.Placeholder")
        if kind is complex:
            return self._call(complex, _positional(value.real, value.imag))
        if kind in CONTAINERS:
            return container_text(value, self.write)
        if isinstance(value, Enum):
            return self._enum_member(value)
        if isinstance(value, MethodType):
            return f"{self.write(value.__self__)}.{value.__name__}"
        if callable(value) and hasattr(value, "__qualname__"):  # a class or a function
            return self._name(value)
        if kind is Rules:
            off = ", ".join(f'"{name}"' for name in value.off())
            return self._call(Rules, []) + (f".without({off})" if off else "")
        if (arguments := _record_arguments(value)) is not None:
            return self._call(kind, arguments) if _remakes(arguments, value) else self._give_up(value)
        if package_of(kind) == "numpy":
            return self._numpy_value(value)
        return self._standard_object(value) if _is_standard(kind) else self._other_object(value)

    def _name(self, definition: Any) -> str:
        """Returns the name of a class or function, or the source of a lambda, and records it as a dependency."""
        name = class_name(definition)
        if name == "<lambda>":
            name = lambda_source(definition)
            if not name:
                return self._give_up(definition)
        elif _is_standard(definition) and definition.__module__ != "builtins" and definition is not partial:
            module = package_of(definition)  # pathlib, and not pathlib._local
            if getattr(sys.modules[module], name, None) is definition:
                return self._dotted_name(f"{module}.{name}")
        self.definitions.append(definition)
        return name

    def _dotted_name(self, path: str) -> str:
        self.dotted_names.add(path)
        return path

    def _call(self, kind: type, arguments: Arguments) -> str:
        return f"{self._name(kind)}({self._listed(arguments)})"

    def _listed(self, arguments: Arguments) -> str:
        return ", ".join([f"{name}={self.write(part)}" if name else self.write(part) for name, part in arguments])

    def _give_up(self, value: Any) -> str:
        self.unwritten.append(value)
        return self._placeholder

    def _enum_member(self, member: Enum) -> str:
        kind = type(member)
        # ``Enum("Kind", ["class", "a-b"])`` has members whose names cannot follow a dot.
        if member.name in kind.__members__ and _is_python(f"kind.{member.name}") and member.name.isidentifier():
            return f"{self._name(kind)}.{member.name}"
        return self._call(kind, _positional(member.value))  # A combination of flags has no single name.

    def _numpy_value(self, value: Any) -> str:
        """Returns the source for a NumPy array or scalar.

        ``repr`` is not suitable, because it omits elements of large arrays.
        """
        dtype = getattr(value, "dtype", None)
        # Only booleans (b), numbers (iufc), text (U) and bytes (S) are written. Long doubles (gG) do not fit a float.
        if dtype is None or dtype.kind not in "biufcUS" or dtype.char in "gG":
            return self._give_up(value)
        if type(value).__name__ == "ndarray":
            return f"{self._dotted_name('numpy.array')}({self.write(value.tolist())}, dtype='{dtype}')"
        if value.shape:  # a subclass of ndarray, such as a masked array
            return self._give_up(value)
        return f"{self._dotted_name(f'numpy.{type(value).__name__}')}({self.write(value.item())})"

    def _standard_object(self, value: Any) -> str:
        """Returns the source of an object whose class belongs to the standard library."""
        kind = type(value)
        if value is datetime.UTC:
            return self._dotted_name("datetime.timezone") + ".utc"
        if kind is datetime.timezone:
            return self._call(kind, _positional(*value.__getinitargs__()))
        if kind in (datetime.datetime, datetime.time) and value.tzinfo is not None:
            open_call = self._standard_object(value.replace(tzinfo=None))[:-1]  # without its closing bracket
            return f"{open_call}, tzinfo={self.write(value.tzinfo)})"
        if isinstance(value, partial):
            return self._call(kind, [*_positional(value.func, *value.args), *value.keywords.items()])
        if (arguments := _base_arguments(value)) is not None:
            return self._call(kind, arguments)
        # Use the repr if it calls the class, and its arguments contain no name that would need an import.
        callee, _, rest = full_repr(value).partition("(")
        _, _, callee_name = callee.rpartition(".")
        if callee_name == kind.__name__ and _names_in(f"callee({rest}") == {"callee"}:
            return f"{self._name(kind)}({rest}"  # such as Decimal('1.5')
        return self._give_up(value)

    def _other_object(self, value: Any) -> str:
        """Returns source for any other object: its ``repr`` if it looks runnable, or a guessed constructor call."""
        kind, text = type(value), full_repr(value)
        arguments = _base_arguments(value) or _guessed_arguments(value)
        # A second writer finds the classes inside the object, which its repr may refer to.
        inner = SourceWriter()
        inner._inside = self._inside  # shared, so that an object which contains itself ends the recursion
        inner._listed(arguments or [])  # only to fill ``inner.definitions``
        available = {class_name(definition).partition(".")[0]: definition for definition in (kind, *inner.definitions)}
        names = _names_in(text)  # empty for "<Foo at 0x...>", and for "[1, 2]", which would lose the class
        callee = text.partition("(")[0]
        calls_other_name = callee.isidentifier() and callee != kind.__name__  # such as the repr of a base class
        # The repr of a dataclass lists its fields. It cannot run if the constructor takes other arguments.
        shows_fields = is_dataclass(kind) and _record_arguments(value) is None
        is_usable = names and not calls_other_name and not shows_fields
        if is_usable and all(name in available or hasattr(builtins, name) for name in names):
            self.definitions += [definition for name, definition in available.items() if name in names]
            return text
        return self._give_up(value) if arguments is None else self._call(kind, arguments)


def _is_standard(definition: Any) -> bool:
    """Whether a class or a function belongs to the standard library."""
    return package_of(definition) in sys.stdlib_module_names - {"__main__"} and is_library(definition.__module__)


def _positional(*values: Any) -> Arguments:
    return [("", value) for value in values]


def _record_arguments(value: Any) -> Arguments | None:
    """Returns the fields of a named tuple or dataclass as constructor arguments.

    Returns None for any other value, or if the constructor does not accept the fields.
    """
    kind = type(value)
    if is_named_tuple(kind):
        names = list(value._fields)
    elif is_dataclass(kind):
        names = [field.name for field in fields(kind) if field.init]
        try:
            signature_of(kind).bind(**dict.fromkeys(names))
        except TypeError:  # it has an InitVar, or an __init__ of its own
            return None
    else:
        return None
    if package_of(kind) != "groupkit":
        return [(name, getattr(value, name)) for name in names]
    # groupkit's own records, such as ``KeyValue.Put('x', 1)``, are clear without argument names. A keyword-only field
    # is omitted if it has its default value.
    by_name = {field.name: field.default for field in fields(kind) if field.kw_only} if is_dataclass(kind) else {}
    arguments = [("", getattr(value, name)) for name in names if name not in by_name]
    return arguments + [(name, getattr(value, name)) for name in by_name if getattr(value, name) != by_name[name]]


def _remakes(arguments: Arguments, record: Any) -> bool:
    """Whether calling the record's class with ``arguments`` recreates ``record``.

    This is tested only for a user's frozen dataclass that has ``__post_init__`` or a field with ``init=False``. For
    other records, it is assumed to be true.
    """
    kind = type(record)
    if not is_dataclass(kind) or package_of(kind) == "groupkit" or not kind.__dataclass_params__.frozen:  # type: ignore[attr-defined]
        return True
    if not hasattr(kind, "__post_init__") and all(field.init for field in fields(kind)):
        return True
    try:
        return same_value(kind(**dict(arguments)), record)
    except Exception:
        return False


def _base_arguments(value: Any) -> Arguments | None:
    """Returns an object's contents as constructor arguments, if its class extends a container, number or string.

    Returns None for other objects. Except for deques and defaultdicts, it also returns None if the class has a
    constructor from outside the standard library.
    """
    kind = type(value)
    if isinstance(value, deque):
        return [("", list(value)), *([] if value.maxlen is None else [("maxlen", value.maxlen)])]
    if isinstance(value, defaultdict):
        return _positional(value.default_factory, dict(value))
    makers = [owner for owner in kind.__mro__ if "__init__" in vars(owner) or "__new__" in vars(owner)]
    if not all(map(_is_standard, makers)):
        return None
    bases: tuple[Any, ...] = (*CONTAINERS, int, float, bytes)
    for base in bases:
        if isinstance(value, base):
            return _positional(base(value))
    return _positional(str.__str__(value)) if isinstance(value, str) else None


def _guessed_arguments(value: Any) -> Arguments | None:
    """Guesses an object's constructor arguments, from the attributes that are named after the parameters.

    Returns None if the signature is unavailable, or if a required parameter has no matching attribute.
    """
    arguments: Arguments = []
    try:
        parameters = signature_of(type(value)).parameters.values()
    except TypeError, ValueError:
        return None
    in_order = True  # no parameter was skipped so far, so arguments need no names
    for parameter in parameters:
        names = [name for name in (parameter.name, f"_{parameter.name}") if hasattr(value, name)]
        kept = getattr(value, names[0]) if names else None
        if parameter.kind is Parameter.VAR_POSITIONAL:
            if in_order and isinstance(kept, tuple | list):
                arguments += _positional(*kept)
        elif parameter.kind is Parameter.VAR_KEYWORD:
            used_names = {name for name, _ in arguments}
            if isinstance(kept, DICTS) and all(str(key).isidentifier() and key not in used_names for key in kept):
                arguments += kept.items()
        elif names:
            by_name = parameter.kind is Parameter.KEYWORD_ONLY or not in_order
            arguments.append((parameter.name if by_name else "", kept))
        elif parameter.default is Parameter.empty:
            return None
        else:
            in_order = False
    return arguments


def _names_in(text: str) -> set[str]:
    """Returns the global names in the expression ``text``, or an empty set if it is not valid Python."""
    return set(globals_read(compile(text, "", "eval"))) if _is_python(text) else set()


def _is_python(text: str) -> bool:
    try:
        compile(text, "", "eval")
    except SyntaxError, ValueError:
        return False
    return True


def lambda_source(function: Any) -> str:
    """Returns the source of a lambda, or "" if it cannot be found."""
    code = function.__code__
    with suppress(SyntaxError, ValueError):
        tree = ast.parse("".join(linecache.getlines(code.co_filename)))
        # ``math.floor(x)`` compiles to different bytecode if ``import math`` is compiled together with it. This happens
        # in a file, but not in a notebook cell, where each statement is compiled separately.
        names = [node.asname or node.name for node in _executed_nodes(tree) if isinstance(node, ast.alias)]
        imports = "".join(f"import {name}\n" for name in names if name != "*")
        lambdas = [one for one in ast.walk(tree) if isinstance(one, ast.Lambda) and one.lineno == code.co_firstlineno]
        # ``lambda n=1: n`` and ``lambda n=2: n`` have the same bytecode, so try the one whose columns match first.
        ends = {(line, column) for _, line, _, column in code.co_positions()}
        for node in sorted(lambdas, key=lambda one: (one.body.end_lineno, one.body.end_col_offset) not in ends):
            text = ast.unparse(node)
            # An outer lambda binds the variables of the closure. Without it they would compile as globals, and
            # the instructions would differ.
            outer = f"lambda {', '.join(code.co_freevars)}: {text}"
            for source in (outer, imports + outer):
                enclosing = _first_function(compile(source, "", "exec"))
                if same_instructions(_first_function(enclosing), code):  # There may be several lambdas on this line.
                    return text
    return ""


def _first_function(code: CodeType) -> CodeType:
    return next(constant for constant in code.co_consts if isinstance(constant, CodeType))
