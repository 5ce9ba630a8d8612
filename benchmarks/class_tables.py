"""``python -m benchmarks.class_tables``: what a 40 MB table in a state machine's class body adds to each cell.

After each cell, groupkit checks whether commands have changed a container in the class body. The table is inside a dict
with one item, so the length of that dict does not reveal its size.

The check runs outside a kernel, for six kinds of table. The results are medians of 21 checks, in processor time.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from statistics import median
from types import SimpleNamespace
from typing import Any, Final

import numpy as np
import pandas as pd

from groupkit import Cluster, NoOp, run
from groupkit.cluster.network import run_of
from groupkit.cluster.notebook.class_state import ClassState

BYTES: Final = 40_000_000
ROUNDS: Final = 21
TABLES: Final[dict[str, Callable[[int], Any]]] = {  # Each function returns a table of about this many bytes.
    "a DataFrame of numbers": lambda size: pd.DataFrame({"price": np.ones(size // 8)}),
    "a DataFrame of long strings": lambda size: pd.DataFrame({"text": _strings(size)}, dtype=object),
    "a view of an array": lambda size: np.ones((2, size // 16)).T,
    "a list": lambda size: [0] * (size // 8),
    "an object with a list": lambda size: SimpleNamespace(rows=[0] * (size // 8)),
    "a function with a list": lambda size: _reader([0] * (size // 8)),
}


def _strings(size: int) -> list[str]:
    return [letter * (size // 10) for letter in "abcdefghij"]


def _reader(rows: list[int]) -> Callable[[int], int]:
    return lambda index: rows[index]


async def seconds_per_cell(table: Any) -> float:
    """Returns the median processor time of the check that follows each cell."""
    machine = type("Shop", (NoOp,), {"tables": {"prices": table}})
    async with Cluster(3, machine=machine, seed=7) as cluster:
        state, times = ClassState(machine()), []
        for _ in range(ROUNDS):
            await cluster["a"].group.execute(1)
            start = time.process_time()
            state.check(run_of(cluster))
            times.append(time.process_time() - start)
    return median(times)


def main() -> None:
    """Prints the time for each kind of table, and for a container that is small enough to be hashed."""
    print("== added to each cell; at most 10 ms ==")
    for name, make in TABLES.items():
        print(f"{run(seconds_per_cell, make(BYTES)) * 1000:6.2f} ms  {name}")
    small = [SimpleNamespace(price=price) for price in range(90)]
    print(f"{run(seconds_per_cell, small) * 1000:6.2f} ms  for comparison, 90 small objects, which are hashed")


if __name__ == "__main__":
    main()
