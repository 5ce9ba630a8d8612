"""Writes a run in file format 11, whose client sends several commands in turn.

    python tests/data/write_commands.py tests/data/format-11

The stored file must keep opening, so do not write it again.
"""

import sys
from decimal import Decimal
from pathlib import Path

from groupkit import Cluster, KeyValue, run


async def main() -> None:
    async with Cluster(3, machine=KeyValue, seed=7) as cluster:
        await cluster.clock.advance(5)
        commands = [KeyValue.Put("x", Decimal("1.5")), KeyValue.Append("y", [1]), KeyValue.Delete("x")]
        cluster.client(commands=commands, reads=0.25)
        await cluster.clock.advance(2)
        cluster.timeline.save(Path(sys.argv[1]) / "commands.jsonl.gz")


if __name__ == "__main__":
    run(main)
