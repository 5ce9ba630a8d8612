"""Tests ``app_time="virtual"``, with which asyncio's timers, ``time`` and ``random`` in an app follow its peer.

The expected times are calculated in the tests, from the delays and the clock drift.
"""

import asyncio
import logging
import math
import random
import threading
import time
from contextlib import suppress
from random import Random

import anyio
import pytest
import tenacity

from groupkit import AppFailed, Cluster, CommandError, Counter, replay, run
from groupkit.runtime.apps import time_and_random, timers
from tests.fake_time import in_wall_time
from tests.helpers import INC, virtual


@pytest.mark.further
@pytest.mark.parametrize("seed", range(20))
@virtual
async def test_asyncio_sleep_in_an_app_follows_clock_drift_freezes_and_kills(seed):
    cluster, random, ticks = Cluster(1, app_time="virtual"), Random(seed), []

    @cluster.on_each_peer
    async def app(group):
        while True:
            await asyncio.sleep(0.7001)
            ticks.extend([cluster.clock.now, asyncio.get_running_loop().time()])

    await cluster.clock.sleep(0)
    expected, own, due, rate, peer = [], 0.0, 0.7001, 1.0, cluster["a"]
    for second in range(40):
        verb = random.choice(["drift", "drift", "freeze", "thaw", "kill"] if peer.alive else ["drift", "restart"])
        getattr(cluster, verb)("a", *([rate := random.choice([0.5, 1, 3])] if verb == "drift" else []))
        due = own + 0.7001 if verb == "restart" else max(due, own)
        while peer.alive and not peer.frozen and due < own + rate:
            expected += [second + (due - own) / rate, due]
            due += 0.7001
        own += rate
        await cluster.clock.sleep(1)
    assert ticks == pytest.approx(expected)


async def with_tenacity():
    @tenacity.retry(wait=tenacity.wait_exponential(), stop=tenacity.stop_after_attempt(4), reraise=True)
    async def call():
        raise TimeoutError

    await call()


async def with_anyio():
    with anyio.fail_after(7):
        async with anyio.create_task_group() as tasks:
            tasks.start_soon(anyio.sleep, 10)
            tasks.start_soon(anyio.sleep_forever)


async def with_a_thread():
    await asyncio.sleep(await asyncio.wait_for(asyncio.to_thread(sum, [3, 4]), 1))


@pytest.mark.parametrize("body", [with_tenacity, with_anyio, with_a_thread])
@virtual
async def test_tenacity_anyio_and_to_thread_work_in_an_app_with_virtual_time(body):
    cluster, ends = Cluster(1, app_time="virtual"), []

    @cluster.on_each_peer
    async def app(group):
        with suppress(TimeoutError):
            await body()
        ends.append(cluster.clock.now)

    await cluster.clock.sleep(30)
    assert ends == [7]


@pytest.mark.slow
@pytest.mark.parametrize("app_time", ["real", "virtual"])
def test_run_with_apps_has_the_same_digest_at_every_pace(app_time):
    digests = set()

    async def main(loop):
        for pace in (math.inf, 0.5, 1, 40):
            digests.add(await one(loop, Cluster(3, machine=Counter, pace=pace, app_time=app_time)))

    async def one(loop, cluster):
        loop.block(0.003)

        @cluster.on_each_peer
        async def app(group):
            while True:
                await (asyncio.sleep if app_time == "virtual" else cluster.clock.sleep)(0.3)
                loop.block(0.002)
                with suppress(CommandError):
                    await group.execute(INC(), timeout=1)

        cluster.random_faults(1)
        await cluster.clock.sleep(15)
        await cluster.close()
        await replay(cluster.timeline).close()
        return cluster.timeline.digest()

    in_wall_time(main)
    assert len(digests) == 1


