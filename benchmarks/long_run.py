"""``python -m benchmarks.long_run [MINUTES]``: what people wait for after a long run, divided by the run itself.

Five peers have a client that writes every 0.2 virtual seconds, and the leader crashes four times. The run is played
again before each call. So the call gains nothing from an earlier one, and both meet the same load on the computer.

The results are medians of several rounds. Forking a run that was loaded from a file takes longer than the fork that is
measured here.
"""

from __future__ import annotations

import gc
import sys
from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from benchmarks.measure import Series, clock
from benchmarks.tables import grid, spread
from groupkit import Cluster, Counter, Timeline, fork, replay, run

MINUTES: Final = 60.0  # of virtual time
ROUNDS: Final = 5
CRASHES: Final = 4
GOALS: Final = {"first fork": 1.5, "replay": 1.5, "to_html": 0.5, "save": 1.0, "load": 1.0}


async def played(minutes: float) -> tuple[Timeline, float]:
    """Returns the run, and the processor seconds that it took."""
    part = 60 * minutes / (CRASHES + 1)
    gc.collect()
    start = clock()
    async with Cluster(5, machine=Counter, seed=7) as cluster:
        cluster.client(every=0.2)
        for _ in range(CRASHES):
            await cluster.clock.advance(part - 1)
            leader = await cluster.when().leader_elected()
            cluster.kill(leader)
            await cluster.clock.advance(1)
            cluster.restart(leader)
        await cluster.clock.advance(part)
    return cluster.timeline, clock() - start


def calls(folder: Path) -> dict[str, Callable[[Timeline], object]]:
    """Returns what is measured, by name. "load" reads the file of "save"."""
    file = folder / "run.jsonl.gz"
    return {
        "first fork": lambda timeline: fork(timeline, timeline.end - 1, seed=1).close(),
        "replay": lambda timeline: replay(timeline).close(),
        "to_html": lambda timeline: timeline.to_html(folder / "run.html"),
        "save": lambda timeline: timeline.save(file),
        "load": lambda timeline: Timeline.load(file),
    }


async def table(minutes: float = MINUTES, rounds: int = ROUNDS) -> str:
    """Returns the time of each call, divided by that of the run just before it."""
    runs, ratios = Series(), {name: Series() for name in GOALS}
    with TemporaryDirectory() as folder:
        for _ in range(rounds):
            for name, call in calls(Path(folder)).items():
                timeline, seconds = await played(minutes)
                runs.figures.append(seconds)
                gc.collect()
                start = clock()
                call(timeline)
                ratios[name].figures.append((clock() - start) / seconds)
                del timeline
    rows = [
        [name, spread(ratios[name]), f"{goal}", "met" if ratios[name].median <= goal else "MISSED"]
        for name, goal in GOALS.items()
    ]
    heading = f"{minutes:g} virtual minutes took {spread(runs, ' s')}; median of {rounds} rounds."
    return f"{heading}\n\n{grid(['', '÷ the run', 'goal', ''], rows)}"


if __name__ == "__main__":
    print(run(table, float(sys.argv[1]) if sys.argv[1:] else MINUTES))
