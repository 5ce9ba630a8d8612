"""The failure of an app belongs to the run, however its tasks are made and whoever else catches exceptions."""

import asyncio
from contextlib import nullcontext, suppress
from functools import partial

import pytest

from groupkit import AppFailed, Cluster, SafetyViolated, run
from groupkit.runtime.unnoticed import UnreadViolations
from tests.helpers import virtual


async def directly(work):
    await work


async def forgotten(work):
    return asyncio.create_task(work)


async def discarded(work):
    tasks = {task := asyncio.create_task(work)}
    task.add_done_callback(tasks.discard)


async def never_read(work):
    await asyncio.wait([asyncio.create_task(work)])


async def gathered(work):
    await asyncio.gather(work)


async def limited(work):
    await asyncio.wait_for(work, 1000)


async def grouped(work):
    async with asyncio.TaskGroup() as group:
        group.create_task(work)


async def read_after_wait(work):
    (task,), _ = await asyncio.wait([asyncio.create_task(work)])
    task.result()


async def awaited_with_callback(work):
    task = asyncio.create_task(work)
    task.add_done_callback(id)
    await task


RAISING = [directly, gathered, limited, grouped, read_after_wait, awaited_with_callback]


async def fails(cluster, error):
    await cluster.clock.sleep(1)
    raise error


async def careless_client(cluster):
    for _ in range(10):
        with suppress(Exception):
            await cluster.clock.sleep(0.3)


@pytest.mark.parametrize("start", [*RAISING, forgotten, discarded, never_read])
@pytest.mark.parametrize("error", [AssertionError, KeyError])
@pytest.mark.parametrize("end", ["run", "close"])
def test_a_client_that_catches_everything_hides_no_failure(start, error, end):
    async def main():
        cluster = Cluster(1)

        @cluster.on_each_peer
        async def app(group):
            await start(fails(cluster, error))

        await asyncio.gather(careless_client(cluster), careless_client(cluster))
        if end == "close":
            await cluster.close()

    with pytest.raises(AppFailed, match=r"on a at 1\.000 s"):
        run(main) if end == "run" else asyncio.run(main())


@pytest.mark.parametrize("where", ["gather", "finally"])
def test_an_assert_fails_the_run_though_the_app_never_comes_to_it(where):
    async def main():
        cluster = Cluster(1)

        @cluster.on_each_peer
        async def app(group):
            workers = asyncio.gather(*[fails(cluster, AssertionError) for _ in range(2 * (where == "gather"))])
            try:
                await cluster.clock.sleep(100)
                await workers
            finally:
                assert where != "finally"

        await cluster.clock.sleep(5)

    with pytest.raises(AppFailed, match="AssertionError"):
        run(main)


@pytest.mark.parametrize("later", [0, 1])
@pytest.mark.parametrize("error", [AssertionError, KeyError])
def test_a_gather_that_has_failed_already_drops_no_assert(later, error):
    async def second(cluster):
        await cluster.clock.sleep(later)
        await fails(cluster, error)

    async def main():
        cluster = Cluster(1)

        @cluster.on_each_peer
        async def app(group):
            with suppress(KeyError):
                await asyncio.gather(fails(cluster, KeyError), second(cluster))

        await cluster.clock.sleep(5)

    with pytest.raises(AppFailed) if error is AssertionError else nullcontext():
        run(main)


def test_an_app_does_not_end_in_silence_because_it_awaits_a_cancelled_task():
    async def main():
        cluster = Cluster(1)

        @cluster.on_each_peer
        async def app(group):
            helper = asyncio.create_task(fails(cluster, KeyError))
            await asyncio.sleep(0)
            helper.cancel()
            await helper

        await cluster.clock.sleep(5)

    with pytest.raises(AppFailed, match="was not cancelled itself"):
        run(main)


def test_nor_does_it_hide_a_violation():
    async def main():
        cluster = Cluster(3, strict=True, invariants=[lambda nodes: len(nodes) == 3])
        cluster.at(1, "kill", "a")
        await asyncio.create_task(careless_client(cluster))

    with pytest.raises(SafetyViolated):
        run(main)


@pytest.mark.parametrize("start", RAISING)
@pytest.mark.parametrize("error", [AssertionError, KeyError])
@virtual
async def test_an_exception_that_the_app_handles_is_no_failure(start, error):
    cluster, handled = Cluster(1), []

    @cluster.on_each_peer
    async def app(group):
        try:
            await start(fails(cluster, error))
        except* error:
            handled.append(cluster.clock.now)

    await cluster.clock.sleep(2)
    assert handled == [1]


@pytest.mark.parametrize("wait", RAISING)
@pytest.mark.parametrize("peers", [1, 3])
@virtual
async def test_a_failure_that_the_main_task_has_received_is_not_raised_again(wait, peers):
    async with Cluster(peers) as cluster:

        @cluster.on_each_peer
        async def app(group):
            await fails(cluster, KeyError)

        client = asyncio.create_task(careless_client(cluster))
        with pytest.raises(ExceptionGroup if wait is grouped else AppFailed):
            await wait(directly(cluster.clock.sleep(5)))
        client.cancel()


async def client(key, group):
    await group.when().changed()


def closure(key):
    async def client(group):
        return key

    return client


class Client:
    def __init__(self, key):
        self.key = key

    async def client(self, group):
        pass


@pytest.mark.parametrize("make", [lambda key: partial(client, key), closure, lambda key: Client(key).client])
@virtual
async def test_an_app_that_replaces_another_one_says_so(make):
    cluster = Cluster(1)
    for _ in range(2):  # as a cell that runs twice
        cluster.on_each_peer(make("x"))
        await cluster.clock.sleep(1)
    with pytest.warns(RuntimeWarning, match=r'replaces another one .* name="client 2"'):
        cluster.on_each_peer(make("y"))
    cluster.on_each_peer(make("x"), name="x")
    cluster.on_leader(name="z")(make("z"))
    cluster.on_leader(name="z")(make("other"))
    assert list(cluster.apps) == ["client", "x", "z"]


def test_reading_the_failure_of_a_second_cluster_hides_no_first():
    async def failed_wait():
        cluster = Cluster(1)

        @cluster.on_each_peer
        async def app(group):
            raise AssertionError

        await asyncio.wait([wait := cluster.clock.sleep(1)])
        return wait

    async def main():
        await failed_wait()
        with pytest.raises(AppFailed):
            await (await failed_wait())

    with pytest.raises(AppFailed):
        run(main)


def test_reading_the_violations_of_one_cluster_hides_no_others():
    unread, of_first, of_second = UnreadViolations(), ["x"], ["y"]
    unread.begin()
    unread.added(of_first)
    unread.added(of_second)
    unread.read(of_second)
    assert unread.end() == ["x"]
