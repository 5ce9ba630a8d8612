"""Generates random programs that combine waits in the ways that asyncio offers, and calculates their durations.

This file also runs as a notebook cell, and in Pyodide.
"""

import asyncio
import math
from contextlib import suppress
from random import Random

from groupkit import Cluster


async def in_a_row(parts):
    for part in parts:
        await part()


async def gathered(parts):
    await asyncio.gather(asyncio.gather(*[part() for part in parts]))


async def grouped(parts):
    async with asyncio.TaskGroup() as group:
        for part in parts:
            group.create_task(part())


async def completed(parts):
    for one in asyncio.as_completed([asyncio.create_task(part()) for part in parts]):
        await one


async def first(parts):
    _, others = await asyncio.wait([asyncio.create_task(part()) for part in parts], return_when="FIRST_COMPLETED")
    for task in others:
        task.cancel()


async def shielded(parts):
    for part in parts:
        await asyncio.wait_for(asyncio.shield(part()), 1e6)


async def locked(parts):
    lock = asyncio.Lock()

    async def alone(part):
        async with lock:
            await part()

    await asyncio.gather(*map(alone, parts))


async def queued(parts):
    queue, items = asyncio.Queue(1), [*[lambda: asyncio.sleep(0)] * 60, *parts]

    async def put():
        for item in items:
            await queue.put(item)

    async def get():
        for _ in items:
            await (await queue.get())()

    await asyncio.gather(put(), get())


async def signalled(parts):
    event = asyncio.Event()
    tasks = [asyncio.create_task(part()) for part in parts]
    for task in tasks:
        task.add_done_callback(lambda _: event.set())
    await event.wait()


async def limited(parts):
    with suppress(TimeoutError):
        async with asyncio.timeout(1.0625):
            await in_a_row(parts)


async def given_up(parts):
    with suppress(TimeoutError):
        await asyncio.wait_for(grouped(parts), 0.5625)


async def called_later(parts):
    event = asyncio.Event()
    asyncio.get_running_loop().call_later(0.25, event.set)
    await event.wait()
    await gathered(parts)


WAYS = {
    **dict.fromkeys([in_a_row, shielded, locked, queued], sum),
    **dict.fromkeys([gathered, grouped, completed], max),
    **dict.fromkeys([first, signalled], min),
}
WITH_TIMERS = {
    **WAYS,
    limited: lambda times: min(sum(times), 1.0625),
    given_up: lambda times: min(max(times), 0.5625),
    called_later: lambda times: 0.25 + max(times),
}


def program(random, sleep, ways, depth=3):
    """Return a random async function and its expected duration."""
    if not depth or random.random() < 0.15:
        seconds = random.randint(1, 8) / 8

        async def leaf():
            await sleep(seconds)

        return leaf, seconds
    way = random.choice(list(ways))
    parts, times = zip(*[program(random, sleep, ways, depth - 1) for _ in range(random.randint(1, 3))])
    return lambda: way(parts), ways[way](times)


PLACES = ("main", "background", "app", "timers")


async def is_on_time(seed, place, pace=math.inf):
    random, ends = Random(seed), []
    async with Cluster(1, pace=pace, **({"app_time": "virtual"} if place == "timers" else {})) as cluster:
        if place == "timers":
            body, seconds = program(random, asyncio.sleep, WITH_TIMERS)
            cluster.drift("a", rate := random.choice([0.5, 1, 1.1]))
            seconds /= rate
        else:
            body, seconds = program(random, cluster.clock.sleep, WAYS)

        async def timed(group=None):
            await body()
            ends.append(cluster.clock.now)

        end = asyncio.gather(cluster.clock.sleep(60))  # advances time even if the program is not waiting yet
        if place == "main":
            await timed()
        elif place == "background":
            await asyncio.gather(timed(), cluster.clock.advance(60))
        else:
            cluster.on_each_peer(timed)
        await end
    return len(ends) == 1 and abs(ends[0] - seconds) < 1e-6


async def late(seeds, places=PLACES, pace=math.inf):
    """Return the seed and place of each program that ends at the wrong virtual time."""
    return [(seed, place) for seed in seeds for place in places if not await is_on_time(seed, place, pace)]
