"""``python -m benchmarks.forks``: what ``fork`` and ``replay`` cost, beside the run that they repeat.

Five clients write for 200 virtual seconds, each to its own peer. The forks stand at the end of that past.
"""

from __future__ import annotations

import gc
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from statistics import median
from typing import Any, Final

from groupkit import Cluster, Counter, Timeline, fork, replay, run, sweep

MOST: Final = 1.0
ROUNDS: Final = 5
PAST: Final = 200  # virtual seconds


@contextmanager
def measured(costs: list[float]) -> Iterator[None]:
    """Add the processor time of the block to ``costs``."""
    gc.collect()
    start = time.process_time()
    yield
    costs.append(time.process_time() - start)


async def busy_run() -> Timeline:
    """Each client writes, waits for the commit, and rests for 0.2 seconds."""
    async with Cluster(5, machine=Counter, seed=7) as cluster:
        await cluster.when().leader_elected()

        @cluster.on_each_peer
        async def client(group: Any) -> None:
            while True:
                await group.execute(Counter.Increment(1))
                await cluster.clock.sleep(0.2)

        await cluster.clock.sleep(PAST - cluster.clock.now)
        return cluster.timeline


async def crash_run() -> Timeline:
    """The run of docs/what-if.md: the leader crashes at 6 s while a client writes."""
    async with Cluster(5, machine=Counter, seed=7) as cluster:
        cluster.at(6.0, "kill", "d")
        await cluster.clock.advance(3)
        for _ in range(32):
            cluster["b"].group.execute(Counter.Increment(1))
            await cluster.clock.advance(0.25)
        return cluster.timeline


async def ratios() -> None:
    """Print the medians of the forks and of the replay, divided by that of the run."""
    costs: dict[str, list[float]] = defaultdict(list)
    for _ in range(ROUNDS):
        with measured(costs["run"]):
            timeline = await busy_run()
        for name in ("first fork", "further fork"):
            with measured(costs[name]):
                fork(timeline, timeline.end, seed=1).close()
        with measured(costs["replay"]):
            replay(timeline).close()
    past = median(costs.pop("run"))
    print(f"== divided by the recorded past; for a fork at most {MOST} ==")
    for name, seconds in costs.items():
        cost = median(seconds)
        word = "met" if cost / past <= MOST else "MISSED"
        print(f"{name:<14}{cost:5.2f} s / {past:5.2f} s = {cost / past:.2f} {word if 'fork' in name else ''}")


async def futures() -> None:
    """Print the time of a sweep over 400 futures of a short run."""
    timeline = await crash_run()

    async def future(seed: int, at: float) -> dict[str, object]:
        async with fork(timeline, at, seed=seed) as other:
            await other.clock.advance(11 - at)
            return {"leader": other.leader()}

    costs: list[float] = []
    for _ in range(3):
        with measured(costs):
            sweep(future, {"at": [5.0, 5.999]}, 200, progress=False)
    print(f"400 futures   {median(costs):5.2f} s")


if __name__ == "__main__":
    run(ratios)
    run(futures)
