"""Tests that neither an event that changes nothing nor the cancellation of another wait ends a wait."""

import asyncio

from groupkit import Cluster
from tests.helpers import virtual


@virtual
async def test_kill_resolves_bonds_changed_only_if_the_peer_had_bonds():
    for peers in (1, 2):
        async with Cluster(peers) as cluster:
            await cluster.clock.advance(5)
            change = cluster["a"].group.bonds().changed()
            cluster.kill("a")
            assert change.done() == (peers == 2)
            change.cancel()


@virtual
async def test_cancelling_one_task_that_awaits_latest_changed_does_not_cancel_the_others():
    async with Cluster(3) as cluster:
        latest = cluster.when().latest()

        async def display():
            await latest.changed()

        tasks = [asyncio.create_task(display()) for _ in range(3)]
        await asyncio.sleep(0)
        tasks[1].cancel()
        await cluster.clock.advance(5)
        assert [(task.done(), task.cancelled()) for task in tasks] == [(True, False), (True, True), (True, False)]
