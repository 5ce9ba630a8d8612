"""Learns the time scale of a protocol during a deep storm: about how long a failover takes.

Timers alone can mislead: a node may count ten ticks of 0.1 s before it suspects the leader. So the first rounds wait
long, and measure the time from the fault to the next answer. Until then, and without answers, the timers have to do.
"""

from __future__ import annotations

from collections.abc import Iterable
from random import Random
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from groupkit.nodes.host import NodeHost

MEASURED_WAITS: Final = 3  # the one at the start, and two failovers
LEAST_LATENCIES: Final = 10  # the time scale of a protocol that needs no failover
# A timer that is longer than a failover may be a lease, or only a client's timeout. So it counts in some of the storms.
TIMERS_SHARE: Final = 1 / 3
MAX_TIMER_SECONDS: Final = 10.0  # a longer timer is taken for housekeeping


class TimeScale:
    """The time scale of one run, in ``seconds``. With ``known`` it is given, and nothing is learned."""

    def __init__(self, latency: float, known: float | None, random: Random) -> None:
        self._keeps_timers = random.random() < TIMERS_SHARE
        self._least = LEAST_LATENCIES * latency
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
        """Takes the time from the start of a round to its first answer; None if there was no answer."""
        if seconds is not None:
            self._waits.append(seconds)
        self._update()
        self.learning = seconds is not None and len(self._waits) < MEASURED_WAITS

    def _update(self) -> None:
        is_measured = len(self._waits) == MEASURED_WAITS and not self._keeps_timers
        self.seconds = max(self._least, 0.0 if is_measured else self._longest_timer, *self._waits)
