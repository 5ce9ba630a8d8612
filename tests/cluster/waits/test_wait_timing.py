"""Tests that a wait resolves neither before nor after the time at which its condition becomes true."""

import asyncio
from random import Random

import pytest

from groupkit import Cluster
from tests.fake_time import in_wall_time
from tests.helpers import INC, led, virtual
from tests.seeds import seeds


@pytest.mark.parametrize("size", range(2, 8))
@virtual
async def test_a_leader_counts_as_elected_when_more_than_half_follow_it(size):
    cluster = Cluster(size)
    cluster.timeout_now("a")
    await cluster.when().leader_elected()
    assert [peer.group.leader() for peer in cluster].count("a") > size / 2


@pytest.mark.parametrize("seed", seeds(3))
@virtual
async def test_each_wait_for_a_commit_index_resolves_at_that_index_even_if_most_other_waits_are_cancelled(seed):
    cluster, name = await led(1)
    group, random = cluster[name].group, Random(seed)
    targets, kept = list(range(1, 151)), {}
    random.shuffle(targets)
    for target in targets:
        wait = group.when().committed().reaches(target)
        if random.random() < 0.6:
            wait.cancel()
        else:
            kept[target] = wait

    for index in sorted(targets):
        await group.execute(INC())
        assert {target for target, wait in kept.items() if wait.done()} == {one for one in kept if one <= index}


@pytest.mark.parametrize("blocked", [0.002, 0.008, 0.015])
def test_clock_read_in_blocking_code_never_passes_the_time_of_a_scheduled_fault_that_has_not_run(blocked):
    async def main(loop):
        async with Cluster(1, pace=1) as cluster:
            await cluster.clock.sleep(3)
            planned = cluster.clock.now + 0.005
            cluster.at(0.005, "kill", "a")
            await asyncio.sleep(0.001)

            loop.block(blocked)
            now = cluster.clock.now
            assert now <= planned + 1e-9 or not cluster["a"].alive

    in_wall_time(main)


@virtual
async def test_closing_a_cluster_fails_the_sleeps_that_nobody_awaits_yet():
    async with Cluster(3) as cluster:
        sleeps = [cluster.clock.sleep(seconds) for seconds in (1, 60)]
    assert all(sleep.done() and "closed" in str(sleep.exception()) for sleep in sleeps)
