"""Tests ``status()``, ``when().changed()`` and ``async for`` over ``when()``, by comparing them with the getters."""

import asyncio
from collections import deque
from dataclasses import FrozenInstanceError
from itertools import groupby

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, GroupTerminated, Node, Status, run
from tests.helpers import led, virtual


@virtual
async def test_status_is_immutable_and_matches_the_individual_getters():
    cluster, leader = await led()
    group = cluster[leader].group
    await group.execute(Counter.Increment(1))
    status, bonds = group.status(), tuple(bond.peer_id() for bond in group.bonds())
    assert status == Status("leader", group.term(), leader, True, 1, group.log_position(), bonds)
    assert cluster.status()[leader] == status and cluster.status().leader == leader
    with pytest.raises(FrozenInstanceError):
        status.role = "down"
    cluster.kill(leader)
    assert group.status() == Status("down", status.term, None, False, 0, status.log_position, ())


@virtual
async def test_wait_for_a_status_change_resolves_on_user_calls_while_the_clock_is_paused():
    cluster, leader = await led()
    cluster.clock.pause()
    group = cluster[leader].group
    changed = group.when().changed()
    group.feed(Counter.Increment(1))
    assert changed.result().log_position.index == 1
    changed = cluster.when().changed()
    cluster.freeze(leader)
    assert changed.result().frozen == (leader,)
    changed = group.when().changed()
    group.leave()
    assert isinstance(changed.exception(), GroupTerminated)


@pytest.mark.slow(main=2)
@pytest.mark.parametrize("quorum", ["members", "bonded"])
@pytest.mark.parametrize("seed", range(3))
def test_async_for_gives_every_status_that_polling_after_each_event_sees(seed, quorum):
    async def main():
        cluster = Cluster(3, machine=Counter, quorum=quorum, config=ConsensusConfig(snapshot_every=3))
        group, polled, streamed = cluster["b"].group, [], []
        polling = cluster.when().holds(lambda nodes: polled.append(group.status()) or False)
        stream = aiter(group.when())
        cluster.random_faults(seed)
        for _ in range(60):
            cluster["a"].group.execute(Counter.Increment(1))
            await cluster.clock.sleep(1)
        polling.cancel()
        await cluster.close()
        with pytest.raises(GroupTerminated):
            async for status in stream:
                streamed.append(status)
        assert len(streamed) > 20 and streamed == [status for status, _ in groupby(polled)][1:]

    run(main, seed=seed)


@virtual
async def test_status_of_an_idle_cluster_does_not_change_and_a_timed_out_wait_leaves_no_watcher():
    cluster, _ = await led()
    await cluster.clock.sleep(5)
    with pytest.raises(TimeoutError):
        await cluster.when().changed(timeout=20)
    await cluster.clock.sleep(1)
    assert not cluster._world.watchers


class Ticker(Node):
    def __init__(self):
        self.ticks = deque()

    def on_start(self):
        self.after(1, self.tick)

    def tick(self):
        self.ticks.append(self.now)
        self.after(1, self.tick)


@virtual
async def test_the_status_of_a_users_node_is_a_copy_of_its_attributes():
    cluster = Cluster(1, node=Ticker)
    first, second = await cluster.when().changed(), await cluster.when().changed()
    assert (list(first["a"].ticks), list(second["a"].ticks), second.leader) == ([1], [1, 2], None)


@virtual
async def test_latest_value_watcher_does_not_advance_the_clock_and_keeps_its_value_after_the_cluster_closes():
    cluster, leader = await led()
    latest, now = cluster[leader].group.when().committed().latest(), cluster.clock.now
    waiting = asyncio.gather(latest.changed(), latest.ended)
    for _ in range(20):
        await asyncio.sleep(0)
    assert cluster.clock.now == now
    await cluster[leader].group.execute(Counter.Increment(1))
    await cluster.close()
    await waiting
    assert latest.get() == 1
