"""``python -m benchmarks.displays``: how much longer a run takes with a binding or a live plot of ``cluster.when()``.

Five peers at pace ``inf`` have 100 or 1,000 entries, and are idle or commit one command after the other. Each figure
lasts long enough for several updates of the display. The run may take at most 1.25 times as long.

The peers run outside a kernel, with groupkit's Raft or ``textbook.Raft``, which makes eight cases for each kind of
display. The display's creation is not timed. Individual rounds vary so much that the differences between the cases mean
little.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Callable, Sequence
from functools import partial
from itertools import product
from typing import Any, Final

from ipywidgets import Label

from benchmarks import tables
from benchmarks.measure import Case, Meter, Result, clock
from groupkit import Cluster, run, textbook
from groupkit_widgets import LivePlot, bind

MAX_RATIO: Final = 1.25
UNWATCHED: Final = "unwatched"
DISPLAYS: Final[dict[str, Callable[[Cluster], object]]] = {
    UNWATCHED: lambda cluster: None,
    "bind": lambda cluster: bind(Label(), cluster.when(), lambda status: status.leader),
    "LivePlot": lambda cluster: LivePlot(cluster, lambda ax: ax.bar("leader", cluster.status()["a"].committed)),
}


def seconds(display: str, nodes: bool, entries: int, idle: bool, amount: int) -> float:
    """Seconds for ``amount`` virtual seconds if ``idle``, or else for so many commands."""

    async def main() -> float:
        async with Cluster(5, seed=7, node=textbook.Raft if nodes else None) as cluster:
            leader = cluster[await cluster.when().leader_elected()]
            write: Callable[[int], Any] = leader.request if nodes else leader.group.execute
            for number in range(entries):
                await write(number)
            await cluster.when().converged()
            DISPLAYS[display](cluster)
            start = clock()
            if idle:
                await cluster.clock.advance(amount)
            else:
                for number in range(amount):
                    await write(number)
            return clock() - start

    return run(main)


def every_case() -> list[Case]:
    """groupkit's Raft and users' nodes, with short and long logs, idle and writing."""
    return [
        Case(
            f"{'textbook.Raft' if nodes else 'Raft'}, {entries:,} entries, {'idle' if idle else 'writing'}",
            5,
            {display: partial(seconds, display, nodes, entries, idle) for display in DISPLAYS},
        )
        for nodes, entries, idle in product((False, True), (100, 1000), (True, False))
    ]


def line(result: Result) -> str:
    """One line of the table."""
    text = f"{result.case.name:<40}"
    for display in list(DISPLAYS)[1:]:
        ratio = result.ratio(UNWATCHED, display)
        assert ratio is not None
        word = "met" if ratio.median <= MAX_RATIO else "MISSED"
        text += f"{display} {ratio.median:.2f} ({ratio.low:.2f} to {ratio.high:.2f}) {word:<8}"
    return text.rstrip()


class EqualMeter(Meter):
    """Gives all contenders the same work: a command costs more when the log is longer."""

    def __init__(self, rounds: int, target: float) -> None:
        super().__init__(rounds, target)
        self._amounts: dict[str, int] = {}

    def _warm_up(self, case: Case, name: str) -> int:
        if case.name not in self._amounts:
            self._amounts[case.name] = super()._warm_up(case, UNWATCHED)
        return self._amounts[case.name]


def main(words: Sequence[str] | None = None) -> int:
    """Measure and print."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.displays", description="Measure the cost of displays.")
    parser.add_argument("--quick", action="store_true", help="one round: a first impression")
    meter = EqualMeter(1 if parser.parse_args(words).quick else 3, 1.5)
    results: list[Result] = []
    for what, so_far in meter.run(every_case()):
        print(f"benchmarks.displays: {what}", file=sys.stderr, flush=True)
        results = so_far
    print(tables.heading(meter))
    print(f"\n== Time with a display, divided by the time without; at most {MAX_RATIO} ==")
    for result in results:
        print(line(result))
    return 0


if __name__ == "__main__":
    sys.exit(main())
