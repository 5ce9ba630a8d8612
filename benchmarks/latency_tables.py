"""``python -m benchmarks.latency_tables``: how long ``Cluster`` takes to refuse a long table of latencies.

The table has one row per link, with the columns from, to and seconds, so it is refused with the advice to pivot it. It
is read from CSV text, once with a default index and once with its first column as the index, because different code
examines the two. The cluster has three places, which are among the table's sites.

Each result is the processor time of one call to ``Cluster``, without the time to read the text. The target is less than
10 s for 70,000 rows. The shorter table shows whether the time grows linearly.
"""

from __future__ import annotations

import math
import time
from io import StringIO
from itertools import islice, permutations
from typing import Final

import pandas as pd

from groupkit import Cluster, run

PLACES: Final = {"east": ["a"], "west": ["b"], "north": ["c"]}
ROW_COUNTS: Final = (7_000, 70_000)


def seconds_to_refuse(rows: int, index_col: int | None) -> float:
    """Returns the processor time that it takes to refuse a table with this many links."""
    sites = [*PLACES, *(f"site {number}" for number in range(math.isqrt(rows)))]
    lines = [f"{a},{b},0.05" for a, b in islice(permutations(sites, 2), rows)]
    frame = pd.read_csv(StringIO("\n".join(["from,to,seconds", *lines])), index_col=index_col)
    return run(_refusal_time, frame)


async def _refusal_time(frame: pd.DataFrame) -> float:
    start = time.process_time()
    try:
        Cluster(3, places=PLACES, latency=frame).close()
    except ValueError as error:
        if "pivot" not in "".join(getattr(error, "__notes__", ())):
            raise
        return time.process_time() - start
    raise AssertionError("the table was accepted")


def main() -> None:
    """Prints the time for each length of the table, and each way to read it."""
    print("== refusing a table with one row per link; 70,000 rows in less than 10 s ==")
    for rows in ROW_COUNTS:
        for index_col in (None, 0):
            print(f"{seconds_to_refuse(rows, index_col):6.2f} s  {rows:,} rows, index_col={index_col}")


if __name__ == "__main__":
    main()
