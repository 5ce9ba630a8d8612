"""The election timers of a recorded run, as rows for pictures."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Iterator
from heapq import merge
from typing import TYPE_CHECKING, Any

from groupkit.timeline.state import PeerState, RunState

if TYPE_CHECKING:
    from groupkit.sim.recorder import Recorder, Row


WITHOUT_TIMER = frozenset({"leader", "observer", "down"})  # roles


def election_timeouts(meta: dict[str, Any]) -> list[float]:
    """The shortest and the longest election timeout of a run, in seconds; empty if its configuration has none."""
    match meta.get("config"):
        case {"election_timeout": shortest, "election_timeout_jitter": jitter}:
            return [shortest, shortest + jitter]
    return []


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
