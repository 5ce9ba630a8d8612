"""Makes the bands of outages and waits, with the facts that their labels need. ``bands.py`` keeps the old ones.

- A *standstill* is the part of a wait in which the group works but commits nothing, since no other client writes.
- A *stall* is an outage together with the standstill after it: no write gets through from its start to its end.

The facts of a band depend only on the outages, waits, faults and commits that overlap it.
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from dataclasses import replace
from itertools import accumulate
from operator import attrgetter
from typing import Final, NamedTuple

from groupkit.timeline.analysis.outages import Outage, attempts_of
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.analysis.steps import Steps
from groupkit.timeline.content.band import Band
from groupkit.timeline.content.bars.bar import DISCARD, DOWN, DURATION, FAULT, LEADS, MARK, OUTAGE, STUCK, StartAndEnd
from groupkit.timeline.content.bars.harm import (
    NOTABLE_STAY,
    GradedWait,
    client_word,
    graded_waits,
    is_on_smaller_side,
    next_peer,
    stuck_peers,
)
from groupkit.timeline.content.bars.run_bars import bars_between
from groupkit.timeline.protocols import attributes_of
from groupkit.timeline.recording import Recording

RIVALS: Final = "two sides merged, which needs a new election"  # ``outages()`` keeps its released text.
LEAST_STANDSTILL: Final = 0.4  # Of the time in which the group works during a wait. It must be more than a third.
LATEST_START: Final = 0.2  # Of the outage of a stall. A client may be between two calls when that begins.


class Bands(NamedTuple):
    """The bands of some time, each list by their start."""

    outages: list[Band]
    marked: list[Band]  # The waits of this grade, unless that of another client covers them.
    lingering: list[Band]  # The same for this grade, but only those that are over.

    def in_chart(self) -> list[Band]:
        """Returns the bands that every chart shows, by their start."""
        return sorted([*self.outages, *self.marked], key=attrgetter("start"))


def bands_from(run: Recording, outages: Sequence[Outage], waits: Sequence[Outage]) -> Bands:
    """Returns the bands of these outages of the group and of clients. No other outage or wait may overlap them."""
    if not outages and not waits:
        return Bands([], [], [])

    graded = graded_waits(run, waits)
    marked = _uncovered([one for one in graded if one.grade == "marked"])
    lingering = _uncovered_lingering([one for one in graded if one.grade == "lingering"], marked)
    facts = _WaitFacts(run, [*marked, *lingering])
    bands = Bands([], list(map(facts.band_of, marked)), list(map(facts.band_of, lingering)))

    harmful = [outage_band(outage) for outage in outages if not outage.is_harmless]
    stalls = _stalls(run, harmful, [*bands.marked, *bands.lingering])
    for number, band in enumerate(harmful):
        bands.outages.append(replace(band, stall=stalls[number]) if number in stalls else band)
    return bands


def outage_band(outage: Outage) -> Band:
    """Returns the band of an outage of the group, without its ``stall``."""
    began_earlier = outage.reason == "earlier"
    return Band(
        outage.start,
        outage.end,
        outage.open,
        OUTAGE,
        why=RIVALS if outage.reason == "rivals" else outage.why,
        labels=[f"outage at least {DURATION}" if began_earlier else f"outage {DURATION}"],
        splits=outage.splits,
        began_earlier=began_earlier,
        reason=outage.reason,
        ending=outage.ending,
        next_leader=outage.next_leader,
        terms_without_winner=outage.terms_without_winner,
    )


# Waits


def _uncovered(waits: Sequence[GradedWait]) -> list[GradedWait]:
    """Leaves out each wait that lies within that of another client, unless only one of the two is over."""
    kept: list[GradedWait] = []
    for graded in waits:
        wait = graded.wait
        is_covered = kept and wait.end <= kept[-1].wait.end and wait.open == kept[-1].wait.open
        if not is_covered:
            kept.append(graded)
    return kept


def _uncovered_lingering(waits: Sequence[GradedWait], marked: Sequence[GradedWait]) -> list[GradedWait]:
    """Returns the waits that are over, each with only those parts in which no marked wait is shown anyway."""
    starts = [one.wait.start for one in marked]
    reached = [-math.inf, *accumulate((one.wait.end for one in marked), max)]  # By the first n marked waits.

    kept = []
    for wait, grade in waits:
        parts = [(start, end) for start, end in wait.parts if reached[bisect_left(starts, end)] <= start]
        if parts and not wait.open:
            kept.append(GradedWait(wait._replace(parts=parts), grade))
    return _uncovered(kept)


class _WaitFacts:
    """Makes the bands of some waits. It looks up the commits, faults and leaders of their time only once."""

    def __init__(self, run: Recording, waits: Sequence[GradedWait]) -> None:
        self._commits = _commits_of(run)

        since = min((one.wait.start for one in waits), default=run.end)
        bars = bars_between(run, since, run.end, DOWN, FAULT, MARK, LEADS)
        over = [bar for bar in bars if bar.style != LEADS and bar.subject != DISCARD and not bar.lasts]
        self._repairs = sorted(bar.end for bar in over)  # And events such as a change of the voters.
        self._leaderships: dict[str, list[StartAndEnd]] = {}  # By the leader, in order of time.
        for bar in bars:
            if bar.style == LEADS:
                self._leaderships.setdefault(bar.leader, []).append((bar.start, bar.end))

    def band_of(self, graded: GradedWait) -> Band:
        wait = graded.wait
        noun = "client" if wait.client else "call"
        word = client_word(wait)
        length = f"at least {DURATION}" if wait.is_partial else DURATION
        moved_to = "" if self._ends_with_repair(wait) else next_peer(wait)
        return Band(
            wait.start,
            wait.end,
            wait.open,
            STUCK,
            why=wait.why,
            labels=[f"{noun} {word} {length}", f"{noun} {word}"],
            splits=wait.splits,
            began_earlier=wait.is_partial,
            noun=noun,
            word=word,
            is_failing=not wait.waits,
            grade=graded.grade,
            parts=wait.parts,
            standstill=self._standstill(wait),
            peers=stuck_peers(wait),
            is_on_smaller_side=is_on_smaller_side(wait),
            next_peer=moved_to,
            finds_leader=self._leads_until(moved_to, wait.end),
        )

    def _ends_with_repair(self, wait: Outage) -> bool:
        """Whether a fault has ended in the second half of a wait. That may have ended the wait, and not a move."""
        middle = (wait.start + wait.end) / 2
        return bisect_right(self._repairs, middle) < bisect_right(self._repairs, wait.end)

    def _leads_until(self, peer: str, time: float) -> bool:
        periods = self._leaderships.get(peer, [])
        begun = bisect_left(periods, (time,))
        return begun > 0 and time <= periods[begun - 1][1]

    def _standstill(self, wait: Outage) -> StartAndEnd | None:
        if self._commits is None:
            return None

        # A standstill fills over a third of its part, so it has one of two times. The other commits are not read.
        levels = []
        for start, end in wait.parts:
            for third in (1, 2):
                since, until = _level_around(self._commits, start + third * (end - start) / 3)
                levels.append((max(since, start), min(until, end)))

        start, end = max(levels, key=_length)
        if end - start < LEAST_STANDSTILL * sum(map(_length, wait.parts)):
            return None
        if wait.open and end == wait.end:
            return start, math.inf
        return start, end


def _commits_of(run: Recording) -> Steps | None:
    """Returns the committed index of the group over time, if the protocol has one."""
    if "committed" not in attributes_of(run.recorder):
        return None
    return present_of(run.recorder).group


def _level_around(line: Steps, time: float) -> StartAndEnd:
    """Returns from when to when a line has the value that it has at ``time``."""
    later = bisect_right(line.times, time)
    since = line.times[later - 1] if later else -math.inf
    until = line.times[later] if later < len(line.times) else math.inf
    return since, until


def _length(period: StartAndEnd) -> float:
    start, end = period
    return end - start


# Stalls


def _stalls(run: Recording, outages: Sequence[Band], waits: Sequence[Band]) -> dict[int, StartAndEnd]:
    """Returns the stalls, each by the position of its outage."""
    starts = [outage.start for outage in outages]
    ends = [outage.end for outage in outages]
    stalls: dict[int, StartAndEnd] = {}
    for wait in waits:
        overlapping = range(bisect_right(ends, wait.start), bisect_left(starts, wait.end))
        if len(overlapping) == 1 and _is_stall(run, outages[overlapping.start], wait):
            start = min(wait.start, starts[overlapping.start])
            stalls.setdefault(overlapping.start, (start, math.inf if wait.open else wait.end))
    return stalls


def _is_stall(run: Recording, outage: Band, wait: Band) -> bool:
    """Whether a wait begins with an outage and outlasts it, and no write gets through in either."""
    commits = _commits_of(run)
    if wait.standstill is None or commits is None or wait.began_earlier or outage.open:
        return False
    if abs(wait.start - outage.start) >= LATEST_START * outage.duration:
        return False

    # A new leader first commits an empty entry, and the last write takes a moment to be answered.
    still_from, still_until = wait.standstill
    moment = NOTABLE_STAY * wait.duration
    if not outage.end <= still_from < outage.end + moment or still_until < wait.end - moment:
        return False

    # A user's protocol may commit in an outage.
    _, level_until = _level_around(commits, max(wait.start, outage.start) + LATEST_START * outage.duration)
    start = min(wait.start, outage.start)
    return level_until >= outage.end and not attempts_of(run).has_served(start, still_until)
