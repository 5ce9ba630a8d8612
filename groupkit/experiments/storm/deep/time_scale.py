"""Estimates the *time scale* of a protocol during a deep storm, which is roughly how long a failover takes.

Timers alone can be misleading. For example, a node may count ten ticks of 0.1 s before it suspects that the leader has
failed. The first rounds therefore wait longer, and measure the time from the fault to the next response. Until these
measurements are complete, or if there are no responses, the estimate also relies on the timers.
"""

from __future__ import annotations

from collections.abc import Iterable
from random import Random
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from groupkit.nodes.host import NodeHost

MEASURED_WAITS: Final = 3  # the wait for the first response, and two failovers
MIN_LATENCIES: Final = 10  # the minimum time scale, in latencies, for a protocol that needs no failover
# A timer that is longer than a failover could be a lease, or merely a client's timeout. Such timers therefore count
# towards the time scale in only this fraction of storms.
TIMERS_SHARE: Final = 1 / 3
MAX_TIMER_SECONDS: Final = 10.0  # longer timers are assumed to be for housekeeping, and are ignored


class TimeScale:
    """The time scale of one run, available as ``seconds``. If ``known`` is given, it is used without measuring."""

    def __init__(self, latency: float, known: float | None, random: Random) -> None:
        self._keeps_timers = random.random() < TIMERS_SHARE
        self._least = MIN_LATENCIES * latency
        self._longest_timer = 0.0
        self._waits: list[float] = []
        self.seconds = known or self._least
        self.learning = known is None

    def note_timers(self, hosts: Iterable[NodeHost]) -> None:
        """Takes the running timers into account."""
        for host in hosts:
            for timer in host.timers.by_key.values():
                if timer.longest <= MAX_TIMER_SECONDS:
                    self._longest_timer = max(self._longest_timer, timer.longest)
        self._update()

    def note_wait(self, seconds: float | None) -> None:
        """Records the time from the start of a round to its first response. Pass None if there was no response."""
        if seconds is not None:
            self._waits.append(seconds)
        self._update()
        self.learning = seconds is not None and len(self._waits) < MEASURED_WAITS

    def _update(self) -> None:
        is_measured = len(self._waits) == MEASURED_WAITS and not self._keeps_timers
        self.seconds = max(self._least, 0.0 if is_measured else self._longest_timer, *self._waits)
