"""Builds the DataFrame for ``Timeline.values``, which is indexed by time with one column per peer."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable
from typing import Any, Final

import numpy as np
import numpy.typing as npt
import pandas as pd

from groupkit.internal.notes import hint
from groupkit.plain import cut, short_repr
from groupkit.timeline.analysis.steps import Steps
from groupkit.timeline.analysis.value_history import values_of
from groupkit.timeline.recording import Recording
from groupkit.timeline.schema import is_builtin_raft
from groupkit.timeline.shown_values import MAX_ITEMS, TOO_LARGE, as_number, item_of, restored

MAX_EXACT_INTEGER: Final = 2**53  # A float cannot hold every larger integer.


def values(
    run: Recording, name: str, key: Hashable, make_frame: Callable[[dict[str, Steps]], pd.DataFrame]
) -> pd.DataFrame:
    """Returns the DataFrame of an attribute, or of its item ``key``. ``make_frame`` chooses the times of the rows."""
    history = values_of(run.recorder)
    check_arguments(run, name, key)

    # ``Steps`` holds integers, so each line holds positions in a table of values. Position 0 is a gap.
    table: list[Any] = [None]
    lines = {peer: Steps([run.start], [0]) for peer in run.peers}
    exceeds_limit = False
    for peer, line in lines.items():
        for time, shown in zip(history.peers[peer].times, history.peers[peer].values):
            value = dict(shown).get(name)
            if key is not None:
                exceeds_limit |= value == TOO_LARGE
                value = item_of(value, key)
            value = restored(value)
            if not _is_equal(value, table[line.values[-1]]):
                line.put(time, len(table))
                table.append(value)

    if exceeds_limit:
        hint(f"`{name}` has gaps where it was too large to record. The limit is {MAX_ITEMS} items.")
    elif key is not None and len(table) == 1:
        _report_unknown_key(name, key, (dict(one).get(name) for peer in history.peers.values() for one in peer.values))

    frame, array = make_frame(lines), _as_array(table)
    for peer in lines:
        frame[peer] = pd.Series(array[frame[peer].to_numpy()], index=frame.index, dtype=array.dtype)
    return frame


def check_arguments(run: Recording, name: object, key: object) -> None:
    """Raises an error unless ``name`` is a recorded attribute, and ``key`` could be one of its keys."""
    known = values_of(run.recorder).names
    recorded = f". The recorded attributes are {', '.join(map(repr, known))}" if known else ""
    if not isinstance(name, str):
        raise TypeError(f"name must be the name of one attribute in shows, not {short_repr(name)}{recorded}")
    if not isinstance(key, Hashable):
        raise TypeError(f"key must be one key of the dict {name}, not {short_repr(key)}")
    if name in known:
        return

    attribute, bracket, item = name.removesuffix("]").partition("[")
    if bracket and attribute in known:
        item = item.strip("'\"")
        raise ValueError(f"{name!r} is not an attribute: pass {attribute!r} and key={item!r}")
    shows = f"shows = {(*known, name)!r}"
    if is_builtin_raft(run.meta):
        advice = (
            f"write {shows} in the class of your state machine, or in a subclass of a built-in one. Then create the "
            "cluster again, or call replay(timeline, machine=ThatClass)"
        )
    else:
        advice = f"write {shows} in the class of your node, and create the cluster again"
    raise ValueError(f"{name!r} was not recorded{recorded}. To record an attribute or a property, {advice}")


def _report_unknown_key(name: str, key: object, recorded: Iterable[Any]) -> None:
    """Explains an empty result. This is not an error, because a live plot may ask for a key before it exists."""
    keys: dict[Any, Any] = {}
    for value in map(restored, recorded):
        if isinstance(value, dict):
            keys.update(value)
        elif as_number(value) is not None:
            hint(f"`{name}` is a number, so it has no key {short_repr(key)}. For an interval, pass `every=`.")
            return
    if keys and key not in keys:
        hint(f"`{name}` has not had the key {short_repr(key)}, only {cut(', '.join(map(short_repr, keys)), 200)}.")


def _is_equal(value: Any, other: Any) -> bool:
    try:
        return value is other or bool(value == other)
    except Exception:  # such as a signalling NaN
        return False


def _as_array(table: list[Any]) -> npt.NDArray[Any]:
    """Returns the values as floats if all are numbers or None, and otherwise as objects."""
    if all(value is None or _fits_float(value) for value in table):
        return np.array(list(map(as_number, table)), np.float64)
    return np.fromiter(table, object, len(table))


def _fits_float(value: Any) -> bool:
    return as_number(value) is not None and not (isinstance(value, int) and abs(value) > MAX_EXACT_INTEGER)
