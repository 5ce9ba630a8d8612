"""Tracks the values of the attributes in ``shows`` over time, for ``Timeline.values`` and for plots.

A peer has a *gap*, in which it has no values, while it is down or not in the group. A restarted Raft peer begins with
an empty state machine or a snapshot, although it has lost nothing. Its gap therefore lasts until it has applied its log
again, as far as it had before the crash.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Hashable, Sequence
from typing import TYPE_CHECKING, Any, Final

from groupkit.internal.new_builtins import DICTS
from groupkit.plain import Shown
from groupkit.timeline.analysis.derived_rows import with_derived
from groupkit.timeline.analysis.incremental import ReaderCache
from groupkit.timeline.analysis.state import PeerState
from groupkit.timeline.schema import KIND, PEER, TIME, VALUE_KINDS
from groupkit.timeline.shown_values import MAX_DRAWN_KEYS, Values, as_number, restored

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row

GAP: Final[Values] = ()
_KINDS: Final = VALUE_KINDS | {"state", "leave", "committed", "reached", "log"}


class PeerValues:
    """The values of one peer. ``values[i]`` applies from ``times[i]`` on, and the times are strictly increasing."""

    def __init__(self) -> None:
        self.times: list[float] = []
        self.values: list[Values] = []

    def at(self, time: float) -> Values:
        """Returns the values at ``time``."""
        position = bisect_right(self.times, time)
        return self.values[position - 1] if position else GAP

    def steps(self, start: float, end: float, samples: Sequence[float] | None = None) -> list[tuple[float, Values]]:
        """Returns (time, values) for ``start`` and each change up to ``end``, or else for the times in ``samples``."""
        if samples is not None:
            return [(time, self.at(time)) for time in samples]
        inside = slice(bisect_right(self.times, start), bisect_right(self.times, end))
        return [(start, self.at(start)), *zip(self.times[inside], self.values[inside])]

    def put(self, time: float, values: Values) -> None:
        """Sets the values from ``time`` on. If several changes are simultaneous, only the last is kept."""
        if self.times and self.times[-1] >= time:
            del self.times[-1], self.values[-1]
        if values is not (self.values[-1] if self.values else GAP):
            self.times.append(time)
            self.values.append(values)


class ValueHistory:
    """A reader that collects the values of all ``peers``, and finds out which of them are numbers."""

    def __init__(self) -> None:
        self.peers: dict[str, PeerValues] = defaultdict(PeerValues)
        # For each attribute, the keys of its numbers as an ordered set. The key of the attribute itself is None. The
        # set is replaced by None once the attribute has been anything but None, a number or a small dict.
        self.number_keys: dict[str, dict[Hashable, None] | None] = {}
        self._states: dict[str, PeerState] = defaultdict(PeerState)

    @property
    def names(self) -> list[str]:
        """The names of the attributes, in order."""
        return list(self.number_keys)

    def take(self, row: Row) -> None:
        """Applies the next row."""
        kind, name = row[KIND], row[PEER]
        if kind not in _KINDS or name is None:
            return

        peer = self._states[name]
        if kind == "log":  # Only the length matters, so the entries are not kept.
            *_, last_index = row
            peer.end_log(last_index)
        else:
            peer.take(row)
        if kind in VALUE_KINDS:
            for attribute, value in peer.values:
                self._find_numbers(attribute, value)

        is_catching_up = peer.values_kind == "shown" and peer.committed < peer.reached
        self.peers[name].put(row[TIME], GAP if peer.role in ("", "down") or is_catching_up else peer.values)

    def _find_numbers(self, attribute: str, value: Any) -> None:
        keys = self.number_keys.setdefault(attribute, {})
        if keys is None or value is None:
            return

        if type(value) is Shown:
            value = restored(value)
        if isinstance(value, DICTS) and len(value) <= MAX_DRAWN_KEYS:
            keys.update((key, None) for key in value if key not in keys and as_number(value[key]) is not None)
            if len(keys) > MAX_DRAWN_KEYS:
                self.number_keys[attribute] = None
        elif as_number(value) is not None:
            keys[None] = None
        else:
            self.number_keys[attribute] = None


values_of = ReaderCache(lambda _: ValueHistory(), with_derived).of
