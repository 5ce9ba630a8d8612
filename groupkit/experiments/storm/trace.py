"""Shows where and why the user's code failed in a storm, as a traceback with source lines and variable values.

The text is built immediately after the failure, because the values change when the apps are cancelled, and because
stack frames cannot be pickled.
"""

from __future__ import annotations

import inspect
import linecache
import os
import re
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from contextlib import suppress
from dataclasses import is_dataclass
from functools import partial
from itertools import groupby, zip_longest
from operator import itemgetter
from traceback import format_exception_only, walk_tb
from types import CodeType, FrameType, ModuleType
from typing import Any, Final, NamedTuple

from groupkit.cluster.apps import first_error
from groupkit.codegen.import_paths import short_path
from groupkit.experiments.explore.models.global_state import Outside
from groupkit.experiments.storm.cut_values import LongValue, first_differences
from groupkit.internal.secrets import HIDDEN, is_secret
from groupkit.nodes.node import Node, Nodes
from groupkit.plain import attributes, short_repr
from groupkit.plain.text import cut, valid_xml, without_address
from groupkit.plain.user_code import UserCode, package_of
from groupkit.raft.machine import StateMachine
from groupkit.runtime.notebook.interrupts import jupyter_shell

MAX_TRACEBACK_FRAMES: Final = 6  # only the innermost frames of a traceback are shown
MAX_SOURCE_LINES: Final = 15  # lines shown per stack frame, ending with the one that failed
MAX_VALUE_CHARS: Final = 300  # the maximum length of a displayed value
PATH: Final = r"(?<![\w.])[^\W\d]\w*(?:\.[^\W\d]\w*)*"  # matches a variable with its attributes, such as self.jobs
MISSING: Final = type("Missing", (), {"__repr__": lambda self: "missing"})()


class Trace(NamedTuple):
    """The location of a failure in the user's code."""

    where: tuple[str, int] | None = None  # the function name and line number at which the exception was raised
    text: str = ""  # the formatted stack frames
    error: str = ""  # the exception's class and full message
    of_check: bool = False  # whether the trace is of a check or an invariant, in which case the bug is elsewhere


def trace_of_error(error: BaseException, subjects: Iterable[Any] = ()) -> Trace:
    """Returns the traceback of ``error`` and of its causes. ``subjects`` are the classes and functions under test."""
    user_code, trace = UserCode(subjects), Trace()
    for link in _chain(error)[::-1]:
        frames = [place for place in walk_tb(link.__traceback__) if place[0].f_globals.get("__name__") in user_code]
        if not frames:
            continue
        lines = [trace.text, trace.error, "That led to:"] if trace.text else []
        places = [next(same) for _, same in groupby(frames, lambda place: (place[0].f_code, place[1]))]
        for frame, number in places[-MAX_TRACEBACK_FRAMES:]:  # ``places`` collapses recursive calls
            lines += _frame_lines(frame, number)
        raised = valid_xml("".join(format_exception_only(link))).rstrip()
        trace = Trace((frame.f_code.co_name, number), "\n".join(lines), raised)
    return trace


def secret_variables(error: BaseException | None) -> dict[str, Any]:
    """Returns the local variables with a secret name in the tracebacks of ``error`` and of its causes."""
    frames = [frame for link in _chain(error) for frame, _ in walk_tb(link.__traceback__)]
    return {name: value for frame in frames for name, value in frame.f_locals.items() if is_secret(name)}


def trace_of_function(function: Any) -> Trace:
    """Returns the source of a check or an invariant that returned False, along with the values that it reads."""
    while isinstance(function, partial):
        function = function.func
    if not inspect.isroutine(function):
        function = function.__call__
    if getattr(function, "__module__", None) not in UserCode([function]):
        return Trace()
    try:
        source, first = inspect.getsourcelines(function)
        found = inspect.getclosurevars(function := inspect.unwrap(function))
    except OSError, TypeError, ValueError:  # there is no source, or a closure variable is unbound
        return Trace()
    variables = {**found.globals, **found.nonlocals, "self": getattr(function, "__self__", MISSING)}
    lines = _source_lines(
        function.__code__, first, range(first, first + min(len(source), 2 * MAX_SOURCE_LINES)), variables
    )
    return Trace(None, "\n".join(lines))


