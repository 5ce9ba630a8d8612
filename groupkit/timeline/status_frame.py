"""Builds the DataFrame for ``Timeline.status``, which is indexed by time and has (field, peer) columns."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

import numpy as np
import pandas as pd

from groupkit.timeline import schema
from groupkit.timeline.analysis import statuses
from groupkit.timeline.analysis.derived_rows import with_derived
from groupkit.timeline.frame_classes import StatusFrame
from groupkit.timeline.protocols import attributes_of
from groupkit.timeline.recording import Recording
from groupkit.timeline.schema import is_builtin_raft
from groupkit.timeline.wide_frame import MAX_SAMPLES, Every, Times, sample_times

FIELDS: Final = ("alive", "role", "term", "leader", "online", "log", "committed", "lag")


def status(run: Recording, every: Every | None) -> pd.DataFrame:
    """Returns the status of each peer at each multiple of ``every``, or at each change if ``every`` is None."""
    by_peer, group = statuses.statuses_of(with_derived(run.recorder.rows, run.recorder), run.peers, run.start)
    lines = {peer: reader.columns() for peer, reader in by_peer.items()}
    if every is None:
        times = index = np.unique(np.concatenate([[run.start, run.end], *(line["time"] for line in lines.values())]))
    else:
        times, index = sample_times(run.start, run.end, every, MAX_SAMPLES // max(1, len(lines)))
    highest = np.array(group.values, np.float64)[_positions(group.times, times)]
    # All peers share one dtype, so that their columns can be stacked and compared.
    roles = _categories(schema.ROLES, [line["role"] for line in lines.values()])
    leaders = _categories(run.peers, [line["leader"] for line in lines.values()])

    values: dict[str, list[Any]] = {field: [] for field in FIELDS}
    for line in lines.values():
        at = _positions(line["time"], times)
        role = _categorical(line["role"], roles)[at]
        values["alive"].append(role.notna() & (role != "down"))
        values["role"].append(role)
        values["leader"].append(_categorical(line["leader"], leaders)[at])
        values["online"].append(np.array(line["online"], np.bool_)[at])
        for field in ("term", "log", "committed"):
            values[field].append(np.array(line[field], np.float64)[at])
        values["lag"].append(np.maximum(highest - np.array(line["reached"], np.float64)[at], 0))

    fields = _fields_of(run)
    columns = [column for field in fields for column in values[field]]
    frame = StatusFrame(dict(enumerate(columns)), index=pd.Index(index, name="time"))
    frame.columns = _labels(fields, run.peers)
    return frame


def _fields_of(run: Recording) -> list[str]:
    """Returns those of ``FIELDS`` that apply to the run's protocol."""
    has = {"alive", *attributes_of(run.recorder)}
    if "committed" in has:
        has.add("lag")
    if is_builtin_raft(run.meta):
        has.add("online")
    return [field for field in FIELDS if field in has]


def _positions(changes: Sequence[float], times: Times) -> Any:
    """Returns, for each of ``times``, the position of the last change at or before that time."""
    return np.searchsorted(changes, times, side="right") - 1


def _categories(usual: Sequence[str], lines: Sequence[Sequence[str | None]]) -> list[str]:
    others = {value for line in lines for value in set(line) if value is not None}.difference(usual)
    return [*usual, *sorted(others)]


def _categorical(values: Sequence[str | None], names: Sequence[str]) -> pd.Categorical:
    codes: dict[str | None, int] = {None: -1} | {name: code for code, name in enumerate(names)}
    return pd.Categorical.from_codes([codes[value] for value in values], pd.Index(list(names), dtype="str"))


def _labels(fields: Sequence[str], peers: Sequence[str]) -> pd.MultiIndex:
    """Returns the (field, peer) column labels. Their codes are sorted, or pandas would warn when dropping columns."""
    names = pd.Index(list(peers), dtype="str")
    levels: Any = [list(fields), pd.CategoricalIndex(names, categories=names)]  # categorical, to allow merges
    codes: Any = [np.repeat(np.arange(len(fields)), len(peers)), np.tile(np.arange(len(peers)), len(fields))]
    return pd.MultiIndex(levels=levels, codes=codes, names=["field", "peer"])
