"""Tracks the values of the attributes in ``shows`` over time, for ``Timeline.values`` and for plots.

A peer has a *gap*, in which it has no values, while it is down or not in the group. A restarted Raft peer begins with
an empty state machine or a snapshot, although it has lost nothing. Its gap therefore lasts until it has applied its log
again, as far as it had before the crash.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from typing import TYPE_CHECKING, Final

from groupkit.timeline.analysis.derived_rows import with_derived
from groupkit.timeline.analysis.incremental import ReaderCache
from groupkit.timeline.analysis.state import PeerState
from groupkit.timeline.schema import KIND, PEER, TIME, VALUE_KINDS
from groupkit.timeline.shown_values import Values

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

    def put(self, time: float, values: Values) -> None:
        """Sets the values from ``time`` on. Of several changes at the same time, only the last is kept."""
        if self.times and self.times[-1] >= time:
            del self.times[-1], self.values[-1]
        if values is not (self.values[-1] if self.values else GAP):
            self.times.append(time)
            self.values.append(values)


class ValueHistory:
    """A reader that collects the values of all ``peers``, and the ``names`` of the attributes in order."""

    def __init__(self) -> None:
        self.peers: dict[str, PeerValues] = defaultdict(PeerValues)
        self.names: dict[str, None] = {}
        self._states: dict[str, PeerState] = defaultdict(PeerState)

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
            for attribute, _ in peer.values:
                self.names[attribute] = None

        is_catching_up = peer.values_kind == "shown" and peer.committed < peer.reached
        self.peers[name].put(row[TIME], GAP if peer.role in ("", "down") or is_catching_up else peer.values)


values_of = ReaderCache(lambda _: ValueHistory(), with_derived).of
