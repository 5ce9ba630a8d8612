"""Measures the implementations of a case in turn, in many short rounds.

The speed of a shared computer can change by a factor of two, but seldom within a round. A ratio is therefore computed
for each round, and the median of these ratios is steady although the absolute figures are not.

Each implementation runs for about 20 ms per round, and the cases that count commands use a new cluster each time. The
confidence intervals cover only the noise within one run of the benchmark.
"""

from __future__ import annotations

import gc
import math
import statistics
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field

clock = time.perf_counter if sys.platform == "win32" else time.process_time
"""CPU seconds of this process. Nothing here waits, so on an idle computer they equal wall time, and on a busy one they
still measure the work. Windows counts them in steps of 16 ms, so there it is wall time."""

Contender = Callable[[int], float]  # how much to do -> the seconds it took, or the figure itself


@dataclass(frozen=True)
class Case:
    """One line of the table. ``per`` is "second" (more is better) or "unit" (the seconds that one takes: less is
    better); "itself" means that a contender returns the figure (less is better), given ``amount``."""

    name: str
    peers: int
    contenders: dict[str, Contender]
    per: str = "second"
    unit: str = "/s"
    scale: float = 1.0  # the figure is shown in units that are so many times smaller
    amount: int = 20  # how much to do in the first, uncounted round
    step: int = 1  # amounts are multiples of it

    @property
    def more_is_better(self) -> bool:
        """Whether a higher figure is the better one."""
        return self.per == "second"


@dataclass
class Series:
    """The figures of one contender in one case, a figure a round."""

    figures: list[float] = field(default_factory=list)

    @property
    def median(self) -> float:
        """The middle one."""
        return statistics.median(self.figures)

    @property
    def low(self) -> float:
        """The lowest."""
        return min(self.figures)

    @property
    def high(self) -> float:
        """The highest."""
        return max(self.figures)

    @property
    def interval(self) -> tuple[float, float]:
        """The 95 % confidence interval of the median, by the sign test. Of few figures it is their whole range."""
        ordered, count = sorted(self.figures), len(self.figures)
        outside = max(0, math.floor(count / 2 - 0.98 * math.sqrt(count)) - 1)  # on each side
        return ordered[outside], ordered[-1 - outside]


@dataclass
class Result:
    """What was measured in one case: a series for each contender."""

    case: Case
    series: dict[str, Series]

    @property
    def rounds(self) -> int:
        """How many figures each contender has."""
        return min(len(series.figures) for series in self.series.values())

    def ratio(self, mine: str, other: str) -> Series | None:
        """How many times as good as ``other``, round by round: above 1 it is better. None where one is missing."""
        one, two = self.series.get(mine), self.series.get(other)
        if one is None or two is None:
            return None
        pairs = zip(one.figures, two.figures)
        return Series([a / b if self.case.more_is_better else b / a for a, b in pairs])


class Meter:
    """Takes figures of about ``target`` seconds each: at least ``rounds`` rounds, and more for ``seconds`` a case."""

    def __init__(self, rounds: int, target: float, seconds: float = 0.0) -> None:
        self.rounds = rounds
        self.target = target
        self.seconds = seconds
        self.wall = 0.0  # seconds by the wall clock spent on the figures
        self.cpu = 0.0  # and by the clock they are taken with

    def run(self, cases: Sequence[Case]) -> Iterator[tuple[str, list[Result]]]:
        """Measure. After each case yields which it was, and the results so far."""
        results = []
        for case in cases:
            results.append(self._measure(case))
            yield f"{case.name}, {case.peers} peers: {results[-1].rounds} rounds", results

    def _measure(self, case: Case) -> Result:
        amounts = {name: self._warm_up(case, name) for name in case.contenders}
        result = Result(case, {name: Series() for name in case.contenders})
        order = list(case.contenders)
        end = clock() + (0.0 if case.per == "itself" else self.seconds)
        gc.collect()
        gc.freeze()  # or the collection before each figure would take longer than the figure
        try:
            while result.rounds < self.rounds or clock() < end:
                for name in order:
                    result.series[name].figures.append(self._figure(case, name, amounts[name]))
                order.reverse()  # none is always the first
        finally:
            gc.unfreeze()
        return result

    def _warm_up(self, case: Case, name: str) -> int:
        """Find how much work takes the time that a figure should take. The first try also fills caches."""
        amount = case.amount
        for _ in range(0 if case.per == "itself" else 2):
            taken = max(case.contenders[name](amount), 1e-6)
            steps = round(amount * self.target / taken / case.step)
            amount = max(case.step * max(steps, 1), case.amount)
        return amount

    def _figure(self, case: Case, name: str, amount: int) -> float:
        gc.collect()
        wall, cpu = time.perf_counter(), clock()
        value = case.contenders[name](amount)
        if case.per != "itself":
            self.wall += time.perf_counter() - wall
            self.cpu += clock() - cpu
            value = amount / value if case.more_is_better else value / amount
        return value * case.scale
