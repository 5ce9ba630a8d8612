"""Setups for storms, each of which starts an app with a bug. Pass ``sound=True`` for the correct version."""

import asyncio
from contextlib import suppress

from groupkit import CommandError, Counter, Group


def reports(cluster, sound=False):
    terms = [0]

    @cluster.on_leader
    async def report(own):
        term = own.term() if isinstance(own, Group) else own.node.term
        while True:
            await asyncio.sleep(0.5)
            if not sound or term >= terms[-1]:
                terms.append(term)

    return lambda: terms == sorted(terms)


def lease(cluster, sound=False):
    """A service grants two true seconds, and the holder counts them on its own clock."""
    holder, until = None, 0.0

    @cluster.on_each_peer
    async def worker(group):
        nonlocal holder, until
        now = asyncio.get_running_loop().time
        while True:
            await asyncio.sleep(0.25)
            if cluster.clock.now >= until:
                holder, until, end = group.peer_id(), cluster.clock.now + 2, now() + (0.95 if sound else 1.8)
                while now() < end:
                    assert holder == group.peer_id(), f"{holder} has the lease"
                    await asyncio.sleep(0.25)


def retries(cluster, sound=False):
    """Each order has an octal digit of a counter."""
    orders = []

    @cluster.on_each_peer
    async def client(group):
        await group.when().online()
        for _ in range(30):
            await asyncio.sleep(1)
            orders.append(order := Counter.Increment(8 ** len(orders)))
            for _ in range(1 if sound else 3):
                with suppress(TimeoutError, CommandError):
                    await asyncio.wait_for(group.execute(order), 0.5)
                    break

    async def at_most_once():
        value = (await cluster["a"].group.query(Counter.Value(), "weak")).result
        assert set(f"{value:o}") <= set("01"), "an order counts twice"

    return at_most_once
