"""Forks and replays of very short runs: which calls they make, and what their origin says about them."""

from itertools import combinations, permutations

import pytest

from groupkit import Cluster, Counter, fork, replay
from tests.helpers import INC, led, virtual


@pytest.mark.parametrize("verb", ["kill", "isolate"])
@virtual
async def test_of_the_faults_of_one_moment_exactly_the_given_ones_are_left_out(verb):
    for order in permutations("abc"):
        async with Cluster(4) as cluster:
            await cluster.clock.advance(0.1)
            for peer in order:
                getattr(cluster, verb)(peer)
            await cluster.clock.advance(0.1)
        rows = list(cluster.timeline.faults().itertuples())
        for kept, left_out in zip(reversed(rows), combinations(rows, 2)):
            async with fork(cluster.timeline, without=list(left_out)) as other:
                await other.clock.advance(0.1)
            assert other.timeline.faults().peer.tolist() == [kept.peer]


@pytest.mark.parametrize("count", [1, 5, 6, 8])
@virtual
async def test_the_origin_names_each_impossible_call_once_and_at_most_five_also_in_a_replay(count):
    async with Cluster(1) as cluster:
        for name in [cluster.add_peer() for _ in range(count)] * 2:
            await cluster.clock.advance(0.01)
            cluster.drift(name, 1.5)
    async with fork(cluster.timeline, without=cluster.timeline.faults().query("verb == 'add_peer'")) as other:
        await other.clock.advance(1)
    origin = other.timeline.origin
    assert (origin.count("has become impossible"), origin.count("More calls")) == (min(count, 5), int(count > 5))
    assert replay(other.timeline).timeline.origin == origin


@virtual
async def test_a_fork_doubts_its_calls_only_if_one_of_them_followed_an_answer_after_the_change():
    cluster, leader = await led(3)
    for _ in range(4):
        await cluster[leader].group.execute(INC())
        await cluster.clock.advance(0.2)
    whole = cluster.timeline
    middle = whole.commands().submitted[2] + 0.1
    for recording, late in [(whole, whole.end - 0.1), (replay(whole, until=middle).timeline, middle)]:
        assert fork(recording, middle - 0.4, seed=1).timeline.caveat
        assert not fork(recording, late, seed=1).timeline.caveat


@virtual
async def test_a_run_without_any_event_is_replayed_without_any():
    cluster = Cluster(3, machine=Counter)
    cluster.client()
    assert replay(cluster.timeline).timeline.digest() == cluster.timeline.digest()
