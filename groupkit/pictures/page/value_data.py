"""Converts the values in ``shows`` to JSON data for the charts. ``js/run/shown_values.js`` reads it.

A *step* is ``[time, numbers, texts]``, and holds one peer's values from that time on. Both lists are empty in a gap.
The data has these keys:

- ``numbers``: ``[label, attribute]`` for each number in a step. ``names``: the attribute of each text.
- ``peers``: the steps of each peer from the time ``start`` on. They replace those that the page has for that time.
- ``exact``: the time from which every change is included. Earlier steps are samples, so that the size of the data does
  not grow with the run. A page requests more detail when it zooms in on them.

An update that only continues the steps has just ``start`` and ``peers``.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable
from typing import Any, Final, NamedTuple

from groupkit.timeline.content.value_lines import (
    ShownNumber,
    label_names,
    numbers_of,
    peer_values,
    sample_times,
    texts_of,
)
from groupkit.timeline.recording import Recording
from groupkit.timeline.shown_values import Values

MAX_STEPS: Final = 4000  # for all peers together
MIN_STEPS_PER_PEER: Final = 300
NEWEST_STEPS: Final = 100  # The newest steps of the busiest peer are sent in addition, and are never sampled.


class _Fields(NamedTuple):
    """What a step contains."""

    numbers: list[ShownNumber]
    names: list[str]

    @classmethod
    def of(cls, run: Recording) -> _Fields:
        return cls(numbers_of(run.recorder), label_names(run.recorder))

    def as_json(self, steps: Iterable[tuple[float, Values]]) -> list[list[Any]]:
        """Converts a peer's steps, and omits those that change none of the fields."""
        converted: list[list[Any]] = []
        for time, values in steps:
            fields: list[Any] = [[], []]
            if values:
                fields = [[number.read(values) for number in self.numbers], texts_of(values, self.names)]
            if not converted or fields != converted[-1][1:]:
                converted.append([round(time, 6), *fields])
        return converted


def values_between(run: Recording, start: float, end: float, max_steps: int = MAX_STEPS) -> dict[str, Any] | None:
    """Returns the data from ``start`` to ``end``, or None if the run has no values that a chart could show."""
    fields = _Fields.of(run)
    if not any(fields):
        return None

    peers = peer_values(run)
    newest = [peer.times[-NEWEST_STEPS] for peer in peers.values() if len(peer.times) > NEWEST_STEPS]
    middle = min(end, max([start, *newest]))
    samples = sample_times(peers.values(), start, middle, max(MIN_STEPS_PER_PEER, max_steps // len(peers)))
    return {
        "numbers": [[number.label, number.attribute] for number in fields.numbers],
        "names": fields.names,
        "start": round(start, 6),
        "exact": round(middle if samples else start, 6),
        "peers": {
            name: fields.as_json([*peer.steps(start, middle, samples), *peer.steps(middle, end)])
            for name, peer in peers.items()
        },
    }


class ValueNews:
    """Tracks which values have been sent to a live widget's pages, so that updates contain only what is new."""

    def __init__(self) -> None:
        self._fields = _Fields([], [])
        # The time of the last update. While the clock is paused, values can still change at this time.
        self._time = 0.0
        self._added_steps = 0  # since the whole run was last sent

    def take(self, run: Recording) -> dict[str, Any] | None:
        """Returns the data for the next update, or None if there is none, and marks it as sent."""
        fields, start = _Fields.of(run), self._time
        self._time = round(run.end, 6)
        if fields != self._fields or self._added_steps > MAX_STEPS:  # This also keeps a page's memory bounded.
            self._fields, self._added_steps = fields, 0
            nothing = {"numbers": [], "names": [], "start": 0, "exact": 0, "peers": {}}
            return values_between(run, run.start, run.end) or nothing
        if not any(fields):
            return None

        peers = {}
        for name, peer in peer_values(run).items():
            first = bisect_left(peer.times, start, key=lambda time: round(time, 6))
            peers[name] = fields.as_json(zip(peer.times[first:], peer.values[first:]))
            self._added_steps += len(peers[name])
        return {"start": start, "peers": peers}
