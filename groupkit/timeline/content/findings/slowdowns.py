"""Decides whether the cluster was slower during a fault.

The performance during the fault is compared with a baseline, normally the most recent fault-free interval. There is a
*slowdown* in two cases:

- The commit rate dropped by more than a third. Since the rate also drops when there is less to do, clients must have
  spent a significant part of the time waiting, and have waited longer per request. The drop must not be explained by
  outages or stuck clients.
- The first case does not apply, but requests took several times as long as usual. Such a slowdown has a cost of 0.

Only successful requests have a duration, so none is reported if there are few of them, or if many others failed.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Sequence
from statistics import median
from typing import Final, NamedTuple

from groupkit.timeline.analysis.outages import attempts_of, fault_history_of
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.content.bars.bar import Bar
from groupkit.timeline.content.findings.window import Window
from groupkit.timeline.recording import Recording

# Limits on the length of the interval over which a rate is measured, in election timeouts.
MIN_FAULT_TIMEOUTS: Final = 2
MIN_USUAL_TIMEOUTS: Final = 0.5
MAX_USUAL_TIMEOUTS: Final = 10

MIN_USUAL_COMMITS: Final = 10  # A baseline for rates and medians needs this many commits or successful requests.
SLOW_SHARE: Final = 2 / 3  # A rate below this fraction of the usual rate is slow.
BUSY_SHARE: Final = 1 / 3  # Clients are busy if they spend at least this fraction of the time waiting.
MEAN_FACTOR: Final = 1.5  # For any slowdown, the mean request time must have grown by this factor.
MEDIAN_FACTOR: Final = 3  # If the commit rate has not dropped, the median request time must have grown by this factor.
# A mean that has grown by this factor is a slowdown whatever the median is, unless an outage or a wait explains it.
# Packet loss has this effect, because it delays only some requests.
LARGE_MEAN_FACTOR: Final = 5
MIN_TIMED_REQUESTS: Final = 3  # A mean needs this many successful requests.
MAX_FAILED_SHARE: Final = 0.2  # If a larger share of the requests failed, the others are not representative.


class Rate(NamedTuple):
    """The number of commits per second from ``start`` to ``end``, in virtual seconds.

    Keep the order of the fields: pickled figures store them by position.
    """

    start: float
    end: float
    value: float

    @property
    def number(self) -> str:
        """The value as text, such as "0.03", "0.6" or "48"."""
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
    usual_call: float  # The mean request time before the fault, in seconds.
    slow_call: float  # The mean request time during the fault, or 0 if the two means cannot be compared.
    cost: float  # 0 if requests took longer, but the commit rate did not drop enough to count.
    lasts: bool

    # Set by ``tally.py``, only for the worst slowdown.
    faults: Sequence[Bar] = ()  # All faults that overlap the slowdown. Any of them may be the cause.
    leader: str = ""  # The peer that was the leader throughout the slowdown, if any.
    is_one_of_several: bool = False  # Whether the window has other periods of faults. Set by ``findings_of``.

    @property
    def fall(self) -> float:
        """The fraction by which the commit rate dropped. Meaningful only if the slowdown has a cost."""
        return 1 - self.slow.value / self.usual.value

    def outranks(self, other: Slowdown) -> bool:
        """Whether this slowdown is worse than the other one."""
        overlap = self.slow.start < other.slow.end and other.slow.start < self.slow.end
        if overlap and self.cost and other.cost:
            # Both measure the same slow period. The one with the larger drop includes less normal time around it.
            return self.cost * self.fall > other.cost * other.fall
        return (self.cost, self.slow_call) > (other.cost, other.slow_call)


def has_other_periods(slowdown: Slowdown, latest_faults: Sequence[Bar], first_fault_at: float) -> bool:
    """Whether a window has faults outside a slowdown. ``latest_faults`` are its last few faults of each kind."""
    start, end, _ = slowdown.slow
    has_earlier_fault = first_fault_at < min((fault.start for fault in slowdown.faults), default=start)
    return has_earlier_fault or any(fault.end <= start or fault.start >= end for fault in latest_faults)


def slowdown_during(window: Window, fault: Bar, explained_cost: Callable[[Bar], float]) -> Slowdown | None:
    """Returns the slowdown during a fault, or None if there was none.

    ``explained_cost`` returns the cost of the outages and waits during a fault. It is passed as a function because it
    is slow to compute, and is needed for only a few faults.
    """
    run = window.run
    end = min(fault.end, window.inner_end)
    if end - fault.start < MIN_FAULT_TIMEOUTS * election_time(run.meta):
        return None
    busy = _usual_rate(window, fault.start, MIN_USUAL_COMMITS)
    usual = busy or _usual_rate(window, fault.start, MIN_TIMED_REQUESTS)
    if usual is None:
        return None

    slow = _rate(run, fault.start, end)
    cost = 0.0
    if busy and _fell_under_load(run, usual, slow):
        cost = _cost_of_fall(run, usual, slow, explained_cost(fault))

    usual_mean, slow_mean = mean_call(run, usual.start, usual.end), mean_call(run, slow.start, slow.end)
    # With a mix of fast reads and slow writes, the median can jump from one kind to the other, so check the mean too.
    has_risen = 0 < MEAN_FACTOR * usual_mean < slow_mean
    has_soared = has_risen and slow_mean >= LARGE_MEAN_FACTOR * usual_mean and not explained_cost(fault)
    if not (cost or has_soared or (has_risen and busy and _median_has_risen(run, usual, slow))):
        return None
    return Slowdown(usual, slow, usual_mean, slow_call=slow_mean if has_risen else 0.0, cost=cost, lasts=end >= run.end)


def speedup_at(window: Window, repair: float) -> tuple[float, float] | None:
    """Returns the mean request times in a window before and after a repair, if requests became much faster."""
    before, after = mean_call(window.run, window.inner_start, repair), mean_call(window.run, repair, window.end)
    return (before, after) if 0 < MEDIAN_FACTOR * after < before else None


def commits_between(run: Recording, start: float, end: float) -> int:
    """Returns the growth of the commit index from ``start`` to ``end``. This can be negative if writes were lost."""
    committed = present_of(run.recorder).group
    return committed.at(end) - committed.at(start)


def _rate(run: Recording, start: float, end: float) -> Rate:
    return Rate(start, end, commits_between(run, start, end) / (end - start))


def _usual_rate(window: Window, before: float, min_commits: int) -> Rate | None:
    """Returns the baseline: the commit rate in the last fault-free interval before the time ``before``.

    If that interval had too little activity, falls back to the time just before ``before``, whether or not it had
    faults. Returns None if that also had too little activity.
    """
    calm = fault_history_of(window.run).calm_before(before)
    if calm:
        rate = _rate_if_busy(window, *calm, min_commits)
        if rate:
            return rate
    return _rate_if_busy(window, window.inner_start, before, min_commits)


def _rate_if_busy(window: Window, start: float, end: float, min_commits: int) -> Rate | None:
    """Returns the commit rate over the last part of an interval, or None if there is too little activity to measure.

    Only time inside the window is considered.
    """
    run = window.run
    timeout = election_time(run.meta)
    earliest = max(start, window.inner_start, end - MAX_USUAL_TIMEOUTS * timeout)

    # Start measuring at the first successful request, because the clients may not have been running before that.
    successes = attempts_of(run).successes
    first = bisect_left(successes, earliest)
    if first == len(successes):
        return None
    start = successes[first]
    if end - start < MIN_USUAL_TIMEOUTS * timeout:
        return None

    calls = bisect_left(successes, end) - first
    if max(calls, commits_between(run, start, end)) < min_commits:
        return None
    return _rate(run, start, end)


def _fell_under_load(run: Recording, usual: Rate, slow: Rate) -> bool:
    """Whether the commit rate dropped while clients were busy and were waiting longer than usual."""
    attempts = attempts_of(run)
    has_fallen = 0 <= slow.value < SLOW_SHARE * usual.value
    are_busy = attempts.seconds_waited(slow.start, slow.end) >= BUSY_SHARE * (slow.end - slow.start)
    wait_longer = attempts.mean_wait(slow.start, slow.end) >= MEAN_FACTOR * attempts.mean_wait(usual.start, usual.end)
    return has_fallen and are_busy and wait_longer


def _cost_of_fall(run: Recording, usual: Rate, slow: Rate, explained: float) -> float:
    """Returns the seconds of service lost, beyond the ``explained`` seconds that outages and waits account for.

    Returns 0 if the remaining time is shorter than an election timeout, or was not slow.
    """
    commits = commits_between(run, slow.start, slow.end)
    seconds = slow.end - slow.start - explained
    if seconds < election_time(run.meta) or commits >= SLOW_SHARE * usual.value * seconds:
        return 0.0
    usual_seconds = commits / usual.value
    return seconds - usual_seconds


def mean_call(run: Recording, start: float, end: float) -> float:
    """Returns the mean duration of the successful requests in an interval, or 0 if they are not representative."""
    attempts = attempts_of(run)
    (successes, mean), failures = attempts.responses.latency(start, end), attempts.failed(start, end)
    is_representative = successes >= MIN_TIMED_REQUESTS and failures <= MAX_FAILED_SHARE * (successes + failures)
    return mean if is_representative else 0.0


def _median_has_risen(run: Recording, usual: Rate, slow: Rate) -> bool:
    before, after = (median(attempts_of(run).call_times(rate.start, rate.end)) for rate in (usual, slow))
    return after > MEDIAN_FACTOR * before
