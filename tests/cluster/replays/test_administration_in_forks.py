"""Tests that a fork does not take a leadership transfer or a change of voters for the user's own workload."""

import pytest

from groupkit import Cluster, Counter, Rules, fork
from tests.helpers import virtual


@pytest.mark.parametrize("method", ["transfer_leadership", "remove_voter"])
@virtual
async def test_fork_does_not_say_that_the_requests_end_after_an_administrative_call(method):
    cluster = Cluster(3, machine=Counter, leader="a")
    await cluster.when().leader_elected()
    await getattr(cluster["a"].group, method)("b")
    cluster.client(rate=2, timeout=1)
    await cluster.clock.advance(2)
    other = fork(cluster.timeline, rules=Rules(pre_vote=False))
    await other.clock.advance(2)
    assert not other.timeline.caveat and "calls_end" not in other.timeline.meta
    assert "client" not in other.timeline.origin and "keep their old times" in other.timeline.origin


@virtual
async def test_fork_knows_when_the_writes_end_even_if_an_administrative_call_follows():
    cluster = Cluster(3, machine=Counter, leader="a")
    for _ in range(12):
        last_write = cluster.clock.now
        await cluster["a"].group.execute(Counter.Increment(1))
    await cluster["a"].group.transfer_leadership("b")
    other = fork(cluster.timeline, rules=Rules(pre_vote=False))
    assert other.timeline.caveat and other.timeline.meta["calls_end"] == last_write
