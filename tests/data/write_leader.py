"""Writes two runs in file format 13: one whose ``leader`` is a place, and a fork of it with another leader.

    python tests/data/write_leader.py tests/data/format-13

The stored files must keep opening, so do not write them again.
"""

import sys
from pathlib import Path

from groupkit import Cluster, Counter, fork, run


async def main() -> None:
    folder = Path(sys.argv[1])
    async with Cluster(places={"east": 2, "west": 1, "eu": 0}, machine=Counter, leader="west") as cluster:
        cluster.client(every=1, peer="east")
        cluster.at(1, "add_peer", place="eu")
        cluster.at(2, "kill", "west")
        await cluster.clock.advance(6)
        cluster.timeline.save(folder / "leader.jsonl.gz")
    async with fork(cluster.timeline, leader="b") as other:
        await other.clock.advance(3)
        other.timeline.save(folder / "fork.jsonl.gz")


if __name__ == "__main__":
    run(main)
