"""Tests that group commit keeps the lag of a follower with a slow disk steady, whatever the election timeout is."""

from random import Random

import pytest

from groupkit import Cluster, ConsensusConfig, Counter
from tests.helpers import virtual
from tests.seeds import seeds

RATE = 10


async def with_slow_follower(timeout, write_time):
    config = ConsensusConfig(
        election_timeout=timeout, election_timeout_jitter=timeout, heartbeat_interval=0.1, pipelining=True
    )
    cluster = Cluster(3, machine=Counter, config=config, latency=0.002)
    leader = await cluster.when().leader_elected()
    slow = next(peer.id for peer in cluster if peer != leader)
    cluster.client(rate=RATE, peer=leader)
    cluster.slow_disk(slow, write_time)
    return cluster, leader, slow


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", seeds(6))
@virtual
async def test_slow_follower_lacks_only_the_entries_of_two_disk_writes(seed):
    random = Random(seed)
    write_time = random.uniform(0.8, 1.5)
    cluster, leader, slow = await with_slow_follower(random.uniform(0.3, 0.6), write_time)
    await cluster.clock.advance(15)
    assert cluster.timeline.status().lag[slow].max() <= 2 * RATE * write_time + 2
    assert cluster.leader() == leader and not cluster.violations


@virtual
async def test_election_timer_that_was_overtaken_still_expires_once_the_leader_is_dead():
    cluster, leader, slow = await with_slow_follower(0.3, 1)
    await cluster.clock.advance(2.5)
    cluster.kill([peer for peer in cluster if peer != slow])
    await cluster.clock.advance(4)
    assert cluster[slow].group.leader() != leader
