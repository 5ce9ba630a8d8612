"""Refuses a check that computes a truth value and discards it, which means that ``return`` or ``assert`` is missing.

Such a check returns None, as one that uses ``assert`` does, so its result does not reveal the bug. This module
therefore reads the source, and looks for statements such as a bare ``len(leaders) <= 1``. A function whose source is
not available, for example because ``exec`` has defined it, is accepted.

A statement is matched to a function by the position at which its test ends, which Python stores for each instruction.
The edits of a file that has not been imported again are therefore not mistaken for the running code.
"""

from __future__ import annotations

import ast
import linecache
import warnings
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache, partial
from types import CodeType, FunctionType, MethodType
from typing import Any, Final, NamedTuple

from groupkit.internal.lazy_imports import variable
from groupkit.plain.user_code import package_of

TESTING_FUNCTIONS: Final = frozenset({"all", "any", "bool", "isinstance"})
TESTING_METHODS: Final = frozenset({"isdisjoint", "issubset", "issuperset"})

_Position = tuple[int | None, int | None]  # the line and the column at which an expression ends


class _Findings(NamedTuple):
    """The relevant expressions of a file or a function, by their positions."""

    discarded: dict[_Position, str]  # the statements that discard a test
    delegates: dict[_Position, str]  # the names of functions whose results are returned, as in ``lambda x: helper(x)``


def refuse_discarded_test(check: Any) -> None:
    """Raises ``TypeError`` if ``check``, or a function whose result it returns, discards the result of a test."""
    reached = [check]
    for value in reached:  # The list grows during the loop.
        if isinstance(value, FunctionType) and package_of(value) != "groupkit":
            found = _findings_in_function(value.__code__, value.__code__.co_filename)
            for statement in found.discarded.values():
                raise TypeError(
                    f"{value.__name__} ignores the result of `{statement}`: write return or assert before it. If it is "
                    "only there for its side effects, write `_ =` before it"
                )
            inner = [_value_of(name, value) for name in found.delegates.values()]
            inner.append(vars(value).get("__wrapped__"))
        else:
            inner = [_function_behind(value)]
        reached += [new for new in inner if callable(new) and not any(new is old for old in reached)]


def _function_behind(value: Any) -> Any:
    """Returns what a ``partial``, a method or a callable object calls, or None."""
    if isinstance(value, partial):
        return value.func
    if isinstance(value, MethodType):
        return value.__func__
    call = type(value).__call__
    return call if isinstance(call, FunctionType) else None


def _value_of(name: str, function: FunctionType) -> Any:
    """Returns the value of a closure variable or a global variable of ``function``, or None if it has none yet."""
    cells = dict(zip(function.__code__.co_freevars, function.__closure__ or (), strict=True))
    with suppress(ValueError):  # The cell is empty.
        return cells[name].cell_contents if name in cells else variable(function.__globals__, name)
    return None


@lru_cache(256)
def _findings_in_function(code: CodeType, file: str) -> _Findings:
    """``file`` is a parameter because code objects from different files can compare equal."""
    linecache.checkcache(file)
    in_file = _findings_in_source("".join(linecache.getlines(file)))
    own = set(_positions(code))
    discarded = {position: text for position, text in in_file.discarded.items() if position in own}
    delegates = {position: name for position, name in in_file.delegates.items() if position in own}
    return _Findings(discarded, delegates)


def _positions(code: CodeType) -> Iterator[_Position]:
    """Yields the positions of the instructions of a function, and of the functions inside it."""
    yield from ((line, column) for _, line, _, column in code.co_positions())
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _positions(constant)


@lru_cache(32)
def _findings_in_source(source: str) -> _Findings:
    found = _Findings({}, {})
    try:
        with warnings.catch_warnings(action="ignore"):  # Python has shown them when it compiled the source.
            tree = ast.parse(source)
    except SyntaxError, ValueError:
        return found

    for node in ast.walk(tree):
        match node:
            case ast.Expr(value) if test := _test_in(value):
                found.discarded[test.end_lineno, test.end_col_offset] = ast.unparse(value)
            case ast.Return(ast.Call(ast.Name(name)) as call) | ast.Lambda(_, ast.Call(ast.Name(name)) as call):
                found.delegates[call.end_lineno, call.end_col_offset] = name
    return found


def _test_in(node: ast.expr) -> ast.expr | None:
    """Returns the test whose result is the value of ``node``, or None if ``node`` may be evaluated for its effect."""
    match node:
        case ast.Compare() | ast.UnaryOp(ast.Not()):
            return node
        case ast.Call(ast.Name(name)) if name in TESTING_FUNCTIONS:
            return node
        case ast.Call(ast.Attribute(_, name)) if name in TESTING_METHODS:
            return node
        case ast.Call(ast.Attribute(owner, "all" | "any"), arguments):  # (terms > 0).all(), or numpy.all(terms > 0)
            return node if any(map(_test_in, [owner, *arguments])) else None
        case ast.BoolOp(_, [*_, last]):  # In ``test or fail()``, the test is used.
            return _test_in(last)
        case ast.IfExp(_, first, second):
            return _test_in(first) or _test_in(second)
        case ast.Tuple([first, _]):  # the test and the message of a forgotten ``assert``
            return _test_in(first)
    return None
