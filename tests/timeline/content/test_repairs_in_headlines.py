"""Tests that a headline names the repair that made its result possible."""

import re
from random import Random

import pytest

from groupkit import Cluster, Counter
from groupkit.timeline.content.headline import headline_of
from tests.helpers import others, virtual
from tests.seeds import seeds

FAULTS = [("kill", "restart", "restarted"), ("freeze", "thaw", "thawed")]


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
