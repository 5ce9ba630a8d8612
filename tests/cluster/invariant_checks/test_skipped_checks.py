"""A cluster raises an error, once, if an invariant could not be checked, and keeps running."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from groupkit import Cluster, Node, VirtualTime, fork, replay, run, storm
from groupkit.invariants import stateless
from tests.front_end import front_end
from tests.helpers import virtual
from tests.verdicts import assert_no_verdict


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
async def test_invariant_that_looks_up_a_dead_peer_raises_once_without_changing_the_run(slow_disks):
    seen = set()

    def by_name(nodes):
        seen.add(nodes["a"].ticks)

    def guarded(nodes):
        return "a" not in nodes or nodes["a"].ticks >= 0

    runs = []
    for checks in [by_name, guarded], [guarded]:
        async with Cluster(3, node=Writes, seed=1, invariants=checks, app_time=VirtualTime()) as cluster:
            for peer in slow_disks:
                cluster.slow_disk(peer, 0.05)
            await cluster.clock.advance(0.1)
            cluster.kill("a")
            if by_name in checks:
                with pytest.raises(RuntimeError, match=r'by_name was not checked .* test "a" in nodes first'):
                    await cluster.clock.advance(0.1)
            await cluster.clock.advance(0.3 - cluster.clock.now)
            assert not cluster.violations
            runs.append(cluster.recorder.rows)
    assert runs[0] == runs[1]


def names_a(nodes):
    return nodes["a"].ticks >= 0


def test_script_fails_if_it_ends_without_waiting_after_the_kill():
    async def main():
        Cluster(3, node=Writes, invariants=[names_a]).kill("a")

    with pytest.raises(RuntimeError, match="names_a was not checked"):
        run(main)


@virtual
async def test_run_in_which_an_invariant_was_skipped_can_be_replayed_and_forked():
    async with Cluster(3, node=Writes, invariants=[names_a]) as cluster:
        cluster.at(0.1, "kill", "a")
        with pytest.raises(RuntimeError, match="names_a was not checked"):
            await cluster.clock.advance(0.2)
        await cluster.clock.advance(0.2)
        for repeat in replay, fork:
            async with repeat(cluster.timeline) as repeated:
                assert repeated.clock.now == cluster.clock.now
            with pytest.raises(RuntimeError, match="<lambda> was not checked"):
                repeat(cluster.timeline, invariants=[lambda nodes: names_a(nodes)])


@pytest.mark.further
def test_cell_gets_the_error_and_the_next_cell_can_use_the_cluster(tmp_path):
    with front_end(tmp_path) as kernel:
        kernel.run(
            "from groupkit import Cluster\ncluster = Cluster(3, invariants=[lambda nodes: nodes['a'].term >= 0])"
        )
        request = kernel.finish(kernel.start("cluster.kill('a')\nawait cluster.clock.advance(1)"))
        assert kernel.answers(request, "error") and '"a" in nodes' in kernel.text(request)
        assert kernel.run("print(await cluster.when().leader_elected())").strip() in ("b", "c")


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
async def test_invariant_raises_once_if_busy_disks_keep_hiding_peers(node, write_seconds, is_declared, is_blind):
    sizes = []

    def counts(nodes):
        sizes.append(len(nodes))

    async with Cluster(3, node=node, invariants=[stateless(counts) if is_declared else counts]) as cluster:
        for peer in "abc":
            cluster.slow_disk(peer, write_seconds)
        error = pytest.raises(RuntimeError, match=r"counts was not checked on all live peers.*invariants.stateless")
        with error if is_blind else nullcontext():
            await cluster.clock.advance(0.3)
        sizes.clear()
        await cluster.clock.advance(0.5)
    assert (3 not in sizes) == is_blind


class Echo(Node):
    def on_client_request(self, request, value):
        self.broadcast("ping")
        self.answer(request, value)

    def on_ping(self, sender):
        pass


@pytest.mark.further
def test_storm_has_no_verdict_exactly_if_an_invariant_has_looked_up_a_dead_peer():
    def by_name(nodes):
        return nodes["a"].id == "a"

    def by_loop(nodes):
        return all(node.id for node in nodes)

    outcomes = set()
    for seed in range(8):
        options = {"faults": ["crash"] if seed % 2 else ["partition"], "requests": lambda _: 1, "seconds": 5}
        result = storm(seed, node=Echo, peers=3, invariants=[by_name, by_loop], **options)
        was_down = not result.cluster.timeline.faults().query("verb == 'kill' and peer == 'a'").empty
        if was_down:
            assert_no_verdict(result, "by_name was not checked while a peer was down")
        else:
            assert result
        outcomes.add(was_down)
    assert outcomes == {True, False}


@pytest.mark.further
@pytest.mark.parametrize("seed", range(4))
def test_storm_of_the_built_in_raft_with_slow_disks_has_a_verdict(seed):
    faults = ["slow disk", "partition", "isolated leader", "crash"]
    assert storm(seed, peers=3, faults=faults, invariants=[lambda nodes: all(node.term >= 0 for node in nodes)])
