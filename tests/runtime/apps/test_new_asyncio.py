"""Tests eager tasks, ``asyncio.Task(...)`` and time-based UUIDs in apps. Plain asyncio gives the expected orders."""

import asyncio
import time
import uuid
from random import Random

import pytest

import groupkit
from groupkit import Cluster
from tests.seeds import seeds


def run_app(app, seconds=10):
    async def main():
        async with Cluster(1, seed=1) as cluster:
            cluster.on_each_peer(app)
            await cluster.clock.advance(seconds)

    groupkit.run(main)


async def random_tree(seed, order, depth=0):
    """Starts random child tasks, some of them eagerly, and notes the order of all steps."""
    rng = Random(seed)
    order.append((seed, "start"))
    children = []
    for _ in range(rng.randrange(1, 3) if depth < 3 else 0):
        options = rng.choice([{}, {"eager_start": True}, {"eager_start": False}])
        children.append(asyncio.create_task(random_tree(rng.random(), order, depth + 1), **options))
        order.append((seed, "created"))
        if rng.random() < 0.3:
            await asyncio.sleep(0)
    for child in children:
        await child
    order.append((seed, "end"))


@pytest.mark.parametrize("factory", [None, asyncio.eager_task_factory])
@pytest.mark.parametrize("seed", seeds(3))
def test_tasks_of_an_app_start_in_the_same_order_as_in_plain_asyncio(seed, factory):
    async def main(order):
        asyncio.get_running_loop().set_task_factory(factory)
        await random_tree(seed, order)

    expected, order = [], []
    asyncio.run(main(expected))

    async def app(group):
        await main(order)

    run_app(app)
    assert order == expected


@pytest.mark.parametrize("is_eager", [False, True])
def test_task_from_the_constructor_sees_virtual_time(is_eager):
    durations = []

    async def child():
        start = time.monotonic()
        await asyncio.sleep(5)
        durations.append(round(time.monotonic() - start))

    async def app(group):
        await asyncio.Task(child(), loop=asyncio.get_running_loop(), eager_start=is_eager)

    run_app(app)
    assert durations == [5]


UNIX_EPOCH_IN_UUID6 = 0x01B21DD213814000


@pytest.mark.parametrize(
    ("make", "seconds_of"),
    [(uuid.uuid7, lambda made: made.time / 1e3), (uuid.uuid6, lambda made: (made.time - UNIX_EPOCH_IN_UUID6) / 1e7)],
)
def test_uuid_follows_the_clock_of_each_run_and_then_the_real_clock(make, seconds_of):
    errors, made = [], []

    async def app(group):
        made.clear()
        errors.append(seconds_of(make()) - time.time())
        await asyncio.sleep(300)
        for _ in range(20):  # These fall into one millisecond, in separate steps.
            made.append(make())
            await asyncio.sleep(0)

    for _ in range(2):
        run_app(app, 301)
    errors.append(seconds_of(make()) - time.time())
    assert errors == pytest.approx([0, 0, 0], abs=30) and made == sorted(made) and len(made) == 20
