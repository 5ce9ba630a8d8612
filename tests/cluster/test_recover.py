"""Tests that ``recover()`` ends faults of every kind, by comparing the settings with those of the new cluster."""

import asyncio
from random import Random

import pytest

from groupkit import Cluster, Network, Timeline, replay, textbook
from groupkit.cluster.actions import do
from tests.cluster.fault_examples import settings
from tests.helpers import virtual

PLACES = {"places": {"north": ["a", "b"], "south": ["c"]}, "latency": {("north", "south"): 0.02}}


def some_fault(random, raft):
    a, b = random.sample("abc", 2)
    faults = [
        ("kill", a), ("freeze", a), ("drift", a, 3), ("slow_disk", a, 50), ("unsynced_disk", a, 0.001), ("isolate", a),
        ("cut", a, b, True), ("partition", [a]), ("set_latency", 0.2), ("random_faults", 3),
        *[("link", a, b, name, 0.5) for name in ("loss", "duplicate", "reorder", "latency")],
    ]  # fmt: skip
    return random.choice(faults + [("fail_disk", a)] * raft)


@pytest.mark.slow
@pytest.mark.parametrize("options", [{}, PLACES, {"node": textbook.Raft}], ids=["raft", "places", "nodes"])
@virtual
async def test_recover_restores_the_initial_settings_after_random_faults_and_is_replayed(options, tmp_path):
    node = {name: value for name, value in options.items() if name == "node"}
    for seed in range(10):
        cluster, random = Cluster(3, seed=seed, **options), Random(seed)
        built = settings(cluster)
        for _ in range(seed + 2):
            do(cluster, *some_fault(random, raft=not node))
            await cluster.clock.advance(random.random() / 3)
        cluster.recover()
        assert settings(cluster) == built
        await cluster.clock.advance(8)
        assert settings(cluster) == built and cluster.leader()
        cluster.timeline.save(tmp_path / f"{seed}.jsonl")
        assert replay(Timeline.load(tmp_path / f"{seed}.jsonl"), **node).timeline.digest() == cluster.timeline.digest()


@virtual
async def test_recover_without_faults_records_nothing():
    cluster = Cluster(3)
    await cluster.when().converged()
    before = len(cluster.recorder.rows), len(cluster.recorder.inputs)
    cluster.recover()
    assert (len(cluster.recorder.rows), len(cluster.recorder.inputs)) == before


@virtual
async def test_recover_thaws_peers_and_removes_drop_rules_in_an_unrecorded_network():
    network = Network(record=False)
    peers = network.peer("alice"), network.peer("bob")
    built, rule = settings(network), network.drop(lambda message: True)
    network.freeze(peers[0])
    network.recover()
    assert settings(network) == built and not rule.active


@virtual
async def test_recover_can_be_scheduled_and_posted():
    cluster = Cluster(3)
    built = settings(cluster)
    for verb in ("recover", cluster.recover):
        cluster.at(2, verb)
        cluster.at(1, "kill", "a")
        await cluster.clock.advance(1.5)
        assert settings(cluster) != built
        await cluster.clock.advance(1)
        assert settings(cluster) == built
        cluster.freeze("b")
        cluster.post(verb)
        await asyncio.sleep(0)
        assert settings(cluster) == built
    assert replay(cluster.timeline).timeline.digest() == cluster.timeline.digest()