def used_by(subjects: Sequence[Any]) -> list[Any]:
    """Returns the user's functions and the objects that ``subjects`` can reach, including through handler tables."""
    user_code, outside = UserCode(subjects), Outside(subjects, {"the subjects": list(subjects)})
    found = outside.shared | outside.functions | {id(one): one for one in subjects}
    return [value for value in found.values() if not inspect.isfunction(value) or value.__module__ in user_code]


def location_of(subject: Any) -> str:
    """Returns the name of a class or function with its file and line, as far as these are known."""
    name = getattr(subject, "__name__", type(subject).__name__)
    with suppress(OSError, TypeError, SyntaxError):
        _, line = inspect.getsourcelines(subject)
        return f"{name} ({_file_text(inspect.getfile(subject))}, line {line})"
    # ``inspect`` cannot find a class that was defined in a notebook, but its methods know their cell.
    for method in filter(inspect.isfunction, getattr(subject, "__dict__", {}).values()):
        code = getattr(inspect.unwrap(method), "__code__", None)  # A wrapped builtin or partial has no code object.
        if code is not None and linecache.getlines(code.co_filename):
            return f"{name}.{method.__name__} ({_file_text(code.co_filename)}, line {code.co_firstlineno})"
    return name


def _chain(error: BaseException | None) -> list[BaseException]:
    """Returns an exception and the chain of those that led to it. An exception group is replaced by its first error."""
    chain: list[BaseException] = []
    while error is not None and not any((first := first_error(error)) is link for link in chain):
        chain.append(first := first_error(error))
        error = first.__cause__ or (None if first.__suppress_context__ else first.__context__)
    return chain


def _frame_lines(frame: FrameType, number: int) -> Iterator[str]:
    code = frame.f_code
    numbers = range(max(code.co_firstlineno, number - MAX_SOURCE_LINES + 1), number + 1)
    return _source_lines(code, number, numbers, {**frame.f_globals, **frame.f_locals}, marked=True)


def _source_lines(
    code: CodeType, number: int, numbers: range, variables: Mapping[str, Any], marked: bool = False
) -> Iterator[str]:
    """Yields a header for line ``number`` of ``code``, the source lines in ``numbers``, and the values they mention.

    With ``marked``, line ``number`` is prefixed with ">".
    """
    yield f"{_file_text(code.co_filename)}, line {number}, in {code.co_name}"
    source = {place: line.rstrip() for place in numbers if (line := linecache.getline(code.co_filename, place)).strip()}
    margin = min((len(line) - len(line.lstrip()) for line in source.values()), default=0)
    for place, line in source.items():
        yield f"{'>' if marked and place == number else ' '}{place:5}  {line[margin:]}"
    paths = re.findall(PATH, "\n".join(source.values())) if source else code.co_varnames
    known = {*code.co_varnames, *code.co_freevars, *code.co_cellvars, *code.co_names}  # excludes words in comments
    values = dict(_value_at(path, variables) for path in paths if path.partition(".")[0] in known)
    shown = {path: _variable_text(path, value) for path, value in values.items() if _is_data(value)}
    yield from (f"    {text}" for text in shown.values())
    # If the last line is like ``assert got == self.expected``, also show where the two values differ.
    if compared := re.match(rf"\s*(?:assert|return) ({PATH}) == ({PATH})\s*(?:,|#|$)", source.get(numbers[-1], "")):
        with suppress(Exception):  # comparing the user's values may raise
            left, right = compared.groups()
            yield from _difference(left, values[left], right, values[right])
    else:
        yield from _hidden_differences(shown, values)


def _hidden_differences(shown: Mapping[str, str], values: Mapping[str, Any]) -> Iterator[str]:
    """Yields excerpts of the variables that look alike in ``shown`` only because they are cut off."""
    alike: dict[str, list[LongValue]] = {}
    for path, line in shown.items():
        if line.endswith("…"):
            alike.setdefault(line.removeprefix(path), []).append(long_value(path, values[path]))
    for group in alike.values():
        yield from (f"    {excerpt}" for _, excerpt in first_differences(group))


