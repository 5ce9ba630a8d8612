"""Tests that a ``Node`` protocol runs reproducibly: in other processes, in sweeps, and after its cell is run again."""

from __future__ import annotations

import os
import subprocess
import sys
from concurrent.futures import ProcessPoolExecutor

import pytest

from groupkit import Cluster, Node, run, sweep

RUN = '''
from groupkit import Cluster, Node, run

class Gossip(Node):
    """Loops over sets of text wherever a user would."""

    durable = shows = ("known", "last")

    def __init__(self):
        self.known = {self.id}
        self.last = None
        self.waiting = set()

    def on_start(self):
        for peer in set(self.others):
            self.after(0.5, self.greet, peer)
        self.after((0.1, 0.9), self.pick)

    def greet(self, peer):
        print("known:", self.known)
        self.send({"a", "b", "c", "d"} - {self.id}, "names", names=self.known)
        self.after(0.5, self.greet, peer)

    def pick(self):
        self.last = self.random.choice(self.known)
        self.after((0.1, 0.9), self.pick)
        for request in self.waiting:
            self.answer(request, self.known)
        self.waiting.clear()

    def on_names(self, sender, names):
        self.known |= names

    def on_client_request(self, request, value):
        self.waiting.add(request)

async def main():
    cluster = Cluster(4, node=Gossip, seed=3)
    cluster.random_faults(2)
    for n in range(5):
        await cluster.clock.advance(1)
        for peer in cluster:
            if peer.alive:
                peer.request(n, key=f"key {n}")
    return cluster.timeline.digest(), sorted((m.dst, m.kind) for m in cluster.in_flight())

print(run(main), file=__import__("sys").stderr)
'''


@pytest.mark.slow
def test_run_of_nodes_that_iterate_over_sets_is_the_same_under_different_hash_seeds() -> None:
    found = set()
    for seed in ("1", "2", "77"):
        environment = {**os.environ, "PYTHONHASHSEED": seed}
        done = subprocess.run([sys.executable, "-c", RUN], env=environment, capture_output=True, text=True, timeout=120)
        assert done.returncode == 0, done.stderr
        found.add(done.stderr)
    assert len(found) == 1, found


CELL = """
class Step(Node):
    def on_start(self):
        self.after(1, self.step)
    def step(self):
        self.reached = {reached}
"""


def test_cluster_keeps_its_node_class_after_the_cell_redefines_the_class() -> None:
    names = {"Node": Node, "__name__": "__main__"}

    async def main(cluster: Cluster) -> list[int]:
        await cluster.clock.advance(2)
        cluster.kill("b")
        cluster.restart("b")
        await cluster.clock.advance(2)
        return [peer.node.reached for peer in cluster]

    async def both() -> None:
        exec(CELL.format(reached=1), names)
        first = Cluster(2, node=names["Step"])
        exec(CELL.format(reached=2), names)
        second = Cluster(2, node=names["Step"])
        assert await main(second) == [2, 2] and await main(first) == [1, 1]

    run(both)


@pytest.mark.further
def test_sweep_runs_a_node_class_from_a_cell_with_and_without_a_process_pool() -> None:
    names: dict[str, object] = {"Node": Node, "__name__": "__main__"}
    exec(CELL.format(reached=7), names)
    step = names["Step"]

    async def scenario(seed: int, peers: int) -> dict[str, int]:
        cluster = Cluster(peers, node=step, seed=seed)
        await cluster.clock.advance(2)
        return {"reached": sum(peer.node.reached for peer in cluster)}

    for executor in (None, ProcessPoolExecutor(1)):
        found = sweep(scenario, over={"peers": [1, 2]}, seeds=2, executor=executor, progress=False)
        assert found["reached"].tolist() == [7, 7, 14, 14]
