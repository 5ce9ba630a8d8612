"""``python -m benchmarks.explain``: the cost of ``explain()`` after an hour of random faults, compared with ``plot()``.

Five peers run with ``client(every=0.2)``. Both methods cache what they have read, so each first call gets a fresh copy
of the recording. The figure is not rendered. The results are medians of five rounds, in processor time. The time of a
further card is the mean of 20 cards.
"""

from __future__ import annotations

import gc
import time
from collections.abc import Callable
from statistics import median
from typing import Final

import matplotlib as mpl
import matplotlib.pyplot as plt

from groupkit import Cluster, Counter, Timeline, run

ROUNDS: Final = 5
OTHER_OUTAGES: Final = 20
GOALS: Final = {"the first explain()": 1.0, "a card for another outage": 0.1}  # as shares of the time of plot()


async def record(seconds: float) -> Timeline:
    """Returns a run of five peers with one client and random faults."""
    async with Cluster(5, machine=Counter, seed=7) as cluster:
        cluster.client(every=0.2)
        cluster.random_faults(seed=7)
        await cluster.clock.advance(seconds)
    return cluster.timeline


def cost(call: Callable[..., object], *arguments: object) -> float:
    """Returns the processor time of a call, in seconds."""
    start = time.process_time()
    call(*arguments)
    return time.process_time() - start


def measure(timeline: Timeline) -> tuple[float, float, float]:
    """Returns the time of the first plot, the first explanation, and a further explanation on average."""
    plotted, explained = timeline.until(timeline.end), timeline.until(timeline.end)
    gc.collect()
    plot = cost(plotted.plot)
    plt.close("all")
    gc.collect()
    first = cost(explained.explain)
    outages = explained.outages()
    rows = list(outages.sample(min(OTHER_OUTAGES, len(outages)), random_state=0).itertuples())
    return plot, first, sum(cost(explained.explain, row) for row in rows) / len(rows)


def main() -> None:
    """Prints the median ratios."""
    mpl.use("agg")
    measure(run(lambda: record(120)))  # This loads the modules and fonts.
    timeline = run(lambda: record(3600))
    plots, *explanations = zip(*(measure(timeline) for _ in range(ROUNDS)))
    print(f"== {len(timeline.outages())} outages; plot() takes {median(plots):.2f} s ==")
    for (name, goal), times in zip(GOALS.items(), explanations):
        ratios = [seconds / plot for seconds, plot in zip(times, plots)]
        verdict = "met" if median(ratios) <= goal else "MISSED"
        spread = f"{min(ratios):.3f} to {max(ratios):.3f}"
        print(f"{name:<27}{median(times):.3f} s, {median(ratios):.3f} of plot() ({spread}); at most {goal}: {verdict}")


if __name__ == "__main__":
    main()
