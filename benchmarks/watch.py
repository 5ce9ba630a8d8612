"""``python -m benchmarks.watch``: the share of a run's time that checking the safety properties takes.

Each workload runs with and without the checks, in turn, in one process. No public option turns them off, so a subclass
of ``Cluster`` does. The share may be at most a quarter.

Pass ``--bare`` to measure the workloads with ``record=False``.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Sequence
from functools import partial
from typing import Any, Final
from unittest.mock import patch

from benchmarks import cases, tables
from benchmarks.__main__ import FULL, QUICK
from benchmarks.measure import Case, Meter, Result, Series
from groupkit import Cluster
from groupkit.cluster.protocols.raft import RaftProtocol

WATCHED: Final = "watched"
UNWATCHED: Final = "unwatched"
MAX_SHARE: Final = 0.25
SIZES: Final = (3, 5, 50)
PEERS: Final = {cases.ONE: SIZES, cases.HUNDRED: SIZES, cases.THOUSAND: SIZES, cases.IDLE: (5,), cases.TRIAL: (5,)}


class Unwatched(Cluster):
    """A cluster without checks of the safety properties."""

    def __init__(self, *arguments: Any, **options: Any) -> None:
        with patch.object(RaftProtocol, "safety_checker_of", return_value=None):
            super().__init__(*arguments, **options)


def every_case(record: bool) -> list[Case]:
    """The workloads of the other benchmarks in which the cluster does something."""
    return [_watched(case, record) for case in cases.every_case() if case.peers in PEERS.get(case.name, ())]


def _watched(case: Case, record: bool) -> Case:
    run = case.contenders[cases.RECORDED if record else cases.BARE]
    contenders = {WATCHED: run, UNWATCHED: partial(run, make=Unwatched)}
    return Case(f"{case.name}, {case.peers}", case.peers, contenders, amount=case.amount, step=case.step)


def shares(result: Result) -> Series:
    """The share of the checks in the time of each round."""
    ratio = result.ratio(WATCHED, UNWATCHED)
    assert ratio is not None
    return Series([1.0 - quick for quick in ratio.figures])


def line(result: Result) -> str:
    """One line of the table."""
    share = shares(result)
    word = "met" if share.median <= MAX_SHARE else "MISSED"
    low, high = share.interval
    return f"{result.case.name:<22}{share.median:7.1%}   ({low:.1%} to {high:.1%})   {word}"


def main(words: Sequence[str] | None = None) -> int:
    """Measure and print."""
    parser = argparse.ArgumentParser(
        prog="python -m benchmarks.watch", description="Measure the cost of the safety checks."
    )
    parser.add_argument("--quick", action="store_true", help="fewer rounds: a first impression")
    parser.add_argument("--bare", action="store_true", help="with record=False")
    given = parser.parse_args(words)
    meter = Meter(*(QUICK if given.quick else FULL))
    results: list[Result] = []
    for what, so_far in meter.run(every_case(not given.bare)):
        print(f"benchmarks.watch: {what}", file=sys.stderr, flush=True)
        results = so_far
    print(tables.heading(meter))
    print(f"\n== Share of the checks, {'record=False' if given.bare else 'recorded'}; at most {MAX_SHARE:.0%} ==")
    for result in results:
        print(line(result))
    return 0


if __name__ == "__main__":
    sys.exit(main())
