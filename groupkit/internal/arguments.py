"""Validates the arguments of public functions.

Most functions here either return the value converted to a built-in type, or raise ``TypeError`` or ``ValueError``. The
``what`` parameter is the name to use for the argument in the error message, which also shows the invalid value and says
what is expected.
"""

from __future__ import annotations

import enum
import math
import operator
from collections.abc import Callable
from contextlib import suppress
from importlib import import_module
from numbers import Integral, Real
from typing import Any, Final, TypeGuard

from groupkit.internal.annotations import signature_of
from groupkit.plain import short_repr

LARGEST = 2**64 - 1
SHORTEST: Final = 1e-6  # in seconds; shorter intervals would make a run practically endless
FASTEST: Final = 1000  # the maximum clock rate; above it, one peer would generate nearly all events


def is_number(value: object) -> TypeGuard[float]:
    """Whether ``value`` is a real number, including numpy and pandas numbers but excluding bools."""
    return isinstance(value, int | float | Real) and not _only_looks_like_a_number(value)


def is_whole(value: object) -> TypeGuard[int]:
    """Whether ``value`` is an integer, including numpy and pandas integers but excluding bools."""
    return isinstance(value, int | Integral) and not _only_looks_like_a_number(value)


def _only_looks_like_a_number(value: object) -> bool:
    """Whether ``value`` is a bool or a ``numpy.timedelta64``, which is ``Integral`` but counts in its own unit."""
    return type(value).__name__ in ("bool", "timedelta64")


def whole(value: object, what: str) -> int:
    """Checks that ``value`` is an integer from 0 to 2**64-1, and returns it as an int."""
    if isinstance(value, bool) or not hasattr(value, "__index__"):
        raise TypeError(f"{what} is a whole number from 0, not {value!r} ({type(value).__name__})")
    number = operator.index(value)
    if not 0 <= number <= LARGEST:
        raise ValueError(f"{what} is a whole number from 0 to 2**64-1, not {value!r}")
    return int(number)


def seconds(value: object, what: str, *, zero: bool = False) -> float:
    """Checks that ``value`` is a finite, positive number, and returns it as a float. ``zero=True`` also allows 0."""
    lowest = "0 or more" if zero else "more than 0"
    if not is_number(value):
        raise TypeError(f"{what} is a number of seconds, not {value!r} ({type(value).__name__})")
    try:
        length = float(value)
    except OverflowError:  # an integer that is too large for a float
        length = math.inf
    if not math.isfinite(length) or length < 0 or (length == 0 and not zero):
        raise ValueError(f"{what} is a finite number of seconds, {lowest}, not {value!r}")
    return length


def fraction(value: object, what: str) -> float:
    """Checks that ``value`` is a number from 0 to 1, and returns it as a float."""
    if not is_number(value):
        raise TypeError(f"{what} is a fraction from 0 to 1, not {value!r}")
    if not 0 <= value <= 1:
        raise ValueError(f"{what} is a fraction from 0 to 1, not {value!r}")
    return float(value)


def latency_range(value: object) -> tuple[float, float]:
    """Returns a latency as (low, high), in seconds. ``value`` is either one number or such a pair."""
    bounds = value if isinstance(value, tuple | list) else (value, value)
    if len(bounds) != 2:
        raise ValueError(f"latency is a number of seconds or (low, high), not {value!r}")
    low, high = (seconds(bound, "latency", zero=True) for bound in bounds)
    if low > high:
        raise ValueError(f"latency {value!r} has its lower bound above its upper one: swap them")
    return low, high


def choice[ChoiceT: enum.Enum](kind: type[ChoiceT], value: object) -> ChoiceT:
    """Returns the member of the enum ``kind`` for ``value``, a member or its case-insensitive string value."""
    if isinstance(value, kind):
        return value
    for member in kind:
        if isinstance(value, str) and member.value == value.lower():
            return member
    choices = ", ".join(repr(member.value) for member in kind)
    raise ValueError(f"{kind.__name__} is one of {choices}, not {value!r}")


def check_switch(value: object, what: str) -> None:
    """Raises ``TypeError`` unless ``value`` is a bool. Without this check, the string "no" would count as true."""
    if not isinstance(value, bool):
        raise TypeError(f"{what} is True or False, not {value!r}")


def check_rate(rate: object) -> float:
    """Checks that the rate of a drifting clock is within the allowed range, and returns it as a float."""
    if not is_number(rate):
        raise TypeError(f"drift takes a rate, a number above 0, not {rate!r}")
    if not 0 < rate < math.inf:
        raise ValueError(f"drift takes a finite rate above 0 (1.0: in step), not {rate!r}")
    if not 1 / FASTEST <= rate <= FASTEST:
        raise ValueError(f"drift takes a rate from 1/{FASTEST} to {FASTEST} (1.0: in step), not {rate!r}")
    return float(rate)


def check_function(function: object, what: str, /, *arguments: object, **named: object) -> None:
    """Raises ``TypeError`` unless ``function`` can be called with these arguments.

    ``what`` is the start of the error message, such as "drop takes a function".
    """
    if not callable(function):
        raise TypeError(f"{what}, not {short_repr(function)}")
    with suppress(ValueError):  # some functions written in C have no signature
        try:
            signature_of(function).bind(*arguments, **named)
        except TypeError as error:
            raise TypeError(f"{what}; {short_repr(function)} does not fit: {error}") from None


def require(*libraries: str) -> None:
    """Imports ``libraries``. If one is missing, the error says how to install it."""
    for name in libraries:
        try:
            import_module(name)
        except ModuleNotFoundError as error:
            if error.name != name:
                raise
            text = f"frames and plots need {name}, which is not installed: pip install {name}"
            raise ModuleNotFoundError(f"{text} (in a notebook: %pip install {name})", name=name) from None


def overridable(method: Callable[..., Any]) -> Callable[..., Any]:
    """Erases a method's signature for type checkers, so that overrides may use different parameter names."""
    return method
