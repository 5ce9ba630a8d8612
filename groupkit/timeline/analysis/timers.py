"""The election timers of a recorded run, for the frame ``timers()`` and as rows for pictures."""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator
from heapq import merge
from typing import TYPE_CHECKING, Any, NamedTuple

from groupkit.timeline.analysis.state import PeerState, RunState

if TYPE_CHECKING:
    from groupkit.sim.recorder import Recorder, Row


WITHOUT_TIMER = frozenset({"leader", "observer", "down"})  # roles
TIMED_OUT = frozenset({"no_leader", "leader_silent", "no_winner"})  # reasons for an election


def election_timeouts(meta: dict[str, Any]) -> list[float]:
    """The shortest and the longest election timeout of a run, in seconds; empty if its configuration has none."""
    match meta.get("config"):
        case {"election_timeout": shortest, "election_timeout_jitter": jitter}:
            return [shortest, shortest + jitter]
    return []


class TimerSetting(NamedTuple):
    """At ``time`` the election timer of ``peer`` was set to run out at ``due``. ``ran_out``: an election followed."""

    time: float
    peer: str
    due: float
    ran_out: bool


def timer_settings(recorder: Recorder) -> list[TimerSetting]:
    """Every recorded setting of an election timer, in order of time."""
    elections = defaultdict(list)
    for row in recorder.rows:
        match row:
            case (time, "election", peer, _, _, reason) if reason[0] in TIMED_OUT:
                elections[peer].append(time)
    settings = []
    for peer, (_, times) in recorder.waits.items():
        began, stood = times[::2], elections[peer]
        for time, due, set_again in zip(began, times[1::2], [*began[1:], math.inf]):
            place = bisect_left(stood, due)  # a frozen peer stands later than its timer was due
            settings.append(TimerSetting(time, peer, due, place < len(stood) and stood[place] <= set_again))
    return sorted(settings)


class _Timer:
    """The election timer of one peer. ``due``: when it runs out, in virtual seconds."""

    __slots__ = ("due", "peer")

    def __init__(self) -> None:
        self.peer = PeerState()
        self.due: float | None = None

    @property
    def runs(self) -> bool:
        """Whether its peer stands for election when it runs out."""
        return self.due is not None and self.peer.role not in WITHOUT_TIMER and bool(self.peer.role)


def with_timers(
    rows: Iterable[Row], recorder: Recorder, start: float, end: float, before: RunState | None = None
) -> Iterator[Row]:
    """``rows`` (in order, from ``start`` to ``end``, virtual seconds), and between them
    ``(time, "timer", peer, (due, longest))`` where an election timer was reset or began to count: when it runs out, and
    how long it can be at most, in seconds. ``before``: the state before the first row."""
    timers = {peer: _Timer() for peer in recorder.waits}
    for name, (_, times) in recorder.waits.items():
        timer, place = timers[name], bisect_right(times[::2], start)
        timer.due = times[2 * place - 1] if place else None
        if before is not None and name in before.peers:
            timer.peer.role, timer.peer.faults = before.peers[name].role, before.peers[name].faults
        if timer.runs:
            yield _timer_row(recorder, start, name, timer)
    resets = [_resets(recorder, peer, start, end) for peer in recorder.waits]
    for row in merge(*resets, rows, key=lambda row: row[0]):  # at one moment the timers come first, as it happened
        time, kind, name = row[:3]
        if kind == "reset":
            timers[name].due = row[3]
            if timers[name].runs:
                yield _timer_row(recorder, time, name, timers[name])
            continue
        yield row
        if name in timers and (kind == "state" or (kind == "fault" and row[3] == "drift")):
            timer = timers[name]
            ran = timer.runs
            timer.peer.take(row)
            if timer.runs and (kind == "fault" or not ran):
                yield _timer_row(recorder, time, name, timer)


def _resets(recorder: Recorder, peer: str, start: float, end: float) -> Iterator[Row]:
    times = recorder.waits[peer].times
    began, dues = times[::2], times[1::2]
    for place in range(bisect_right(began, start), bisect_right(began, end)):
        yield began[place], "reset", peer, dues[place]


def _timer_row(recorder: Recorder, time: float, peer: str, timer: _Timer) -> Row:
    _, longest = election_timeouts(recorder.meta)
    return time, "timer", peer, (timer.due, longest * recorder.waits[peer].factor / timer.peer.rate)


def newest_timers_from(recorder: Recorder, end: float, most: int) -> float:
    """The time from which on at most ``most`` election timers were reset up to ``end`` (virtual seconds)."""
    found: list[float] = []
    for waits in recorder.waits.values():
        began = waits.times[::2]
        place = bisect_right(began, end)
        found += began[max(0, place - most - 1) : place]
    found.sort()
    return found[-most] if len(found) > most else 0.0
