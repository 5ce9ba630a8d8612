"""``python -m benchmarks.recent``: what the last 30 seconds of a run cost after an hour, beside after a minute.

Five peers commit five commands a second. As for a live plot, the run goes on for a second between two pictures.

The results are medians of 15 calls. The first call of ``last`` has to read the whole run once.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from statistics import median
from typing import Final

from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.figure import Figure

from groupkit import Cluster, Counter, Timeline, run

MAX_RATIO: Final = 1.5
ROUNDS: Final = 15


def picture(timeline: Timeline) -> None:
    """Draw the figure of a run."""
    figure = Figure(figsize=(8, 3.5))
    timeline.plot(ax=figure)
    FigureCanvasAgg(figure).draw()  # type: ignore[no-untyped-call]


USES: Final[dict[str, Callable[[Timeline], object]]] = {
    "committed()": Timeline.committed,
    "leadership()": Timeline.leadership,
    "messages()": Timeline.messages,
    "plot()": picture,
}


async def write(cluster: Cluster, seconds: int) -> None:
    """Let the group commit for about so many virtual seconds."""
    for _ in range(5 * seconds):
        await cluster["a"].group.execute(Counter.Increment(1))
        await cluster.clock.advance(0.17)


async def main() -> None:
    """Measure both runs in turns, and print the medians."""
    async with Cluster(5, machine=Counter, seed=7) as minute, Cluster(5, machine=Counter, seed=7) as hour:
        await write(minute, 60)
        await write(hour, 3600)
        print(f"== last(30) after an hour, divided by after a minute; at most {MAX_RATIO} ==")
        for name, use in USES.items():
            costs: dict[Cluster, list[float]] = {minute: [], hour: []}
            for cluster in [minute, hour] * ROUNDS:
                await write(cluster, 1)
                start = time.process_time()
                use(cluster.timeline.last(30))
                costs[cluster].append(time.process_time() - start)
            short, long = median(costs[minute]), median(costs[hour])
            word = "met" if long / short <= MAX_RATIO else "MISSED"
            print(f"{name:<14}{1000 * long:6.1f} ms / {1000 * short:6.1f} ms = {long / short:.2f} {word}")


if __name__ == "__main__":
    run(main)
