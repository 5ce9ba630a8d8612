"""Tests that the bugs in ``benchmarks/known_mistakes/viewstamped.py`` are real, without using a storm.

In each scripted run, a write is acknowledged, and is read after the second failover. Only the bug loses the write.
"""

import asyncio

import pytest

from benchmarks.known_mistakes.viewstamped import (
    IgnoresNormalView,
    OfferCountsAsAck,
    TruncatesBeforeTransfer,
    Viewstamped,
)
from groupkit import Cluster, run

pytestmark = pytest.mark.further

WRITE = ("put", "x", 1)


async def leave_first_primary_with_longest_log(cluster):
    cluster.isolate("a")
    for number in range(3):
        cluster["a"].request(("put", "y", number))
    await cluster.when().holds(lambda nodes: nodes["c"].normal == 1)


async def write_in_second_view(cluster):
    await leave_first_primary_with_longest_log(cluster)
    await cluster["b"].request(WRITE)


async def stop_while_a_backup_joins_second_view(cluster):
    await cluster["a"].request(WRITE)
    cluster.isolate("a")
    await cluster.when().holds(lambda nodes: nodes["c"].normal == 1)


async def write_while_first_primary_returns(cluster):
    await leave_first_primary_with_longest_log(cluster)
    cluster.heal()
    cluster.isolate("c")
    await cluster["b"].request(WRITE)


@pytest.mark.parametrize(
    ("bug", "script"),
    [
        (IgnoresNormalView, write_in_second_view),
        (TruncatesBeforeTransfer, stop_while_a_backup_joins_second_view),
        (OfferCountsAsAck, write_while_first_primary_returns),
    ],
)
def test_second_failover_loses_an_acknowledged_write_only_with_the_bug(bug, script):
    async def read_after_second_failover(node):
        async with asyncio.timeout(30), Cluster(3, node=node, invariants=[]) as cluster:
            await script(cluster)
            cluster.heal()
            cluster.isolate("b")
            await cluster.clock.advance(5)
            return await cluster["c"].request(("get", "x"))

    assert run(read_after_second_failover, Viewstamped, seed=1) == 1
    assert run(read_after_second_failover, bug, seed=1) is None
