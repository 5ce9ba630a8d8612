"""Tests tasks from ``asyncio.Task(...)`` in apps. The same program with ``create_task`` gives the expected outcome."""

import asyncio
import sys
from contextlib import suppress
from functools import partial
from random import Random

import pytest

from groupkit import AppFailed, Cluster, run
from tests.seeds import seeds


def constructed(coroutine, eager_start=False):
    return asyncio.Task(coroutine, loop=asyncio.get_running_loop(), eager_start=eager_start)


def outcome_of(seed, start):
    """Runs a worker under random faults. Returns what it did after each of them, and whether the run failed."""
    random, events = Random(seed), []
    cleanup, ending = random.random() < 0.5, random.choice(["return", "assert", "exit", "await", "await"])
    actions = random.choices(["job", "job", "freeze", "thaw", "kill"], k=7)
    jobs, tasks = asyncio.Queue(), []

    async def worker():
        try:
            for _ in range(2):
                events.append(await jobs.get())
            assert ending != "assert"
            if ending == "exit":
                sys.exit()
            if ending == "await":
                await asyncio.Event().wait()
        finally:
            events.append("finally")
            if ending == "await":
                await asyncio.Event().wait()

    async def app(group):
        tasks.append(start(worker()))
        await asyncio.sleep(100)

    async def main():
        async with Cluster(1, seed=1) as cluster:
            cluster.on_each_peer(app, cleanup=cleanup)
            for action in actions:
                await cluster.clock.advance(1)
                events.append(f"before {action}")
                if action == "job":
                    jobs.put_nowait("working")
                elif cluster["a"].alive:
                    getattr(cluster, action)("a")
            await cluster.clock.advance(1)
            events.append("closing")

    try:
        run(main)
    except AppFailed as failure:
        events.append(type(failure.__cause__))
    return events, tasks[0].done()


@pytest.mark.further(main=4)
@pytest.mark.parametrize("seed", seeds(40))
def test_task_from_the_constructor_pauses_stops_and_fails_like_one_from_create_task(seed):
    for is_eager in (False, True):
        expected = outcome_of(seed, partial(asyncio.create_task, eager_start=is_eager))
        assert outcome_of(seed, partial(constructed, eager_start=is_eager)) == expected


def run_app(app, script):
    async def main():
        async with Cluster(1, seed=1) as cluster:
            cluster.on_each_peer(app)
            await script(cluster)

    run(main)


async def fails():
    await asyncio.sleep(1)
    raise KeyError


def test_app_fails_if_it_drops_the_failed_task_but_not_if_it_reads_the_exception():
    async def app(group):
        with suppress(KeyError):
            await constructed(fails())
        await asyncio.gather(constructed(fails()), return_exceptions=True)
        constructed(fails())

    with pytest.raises(AppFailed, match=r"at 3\.000 s: it raised KeyError"):
        run_app(app, lambda cluster: cluster.clock.advance(5))


def test_task_of_the_script_survives_an_app_that_has_scheduled_one_of_its_methods():
    tasks = []

    async def app(group):
        asyncio.get_running_loop().call_soon(tasks[0].set_name, "seen")

    async def script(cluster):
        tasks.append(constructed(asyncio.wait([cluster.clock.sleep(3)])))
        await cluster.clock.advance(1)
        cluster.kill("a")
        await tasks[0]

    run_app(app, script)
    assert tasks[0].get_name() == "seen"
