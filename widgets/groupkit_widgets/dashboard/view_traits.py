"""The ``window`` and ``time`` traits of ``TimelinePlot``, which validate and normalise the values assigned to them.

Both traits accept None, but store a value with ``inf`` instead. This is because a linked slider cannot accept None,
whereas it clips ``inf`` to its maximum.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Set
from numbers import Real
from typing import Any, Final, TypeGuard

from traitlets import TraitError, TraitType

Window = tuple[float, float]

WHOLE_RUN: Final[Window] = (0.0, math.inf)
PRESENT: Final = math.inf


# Before traitlets 5.10, ``TraitType`` takes no type arguments.
class WindowTrait(TraitType):  # type: ignore[type-arg]
    """A range of virtual time, which is always stored as ``(start, end)``."""

    default_value = WHOLE_RUN

    def set(self, obj: Any, value: object) -> None:
        """Tells the plot about every assignment, and then stores the value.

        An observer would miss an assignment that changes nothing. A ``@validate`` method would replace the validator
        of a user's subclass, because traitlets keeps only one for each trait.
        """
        obj._before_window_is_assigned(self.validate(obj, value))
        super().set(obj, value)

    def validate(self, obj: object, value: object) -> Window:
        """Converts None, a number of seconds, or a pair whose ends may be None to ``(start, end)``."""
        if value is None:
            return WHOLE_RUN
        if _is_number(value):
            return _last_seconds(value)

        start, end = _ends_of(value)
        if start > end:
            raise TraitError(f"window={value!r} starts after it ends; pass (start, end) in that order")
        if end < 0:
            raise TraitError(f"window={value!r} ends before the run starts; for the last 10 seconds, pass window=10")
        if start == math.inf:
            raise TraitError(f"window={value!r} starts at infinity; for the whole run, pass window=None")

        counts_from_now = end == math.inf and start > -math.inf
        return (start if counts_from_now else max(0.0, start), end)


class TimeTrait(TraitType):  # type: ignore[type-arg]
    """A virtual time. The present is stored as ``inf``."""

    default_value = PRESENT

    def validate(self, obj: object, value: object) -> float:
        """Returns the time as a float."""
        if value is None:
            return PRESENT
        if not _is_number(value) or value < 0:
            raise TraitError(
                f"time must be a non-negative number of virtual seconds, or None for the present, not {value!r}"
            )
        return float(value)


def time_as_json(time: float) -> float | None:
    """Converts a time to JSON for the browser. JSON has no infinity, so None represents it."""
    return None if time == math.inf else time


def _is_number(value: object) -> TypeGuard[float]:
    return isinstance(value, Real) and not isinstance(value, bool) and not math.isnan(value)


def _last_seconds(seconds: float) -> Window:
    if seconds <= 0:
        raise TraitError(f"window={seconds!r} would be empty; for the last 10 seconds, pass window=10")
    return WHOLE_RUN if seconds == math.inf else (-float(seconds), math.inf)


def _ends_of(value: Any) -> Window:
    """Returns the two numbers in a pair, such as a tuple or an array. None means the start of the run, or no end."""
    is_ordered = hasattr(value, "__len__") and not isinstance(value, str | bytes | Set | Mapping)
    if is_ordered and len(value) == 2 and all(one is None or _is_number(one) for one in value):
        start, end = value
        return (0.0 if start is None else float(start), math.inf if end is None else float(end))

    raise TraitError(
        "window must be (start, end) in virtual seconds, a number n for the last n seconds, or None for the whole "
        f"run, not {value!r}"
    )
