"""Tests when an outage starts if the followers lose contact with a leader that has not crashed, under clock skew.

The expected start comes from the time of the fault, and from the leader's last message.
"""

from random import Random

import pytest

from groupkit import Cluster
from tests.helpers import virtual


@pytest.mark.further(main=2)
@pytest.mark.parametrize("rate", [0.5, 1, 2])
@pytest.mark.parametrize("drifting", ["abc", "bc"])
@virtual
async def test_outage_of_a_silent_leader_starts_between_its_last_message_and_the_fault(drifting, rate):
    cluster = Cluster(3, seed=1)
    cluster.timeout_now("a")
    await cluster.clock.advance(1)
    for name in drifting:
        cluster.drift(name, rate)
    await cluster.clock.advance(9)
    assert cluster.leader() == "a" and cluster.timeline.outages().empty
    cluster.drop(lambda message: message.src == "a")
    await cluster.clock.advance(20)
    last_sent = cluster.timeline.messages().query("src == 'a' and sent < 10")["sent"].max()
    assert last_sent <= cluster.timeline.outages()["start"][0] <= 10.02  # the last message arrives within 20 ms


@pytest.mark.slow(main=4)
@pytest.mark.parametrize("seed", range(16))
@virtual
async def test_outage_of_a_silent_leader_starts_at_the_fault_even_if_clock_rates_change_then(seed):
    random, cluster = Random(seed), Cluster(3, seed=seed)
    cluster.timeout_now("a")
    cluster.drift("a", random.choice((0.35, 0.5, 1)))
    await cluster.clock.advance(random.uniform(8, 10))
    fault = cluster.clock.now
    cluster.drop(lambda message: message.src == "a")
    for name in random.choice(("", "a", "bc", "abc")):
        cluster.drift(name, random.choice((0.3, 1)))
    await cluster.clock.advance(20)
    assert cluster.timeline.outages()["start"][0] == pytest.approx(fault, abs=0.02)


@virtual
async def test_outage_caused_by_a_slow_leader_clock_is_not_dated_to_a_later_fault():
    cluster = Cluster(3, seed=1)
    cluster.timeout_now("a")
    await cluster.clock.advance(5)
    cluster.drift("a", 0.05)
    await cluster.clock.advance(1.8)
    cluster.link("b", "c").latency = 0.02
    await cluster.clock.advance(10)
    assert 5 <= cluster.timeline.outages()["start"][0] < 5.7
