"""Validates and calls users' invariants and conditions, and interprets their results.

Both are functions that take the nodes, and work with any protocol. An *invariant* must always hold. A *condition* is
what ``when().holds(...)`` waits for. This module has no state. It is used both by running clusters
(``invariant_monitor.py``) and by ``explore``, so that a result means the same thing everywhere:

- An invariant is violated if it returns False or raises ``AssertionError``. None counts as True.
- If it returns a generator, a coroutine or a list of booleans, which would be true by accident, ``TypeError`` is
  raised.
- An object that acts as a boolean (``is_verdict``), such as the result of ``linearizable``, counts as True or False.
- A value such as 0 or "text" is not a violation, but causes a warning.
- If a function accesses a node that is down, an invariant is considered to hold, and a condition is not yet true.

Always call users' functions through ``find_violation`` or ``is_condition_true``. ``check/history_warnings.py`` looks
for this module on the call stack, so that it does not warn about a history that is still growing.
"""

from __future__ import annotations

import sys
import warnings
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from copy import deepcopy
from dataclasses import dataclass
from inspect import isasyncgen, isawaitable, iscoroutine, iscoroutinefunction, isgeneratorfunction, isroutine, signature
from typing import Any, Final, NamedTuple, NoReturn

from groupkit.cluster.protocols.node_views import ReadOnly as ReadOnly  # Pickles of 0.4.0 look for it here.
from groupkit.internal.arguments import check_function
from groupkit.internal.warning_types import InvariantWarning
from groupkit.nodes.node import NodeDown, Nodes

# Besides the nodes, an invariant receives each of these arguments if it has a parameter of that name.
OPTIONAL_ARGUMENTS: Final = frozenset({"messages", "history"})
# Results of these types are searched for booleans, because Python treats ``[False]`` as true.
COLLECTIONS: Final = (list, tuple, set, frozenset)

# The user's function, and the ``OPTIONAL_ARGUMENTS`` that it accepts.
Invariant = tuple[Callable[..., Any], frozenset[str]]


@dataclass(slots=True, eq=False, repr=False)
class UnderWay:
    """A message in flight, as an invariant sees it: ``src``, ``dst``, ``kind`` and ``fields``."""

    src: str
    dst: str
    kind: str
    fields: dict[str, Any]

    def __repr__(self) -> str:
        return f"<{self.kind} {self.src} -> {self.dst}>"


class BrokenInvariant(NamedTuple):
    """An invariant that does not hold, with a message that explains why."""

    function: Callable[..., Any]
    why: str
    failed_assert: AssertionError | None  # None if the function returned False.


# -- validating users' functions


def checked_invariants(invariants: Any) -> list[Invariant]:
    """Pairs each invariant with the optional arguments that it accepts. Raises ``TypeError`` for an invalid one."""
    if callable(invariants):
        name = getattr(invariants, "__name__", "")
        raise TypeError(f"invariants must be a list of functions: write invariants=[{name}]")

    checked = []
    for check in invariants:
        wanted = _optional_arguments_of(check)
        check_condition(check, "an invariant must be a function of the nodes", *wanted)
        checked.append((check, wanted))
    return checked


def _optional_arguments_of(check: Any) -> frozenset[str]:
    try:
        return frozenset(signature(check).parameters) & OPTIONAL_ARGUMENTS
    except (TypeError, ValueError):  # The value cannot be called, or is written in C.
        return frozenset()


def check_condition(function: Any, what: str, *more: str) -> None:
    """Raises ``TypeError`` unless ``function`` is a plain function that accepts the nodes and the keywords ``more``.

    ``what`` describes what is expected, and is used as the beginning of the error message.
    """
    if isinstance(function, type):
        raise TypeError(f"{what}, not {function!r}")
    check_function(function, what, "nodes", **dict.fromkeys(more))

    # A coroutine or a generator would always count as true.
    if iscoroutinefunction(function) or isgeneratorfunction(function):
        name = name_of(getattr(function, "func", function))  # A ``partial`` has its function in ``func``.
        raise TypeError(
            f"{name} must be a plain function of the nodes: write def {name}(nodes), without async or yield"
        )


def copied_invariants(invariants: Iterable[Callable[..., Any]]) -> list[Callable[..., Any]]:
    """Copies the invariants for use in another run, since they may be stateful objects. Functions are not copied."""
    copies = []
    for check in invariants:
        with suppress(Exception):  # An object that cannot be copied is shared, too.
            check = deepcopy(check)
        copies.append(check)
    return copies


def name_of(check: Any) -> str:
    """Returns the name of a function, or the class name of a callable object."""
    return getattr(check, "__name__", type(check).__name__)


# -- calling them


