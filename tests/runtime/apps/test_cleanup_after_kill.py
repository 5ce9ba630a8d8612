"""Tests ``cleanup=False``, with which no code of a killed app runs until the app is stopped.

The tests record when the app's ``finally`` blocks run, and compare that with the faults that they inject.
"""

import asyncio
from contextlib import asynccontextmanager
from random import Random

import pytest

from groupkit import Cluster, storm
from tests.helpers import virtual


@pytest.mark.further
@pytest.mark.parametrize("app_time", ["real", "virtual"])
@pytest.mark.parametrize("call", ["on_each_peer", "on_leader"])
@pytest.mark.parametrize("seed", range(4))
@virtual
async def test_peer_app_with_cleanup_false_skips_finally_blocks_only_when_its_peer_is_killed(seed, call, app_time):
    cluster, random = Cluster(3, seed=seed, app_time=app_time), Random(seed)
    kills, started, cleaned, expected = dict.fromkeys("abc", 0), [], [], []

    @asynccontextmanager
    async def held(life):
        started.append(life)
        try:
            yield
        finally:
            cleaned.append(life)
            assert kills[life[0]] == life[1], "an assert that a real server never reaches"

    async def child(life):
        async with held(life):
            sleep = cluster.clock.sleep(1000)
            started.append(life)
            sleep.add_done_callback(lambda _: cleaned.append(life))
            await sleep

    @getattr(cluster, call)(cleanup=False)
    async def app(group):
        life = group.peer_id(), kills[group.peer_id()], len(started)
        async with held(life), asyncio.TaskGroup() as tasks:
            tasks.create_task(child(life))

    for _ in range(12):
        await cluster.clock.sleep(3)
        peer = cluster.leader() or random.choice("abc")
        fault = random.choice(["kill", "frozen kill", "isolate"])
        if "frozen" in fault:
            cluster.freeze(peer)
        if "kill" in fault:
            expected += [life for life in started if life[0] == peer and life not in cleaned + expected]
            kills[peer] += 1
        getattr(cluster, fault.split()[-1])(peer)
        await cluster.clock.sleep(random.choice([0, 5]))
        cluster.recover()
    await cluster.clock.sleep(5)
    running = [life for life in started if life[0] in app.peers and life not in cleaned + expected]
    assert expected and set(started) - set(cleaned) == {*expected, *running} and len(running) == 3 * len(app.peers)
    app.stop()
    await cluster.clock.sleep(1)
    assert set(cleaned) == set(started)


def workers(cleanup):
    def setup(cluster):
        lock, done = [], []

        @cluster.on_each_peer(cleanup=cleanup)
        async def worker(group):
            while True:
                await asyncio.sleep(0.1)
                if not lock:
                    lock.append(group.peer_id())
                    try:
                        await asyncio.sleep(1)
                        done.append(cluster.clock.now)
                    finally:
                        lock.clear()

        return lambda: done[-1:] > [cluster.clock.now - 5]

    return setup


@pytest.mark.further
def test_fault_storm_finds_a_lock_left_by_a_crash_only_if_killed_peer_apps_skip_their_cleanup():
    given = {"peers": 1, "seconds": 5, "faults": ["crash"], "shrink": False}
    assert all(storm(seed, setup=workers(True), **given) for seed in range(3))
    assert not all(storm(seed, setup=workers(False), **given) for seed in range(3))


@virtual
async def test_on_leader_rejects_a_string_for_its_cleanup_option():
    async def app(group):
        pass

    with pytest.raises(TypeError, match=r"cleanup.*'no'"):
        Cluster(1).on_leader(app, cleanup="no")
