"""Measures what a state machine's ``shows`` costs, as a ratio to the same run without it.

    python -m benchmarks.shows

Each write is awaited, and changes the shown value. This is the worst case, because values are recorded once per batch.

Three peers commit 2,000 writes. The results are medians of 21 rounds, in processor time.
"""

from __future__ import annotations

import gc
import time
from statistics import median

from groupkit import Cluster, Context, StateMachine, run

WRITES = 2000
ROUNDS = 21


class Ledger(StateMachine):
    """Has a number, a small dict and a growing dict, and shows none of them."""

    def __init__(self) -> None:
        self.total = 0
        self.small = dict.fromkeys(range(3), 0)
        self.growing: dict[int, int] = {}

    def apply(self, command: int, ctx: Context) -> None:
        self.total += 1
        self.small[command % 3] += 1
        self.growing[command] = 1


async def seconds_of(machine: type[StateMachine]) -> float:
    """Returns the processor time of the writes to three peers."""
    async with Cluster(3, machine=machine, seed=7) as cluster:
        group = cluster[await cluster["a"].group.when().leader_elected()].group
        gc.collect()
        start = time.process_time()
        for number in range(WRITES):
            await group.execute(number)
        return time.process_time() - start


def main() -> None:
    """Prints the median ratio for each kind of value."""
    for name, text in {"total": "a number (goal: 1.15)", "small": "a small dict", "growing": "a growing dict"}.items():
        showing = type("Ledger", (Ledger,), {"shows": (name,)})
        ratios = [run(seconds_of, showing) / run(seconds_of, Ledger) for _ in range(ROUNDS)]
        print(f"{median(ratios):.2f}  {text}")


if __name__ == "__main__":
    main()
