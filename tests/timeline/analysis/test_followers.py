"""Tests the ``followers_max`` column of ``Timeline.leadership``. The expected count follows from the cluster's size."""

import pytest

from tests.helpers import led, others, virtual


@pytest.mark.parametrize("size, killed", [(3, 1), (5, 2), (7, 3)])
@virtual
async def test_followers_max_is_the_highest_count_and_not_the_last(size, killed):
    cluster, leader = await led(size)
    gone = others(cluster, leader)[:killed]
    cluster.kill(*gone)
    await cluster.clock.advance(1)
    cluster.restart(gone[0])
    await cluster.clock.advance(3)

    assert cluster.timeline.leadership().followers_max.tolist() == [size - 1]
