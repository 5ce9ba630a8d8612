"""Tests that each awaitable method of ``Group`` completes within a few round trips in a healthy group under load."""

import asyncio
import inspect
from contextlib import suppress
from random import Random

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, Group, GroupkitError
from tests.helpers import INC, others, virtual
from tests.seeds import seeds


def unawaited_writes(cluster, peer, pause):
    def write(cluster):
        with suppress(GroupkitError):  # the peer has left
            cluster[peer].group.feed(INC(1))
            cluster.at(pause, write)

    write(cluster)


def apps(cluster, peer, pause):
    async def write(group):
        while True:
            with suppress(GroupkitError):
                await group.feed_many([INC(1), INC(1)])
            await cluster.clock.sleep(pause)

    cluster.on_each_peer(write, name="first")
    cluster.on_each_peer(write, name="second")


# Each load keeps ``peer`` busy with about one request every ``pause`` seconds.
LOADS = {
    "a rate": lambda cluster, peer, pause: cluster.client(rate=1 / pause, peer=peer),
    "a rate with reads": lambda cluster, peer, pause: cluster.client(rate=2 / pause, peer=peer, reads=0.5),
    "a rate at each peer": lambda cluster, _, pause: [cluster.client(rate=1 / pause, peer=peer) for peer in cluster],
    "clients that wait": lambda cluster, peer, pause: [cluster.client(pause * (n + 1) / 3, peer) for n in range(6)],
    "unawaited writes": unawaited_writes,
    "apps": apps,
}
# The order makes each call valid. ``a`` and ``b`` start as followers, and neither is the peer of ``group``.
CALLS = {
    "execute": lambda group, a, b: group.execute(INC(1)),
    "execute_many": lambda group, a, b: group.execute_many([INC(1)] * 3),
    "feed": lambda group, a, b: group.feed(INC(1)),
    "feed_many": lambda group, a, b: group.feed_many([INC(1)] * 3),
    "query": lambda group, a, b: group.query(Counter.Value()),
    "remove_voter": lambda group, a, b: group.remove_voter(a),
    "change_voters": lambda group, a, b: group.change_voters([a], [b]),
    "add_voter": lambda group, a, b: group.add_voter(b),
    "transfer_leadership": lambda group, a, b: group.transfer_leadership(a),
    "leave": lambda group, a, b: group.leave(),
}
ROUND_TRIPS = 7  # a joint change takes longest: forwarding, catching up, and two log entries


def test_response_time_tests_under_load_cover_every_awaitable_group_method():
    methods = inspect.getmembers(Group, inspect.isfunction)
    awaitable = {name for name, method in methods if method.__annotations__.get("return", "").startswith("Wait")}
    assert {name for name in awaitable if not name.startswith("_")} == set(CALLS)


@pytest.mark.further(main=5)
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("at_leader", [False, True], ids=["follower", "leader"])
@pytest.mark.parametrize("load", LOADS)
@virtual
async def test_each_group_call_completes_within_a_few_round_trips_under_load(load, at_leader, seed):
    random = Random(f"{load} {at_leader} {seed}")
    latency = random.choice([0.005, 0.02, 0.05])
    config = ConsensusConfig(snapshot_every=random.choice([None, 50]))
    cluster = Cluster(5, machine=Counter, seed=seed, latency=(latency / 2, latency), config=config, strict=True)
    leader = await cluster.when().leader_elected()
    follower, a, b, _ = random.sample(others(cluster, leader), 4)
    group = cluster[leader if at_leader else follower].group
    LOADS[load](cluster, group.peer_id(), latency * random.uniform(0.3, 0.9))
    await cluster.clock.sleep(10 * latency)
    for name, call in CALLS.items():
        wait = call(group, a, b)
        await asyncio.wait([wait, cluster.clock.sleep(ROUND_TRIPS * 2 * latency)], return_when="FIRST_COMPLETED")
        assert wait.done() and wait.exception() is None, name
    await cluster.close()


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", seeds(3))
@virtual
async def test_strong_query_sees_earlier_writes_and_is_not_starved_by_later_ones(seed):
    random = Random(seed)
    cluster = Cluster(3, machine=Counter, seed=seed, latency=0.01)
    leader = await cluster.when().leader_elected()
    group = cluster[others(cluster, leader)[0]].group
    reads = []
    for written in range(1, 100):
        group.feed(INC(1))
        if random.random() < 0.3:
            reads.append((written, cluster.clock.now, group.query(Counter.Value())))
        await cluster.clock.sleep(random.choice([0, 0.01, 0.03]))
        assert all(read.done() for _, asked, read in reads if cluster.clock.now > asked + 0.2)
    for written, _, read in reads:
        assert (await read).result >= written
