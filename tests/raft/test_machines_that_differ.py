"""Tests that the "Machines Equal" check finds differences for any size of machine and any batching of commands.

The tests make the peers differ on purpose. Caches that are filled by queries or invariants must neither cause a
violation nor hide one.
"""

from itertools import count
from random import Random

import pytest

from groupkit import Cluster, ConsensusConfig, SafetyViolated, StateMachine, Timeline, fork, replay
from tests.helpers import virtual


def shop(items):
    """Returns a machine for which the command "wrong" and the query "wrong" make the peers differ."""
    tickets = count()

    class Shop(StateMachine):
        def __init__(self):
            self.stock, self.total, self.ticket = dict.fromkeys(range(items), "in stock"), 0, None

        def apply(self, command, ctx):
            self.total += 1
            self.query(command)
            return self.total

        def query(self, query):
            if query == "wrong":
                self.ticket = next(tickets)

    return Shop


async def led(items, **options):
    cluster = Cluster(3, machine=shop(items), seed=1, **options)
    return cluster, cluster[await cluster.when().leader_elected()].group


@pytest.mark.parametrize("seeds", [range(12), pytest.param(range(12, 200), marks=pytest.mark.slow)])
@virtual
async def test_divergence_is_reported_exactly_if_a_command_made_the_state_machines_differ(seeds):
    for seed in seeds:
        random = Random(seed)
        cluster, group = await led(random.choice([0, 10, 100, 1000]))
        size, total = random.choice([1, 2, 7, 150]), 0
        batches = [["right"] * size for _ in range(random.randint(1, 6))]
        if seed % 3 == 1:
            random.choice(batches)[random.randrange(size)] = "wrong"
        for batch in batches:
            answer = await group.execute_many(batch)
            assert list(answer.results) == list(range(total + 1, total + size + 1))
            total += size
        await cluster.when().converged()
        differ = len({peer.node.machine.ticket for peer in cluster}) > 1
        for peer in cluster if seed % 2 else ():  # Changes made by these final queries must be ignored.
            await peer.group.query("wrong", "weak")
        assert [violation.property for violation in cluster.violations] == ["Machines Equal"] * differ, seed
        assert differ == (seed % 3 == 1)
        cluster.close()


@pytest.mark.parametrize("then", ["idle", "close", "load"])
@virtual
async def test_strict_cluster_raises_for_diverged_state_machines_when_idle_closed_or_under_load(then):
    cluster, group = await led(10, strict=True)
    await group.execute_many(["right"] * 301)  # from now on, all commits end at odd indexes
    await group.execute_many(["wrong", "right"])
    await cluster.when().converged()
    with pytest.raises(SafetyViolated, match=r"Shop\.ticket"):
        if then == "load":
            for _ in range(20):
                await group.execute_many(["right"] * 100)
        else:
            await (cluster.clock.advance(5) if then == "idle" else cluster.close())


@virtual
async def test_state_machine_divergence_detected_on_reading_the_violations_list_is_saved_and_replayed(tmp_path):
    cluster, group = await led(100)
    await group.execute_many(["right", "wrong", "right"])
    await cluster.when().converged()
    assert len(cluster.violations) == 1
    await group.execute("right")
    cluster.timeline.save(tmp_path / "run")
    loaded = Timeline.load(tmp_path / "run")
    assert loaded.digest() == cluster.timeline.digest()
    assert len(replay(loaded, machine=shop(100)).violations) == 1
    assert fork(loaded, at=loaded.end, machine=shop(100)).clock.now == loaded.end


@pytest.mark.slow(main=2)
@pytest.mark.parametrize("items", [0, 10])
@pytest.mark.parametrize("writes", [5, 33, 300, 317])
@virtual
async def test_state_machine_divergence_caused_by_the_last_command_is_detected_after_many_reads(writes, items):
    cluster, group = await led(items)
    for _ in range(writes):
        await group.execute("right")
        await group.query("right")
    await group.execute("wrong")
    for peer in cluster:
        await peer.group.query("right")
    assert [violation.property for violation in cluster.violations] == ["Machines Equal"]


class Sums:
    def __init__(self):
        self.memo = None


def fill_attribute(machine):
    machine.memo = len(machine.stock)


def fill_helper(machine):
    machine.sums.memo = len(machine.stock)


CACHES = [
    fill_attribute,
    fill_helper,
    lambda machine: machine.by_name.setdefault("all", len(machine.stock)),
    lambda machine: machine.known.update(total=len(machine.stock)),
    lambda machine: None,
]


