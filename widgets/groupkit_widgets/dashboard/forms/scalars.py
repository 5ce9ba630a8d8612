"""Converts between text and *scalars*: values that have no parts, such as numbers, dates and the members of an enum."""

from __future__ import annotations

import math
from collections.abc import Callable
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum, Flag
from fractions import Fraction
from numbers import Integral, Real
from typing import Any, Final, NamedTuple
from uuid import UUID

from groupkit_widgets.dashboard.forms.syntax import Text


class Scalar(NamedTuple):
    """The function that parses a type, and the type's description in placeholders and error messages."""

    parse: Callable[[str], Any]
    description: str


SCALARS: Final[dict[Any, Scalar]] = {
    int: Scalar(int, "a whole number"),
    float: Scalar(float, "a number"),
    Decimal: Scalar(Decimal, "a number"),
    Fraction: Scalar(lambda text: Fraction(*map(int, text.split("/", 1))), "a fraction such as 1/3"),
    complex: Scalar(complex, "a complex number such as 1+2j"),
    range: Scalar(lambda text: range(*map(int, text.split(","))), "a range such as range(1, 5)"),
    datetime: Scalar(datetime.fromisoformat, "a time such as 2030-12-31 09:30"),
    date: Scalar(date.fromisoformat, "a date such as 2030-12-31"),
    time: Scalar(time.fromisoformat, "a time such as 09:30"),
    timedelta: Scalar(lambda text: timedelta(seconds=float(text)), "a number of seconds"),
    UUID: Scalar(UUID, "a UUID"),
    bytes: Scalar(str.encode, "text"),
    bytearray: Scalar(lambda text: bytearray(text.encode()), "text"),
    str: Scalar(str, "text"),
}
NUMBER_TYPES: Final = {Integral: int, Real: float}  # NumPy's numbers extend only these.


def scalar_base(kind: Any) -> Any:
    """Returns the type in ``SCALARS`` as which ``kind`` is typed, or None."""
    if not isinstance(kind, type) or kind is bool or issubclass(kind, Enum):
        return None
    bases = [base for base in kind.__mro__ if base in SCALARS]
    bases += [base for abstract, base in NUMBER_TYPES.items() if issubclass(kind, abstract)]
    return next(iter(bases), None)


def parse_scalar(text: Text, kind: Any) -> Any:
    """Returns the value of ``text`` as exactly the type ``kind``. This can raise anything that the class raises."""
    if issubclass(kind, Flag):
        return kind(int(text.text))

    base, quoted = scalar_base(kind), text.quoted
    if isinstance(quoted, bytes) and base in (bytes, bytearray):
        return kind(quoted)
    is_string = isinstance(quoted, str) and base not in (int, float)
    value = SCALARS[base].parse(str(quoted) if is_string else text.text)
    return value if kind is base or kind in NUMBER_TYPES else kind(value)


def is_finite(value: Any) -> bool:
    """Whether ``value`` is anything other than an infinite number or NaN."""
    return math.isfinite(value) if scalar_base(type(value)) in (float, Decimal) else True


def scalar_text(value: Any) -> str:
    """Returns the text of a scalar, without quotes and without the name of its type."""
    match value:
        case Enum():
            return value.name if value.name in type(value).__members__ else str(value.value)
        case bytes() | bytearray():
            return value.decode(errors="backslashreplace")
        case timedelta():
            return str(value.total_seconds())
        case range():
            return repr(value).removeprefix("range(").removesuffix(")")
        case complex():
            return str(value).strip("()")
    return str(value)
