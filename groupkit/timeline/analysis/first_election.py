"""Decides whether the time before a group's first leader is an outage. No other module makes this decision.

Every run begins without a leader, so an *ordinary* first election is not an outage. The first election is an outage in
any of these cases:

- Faults left no majority.
- It lasted longer than three election timeouts.
- A request was made more than ``MAX_WAIT_SECONDS`` before its end.
- A request was made before its end, and a peer was killed, frozen or cut off strictly inside it. Such a fault would
  have caused an outage in a run with shorter timeouts, so a slow election must not hide it.

Both time limits are extended by the configuration's ``bootstrap_delay``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final, Literal

from groupkit.timeline.analysis.outage_causes import FIRST_ELECTION, is_fatal
from groupkit.timeline.analysis.timers import election_time, election_timeouts

if TYPE_CHECKING:
    from groupkit.timeline.analysis.attempts import Attempts
    from groupkit.timeline.analysis.faults import FaultHistory
    from groupkit.timeline.analysis.unavailability import UnavailablePeriod
    from groupkit.timeline.recording import Recording

MAX_ELECTION_TIMEOUTS: Final = 3
# This limit does not grow with the election timeout, or a slower configuration could hide more of its downtime.
MAX_WAIT_SECONDS: Final = 4.0


def longest_ordinary_election(meta: Mapping[str, Any]) -> float:
    """Returns the seconds that an ordinary first election can last if no request waits for it."""
    longest_timeout = max(election_timeouts(meta), default=election_time(meta))
    return MAX_ELECTION_TIMEOUTS * longest_timeout + _bootstrap_delay(meta)


def longest_ordinary_wait(meta: Mapping[str, Any]) -> float:
    """Returns the seconds for which a request can wait for an ordinary first election."""
    return MAX_WAIT_SECONDS + _bootstrap_delay(meta)


def _bootstrap_delay(meta: Mapping[str, Any]) -> float:
    return float(meta.get("config", {}).get("bootstrap_delay", 0))


class FirstElection:
    """Judges the first election of a run by the ``faults`` and ``attempts`` that have been read so far."""

    def __init__(self, run: Recording, faults: FaultHistory, attempts: Attempts) -> None:
        self._meta, self._run_start = run.meta, run.start
        self._faults, self._attempts = faults, attempts

    def is_ordinary(self, period: UnavailablePeriod, now: float) -> bool:
        """Whether a period without a leader is an ordinary first election at ``now``. Every other one is an outage."""
        if period.cause != FIRST_ELECTION:  # The cause also differs if it names faults that left no majority.
            return False

        # A period that starts with the recording may have begun earlier, in rows that were dropped.
        return self.why_counted(0.0 if period.start == self._run_start else period.start, period.until(now)) is None

    def why_counted(self, start: float, end: float) -> Literal["long", "long wait", "disturbed"] | None:
        """Returns why a first election from ``start`` to ``end`` is an outage, or None if it is ordinary."""
        if end - start > longest_ordinary_election(self._meta):
            return "long"
        if self._attempts.has_call_before(end - longest_ordinary_wait(self._meta)):
            return "long wait"
        faults = self._faults.begun_between(max(start, self._run_start), end)
        is_disturbed = any(is_fatal(fault) and fault.start < end for fault in faults)
        return "disturbed" if is_disturbed and self._attempts.has_call_before(end) else None
