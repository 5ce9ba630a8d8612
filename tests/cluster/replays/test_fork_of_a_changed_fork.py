"""Tests that a fork of a changed fork inherits the change for the recorded calls that are still to come."""

import pytest

from groupkit import Cluster, fork
from tests.helpers import virtual


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", range(3))
@virtual
async def test_fork_of_a_reseeded_fork_also_skips_a_recorded_message_delay_that_has_become_impossible(seed):
    cluster = Cluster(3, seed=seed)
    await cluster.when().leader_elected()
    cluster.delay_message(cluster.in_flight()[0].number, 1)

    first = fork(cluster.timeline, at=0, seed=99)
    second = fork(first.timeline)
    for other in (first, second):
        await other.clock.advance(20)
        assert "has become impossible" in other.timeline.origin
    assert second.timeline.digest() == first.timeline.digest()
