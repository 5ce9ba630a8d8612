"""A wait ends with its own change, and with nothing else."""

import asyncio

from groupkit import Cluster
from tests.helpers import virtual


@virtual
async def test_a_kill_changes_the_bonds_only_of_a_peer_that_has_some():
    for peers in (1, 2):
        async with Cluster(peers) as cluster:
            await cluster.clock.advance(5)
            change = cluster["a"].group.bonds().changed()
            cluster.kill("a")
            assert change.done() == (peers == 2)
            change.cancel()


@virtual
async def test_a_cancelled_display_does_not_cancel_another_one_of_the_same_latest():
    async with Cluster(3) as cluster:
        latest = cluster.when().latest()

        async def display():
            await latest.changed()

        tasks = [asyncio.create_task(display()) for _ in range(3)]
        await asyncio.sleep(0)
        tasks[1].cancel()
        await cluster.clock.advance(5)
        assert [(task.done(), task.cancelled()) for task in tasks] == [(True, False), (True, True), (True, False)]
