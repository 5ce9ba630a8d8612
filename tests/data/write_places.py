"""Writes a run in file format 12, whose faults and client name places.

    python tests/data/write_places.py tests/data/format-12

The stored file must keep opening, so do not write it again.
"""

import sys
from pathlib import Path

from groupkit import Cluster, Counter, run


async def main() -> None:
    async with Cluster(5, machine=Counter, places={"east": ["a", "b"], "west": ["c", "d"], "eu": ["e"]}) as cluster:
        cluster.client(every=1, peer="west")
        cluster.at(3, "isolate", "east")
        cluster.at(3, "isolate", "eu")
        cluster.at(4, "heal", "east")
        cluster.at(5, "cut", "east", "c", one_way=True)
        cluster.at(6, "partition", "west")
        cluster.at(7, "heal", "east", "west")
        await cluster.clock.advance(8)
        cluster.timeline.save(Path(sys.argv[1]) / "places.jsonl.gz")


if __name__ == "__main__":
    run(main)
