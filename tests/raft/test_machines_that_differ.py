"""Machines that differ are reported: whatever their size, and wherever the batches of commands end."""

from itertools import count
from random import Random

import pytest

from groupkit import Cluster, SafetyViolated, StateMachine, Timeline, fork, replay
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
async def test_there_is_a_violation_exactly_if_a_poll_shows_different_machines(seeds):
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
        for peer in cluster if seed % 2 else ():  # what the last queries change does not count
            await peer.group.query("wrong", "weak")
        assert [violation.property for violation in cluster.violations] == ["Machines Equal"] * differ, seed
        assert differ == (seed % 3 == 1)
        cluster.close()


@pytest.mark.parametrize("then", ["idle", "close", "load"])
@virtual
async def test_a_strict_cluster_raises_it_without_being_asked(then):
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
async def test_a_run_whose_violation_a_look_has_found_is_saved_and_repeated(tmp_path):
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
