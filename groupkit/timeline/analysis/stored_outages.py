"""Stores the whole run's outages in an *excerpt*, which is the result of ``Timeline.between`` or ``Timeline.last``.

An excerpt cannot find the outages at its edges from its own rows. The fault that explains an outage may lie before the
window, and the expired timer that reveals it may lie after the window. An excerpt therefore takes the group outages and
the client outages (*waits*) from the whole run. It keeps them in ``meta["window"]``, which is saved and pickled with
the excerpt::

    {"start": 7.0, "end": 12.0, "run_end": 20.0, "outages": [{"start": 6.0, "end": 7.9, ...}], "waits": [...]}

The outages are stored unclipped, so that a figure of the excerpt matches the same window of the whole run. DataFrames
and the bands on a saved page need outages that lie within the excerpt, and get them from ``cut_to``.

``start`` and ``end`` identify the excerpt for which the data is valid. Releases up to 0.15.0 copy ``meta`` unchanged
when they take an excerpt of an excerpt, so the data is ignored if these times do not match.
"""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from groupkit.sim.places import Latencies
from groupkit.timeline.analysis.faults import Fault, FaultHistory, Faults, added_peers
from groupkit.timeline.excerpt_keys import window_key
from groupkit.timeline.recording import Recording
from groupkit.timeline.schema import KIND

if TYPE_CHECKING:
    from groupkit.timeline.analysis.outages import Outage

# A client's wait keeps these reasons when its start is clipped. Any other reason is replaced by "earlier".
OWN_REASONS_OF_WAITS: Final = ("peer_down", "peer_frozen", "peer_cut_off", "unknown", "start")


def stored_window(run: Recording) -> Mapping[str, Any] | None:
    """Returns ``meta["window"]`` if ``run`` is an excerpt for which that data is valid, and otherwise None."""
    window: Mapping[str, Any] | None = run.meta.get(window_key(run.meta))
    if window is None or (window["start"], window["end"]) != (run.start, run.end):
        return None
    return window


def whole_run_end(run: Recording) -> float:
    """Returns the end of the run from which an excerpt was cut. For any other run, it returns the run's own end."""
    window = stored_window(run)
    return run.end if window is None else float(window["run_end"])


def overlapping(outages: Iterable[Outage], start: float, end: float) -> list[Outage]:
    """Returns the outages that overlap an interval. An outage that ends exactly at ``start`` is left out."""
    begun = [outage for outage in outages if outage.start <= end]
    return [outage for outage in begun if outage.end > start or outage.open or outage.start >= start]


def cut_to(run: Recording, outages: list[Outage]) -> list[Outage]:
    """Returns the parts of the outages that lie within ``run``. Only an excerpt's outages can extend beyond it."""
    if stored_window(run) is None:
        return outages

    parts = []
    for outage in overlapping(outages, run.start, run.end):
        if run.start > 0 and outage.start <= run.start:
            # Programs recognise a clipped outage by the documented reason "earlier", so only ``why`` keeps the cause.
            keeps_reason = bool(outage.peer) and outage.reason in OWN_REASONS_OF_WAITS
            reason = outage.reason if keeps_reason else "earlier"
            outage = outage._replace(start=run.start, is_partial=True, reason=reason)
        if outage.end > run.end:
            outage = outage._replace(end=run.end, open=True, idle_since=None, ending="", next_leader="")
        parts.append(outage)
    return sorted(parts, key=lambda outage: (outage.start, outage.client, outage.peer))


def window_data(
    run: Recording, excerpt: Recording, outages: Sequence[Outage], waits: Sequence[Outage], faults: FaultHistory
) -> dict[str, Any]:
    """Returns ``meta["window"]`` for an excerpt of ``run``, given the outages, waits and faults of ``run``."""
    numbering = _FaultNumbering(excerpt)

    def as_stored(outage: Outage) -> dict[str, Any]:
        numbers = numbering.numbers_for(outage, [faults.by_number[number] for number in outage.faults])
        fields = outage._replace(faults=numbers)._asdict()
        defaults = outage._field_defaults
        return {name: value for name, value in fields.items() if name not in defaults or value != defaults[name]}

    data = {
        "start": excerpt.start,
        "end": excerpt.end,
        "run_end": whole_run_end(run),
        "outages": [as_stored(outage) for outage in outages],
        "waits": [as_stored(wait) for wait in waits],
    }
    # The round trip turns tuples and sets into lists, so that ``meta`` is the same before and after saving.
    return dict(json.loads(json.dumps(data, default=sorted)))


class _FaultNumbering:
    """Translates faults of the whole run into row numbers of the excerpt's own ``faults()``.

    The excerpt lacks the faults that ended before it or began after it. Those that were in effect at its start are
    restated there, sometimes with other verbs: for example, one ``set_loss`` becomes a setting of each link.
    """

    def __init__(self, excerpt: Recording) -> None:
        self._start = excerpt.start
        rows = [row for row in excerpt.recorder.rows if row[KIND] in ("fault", "stall")]
        faults = Faults(excerpt.peers, Latencies.from_meta(excerpt.meta), added_peers(rows))
        self._history = FaultHistory(faults)
        for row in rows:
            if row[KIND] == "fault":
                faults.take(row)
            self._history.take(row)

        self._numbers: dict[tuple[Any, ...], list[int]] = defaultdict(list)
        for number, fault in self._history.by_number.items():
            self._numbers[self._key(fault)].append(number)

    def numbers_for(self, outage: Outage, faults: Iterable[Fault]) -> tuple[int, ...]:
        """Returns the excerpt's fault numbers for an outage, given the outage's ``faults`` in the whole run."""
        numbers = {number for fault in faults for number in self._numbers.get(self._key(fault), ())}
        for fault in self._history.mark_at(max(outage.start, self._start)).lasting:
            if fault.start == self._start and fault.number is not None:
                numbers.add(fault.number)
        return tuple(sorted(numbers))

    def _key(self, fault: Fault) -> tuple[Any, ...]:
        return fault.verb, fault.peer, repr(fault.args), max(fault.start, self._start)