def _file_text(file: str) -> str:
    shell = jupyter_shell()
    if shell is not None and (cell := shell.compile.format_code_name(file)):
        return " ".join(cell)
    short = short_path(file)
    return f'File "{file if short.startswith(os.pardir) else short}"'


def _value_at(path: str, variables: Mapping[str, Any]) -> tuple[str, Any]:
    """Returns the longest prefix of the dotted ``path`` that refers to a stored value, and that value.

    Properties are never evaluated.
    """
    found, *names = path.split(".")
    value = variables.get(found, MISSING)
    for name in names:
        if isinstance(value, ModuleType | type) or name not in attributes(value):
            break
        found, value = f"{found}.{name}", attributes(value)[name]
    return found, value


def _is_data(value: Any) -> bool:
    """Whether a value is worth showing in a trace. Functions, modules, loggers and cluster handles are not."""
    of_library = package_of(type(value)) in ("groupkit", "asyncio", "logging")
    # Some classes of these packages are data: ``PeerId`` is a str, ``Index`` is an int, and commands are dataclasses.
    is_handle = of_library and not isinstance(value, str | int) and not is_dataclass(type(value))
    return not (
        value is MISSING or callable(value) or isinstance(value, ModuleType | Node | Nodes | StateMachine) or is_handle
    )


def named_value(name: str, value: Any) -> str:
    """Formats a variable and its value on one line. The value is masked if the name suggests a password."""
    return f"{name} = {HIDDEN if is_secret(name) else value_line(value)}"


def _variable_text(name: str, value: Any) -> str:
    """Like ``named_value``, but writes a long list as ``[1] * 80 + [2, 1]`` if that avoids truncating it."""
    if type(value) is list and not is_secret(name) and len(short_repr(value, sys.maxsize)) > MAX_VALUE_CHARS:
        repeats = [(item, len(list(same))) for item, same in groupby(map(value_line, value))]
        parts = []
        for count, items in groupby(repeats, key=itemgetter(1)):
            texts = [item for item, _ in items]
            parts += [f"[{', '.join(texts)}]"] if count == 1 else [f"[{item}] * {count}" for item in texts]
        if len(text := " + ".join(parts)) <= MAX_VALUE_CHARS:
            return f"{name} = {text}"
    return named_value(name, value)


def long_value(name: str, value: Any) -> LongValue:
    """Formats a value like ``value_line``, but does not shorten it."""
    length = len(value) if type(value) in (list, tuple) else None
    return LongValue(name, value_line(value, sys.maxsize), length)


def value_line(value: Any, most: int = MAX_VALUE_CHARS) -> str:
    """Formats a value on one line. For an object without a custom ``repr``, its attributes are shown."""
    text = short_repr(value, most)
    if text == without_address(object.__repr__(value)):
        text = f"{type(value).__name__} with {short_repr(attributes(value), most)}"
    return cut(" ".join(text.splitlines()), most)


def _difference(left: str, one: Any, right: str, other: Any) -> Iterator[str]:
    """Yields lines that show the first differences between two large containers, named ``left`` and ``right``."""
    if max(len(value_line(one)), len(value_line(other))) < 60 or is_secret(f"{left} {right}"):
        return
    if isinstance(one, Set) and isinstance(other, Set):
        yield f"    only in {left}: {value_line(one - other)}; only in {right}: {value_line(other - one)}"
        return
    if isinstance(one, Mapping) and isinstance(other, Mapping):
        pairs = [(key, (one.get(key, MISSING), other.get(key, MISSING))) for key in {**one, **other}]
    elif isinstance(one, list | tuple) and isinstance(other, list | tuple):
        pairs = list(enumerate(zip_longest(one, other, fillvalue=MISSING)))
    else:
        return
    different = [(short_repr(key), ours, theirs) for key, (ours, theirs) in pairs if ours != theirs]
    for key, ours, theirs in different[:3]:
        yield f"    {left}[{key}] is {value_line(ours)}, but {right}[{key}] is {value_line(theirs)}"
    if len(different) > 3:
        yield f"    and {len(different) - 3} more differ"