@pytest.mark.parametrize("app_time", ["real", "virtual"])
def test_asyncio_sleep_outside_an_app_still_uses_the_wall_clock(app_time):
    async def app(group):
        pass

    async def main(loop):
        async with Cluster(1, app_time=app_time) as cluster:
            cluster.on_each_peer(app)
            await asyncio.sleep(1)
            assert loop.time() == pytest.approx(1001) and cluster.clock.now == 0
            assert ("time" in vars(loop)) is (app_time == "virtual")

    in_wall_time(main)


@virtual
async def test_call_later_callback_of_an_app_is_cancelled_by_a_kill_and_can_fail_the_app():
    cluster = Cluster(2, app_time="virtual")

    @cluster.on_each_peer
    async def app(group):
        asyncio.get_running_loop().call_later(2, divmod, 1, 0)

    await cluster.clock.sleep(1)
    cluster.kill("a")
    assert app.peers == ("b",)
    with pytest.raises(AppFailed, match=r"on b at 2\.000 s: it raised ZeroDivisionError"):
        await cluster.clock.sleep(5)


@pytest.mark.parametrize("what", ["a thread", "a real connection"])
@virtual
async def test_app_with_virtual_time_warns_about_blocking_threads_and_real_connections(what, monkeypatch):
    monkeypatch.setattr(timers, "THREAD_WAIT", 0)
    cluster, event = Cluster(1, app_time="virtual"), threading.Event()

    @cluster.on_each_peer
    async def app(group):
        if what == "a thread":
            await asyncio.to_thread(event.wait, 60)
        else:
            (await asyncio.start_server(print, "127.0.0.1", 0)).close()

    with pytest.warns(RuntimeWarning, match=f"an app uses {what}.*cannot be simulated"):
        await cluster.clock.sleep(1)
    event.set()


def test_cluster_rejects_an_app_time_option_other_than_real_or_virtual():
    with pytest.raises(ValueError, match='app_time must be "real" or "virtual", not True'):
        Cluster(1, app_time=True)


@virtual
async def test_clock_drift_changes_the_loop_time_only_for_apps_on_that_peer():
    cluster, seen = Cluster(2, app_time="virtual"), {}
    cluster.drift("a", 3)

    @cluster.on_each_peer
    async def app(group):
        await cluster.clock.sleep(1)
        seen[group.peer_id()] = asyncio.get_running_loop().time()

    await cluster.clock.sleep(2)
    assert seen == pytest.approx({"a": 3, "b": 1})


@pytest.mark.parametrize("delay", [1e-300, 1e-18, 1e-12])
@virtual
async def test_tiny_sleep_in_an_app_advances_virtual_time_by_the_minimum_delay(delay):
    cluster, times = Cluster(1, app_time="virtual"), []

    @cluster.on_each_peer
    async def app(group):
        await asyncio.sleep(1)
        for _ in range(10):
            await asyncio.sleep(delay)
            times.append(cluster.clock.now)

    await cluster.clock.sleep(2)
    assert len(set(times)) == 10 and times[-1] == pytest.approx(1 + 10 * timers.MIN_DELAY, abs=1e-9)


def run_in_app(body, seed=0, peers=1, seconds=1000):
    """Run ``body()`` in an app on each peer, and return the results."""

    async def main():
        cluster, results = Cluster(peers, app_time="virtual"), []

        @cluster.on_each_peer
        async def app(group):
            results.append(await body())

        await cluster.clock.sleep(seconds)
        return results

    return run(main, seed=seed)


@pytest.mark.slow(main=4)
@pytest.mark.parametrize(("name", "second"), [("time", 1), ("monotonic", 1), ("time_ns", 1e9), ("monotonic_ns", 1e9)])
@pytest.mark.parametrize("seed", range(3))
@virtual
async def test_time_module_in_an_app_follows_clock_drift_freezes_and_restarts(name, second, seed):
    cluster, draws, readings = Cluster(1, app_time="virtual"), Random(seed), []

    @cluster.on_each_peer
    async def app(group):
        while True:
            readings.append((asyncio.get_running_loop().time(), getattr(time, name)() / second))
            await asyncio.sleep(0.7)

    before = getattr(time, name)() / second
    for _ in range(10):
        await cluster.clock.sleep(1)
        cluster.drift("a", draws.choice([0.5, 3]))
        fault, repair = draws.choice([(cluster.freeze, cluster.thaw), (cluster.kill, cluster.restart)])
        fault("a"), await cluster.clock.sleep(1), repair("a")
    (_, first), (last, _) = readings[0], readings[-1]
    assert before <= first < before + 60 and last > 10
    assert [shown - first for _, shown in readings] == pytest.approx([own for own, _ in readings], abs=1e-3)


