"""Finds the longest wait of a client, the worst slowdown, and the kinds of faults in a window of time.

``headline.py`` words them. A live picture asks for the whole run at each update. So the findings about all that is
over are kept for each recorder, and only newer faults and waits are added. To add one twice changes nothing.

A *slowdown* is a fault during which the group committed at most half as fast as in the last time without any fault.
Clients must have waited for a good part of it, and longer for each call: commits also fall if there is less to do.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Mapping
from typing import Final, NamedTuple
from weakref import WeakKeyDictionary

from groupkit.sim.recorder import Recorder
from groupkit.timeline.analysis.derived_rows import losses_of
from groupkit.timeline.analysis.outages import Outage, attempts_of, client_outages_since, fault_history_of
from groupkit.timeline.analysis.periods import BAR, periods_of
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.figure.bars import DOWN, FAULT, LEADS, Bar, leader_of
from groupkit.timeline.figure.harm import waits
from groupkit.timeline.recording import Recording

FEWEST_COMMITS: Final = 10  # for a rate to compare with
SHORTEST_RATE: Final = 2  # election timeouts over which a slow rate is measured, at least
LONGEST_USUAL_RATE: Final = 10  # and the usual one, at most
SLOW: Final = 0.5  # of the usual rate
BUSY: Final = 1 / 3  # of the time
LONGER: Final = 1.5  # times the usual wait


class Rate(NamedTuple):
    """The commits per second from ``start`` to ``end`` (virtual seconds)."""

    start: float
    end: float
    value: float

    @property
    def number(self) -> str:
        """The value, such as "0.6" or "48"."""
        if 0 < self.value < 0.095:
            return f"{self.value:.1g}"
        return f"{self.value:.1f}" if self.value < 9.95 else f"{self.value:,.0f}"

    @property
    def text(self) -> str:
        """The value with its unit."""
        return f"{self.number} per second"


class Slowdown(NamedTuple):
    """The rate before a ``fault``, and during it. ``leader`` has led all through it; "" if no peer has.

    ``is_part``: the fault began together with another of its kind that lasts longer, so its own name says too little.
    """

    usual: Rate
    slow: Rate
    fault: Bar
    leader: str = ""
    is_part: bool = False

    @property
    def share(self) -> float:
        """The part of the usual rate that is left."""
        return self.slow.value / self.usual.value


class Findings(NamedTuple):
    """``wait`` is the longest that is not over, or else the longest of all. ``has_several``: it is not the only one.

    ``faults`` has, for the subject of each kind of fault, (start, peer or link) of one, or of two if it has more.
    """

    wait: Outage | None = None
    has_several: bool = False
    slowdown: Slowdown | None = None
    faults: Mapping[str, frozenset[tuple[float, str]]] = {}


# For each recorder: what must not change, a time, and the findings about all that had ended before that time.
_SETTLED: Final[WeakKeyDictionary[Recorder, tuple[object, float, Findings]]] = WeakKeyDictionary()


def findings_of(run: Recording, start: float, end: float) -> Findings:
    """Returns the findings from ``start`` to ``end``. For the whole run, the cost does not grow with its length."""
    if start > run.start or end < run.end:
        return _added(Findings(), run, start, end, since=start)
    basis = run.recorder.dropped_rows, len(losses_of(run.recorder))  # a loss rewrites the line of commits
    old_basis, since, settled = _SETTLED.get(run.recorder, (None, start, Findings()))
    if old_basis != basis:
        since, settled = start, Findings()
    until = max(since, end - 2 * election_time(run.meta))  # an outage is seen late, and may explain a wait
    settled = _added(settled, run, start, end, since, ended_before=until)
    _SETTLED[run.recorder] = basis, until, settled
    return _added(settled, run, start, end, since=until)


def bars_between(run: Recording, start: float, end: float, *styles: str) -> list[Bar]:
    """Returns the bars of these styles that reach into this time. One ``lasts`` if it goes on after ``end``."""
    bars = []
    for period in periods_of(run.recorder).since(start).values():
        if period.kind == BAR and period.start <= end:
            bar = Bar(str(period.peer), period.start, run.end if period.end is None else period.end, *period.details)
            if bar.style in styles:
                bars.append(bar._replace(lasts=period.end is None or period.end > end))
    return bars


def _added(
    found: Findings, run: Recording, start: float, end: float, since: float, ended_before: float = float("inf")
) -> Findings:
    """Returns ``found`` with the waits and faults of the window that end from ``since`` to ``ended_before``."""
    longest, has_several, worst, faults = found.wait, found.has_several, found.slowdown, dict(found.faults)

    def rank(wait: Outage) -> tuple[bool, float]:
        duration = wait.end - wait.start
        return wait.open and duration >= election_time(run.meta), duration

    for wait in waits(run, client_outages_since(run, since)):
        if wait.start <= end and since <= wait.end < ended_before:
            has_several = has_several or (longest is not None and longest.start != wait.start)
            longest = wait if longest is None else max(longest, wait, key=rank)
    for bar in bars_between(run, since, end, DOWN, FAULT):
        if bar.end >= ended_before or not (bar.end > bar.start or bar.style == DOWN or bar.lasts):
            continue
        known = faults.get(bar.subject, frozenset()) | {(bar.start, member) for member in bar.members}
        faults[bar.subject] = frozenset(sorted(known)[:2])
        slowdown = _slowdown(run, bar, start, end)
        if slowdown and (worst is None or slowdown.share < worst.share):
            at_end = bars_between(run, slowdown.slow.end, slowdown.slow.end, LEADS, FAULT)
            leaders = [leader_of(one) for one in at_end if one.style == LEADS and one.start <= bar.start]
            alike = [one for one in at_end if (one.subject, one.start) == (bar.subject, bar.start)]
            worst = slowdown._replace(leader=leaders[0] if leaders else "", is_part=len(alike) > 1)
    return Findings(longest, has_several, worst, faults)


def _slowdown(run: Recording, fault: Bar, start: float, end: float) -> Slowdown | None:
    election, attempts = election_time(run.meta), attempts_of(run)
    slow_until = min(fault.end, end)
    duration = slow_until - fault.start
    if duration < SHORTEST_RATE * election or attempts.seconds_waited(fault.start, slow_until) < BUSY * duration:
        return None
    line, successes = present_of(run.recorder).group, attempts.successes
    slow = Rate(fault.start, slow_until, (line.at(slow_until) - line.at(fault.start)) / duration)
    # Compare with the last time without a fault, or if that was too idle, with the time just before this fault.
    for first, last in fault_history_of(run).calm_before(fault.start) or (start, start), (start, fault.start):
        success = bisect_left(successes, max(first, start, last - LONGEST_USUAL_RATE * election))
        first = successes[success] if success < len(successes) else last  # clients may have begun only then
        commits = line.at(last) - line.at(first)
        if last - first >= election / 2 and commits >= FEWEST_COMMITS:
            slowdown = Slowdown(Rate(first, last, commits / (last - first)), slow, fault)
            is_slower = attempts.mean_wait(fault.start, slow_until) >= LONGER * attempts.mean_wait(first, last)
            return slowdown if is_slower and 0 <= slowdown.share <= SLOW else None
    return None
