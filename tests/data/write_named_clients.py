"""Writes a run in file format 14, whose requests name their clients.

    python tests/data/write_named_clients.py tests/data/format-14

The stored file must keep opening, so do not write it again.
"""

import sys
from pathlib import Path

from groupkit import Cluster, Node, run


class Tally(Node):
    """Counts the tries of each request. Its ``committed`` is both a standard and a shown attribute."""

    shows = ("tries", "committed")

    def __init__(self) -> None:
        self.tries: dict[str, int] = {}
        self.committed = 0

    def on_client_request(self, request, value) -> None:
        name = f"{request.client}/{request.key}"
        self.tries[name] = self.tries.get(name, 0) + 1
        self.committed += 1
        if value != "ignore":
            self.answer(request, value)


async def scenario() -> Cluster:
    cluster = Cluster(2, node=Tally, seed=1)
    cluster.kill("b")
    for client in ("ann", "bob", "ann"):
        await cluster["a"].request("x", key=1, client=client)
    cluster["a"].request("ignore", timeout=1, client="bob")
    cluster["b"].request("y", key=2, client="ann")
    await cluster.clock.advance(2)
    return cluster


async def main() -> None:
    (await scenario()).timeline.save(Path(sys.argv[1]) / "clients.jsonl.gz")


if __name__ == "__main__":
    run(main)
