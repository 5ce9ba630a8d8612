"""``python -m benchmarks.failovers``: what a deep storm's run with two failovers in a row finds, and what it costs.

That run is the last one of its storm, and does not affect the earlier runs. A single storm therefore gives both
results: without the run, the storm would have failed only if an earlier run failed, and would have been shorter by the
run's CPU time. The times are summed over all storms that pass, including those whose seed has a different extra run.
"""

from __future__ import annotations

import argparse
import time
from typing import Any, NamedTuple
from unittest.mock import patch

from benchmarks.known_mistakes.__main__ import RIGHT, WRONG, show, storm_over
from groupkit import Storm
from groupkit.experiments.storm import node_storm
from groupkit.experiments.storm.deep.failover_tactics import FailoverRun
from groupkit.experiments.storm.plan import NodePlan
from groupkit.experiments.storm.play import play


class Measurement(NamedTuple):
    """The verdict and the CPU time of one deep storm, with and without its run with two failovers."""

    passes: bool
    passes_without: bool
    seconds: float
    seconds_without: float


def measure(node: type, seed: int) -> Measurement:
    """Runs one deep storm."""
    failover_seconds: list[float] = []

    def timed_play(plan: NodePlan, *until: Any) -> Storm:
        began = time.process_time()
        result = play(plan, *until)
        if plan.director is not None and plan.director.run_class is FailoverRun:
            failover_seconds.append(time.process_time() - began)
        return result

    with patch.object(node_storm, "play", timed_play):
        began = time.process_time()
        passes = bool(storm_over(node, seed, deep=True))
        seconds = time.process_time() - began
    return Measurement(passes, passes or bool(failover_seconds), seconds, seconds - sum(failover_seconds))


def summary(storms: list[Measurement]) -> tuple[int, int, str]:
    """Returns the failures without and with the run, and how much longer the run makes the storms that pass."""
    passed = [storm for storm in storms if storm.passes]
    seconds, seconds_without = sum(storm.seconds for storm in passed), sum(storm.seconds_without for storm in passed)
    longer = f"{100 * (seconds / seconds_without - 1):.0f} %" if passed else "-"
    return sum(not storm.passes_without for storm in storms), len(storms) - len(passed), longer


def main() -> None:
    """Prints a row for each class."""
    by_name = {node.__name__: node for node in (*RIGHT, *WRONG)}
    parser = argparse.ArgumentParser(prog="python -m benchmarks.failovers")
    parser.add_argument("classes", nargs="*", help="from benchmarks/known_mistakes (default: the correct protocols)")
    parser.add_argument("--seeds", type=int, default=100, help="how many (default: 100)")
    given = parser.parse_args()
    if unknown := [name for name in given.classes if name not in by_name]:
        parser.error(f"there is no class {unknown[0]!r}; the classes are {', '.join(by_name)}")

    show("class", "failures without the run", "failures with it", "a passing storm takes longer by")
    for node in [by_name[name] for name in given.classes] or RIGHT:
        show(f"`{node.__name__}`", *summary([measure(node, seed) for seed in range(given.seeds)]))


if __name__ == "__main__":
    main()
