"""Frames with the time as their index and a column for each peer: ``committed()`` and ``log()``."""

from __future__ import annotations

import math
from typing import Any

import numpy as np
import numpy.typing as npt
import pandas as pd

from groupkit.sim.world import SAME
from groupkit.timeline.analysis.steps import Steps

Times = npt.NDArray[np.float64]

APART = 2e-9  # seconds between two rows at least: a timedelta is rounded to nanoseconds
MOST_SAMPLES = 10_000_000


class WideFrame(pd.DataFrame):
    """A frame whose ``melt`` and ``stack`` give peers the categorical dtype that they have in all other frames.

    ``merge_asof`` needs equal dtypes. Categorical column labels are not enough: ``reset_index`` turns them into text.
    """

    _metadata = ["_peers"]  # pandas hands these attributes on to derived frames
    _peers: tuple[str, ...] = ()

    @property
    def _constructor(self) -> type[WideFrame]:
        return WideFrame

    def melt(self, *args: Any, **options: Any) -> Any:
        """As ``pandas.DataFrame.melt``."""
        long = super().melt(*args, **options)
        labels = long.shape[1] - 2  # the values are in the last column
        long.isetitem(labels, self._as_peers(long.iloc[:, labels]))
        return long

    def stack(self, *args: Any, **options: Any) -> Any:
        """As ``pandas.DataFrame.stack``."""
        return pd.DataFrame.stack(self.set_axis(self._as_peers(self.columns), axis=1), *args, **options)

    def _as_peers(self, labels: Any) -> Any:
        peers = pd.CategoricalDtype(pd.Index(self._peers, dtype="str"))
        return labels.astype(peers) if set(labels.unique()) <= set(self._peers) else labels

    def __reduce__(self) -> tuple[Any, ...]:
        """A pickle holds a plain frame, so that it opens without groupkit."""
        plain = pd.DataFrame(self)
        plain.attrs = self.attrs
        return pd.DataFrame, (), plain.__getstate__()


def at_changes(lines: dict[str, Steps], start: float, end: float, corners: bool) -> pd.DataFrame:
    """A row for each time at which a line changes; with ``corners`` also one just before, with the old values."""
    times = np.unique(np.concatenate([[start, end], *(line.times for line in lines.values())]))
    apart = max(APART, 2 * math.ulp(end))
    index = _spread(times, 2 * apart)
    first = np.searchsorted(index, start, side="right") - 1  # there is no room before the start
    times, index = times[first:], np.maximum(index[first:], start)
    if corners:
        times, index = times.repeat(2)[:-1], np.column_stack([index - apart, index]).ravel()[1:]
    return _frame(lines, times, index)


def _spread(times: Times, least: float) -> Times:
    """Rising ``times``, at least ``least`` apart. Earlier ones move back, so the result of a moment keeps its time."""
    spread = times.copy()
    for close in np.flatnonzero(np.diff(times) < least)[::-1]:
        place = int(close)
        while place >= 0 and spread[place] > spread[place + 1] - least:
            spread[place] = spread[place + 1] - least
            place -= 1
    return spread


def sampled(lines: dict[str, Steps], start: float, end: float, every: float) -> pd.DataFrame:
    """A row for each multiple of ``every`` from ``start`` to ``end``, with the values at that time."""
    least = max(APART, (end - start) / MOST_SAMPLES)
    if every < least:
        raise ValueError(
            f"every={every!r} is too short for a run of {end - start:.6g} s: use more than {least:.2g} seconds, "
            "or leave it out to get a row for each change"
        )
    steps = np.arange(math.ceil((start - SAME) / every), math.floor((end + SAME) / every) + 1)
    index = np.round(steps * every, 9)  # so that .loc[0.3] finds its row
    return _frame(lines, np.maximum(index + SAME, start), index)


def _frame(lines: dict[str, Steps], times: Times, index: Times) -> pd.DataFrame:
    """The values at ``times``, in rows that have the labels ``index``."""
    values = {
        name: np.array(line.values, np.int64)[np.searchsorted(line.times, times, side="right") - 1]
        for name, line in lines.items()
    }
    frame = WideFrame(values, index=pd.Index(index, name="time"), columns=pd.Index(list(lines), name="peer"))
    frame._peers = tuple(lines)
    return frame
