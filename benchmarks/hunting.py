"""``python -m benchmarks.hunting``: how soon ``hunt`` finds the bugs of ``known_mistakes``, beside a plain loop.

The loop runs an ordinary storm, a deep storm and races for each seed, and adds ``retries`` and ``down`` to every third
seed. Both get the same arguments, and neither shrinks. Times are processor times, and so is the budget.

The schedule of ``hunt`` was chosen on every other bug, so by default only the remaining bugs are run. ``--correct``
hunts in correct protocols instead, where any failure is a false alarm.
"""

from __future__ import annotations

import argparse
from itertools import count
from time import process_time
from typing import Any
from unittest import mock

from benchmarks.known_mistakes.__main__ import RIGHT, WRONG, arguments_for, show
from benchmarks.known_mistakes.client_tables import Sessions
from benchmarks.known_mistakes.leases import Leases
from benchmarks.known_mistakes.multi_paxos import MultiPaxos
from benchmarks.known_mistakes.raft import Raft
from benchmarks.known_mistakes.viewstamped import Viewstamped
from groupkit import Hunt, Storm, hunt, storm


def promises(node: type) -> dict[str, Any]:
    """Returns those of ``retries`` and ``down`` that the correct protocol is known to handle."""
    if issubclass(node, Sessions | Viewstamped | MultiPaxos):
        return {"retries": True, "down": 1}
    return {"down": 1} if issubclass(node, Raft) and not issubclass(node, Leases) else {}


def with_hunt(node: type, budget: float) -> Storm | Hunt:
    """Returns the result of a hunt, whose budget other programs cannot use up."""
    with mock.patch("groupkit.experiments.storm.hunt.monotonic", process_time):
        return hunt(budget=budget, shrink=False, **arguments_for(node), **promises(node))


def with_loop(node: type, budget: float) -> Storm:
    """Returns the first storm of the loop that does not pass, or else its last one."""
    end = process_time() + budget
    for seed in count():
        more = promises(node) if seed % 3 == 2 else {}
        for kind in (more, {"deep": True, **more}, {"races": True}):
            result = storm(seed, shrink=False, **arguments_for(node), **kind)
            if not (result or result.unknown) or process_time() >= end:
                return result
    raise AssertionError("count() has no end")


def compare(nodes: list[type], budget: float) -> None:
    """Prints the time to the first failure for each bug. In the totals, a bug that was missed counts as the budget."""
    show("bug", "loop", "hunt")
    totals = dict.fromkeys([with_loop, with_hunt], 0.0)
    for node in nodes:
        cells = []
        for search in totals:
            begun = process_time()
            result = search(node, budget)
            seconds = process_time() - begun
            totals[search] += min(seconds, budget)
            cells.append("not found" if result or result.unknown else f"{seconds:.1f} s")
        show(f"`{node.__name__}`", *cells)
    show("total", *[f"{seconds:.0f} s" for seconds in totals.values()])


def main() -> None:
    """Prints the table."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.hunting")
    parser.add_argument("--budget", type=float, default=20, help="the seconds for each search (default: 20)")
    parser.add_argument("--tuned", action="store_true", help="run the bugs on which the schedule was chosen")
    parser.add_argument("--correct", nargs="+", metavar="CLASS", choices=[node.__name__ for node in RIGHT])
    given = parser.parse_args()

    storm(0, node=Raft, seconds=1, invariants=[])  # so that no measurement includes imports
    if not given.correct:
        compare(WRONG[::2] if given.tuned else WRONG[1::2], given.budget)
    for node in RIGHT:
        if node.__name__ in (given.correct or ()):
            print(f"{node.__name__}: {with_hunt(node, given.budget)}\n", flush=True)


if __name__ == "__main__":
    main()
