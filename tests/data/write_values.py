"""Writes a run in file format 11, whose state machine has ``shows``.

    python tests/data/write_values.py tests/data/format-11

The stored file must keep opening, so do not write it again.
"""

import sys
from decimal import Decimal
from pathlib import Path

from groupkit import Cluster, machines, run


class Register(machines.Register):  # It has the name of a built-in machine, so that a replay needs no class.
    shows = ("value",)


async def main() -> None:
    async with Cluster(3, machine=Register, seed=7) as cluster:
        for value in list(range(101)), {"ann": 2}, Decimal("-1.50"):
            await cluster["a"].group.execute(Register.Write(value))
            await cluster.clock.advance(1)
        cluster.kill("c")
        await cluster.clock.advance(1)
        cluster.timeline.save(Path(sys.argv[1]) / "values.jsonl.gz")


if __name__ == "__main__":
    run(main)