def test_random_module_in_an_app_depends_only_on_the_seed_and_the_peer():
    async def draws():
        await asyncio.sleep(random.uniform(0, 1))
        return random.random(), random.choice(range(10**6)), time.time() % 1

    functions, state = (dict(vars(random)), dict(vars(time))), random.getstate()
    first, again, other = (run_in_app(draws, seed, peers=2, seconds=2) for seed in (1, 1, 2))
    assert first == again != other and first[0] != first[1]
    assert (vars(random), vars(time)) == functions and random.getstate() == state


@pytest.mark.parametrize("seed", range(3))
@virtual
async def test_apps_on_different_peers_draw_independent_random_numbers(seed):
    async def drawn(peers):
        cluster, numbers = Cluster(peers, app_time="virtual", seed=seed), set()

        @cluster.on_each_peer
        async def app(group):
            for turn in range(3):
                numbers.add((turn, random.random()))
                await asyncio.sleep(0.1)

        await cluster.clock.sleep(1)
        await cluster.close()
        return numbers

    one, two, three = await drawn(1), await drawn(2), await drawn(3)
    assert one < two < three and len({number for _, number in three}) == 9


def test_logging_threads_and_perf_counter_in_an_app_use_the_real_clock(caplog):
    async def body():
        await asyncio.sleep(900)
        logging.getLogger("jobs").warning("late")
        return time.time(), await asyncio.to_thread(lambda: time.time()), time.perf_counter()

    ((own, of_thread, counted),) = run_in_app(body)
    assert max(of_thread, caplog.records[0].created) < own - 800 and counted <= time.perf_counter()


@pytest.mark.further
@pytest.mark.parametrize("turn", ["nothing", "time.sleep", "yield", "slow work"])
def test_busy_wait_on_the_virtual_clock_in_an_app_terminates(turn, monkeypatch):
    monkeypatch.setattr(time_and_random, "MANY_READINGS", 1000 if turn == "nothing" else math.inf)
    monkeypatch.setattr(time_and_random, "LONG_STEP", 0 if turn == "slow work" else math.inf)

    async def body():
        end, turns = time.monotonic() + (2 if turn == "nothing" else 0.002), 0
        while time.monotonic() < end:
            turns += 1
            if turn == "yield":
                await asyncio.sleep(0)
            elif turn == "time.sleep":
                time.sleep(0.001)
            elif turn == "slow work":
                sum(range(30_000))
        return turns

    (turns,) = run_in_app(body)
    assert 0 < turns < {"nothing": 3100, "time.sleep": 3, "yield": 2100, "slow work": 500}[turn]


def test_mock_of_random_random_stays_in_effect_inside_an_app(monkeypatch):
    async def body():
        return random.random()

    monkeypatch.setattr(random, "random", lambda: 0.25)
    assert run_in_app(body) == [0.25]


def test_virtual_time_stays_a_python_float_after_a_numpy_delay_in_an_app():
    import numpy as np

    async def main():
        cluster, times = Cluster(1, app_time="virtual"), []

        @cluster.on_each_peer
        async def app(group):
            await asyncio.sleep(np.float32(0.5))
            times.append(cluster.clock.now)
            asyncio.get_running_loop().call_at(np.float32(1), lambda: times.append(cluster.clock.now))

        await cluster.clock.advance(2)
        return times

    assert [(type(now), now) for now in asyncio.run(main())] == [(float, 0.5), (float, 1.0)]