@pytest.mark.further(main=3)
@pytest.mark.parametrize("in_condition", [False, True])
@pytest.mark.parametrize("fill", CACHES)
@virtual
async def test_state_machine_cache_filled_by_an_invariant_or_condition_neither_fakes_nor_hides_divergence(
    fill, in_condition
):
    class Cached(shop(40)):
        def __init__(self):
            super().__init__()
            self.clear()

        def clear(self):
            self.memo, self.sums, self.by_name, self.known = None, Sums(), {}, {"total": None}

        def apply(self, command, ctx):
            super().apply(command, ctx)
            self.clear()

    def looks(nodes):
        for node in nodes:
            if node.role == "leader":
                fill(node.machine)
            assert node.machine.total >= 0
        return not in_condition

    cluster = Cluster(3, machine=Cached, seed=1, invariants=[] if in_condition else [looks])
    waiting = cluster.when().holds(looks if in_condition else lambda nodes: False)
    for command in ["right"] * 5 + ["wrong"]:
        assert not cluster.violations
        await cluster["a"].group.execute(command)
        await cluster.clock.advance(1)
    assert [violation.property for violation in cluster.violations] == ["Machines Equal"]
    waiting.cancel()


class Memo(StateMachine):
    """Queries fill a cache, and each command clears it. The peers agree as long as they use the same ``step``."""

    step = 1

    def __init__(self):
        self.total, self.memo = 0, None

    def apply(self, command, ctx):
        self.total, self.memo = self.total + (self.step if command == "write" else 1), None

    def query(self, query):
        self.memo = self.total


@pytest.mark.slow(main=5)
@pytest.mark.parametrize("seed", range(12))
@virtual
async def test_state_machine_cache_that_outlives_a_new_leaders_noop_neither_fakes_nor_hides_divergence(
    seed, monkeypatch
):
    random = Random(seed)
    cluster = Cluster(3, machine=Memo, seed=seed)
    old = cluster[await cluster.when().leader_elected()]
    await old.group.execute_many(["write"] * 256)
    for _ in range(2 * random.randint(1, 40)):  # The no-op gets an odd index, which is not routinely compared.
        await old.group.execute("write")
        await (old.group.query("read", "weak") if seed % 3 else cluster.when().holds(fills_the_leader))
    cluster.timeout_now(random.choice([peer.id for peer in cluster if peer is not old]))
    await cluster.clock.advance(0.3)
    await cluster[cluster.leader()].group.query("read")
    assert old.group.committed() == old.node.machine.total + 1 and not cluster.violations
    await cluster[cluster.leader()].group.execute("write")
    monkeypatch.setattr(Memo, "step", 1 + seed % 2)  # only the leader has applied it
    await cluster.when().converged()
    assert [violation.property for violation in cluster.violations] == ["Machines Equal"] * (seed % 2)


def fills_the_leader(nodes):
    return [node.machine.query("read") for node in nodes if node.role == "leader"]


@virtual
async def test_state_machine_that_diverges_after_a_restart_is_reported_even_if_it_was_queried_before(monkeypatch):
    cluster = Cluster(3, machine=Memo, seed=1)
    leader = await cluster.when().leader_elected()
    await cluster[leader].group.execute_many(["other"] * 300 + ["write"])
    follower = next(peer for peer in cluster if peer.id != leader)
    await follower.group.query("read")
    cluster.kill(follower.id)
    monkeypatch.setattr(Memo, "step", 2)
    cluster.restart(follower.id)
    await cluster.when().converged()
    assert [violation.property for violation in cluster.violations] == ["Machines Equal"]


@virtual
async def test_faulty_restore_method_of_a_state_machine_is_detected_even_if_it_was_queried_before():
    class Forgets(Memo):
        def restore(self, data):
            self.total, self.memo = 0, None

    cluster = Cluster(3, machine=Forgets, seed=1, config=ConsensusConfig(snapshot_every=20))
    leader = cluster[await cluster.when().leader_elected()]
    follower = next(peer for peer in cluster if peer is not leader)
    await leader.group.execute_many(["write"] * 301)
    await follower.group.query("read")
    cluster.isolate(follower.id)
    await leader.group.execute_many(["write"] * 20)
    cluster.heal()
    await cluster.when().converged()
    assert [violation.property for violation in cluster.violations] == ["Machines Equal"]
