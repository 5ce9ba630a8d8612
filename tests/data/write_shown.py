"""Writes a run whose nodes list ``log`` and ``committed`` in ``shows``. Run it with 2.3.0.

python tests/data/write_shown.py tests/data/shown-2.3.0
"""

import sys
from pathlib import Path

from groupkit import Cluster, run
from groupkit.textbook import Raft


class ShownRaft(Raft):
    shows = ("log", "committed")


async def scenario() -> Cluster:
    cluster = Cluster(3, node=ShownRaft, seed=1)
    leader = await cluster.when().leader_elected()
    for value in range(3):
        await cluster[leader].request(value)
    cluster.kill(leader)
    cluster.restart(leader)
    await cluster.clock.advance(1)
    return cluster


async def main() -> None:
    (await scenario()).timeline.save(Path(sys.argv[1]) / "run.jsonl.gz")


if __name__ == "__main__":
    run(main)