def find_violation(
    check: Callable[..., Any], nodes: Nodes, more: dict[str, Any], raise_down: bool = False
) -> BrokenInvariant | None:
    """Calls an invariant once, and returns its violation, or None if it holds. ``more`` holds its keyword arguments.

    If the invariant accesses a node that is down, it is considered to hold. With ``raise_down``, the ``NodeDown``
    exception propagates instead.
    """
    try:
        result = check(nodes, **more)
        if result is True or _holds(check, result):  # The first test saves a call after nearly every event.
            return None
        return BrokenInvariant(check, f"{name_of(check)} does not hold", failed_assert=None)
    except NodeDown:
        if raise_down:
            raise
        return None
    except AssertionError as error:
        why = f"{name_of(check)} does not hold"
        message, _, _ = str(error).partition("\n")  # pytest adds lines to the message of an assert.
        if message:
            why += f": {message}"
        return BrokenInvariant(check, why, failed_assert=error)


def why_violated(check: Callable[..., Any], nodes: Nodes, more: dict[str, Any], *, raise_down: bool = False) -> str:
    """Like ``find_violation``, but returns only the reason, or "" if the invariant holds."""
    broken = find_violation(check, nodes, more, raise_down)
    return "" if broken is None else broken.why


def is_condition_true(condition: Callable[[Nodes], Any], nodes: Nodes) -> bool:
    """Calls a condition. Unlike an invariant, it may return anything with a meaningful truth value, such as a count."""
    try:
        result = condition(nodes)
        if type(result) is bool:
            return result
        if _is_lazy(result) or _hides_false(result):
            _refuse_result(condition, result)
        return bool(result)
    except NodeDown:
        return False


# -- interpreting their results


def _holds(check: Any, result: Any) -> bool:
    """Whether ``result`` means that the invariant holds. An invariant that uses ``assert`` returns None."""
    if result is None:
        if sys.flags.optimize and not _is_from_groupkit(check):
            _warn(check, "returns None, and python -O removes every assert: return True or False, or leave out -O")
        return True
    if _is_bool(result):
        return bool(result)

    if _is_array(result) or _has_booleans(result) or _is_lazy(result):
        _refuse_result(check, result)
    if is_verdict(result):
        return bool(result)

    # A value such as 0 or [] could mean either "false" or "no problems found", so it is not treated as a verdict.
    _warn(check, f"returns a value of type {type(result).__name__}, which is never a violation: return True or False")
    return True


def is_verdict(result: Any) -> bool:
    """Whether ``result`` is a boolean, or an object that acts as one, such as the result of ``linearizable``."""
    if _is_bool(result):
        return True
    is_number = hasattr(result, "__float__")
    return hasattr(result, "__bool__") and not is_number and not _is_array(result)


def _is_from_groupkit(check: Any) -> bool:
    return str(getattr(check, "__module__", "")).startswith("groupkit.")


def _is_bool(value: Any) -> bool:
    """Whether ``value`` is a Python or NumPy boolean. This avoids importing NumPy, which is slow."""
    if type(value) is bool:
        return True
    return getattr(value, "shape", None) == () and getattr(value, "dtype", None) == "bool"


def _is_array(value: Any) -> bool:
    """Whether ``value`` is a NumPy array, or a pandas Series or DataFrame."""
    return bool(getattr(value, "ndim", 0))


def _has_booleans(value: Any) -> bool:
    return isinstance(value, COLLECTIONS) and any(map(_is_bool, value))


def _is_lazy(value: Any) -> bool:
    """Whether ``value`` is an unevaluated computation, such as a generator, which Python treats as true."""
    return isinstance(value, Iterator) or isawaitable(value) or isasyncgen(value) or isroutine(value)


def _hides_false(value: Any) -> bool:
    """Whether ``value`` is a collection of booleans that contains False. Python still treats it as true."""
    return isinstance(value, COLLECTIONS) and all(map(_is_bool, value)) and not all(value)


def _refuse_result(check: Any, result: Any) -> NoReturn:
    """Raises the ``TypeError`` for a result that would be true only by accident."""
    if isawaitable(result) or isasyncgen(result):
        way_out = "it cannot await, so look only at the nodes"
    elif isinstance(result, Iterable):
        way_out = "write all(...) or any(...) around it"
    else:
        way_out = "call it"

    if iscoroutine(result):
        result.close()  # Python would otherwise warn that it was never awaited.
    raise TypeError(f"{name_of(check)} must return True or False, not a {type(result).__name__}: {way_out}")


def _warn(check: Any, text: str) -> None:
    warnings.warn(f"the invariant {name_of(check)} {text}", InvariantWarning, stacklevel=1)
