"""Formats seconds since midnight as times of day, for a history whose file has such times."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from groupkit.history.operation import Operation
from groupkit.history.short_text import truncated_str

MICROSECONDS_PER_SECOND: Final = 1_000_000


def clock_texts(times: Iterable[float]) -> list[str]:
    """Returns texts such as "9:58" or "13:00:01.5". They have seconds and decimals only if one of them needs these."""
    texts = [_with_microseconds(time) for time in times]
    for suffix in (*"000000", ".", ":00"):
        if not all(text.endswith(suffix) for text in texts):
            break
        texts = [text.removesuffix(suffix) for text in texts]
    return texts


def _with_microseconds(time: float) -> str:
    seconds, microseconds = divmod(round(abs(time) * MICROSECONDS_PER_SECOND), MICROSECONDS_PER_SECOND)
    minutes, seconds = divmod(seconds, 60)
    hours, minutes = divmod(minutes, 60)
    sign = "-" if time < 0 else ""  # An axis can begin before midnight.
    return f"{sign}{hours}:{minutes:02}:{seconds:02}.{microseconds:06}"


def with_clock_times(operation: Operation) -> str:
    """Returns the same text as ``str(operation)``, but with times of day."""
    if operation.ret is None:
        times = "called {}, never returned".format(*clock_texts([operation.call]))
    else:
        times = "called {}, returned {}".format(*clock_texts([operation.call, operation.ret]))
    return f"{truncated_str(operation.client)}: {operation.summary()} ({times})"
