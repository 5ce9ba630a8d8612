"""Reads the election timers of a recorded run, for the ``timers()`` DataFrame and for the visualisations.

A run is recorded as *rows*, with one tuple ``(time, kind, peer, ...)`` per event. Every heartbeat resets a timer, so
recording the resets that way would produce too many rows. Instead, ``recorder.waits[peer]`` is ``(factor, times)``,
where ``times`` is a flat array of pairs. For example, ``[0.0, 0.4, 0.1, 0.6]`` means that the timer was set at 0.0 s to
expire at 0.4 s, and then reset at 0.1 s to expire at 0.6 s.
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from heapq import merge
from operator import attrgetter, itemgetter
from typing import TYPE_CHECKING, Any, NamedTuple

from groupkit.sim.places import Latencies
from groupkit.timeline.analysis.state import PeerState, RunState
from groupkit.timeline.schema import KIND, TIME

if TYPE_CHECKING:
    from groupkit.sim.recorder import Recorder, Row


WITHOUT_TIMER = frozenset({"leader", "observer", "down"})  # the roles in which no election timer runs
TIMED_OUT = frozenset({"no_leader", "leader_silent", "no_winner"})  # the election reasons that mean a timer expired


def election_timeouts(meta: Mapping[str, Any]) -> list[float]:
    """Returns the shortest and the longest election timeout of a run, in seconds; [] if its configuration has none."""
    match meta.get("config"):
        case {"election_timeout": shortest, "election_timeout_jitter": jitter}:
            return [shortest, shortest + jitter]
    return []


def election_time(meta: Mapping[str, Any]) -> float:
    """Returns the shortest election timeout, in virtual seconds.

    If the run's configuration has none, as with user-defined protocols, the result is a guess: 20 times the highest
    initial latency, but at least 1 s.
    """
    if timeouts := election_timeouts(meta):
        return min(timeouts)
    _, highest_latency = Latencies.from_meta(meta).extremes()
    return max(1.0, 20 * highest_latency)


class TimerSetting(NamedTuple):
    """A record that the election timer of ``peer`` was set at ``time`` to expire at ``due``.

    ``ran_out`` is true if the timer expired and the peer started an election.
    """

    time: float
    peer: str
    due: float
    ran_out: bool


def timer_settings(recorder: Recorder) -> list[TimerSetting]:
    """Returns every recorded reset of an election timer, in time order."""
    elections = defaultdict(list)
    for row in recorder.rows:
        match row:
            case (time, "election", peer, _, _, reason) if reason[0] in TIMED_OUT:
                elections[peer].append(time)
    settings = []
    for peer, (_, times) in recorder.waits.items():
        set_times, election_times = times[::2], elections[peer]
        for time, due, set_again in zip(set_times, times[1::2], [*set_times[1:], math.inf]):
            position = bisect_left(election_times, due)  # a frozen peer may start its election after it was due
            ran_out = position < len(election_times) and election_times[position] <= set_again
            settings.append(TimerSetting(time, peer, due, ran_out))
    # The sort is stable. If a timer is set twice at the same time, the last setting applies.
    return sorted(settings, key=attrgetter("time", "peer"))


class _ElectionTimer:
    """The election timer of one peer. ``due`` is the virtual time at which it expires."""

    __slots__ = ("due", "peer")

    def __init__(self) -> None:
        self.peer = PeerState()
        self.due: float | None = None

    @property
    def runs(self) -> bool:
        """Whether the timer is running: it has been set, and the peer's role allows it to start an election."""
        return self.due is not None and self.peer.role not in WITHOUT_TIMER and bool(self.peer.role)


def with_timers(
    rows: Iterable[Row], recorder: Recorder, start: float, end: float, before: RunState | None = None
) -> Iterator[Row]:
    """Yields ``rows``, inserting ``(time, "timer", peer, (due, longest))`` whenever a timer starts or is reset.

    ``due`` is the time at which the timer expires, and ``longest`` is its maximum possible duration, in seconds.
    ``rows`` must be in time order, from ``start`` to ``end`` (in virtual seconds). ``before`` is the state before the
    first row.
    """
    timers = {peer: _ElectionTimer() for peer in recorder.waits}
    for name, (_, times) in recorder.waits.items():
        timer, settings_before = timers[name], bisect_right(times[::2], start)
        timer.due = times[2 * settings_before - 1] if settings_before else None
        if before is not None and name in before.peers:
            timer.peer.role, timer.peer.faults = before.peers[name].role, before.peers[name].faults
        if timer.runs:
            yield _timer_row(recorder, start, name, timer)
    resets = [_resets(recorder, peer, start, end) for peer in recorder.waits]
    for row in merge(*resets, rows, key=itemgetter(TIME)):  # For equal times, resets come first, as in the run.
        kind = row[KIND]
        if kind == "reset":
            time, _, name, due = row
            timers[name].due = due
            if timers[name].runs:
                yield _timer_row(recorder, time, name, timers[name])
            continue
        yield row
        if kind not in ("state", "fault"):
            continue
        match row:
            case (time, "state", name, _, _, _) | (time, "fault", name, "drift", _) if name in timers:
                timer = timers[name]
                was_running = timer.runs
                timer.peer.take(row)
                if timer.runs and (kind == "fault" or not was_running):  # Clock drift changes the maximum duration.
                    yield _timer_row(recorder, time, name, timer)


def _resets(recorder: Recorder, peer: str, start: float, end: float) -> Iterator[Row]:
    """Yields ``(time, "reset", peer, due)`` for each reset of the peer's timer after ``start``, up to ``end``."""
    times = recorder.waits[peer].times
    set_times, dues = times[::2], times[1::2]
    for position in range(bisect_right(set_times, start), bisect_right(set_times, end)):
        yield set_times[position], "reset", peer, dues[position]


def _timer_row(recorder: Recorder, time: float, peer: str, timer: _ElectionTimer) -> Row:
    _, longest = election_timeouts(recorder.meta)
    # ``factor`` stretches the timeouts of a peer that is reluctant to lead. ``rate`` is the speed of the peer's clock.
    return time, "timer", peer, (timer.due, longest * recorder.waits[peer].factor / timer.peer.rate)


def resets_after(recorder: Recorder, start: float, view: Mapping[str, Any], most: int) -> list[Row] | None:
    """Returns a "timer" row for each reset after ``start``, in order, or None if there are more than ``most``."""
    rows: list[Row] = []
    for name, (factor, times) in recorder.waits.items():
        timer = view["peers"].get(name, {}).get("timer")
        longest = timer[-1] if timer else max(election_timeouts(recorder.meta)) * factor
        places = range(0, len(times), 2)
        new = places[bisect_right(places, start, key=times.__getitem__) :]
        rows += [(times[place], "timer", name, (times[place + 1], longest)) for place in new[: most + 1]]
    return None if len(rows) > most else sorted(rows, key=itemgetter(TIME))


def newest_timers_from(recorder: Recorder, end: float, most: int) -> float:
    """Returns the time from which to show timers so that only the last ``most`` resets up to ``end`` are included.

    Resets at exactly that time are all included, so there can be a few more. Returns 0 if there are no more than
    ``most`` resets. Times are in virtual seconds.
    """
    newest: list[float] = []
    for waits in recorder.waits.values():
        set_times = waits.times[::2]
        position = bisect_right(set_times, end)
        newest += set_times[max(0, position - most - 1) : position]
    newest.sort()
    return newest[-most] if len(newest) > most else 0.0
