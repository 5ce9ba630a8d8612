"""``python -m benchmarks.situations``: the processor time of the questions about given logs, beside their goals.

The benchmark calls ``past()`` on each set of logs, and ``overwrite()`` on each entry. The time includes replaying the
events that were found.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Sequence
from functools import partial
from random import Random
from statistics import median
from typing import Final

from groupkit import Situation
from groupkit.situation import Answer

FIGURE_7: Final = """
    top: 1 1 1 4 4 5 5 6 6 6
    a:   1 1 1 4 4 5 5 6 6
    b:   1 1 1 4
    c:   1 1 1 4 4 5 5 6 6 6 6
    d:   1 1 1 4 4 5 5 6 6 6 7 7
    e:   1 1 1 4 4 4 4
    f:   1 1 1 2 2 2 3 3 3 3 3
"""


def invented(seed: int) -> Situation:
    """Five logs of up to eight terms that match each other. Not all of them can arise."""
    random = Random(seed)
    logs: list[tuple[int, ...]] = [()]
    for term in sorted(random.sample(range(1, 9), 6)):
        before = random.choice(logs)
        logs += [(*before, term), (*before, term, term)]
    return Situation(random.choices(logs[3:], k=5))


def line(name: str, situations: Sequence[Situation], goal: float) -> str:
    """Asks for the past of each situation, and whether each of its entries can be overwritten."""
    costs, verdicts = [], Counter[str]()
    for given in situations:
        entries = sorted({entry for log in given.logs.values() for entry in enumerate(log or (), 1)})
        questions: list[Callable[[], Answer]] = [given.past]
        questions += [partial(given.overwrite, *entry) for entry in entries]
        for ask in questions:
            start = time.process_time()
            verdicts[ask().verdict] += 1
            costs.append(time.process_time() - start)
    word = "met" if max(costs) <= goal and not verdicts["gave up"] else "MISSED"
    return (
        f"{name:<12}median {median(costs):.3f} s, longest {max(costs):.2f} s, goal {goal:g} s: {word} {dict(verdicts)}"
    )


if __name__ == "__main__":
    print(line("five peers", [make(seed) for seed in range(100) for make in (Situation.random, invented)], 2))
    print(line("figure 7", [Situation(FIGURE_7), Situation(FIGURE_7, term=8, leader="top")], 10))
