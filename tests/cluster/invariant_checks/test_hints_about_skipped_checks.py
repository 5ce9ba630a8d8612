"""A cluster logs once what an invariant could not check."""

import pytest

from groupkit import Cluster, Node, VirtualTime
from tests.helpers import virtual


class Writes(Node):
    durable = ("ticks",)

    def __init__(self):
        self.ticks = 0

    def on_start(self):
        self.after({"a": 0.011, "b": 0.017, "c": 0.023}[self.id], self.tick)

    def tick(self):
        self.ticks += 1
        self.after(0.004, self.tick)


@pytest.mark.parametrize("slow_disks", ["", "bc"])
@virtual
async def test_invariant_that_looks_up_a_dead_peer_is_logged_once_without_changing_the_run(slow_disks, caplog):
    seen = set()

    def by_name(nodes):
        seen.add(nodes["a"].ticks)

    def guarded(nodes):
        return "a" not in nodes or nodes["a"].ticks >= 0

    runs = []
    for _ in range(2):
        async with Cluster(3, node=Writes, seed=1, invariants=[by_name, guarded], app_time=VirtualTime()) as cluster:
            for peer in slow_disks:
                cluster.slow_disk(peer, 0.05)
            await cluster.clock.advance(0.1)
            cluster.kill("a")
            await cluster.clock.advance(0.1)
            assert not cluster.violations
            runs.append(cluster.recorder.rows)
    [line] = caplog.messages
    assert "`by_name` is skipped" in line and "at 0.100 s, a is down" in line
    assert runs[0] == runs[1]
