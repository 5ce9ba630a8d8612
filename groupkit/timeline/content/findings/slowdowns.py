"""Decides whether a fault has slowed the cluster down.

The time of the fault is compared with the last time without any fault. It is a *slowdown* in two cases:

- Commits fell by over a third. Clients must have waited for a good part of the time, and longer for each call, since
  commits also fall if there is less to do. Outages and stuck clients must not explain the fall.
- Calls only took several times as long. Such a slowdown has no cost.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Sequence
from statistics import fmean, median
from typing import Final, NamedTuple

from groupkit.timeline.analysis.outages import attempts_of, fault_history_of
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.content.bars.bar import Bar
from groupkit.timeline.content.findings.window import Window
from groupkit.timeline.recording import Recording

# The time over which a rate is measured, in election timeouts.
MIN_FAULT_TIMEOUTS: Final = 2
MIN_USUAL_TIMEOUTS: Final = 0.5
MAX_USUAL_TIMEOUTS: Final = 10

MIN_USUAL_COMMITS: Final = 10  # The usual rate needs so many commits, or so many successful calls.
SLOW_SHARE: Final = 2 / 3  # A rate below this share of the usual one is slow.
BUSY_SHARE: Final = 1 / 3  # Clients are busy if they wait for this share of the time.
MEAN_FACTOR: Final = 1.5  # In each slowdown, the mean call takes this many times as long as usual.
MEDIAN_FACTOR: Final = 3  # If commits have not fallen, the median call must take this many times as long.


class Rate(NamedTuple):
    """The commits per second from ``start`` to ``end`` (virtual seconds). Pickled figures hold it by position."""

    start: float
    end: float
    value: float

    @property
    def number(self) -> str:
        """The value, such as "0.03", "0.6" or "48"."""
        if 0 < self.value < 0.095:
            return f"{self.value:.1g}"
        if self.value < 9.95:
            return f"{self.value:.1f}"
        return f"{self.value:,.0f}"

    @property
    def text(self) -> str:
        """The value with its unit."""
        return f"{self.number} per second"


class Slowdown(NamedTuple):
    """The cluster was slower during a fault than before it."""

    usual: Rate
    slow: Rate
    usual_call: float  # The seconds that the median call took before the fault,
    slow_call: float  # and during it.
    cost: float  # 0 if only the calls took longer.
    lasts: bool

    # ``tally.py`` adds these, only for the worst slowdown.
    faults: Sequence[Bar] = ()  # All that overlap it. Any of them may be the cause.
    leader: str = ""  # The peer that has led all through it, if one has.

    @property
    def fall(self) -> float:
        """The share of the usual rate that was lost. Only a slowdown with a cost has one."""
        return 1 - self.slow.value / self.usual.value

    def outranks(self, other: Slowdown) -> bool:
        """Whether this slowdown is worse than the other one."""
        overlap = self.slow.start < other.slow.end and other.slow.start < self.slow.end
        if overlap and self.cost and other.cost:
            # Both have measured the same slow time. The one with the deeper fall has less normal time around it.
            return self.cost * self.fall > other.cost * other.fall
        return (self.cost, self.slow_call) > (other.cost, other.slow_call)


def slowdown_during(window: Window, fault: Bar, explained_cost: Callable[[Bar], float]) -> Slowdown | None:
    """Returns the slowdown during a fault, or None.

    ``explained_cost`` gives the cost of the outages and waits during a fault. It is slow, and few faults need it.
    """
    run = window.run
    end = min(fault.end, window.inner_end)
    if end - fault.start < MIN_FAULT_TIMEOUTS * election_time(run.meta):
        return None
    usual = _usual_rate(window, before=fault.start)
    if usual is None:
        return None

    slow = _rate(run, fault.start, end)
    cost = 0.0
    if _fell_under_load(run, usual, slow):
        cost = _cost_of_fall(run, usual, slow, explained_cost(fault))

    usual_calls = attempts_of(run).call_times(usual.start, usual.end)
    slow_calls = attempts_of(run).call_times(slow.start, slow.end)
    if not cost and not _took_much_longer(usual_calls, slow_calls):
        return None
    return Slowdown(
        usual, slow, usual_call=median(usual_calls), slow_call=median(slow_calls), cost=cost, lasts=end >= run.end
    )


def commits_between(run: Recording, start: float, end: float) -> int:
    """Returns by how much the committed index has grown. After lost writes that can be negative."""
    committed = present_of(run.recorder).group
    return committed.at(end) - committed.at(start)


def _rate(run: Recording, start: float, end: float) -> Rate:
    return Rate(start, end, commits_between(run, start, end) / (end - start))


def _usual_rate(window: Window, before: float) -> Rate | None:
    """Returns the rate in the last time without a fault. If that was too idle, it is the rate up to ``before``."""
    calm = fault_history_of(window.run).calm_before(before)
    if calm:
        rate = _rate_if_busy(window, *calm)
        if rate:
            return rate
    return _rate_if_busy(window, window.inner_start, before)


def _rate_if_busy(window: Window, start: float, end: float) -> Rate | None:
    """Returns the rate in the last part of this time, or None if too little of it is busy and inside the window."""
    run = window.run
    timeout = election_time(run.meta)
    earliest = max(start, window.inner_start, end - MAX_USUAL_TIMEOUTS * timeout)

    # The measurement begins with a success, since the clients may have started only then.
    successes = attempts_of(run).successes
    first = bisect_left(successes, earliest)
    if first == len(successes):
        return None
    start = successes[first]
    if end - start < MIN_USUAL_TIMEOUTS * timeout:
        return None

    calls = bisect_left(successes, end) - first
    if max(calls, commits_between(run, start, end)) < MIN_USUAL_COMMITS:
        return None
    return _rate(run, start, end)


def _fell_under_load(run: Recording, usual: Rate, slow: Rate) -> bool:
    """Whether the rate has fallen while clients were waiting."""
    attempts = attempts_of(run)
    has_fallen = 0 <= slow.value < SLOW_SHARE * usual.value
    are_busy = attempts.seconds_waited(slow.start, slow.end) >= BUSY_SHARE * (slow.end - slow.start)
    wait_longer = attempts.mean_wait(slow.start, slow.end) >= MEAN_FACTOR * attempts.mean_wait(usual.start, usual.end)
    return has_fallen and are_busy and wait_longer


def _cost_of_fall(run: Recording, usual: Rate, slow: Rate, explained: float) -> float:
    """Returns the seconds that were lost beyond the ``explained`` ones, or 0 if the rest of the time was not slow."""
    commits = commits_between(run, slow.start, slow.end)
    seconds = slow.end - slow.start - explained
    if seconds < election_time(run.meta) or commits >= SLOW_SHARE * usual.value * seconds:
        return 0.0
    usual_seconds = commits / usual.value
    return seconds - usual_seconds


def _took_much_longer(usual_calls: Sequence[float], slow_calls: Sequence[float]) -> bool:
    if median(slow_calls) <= MEDIAN_FACTOR * median(usual_calls):
        return False
    # Among quick reads and slow writes, the median alone may jump from one kind to the other.
    usual_mean = fmean(usual_calls)
    return usual_mean > 0 and fmean(slow_calls) > MEAN_FACTOR * usual_mean
