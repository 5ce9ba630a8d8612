"""Tests which calls a fork omits, and what its origin says about them, using very short runs."""

from itertools import combinations, permutations
from random import Random

import pytest

from groupkit import Cluster, Counter, fork, replay
from tests.helpers import INC, led, virtual


@pytest.mark.further
@pytest.mark.parametrize("verb", ["kill", "isolate"])
@virtual
async def test_fork_omits_exactly_the_selected_ones_of_simultaneous_faults(verb):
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


CALLS = [
    ("isolate", "a"), ("cut", "a", "b"), ("partition", {"a"}), ("heal",), ("kill", "b"), ("freeze", "b"),
    ("restart", "b"), ("drift", "c", 2), ("slow_disk", "c", 0.01), ("set_latency", 0.02),
]  # fmt: skip


async def with_calls(calls, planned=False):
    """Returns the timeline of a run that makes one of these calls every 0.25 s."""
    async with Cluster(3) as cluster:
        for verb, *arguments in calls:
            if planned:
                cluster.at(0.125, verb, *arguments)
            else:
                getattr(cluster, verb)(*arguments)
            await cluster.clock.advance(0.25)
    return cluster.timeline


async def verbs_without(timeline, rows):
    async with fork(timeline, without=rows) as other:
        await other.clock.advance(timeline.end - other.clock.now)
    return other.timeline.faults()["verb"].tolist()


@pytest.mark.further
@virtual
async def test_fork_that_omits_all_listed_faults_has_no_faults_even_if_some_were_injected_twice():
    twice = [[call, call] for call in CALLS if call[0] not in ("heal", "restart")]
    for number, calls in enumerate([*twice, *(Random(seed).choices(CALLS, k=8) for seed in range(12))]):
        timeline = await with_calls(calls, planned=number % 2)
        assert await verbs_without(timeline, timeline.faults()) == [], calls


@virtual
async def test_fork_that_omits_a_fault_also_omits_redundant_repeats_of_that_fault_but_no_other_fault():
    isolate, heal, drift = ("isolate", "a"), ("heal",), ("drift", "c", 2)
    timeline = await with_calls([isolate, isolate, drift, heal, heal, isolate, isolate])
    faults = timeline.faults()
    assert await verbs_without(timeline, faults.loc[0]) == ["drift", "isolate"]
    assert await verbs_without(timeline, faults.loc[2]) == ["isolate", "drift", "heal", "isolate"]  # the second heal
    assert await verbs_without(timeline, faults.loc[3]) == ["isolate", "drift", "heal"]
    timeline = await with_calls([("kill", "a"), ("kill", "b"), ("freeze", "a"), ("kill", "a"), ("kill", "b")])
    assert await verbs_without(timeline, timeline.faults().loc[0]) == ["kill", "freeze"]


@pytest.mark.further(main=1)
@pytest.mark.parametrize("count", [1, 5, 6, 8])
@virtual
async def test_fork_description_lists_each_skipped_recorded_call_once_and_at_most_five_of_them(count):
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
async def test_fork_says_it_may_differ_from_a_live_run_only_if_a_later_recorded_call_followed_a_response():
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
async def test_replay_of_a_run_without_events_has_the_same_digest():
    cluster = Cluster(3, machine=Counter)
    cluster.client()
    assert replay(cluster.timeline).timeline.digest() == cluster.timeline.digest()


@virtual
async def test_fork_without_a_cut_also_omits_its_repetition_with_the_peers_swapped():
    timeline = await with_calls([("cut", "a", "b"), ("cut", "b", "a"), ("kill", "c")])
    assert await verbs_without(timeline, timeline.faults().query("verb == 'cut'")) == ["kill"]


@pytest.mark.further
@virtual
async def test_fork_description_says_when_omitting_one_random_network_heal_also_omits_simultaneous_heals():
    async with Cluster(5, seed=3) as cluster:
        cluster.random_faults(seed=5)
        await cluster.clock.advance(33)
    heals = cluster.timeline.faults().query("verb == 'heal'").groupby("time")
    assert heals.size().min() == 1 < heals.size().max()

    for time, rows in heals:
        async with fork(cluster.timeline, without=rows.iloc[0]) as other:
            await other.clock.advance(0.01)
        assert time not in other.timeline.faults().time.tolist()
        assert (f"All {len(rows)} heals at {time:.4g} s are left out" in other.timeline.origin) == (len(rows) > 1)
        async with fork(cluster.timeline, without=rows) as other:
            assert "All" not in other.timeline.origin
