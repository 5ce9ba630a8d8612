"""Groups the changes in a run into *incidents*, so that a live chart can show the latest one at a readable scale.

An incident is a series of changes (see ``changes.py``) without a long pause, such as a crash, the outage that follows
it, and the election that ends the outage. The end of a play-out also ends an incident (see ``rests.py``).
``incident_views.py`` decides which time range to show for an incident.

A live chart requests the incidents several times per second, and must not slow down as the run grows. Changes that
began more than ``SETTLED_TIMEOUTS`` ago can no longer be revised, so they are merged into a cached list only once.
Times are in virtual seconds.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple
from weakref import WeakKeyDictionary

from groupkit.internal.wording import counted
from groupkit.sim.recorder import Recorder
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.content.band import Band
from groupkit.timeline.content.changes import (
    FOLLOWED_TIMEOUTS,
    LONGEST_TIMEOUTS,
    QUIET_TIMEOUTS,
    Change,
    Rank,
    changes_since,
)
from groupkit.timeline.content.rests import last_rest
from groupkit.timeline.recording import Recording

SETTLED_TIMEOUTS: Final = FOLLOWED_TIMEOUTS + 5  # The margin allows for outages that are detected late.
MAX_INCIDENTS: Final = 100  # A chart gets only this many of the newest incidents.
MAX_CALM_CHANGES: Final = 30  # An incident with more changes than this is *busy*, and a chart shows less of it.


@dataclass(frozen=True)
class Incident:
    """A series of changes from ``start`` to ``end``."""

    start: float
    end: float
    title: str = ""  # The text of its first change of the highest rank.
    rank: Rank = Rank.UNNAMED
    change_count: int = 0
    fault_count: int = 0
    only_starts_clients: bool = True
    causes: tuple[float, ...] = ()  # When the earlier faults and outages began that end in this incident.
    is_minor: bool = True  # It consists only of requests.
    has_outage: bool = False  # An outage began in it.
    delays_requests: bool = False  # Requests were slow or failed during one of its faults.
    is_cut_short: bool = False  # One of its problems lasted for longer than a chart follows it.

    @property
    def is_busy(self) -> bool:
        """Whether the incident has too many changes to show at a readable scale."""
        return self.change_count > MAX_CALM_CHANGES

    @property
    def json(self) -> dict[str, Any]:
        """The incident as JSON data for the browser."""
        more_faults = f", and {counted(self.fault_count - 1, 'more fault')}" if self.fault_count > 1 else ""
        return {
            "start": round(self.start, 6),
            "end": round(self.end, 6),
            "title": self.title + more_faults,
            "is_busy": self.is_busy,
            "is_cut_short": self.is_cut_short,
        }

    def extended_by(self, change: Change) -> Incident:
        """Returns the incident with one more change, which must not begin before its other changes."""
        is_fault = change.rank == Rank.FAULT
        has_new_cause = change.since < self.start and change.since not in self.causes
        return Incident(
            start=self.start,
            end=max(self.end, change.end),
            title=change.text if change.rank > self.rank else self.title,
            rank=max(self.rank, change.rank),
            fault_count=self.fault_count + is_fault,
            only_starts_clients=self.only_starts_clients and change.starts_client,
            change_count=self.change_count + 1,
            causes=(*self.causes, change.since) if has_new_cause else self.causes,
            is_minor=self.is_minor and change.rank == Rank.REQUEST,
            has_outage=self.has_outage or change.is_outage,
            delays_requests=self.delays_requests or change.delays_requests,
            is_cut_short=self.is_cut_short or change.is_cut_short,
        )


class _Settled(NamedTuple):
    """The incidents that result from the changes before the time ``cut``. Later changes may extend the last one."""

    cut: float
    incidents: list[Incident]


_SETTLED: Final[WeakKeyDictionary[Recorder, _Settled]] = WeakKeyDictionary()


def incidents_of(run: Recording, bands: Sequence[Band]) -> list[Incident]:
    """Returns the newest incidents of a run, oldest first. ``bands`` are the outages and waits that its chart marks."""
    timeout = election_time(run.meta)
    settled = _SETTLED.get(run.recorder, _Settled(-math.inf, []))
    changes = changes_since(run, bands, settled.cut)

    cut = max(settled.cut, run.end - SETTLED_TIMEOUTS * timeout)
    old = _with_changes(settled.incidents, (change for change in changes if change.start < cut), run)
    _SETTLED[run.recorder] = _Settled(cut, old)
    return _with_changes(old, (change for change in changes if change.start >= cut), run)


def _with_changes(earlier: Sequence[Incident], changes: Iterable[Change], run: Recording) -> list[Incident]:
    """Returns the newest incidents after adding ``changes``, which must be sorted by their start."""
    incidents = list(earlier)
    for change in changes:
        if not incidents or not _continues(incidents[-1], change, run):
            incidents.append(Incident(change.start, change.start))
        incidents[-1] = incidents[-1].extended_by(change)
    return incidents[-MAX_INCIDENTS:]


def _continues(incident: Incident, change: Change, run: Recording) -> bool:
    """Whether a change belongs to the incident before it."""
    timeout, rest = election_time(run.meta), last_rest(run.recorder, change.start)
    if rest > incident.start and change.rank > Rank.UNNAMED:
        return False
    if change.start - incident.end < QUIET_TIMEOUTS * timeout:
        return True
    # An action can take effect late in its play-out, as packet loss does.
    is_in_play_out = rest == incident.start and change.start - rest < LONGEST_TIMEOUTS * timeout
    return is_in_play_out and change.rank in (Rank.UNNAMED, Rank.EVENT)
