"""Writes disks and runs whose meaning differs between releases:  python tests/data/write_corners.py FOLDER"""

import gzip
import pickle
import sys
from dataclasses import replace
from pathlib import Path

from groupkit import Cluster, ConsensusConfig, Register, SqliteLog, run

CONFIGS = {
    "swap": None,
    "replaced": replace(ConsensusConfig(), election_timeout=1.0),
    "delay": ConsensusConfig(bootstrap_delay=3),
}


def cluster_on(folder: Path, name: str) -> Cluster:
    return Cluster(
        1, machine=Register, seed=1, config=CONFIGS[name], storage=lambda _: SqliteLog(folder / f"{name}.db")
    )


async def main(folder: Path) -> None:
    for name in CONFIGS:
        async with cluster_on(folder, name) as cluster:
            await cluster["a"].group.execute(Register.Write(["ann"]))
            if name == "swap":
                await cluster["a"].group.execute(Register.CompareAndSet(("ann",), ("ann", "bob")))
                await cluster["a"].group.query(Register.Read())
                cluster.timeline.save(folder / "swap.jsonl.gz")
                (folder / "swap.pickle.gz").write_bytes(gzip.compress(pickle.dumps(cluster.timeline), mtime=0))


if __name__ == "__main__":
    Path(sys.argv[1]).mkdir()
    run(main, Path(sys.argv[1]))
