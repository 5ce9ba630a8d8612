"""A cluster logs once what an invariant could not check."""

from types import SimpleNamespace

import pytest

from groupkit import Cluster, Node, VirtualTime, storm
from groupkit.invariants import stateless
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


class WritesWithHelper(Writes):
    def __init__(self):
        super().__init__()
        self.helper = SimpleNamespace()  # prevents groupkit from showing an earlier state


@pytest.mark.parametrize(
    ("node", "write_seconds", "is_declared", "is_blind"),
    [
        (WritesWithHelper, 0.05, False, True),
        (WritesWithHelper, 0.05, True, False),
        (WritesWithHelper, 0.0001, False, False),
        (Writes, 0.05, False, False),
    ],
)
@virtual
async def test_invariant_is_logged_once_if_busy_disks_keep_hiding_peers(
    node, write_seconds, is_declared, is_blind, caplog
):
    sizes = []

    def counts(nodes):
        sizes.append(len(nodes))

    async with Cluster(3, node=node, invariants=[stateless(counts) if is_declared else counts]) as cluster:
        for peer in "abc":
            cluster.slow_disk(peer, write_seconds)
        await cluster.clock.advance(0.1)
        sizes.clear()
        await cluster.clock.advance(0.5)
    assert (3 not in sizes) == is_blind
    assert caplog.text.count("`counts` has not seen all live peers") == len(caplog.messages) == is_blind
    assert ("@groupkit.invariants.stateless" in caplog.text) == is_blind


class Echo(Node):
    def on_client_request(self, request, value):
        self.broadcast("ping")
        self.answer(request, value)

    def on_ping(self, sender):
        pass


@pytest.mark.further
def test_report_of_a_passed_storm_names_the_invariants_that_were_skipped():
    def by_name(nodes):
        return nodes["a"].id == "a"

    def by_loop(nodes):
        return all(node.id for node in nodes)

    outcomes = set()
    for seed in range(8):
        options = {"faults": ["crash"] if seed % 2 else ["partition"], "requests": lambda _: 1, "seconds": 5}
        result = storm(seed, node=Echo, peers=3, invariants=[by_name, by_loop], **options)
        was_down = not result.cluster.timeline.faults().query("verb == 'kill' and peer == 'a'").empty
        report = " ".join(str(result).split())
        assert ("Not checked:" in report) == was_down
        assert ("Not checked: by_name, whenever it looked up a peer that was down Requests" in report) == was_down
        outcomes.add(was_down)
    assert outcomes == {True, False}
