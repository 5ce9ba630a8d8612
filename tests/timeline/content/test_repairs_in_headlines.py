"""Tests that a headline names the repair that made its result possible."""

import re
from random import Random

import pytest

from groupkit import Cluster, Counter
from groupkit.timeline.content.headline import headline_of
from tests.helpers import others, virtual
from tests.seeds import seeds

FAULTS = [("kill", "restart", "restarted"), ("freeze", "thaw", "thawed")]


@pytest.mark.slow(main=3)
@pytest.mark.parametrize("seed", seeds(16))
@virtual
async def test_headline_never_suggests_that_a_minority_elected_a_leader(seed):
    random = Random(seed)
    fault, repair, repaired = random.choice(FAULTS)
    cluster = Cluster(5, machine=Counter, seed=seed)
    await cluster.clock.advance(6)
    stopped, seconds_between = random.sample("abcde", 3), random.choice([0, 0, 0.2])
    for name in stopped:
        getattr(cluster, fault)(name)
        await cluster.clock.advance(seconds_between)
    await cluster.clock.advance(8)
    for name in random.sample(stopped, random.randint(1, 3)):
        getattr(cluster, repair)(name)
    await cluster.clock.advance(10)

    texts = headline_of(cluster.timeline).texts
    assert ": " in texts[0]
    for text in [texts[0], *(text for text in texts if re.search(": .*elected", text))]:
        assert re.search(rf"({repaired}|for [\d.]+ s).*: ", text), text


@pytest.mark.parametrize("restarts", [1, 2])
@virtual
async def test_catch_up_is_attributed_to_the_restart_of_that_peer(restarts):
    cluster = Cluster(5, machine=Counter)
    cluster.client(every=0.5)
    await cluster.clock.advance(6)
    killed = sorted(map(str, others(cluster, cluster.leader())))[:2]
    cluster.kill(*killed)
    await cluster.clock.advance(4)
    for name in killed[:restarts]:
        cluster.restart(name)
        await cluster.clock.advance(4)

    openings = [text.partition(": ")[0] for text in headline_of(cluster.timeline).texts if f": {name} caught" in text]
    assert set(openings) == {f"Peers {killed[0]} and {killed[1]} killed, then peer {name} restarted"}


@virtual
async def test_split_vote_is_a_detail_of_an_outage_that_needed_a_repair():
    cluster = Cluster(5, machine=Counter, seed=7, latency=0.01)
    await cluster.clock.advance(6)
    cluster.kill(*cluster)
    await cluster.clock.advance(8)
    cluster.restart("a", "b", "c")
    await cluster.clock.advance(0.5)
    cluster.align_timers()
    await cluster.clock.advance(15)

    headline = headline_of(cluster.timeline)
    assert "split_vote" in set(cluster.timeline.downtime().reason)
    assert "split vote" in headline.cause and "split vote" not in " ".join(headline.texts)
    assert "All 5 peers killed: outage of" in " ".join(headline.texts)


@virtual
async def test_short_headline_names_the_new_leader_if_the_repair_came_after_the_election():
    cluster = Cluster(5, machine=Counter, seed=7)
    await cluster.clock.advance(6)
    cluster.kill(old := cluster.leader())
    await cluster.clock.advance(8)
    cluster.restart(old)
    await cluster.clock.advance(2)
    assert f"Leader {old} killed: {cluster.leader()} elected" in " ".join(headline_of(cluster.timeline).texts)


@pytest.mark.parametrize(
    ("sides", "opening"),
    [(["ab", "cd"], "Network split into 2 parts"), (["a", "b", "cd"], "Network split into 3 parts")],
)
@virtual
async def test_partition_without_a_single_smaller_side_names_no_peers(sides, opening):
    cluster = Cluster(4, machine=Counter)
    await cluster.clock.advance(6)
    cluster.partition(*map(set, sides))
    await cluster.clock.advance(8)
    assert headline_of(cluster.timeline).texts[0].startswith(f"{opening}: ")
