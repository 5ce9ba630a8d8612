"""Builds the DataFrames for ``Timeline.committed`` and ``log``, which are indexed by time with one column per peer."""

from __future__ import annotations

import math
import re
from collections.abc import Sequence
from contextlib import suppress
from datetime import timedelta

import numpy as np
import numpy.typing as npt
import pandas as pd

from groupkit.internal.arguments import is_number, is_whole, seconds
from groupkit.internal.notes import hint_once_per_cell
from groupkit.plain import short_repr
from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.steps import Steps
from groupkit.timeline.frame_classes import WideFrame

Times = npt.NDArray[np.float64]
Every = float | str | timedelta  # the time between two rows

MIN_ROW_DISTANCE = 2e-9  # in seconds; rows must stay distinct when converted to timedeltas (whole nanoseconds)
MAX_SAMPLES = 10_000_000
PLAIN_NUMBER = re.compile(r"\s*\+?((\d+|[1-9]\d{0,2}(,\d{3})+)(\.\d*)?)?\s*")  # commas may only separate thousands


def at_changes(lines: dict[str, Steps], start: float, end: float, corners: bool) -> pd.DataFrame:
    """Returns a DataFrame with a row for each change. With ``corners``, each is preceded by a row of the old values."""
    times = np.unique(np.concatenate([[start, end], *(line.times for line in lines.values())]))
    apart = max(MIN_ROW_DISTANCE, 2 * math.ulp(end))
    index = _spread(times, 2 * apart)
    first = np.searchsorted(index, start, side="right") - 1  # skip rows that were moved before the start
    times, index = times[first:], np.maximum(index[first:], start)
    if corners:
        times, index = times.repeat(2)[:-1], np.column_stack([index - apart, index]).ravel()[1:]
    return _frame(lines, times, index)


def _spread(times: Times, least: float) -> Times:
    """Returns the sorted ``times``, spread out so that they are at least ``least`` apart.

    Times are only moved backwards, so the last of a cluster of close times keeps its value.
    """
    spread = times.copy()
    for close in np.flatnonzero(np.diff(times) < least)[::-1]:
        position = int(close)
        while position >= 0 and spread[position] > spread[position + 1] - least:
            spread[position] = spread[position + 1] - least
            position -= 1
    return spread


def sampled(lines: dict[str, Steps], start: float, end: float, every: Every) -> pd.DataFrame:
    """Returns a DataFrame with the values at each multiple of ``every`` from ``start`` to ``end``."""
    return _frame(lines, *sample_times(start, end, every))


def sample_times(start: float, end: float, every: Every, most: int = MAX_SAMPLES) -> tuple[Times, Times]:
    """Returns the times at which to read the values, and the index labels, for each multiple of ``every``."""
    step = _in_seconds(every)
    least = max(MIN_ROW_DISTANCE, (end - start) / most)
    if step < least:
        raise ValueError(
            f"every={every!r} is too short for a run of {end - start:.6g} s: use more than {least:.2g} seconds, "
            "or every=None to get a row for each change"
        )
    steps = np.arange(math.ceil((start - TIME_TOLERANCE) / step), math.floor((end + TIME_TOLERANCE) / step) + 1)
    index = np.round(steps * step, 9)  # so that .loc[0.3] finds its row
    return np.maximum(index + TIME_TOLERANCE, start), index


def check_switch(value: object, name: str) -> None:
    """Raises ``TypeError`` if a boolean parameter was passed a duration, such as "500ms", meant for ``every``."""
    if isinstance(value, str):
        is_time = any(map(str.isdigit, value)) and any(map(str.isalpha, value))
    elif is_number(value):
        is_time = value > (1 if is_whole(value) else 0)
    else:
        is_time = isinstance(value, timedelta | np.timedelta64)
    if is_time:
        text = short_repr(value)
        raise TypeError(
            f"{name} must be True or False, not {text}; to set the interval between rows, pass every={text}"
        )


def hint_if_peers(value: object, peers: Sequence[str], method: str) -> None:
    """Explains how to select columns if the boolean first parameter of ``method`` was passed the names of peers."""
    names = list(value) if isinstance(value, list | tuple) else [value]
    if names and all(isinstance(name, str) and name in peers for name in names):
        columns = value if isinstance(value, str) else names
        fix = f"To select peers, write `{method}()[{columns!r}]`."
        hint_once_per_cell(f"`{method}({value!r})` returns all peers. {fix}")


def _in_seconds(every: Every) -> float:
    """Converts the ``every`` argument to seconds. Raises an error unless it is a positive duration."""
    if not isinstance(every, str | timedelta | np.timedelta64):
        return seconds(every, "every")
    length = math.nan
    if _is_unambiguous(every):
        with suppress(ValueError, OverflowError):
            length = pd.Timedelta(every) / pd.Timedelta(seconds=1)
    if not length > 0:
        raise ValueError(
            f'every must be a number of seconds, or a positive duration such as "500ms" or "1.5min", not {every!r}'
        )
    return length


def _is_unambiguous(length: str | timedelta | np.timedelta64) -> bool:
    """Whether a duration has a unit and plainly written numbers. pandas reads "5" as 5 ns, and "0,5s" as 5 s."""
    if isinstance(length, np.timedelta64):
        unit, _ = np.datetime_data(length.dtype)
        return unit != "generic"
    if isinstance(length, timedelta):
        return True
    numbers = re.split(r"[^\W\d]+,?|:", length)  # the text between the units
    return any(map(str.isalpha, length)) and all(map(PLAIN_NUMBER.fullmatch, numbers))


def _frame(lines: dict[str, Steps], times: Times, index: Times) -> pd.DataFrame:
    """Returns a DataFrame of the values at ``times``, with ``index`` as the row labels."""
    values = {
        name: np.array(line.values, np.int64)[np.searchsorted(line.times, times, side="right") - 1]
        for name, line in lines.items()
    }
    frame = WideFrame(values, index=pd.Index(index, name="time"), columns=pd.Index(list(lines), name="peer"))
    frame._peers = tuple(lines)
    return frame
